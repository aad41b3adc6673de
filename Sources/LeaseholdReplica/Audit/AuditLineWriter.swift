internal import LeaseholdBase

/// Writes audit lines: JSON objects, one per line. Members without a value are left out.
struct AuditLineWriter: Sendable {
    /// The lines.
    var bytes: [UInt8] = []
    /// The second of the last time that was written, and its text. Most lines repeat it.
    private var second = UInt64.max
    private var secondText: [UInt8] = []

    /// Begins a line.
    mutating func begin() { bytes.append(UInt8(ascii: "{")) }

    /// Ends a line.
    mutating func end() {
        bytes.append(UInt8(ascii: "}"))
        bytes.append(UInt8(ascii: "\n"))
    }

    /// Adds a number.
    mutating func add(_ key: String, _ value: UInt64) {
        addKey(key)
        bytes.append(contentsOf: String(value).utf8)
    }

    /// Adds a claim ID or a token, as a string like in all JSON output, unless it is zero.
    mutating func add(_ key: String, digits value: UInt64) {
        guard value > 0 else { return }
        addKey(key)
        bytes.append(UInt8(ascii: "\""))
        bytes.append(contentsOf: String(value).utf8)
        bytes.append(UInt8(ascii: "\""))
    }

    /// Adds a text in UTF-8, unless it is empty.
    mutating func add(_ key: String, _ text: RawSpan) {
        guard text.byteCount > 0 else { return }
        addKey(key)
        bytes.append(UInt8(ascii: "\""))
        var copied = 0
        for offset in 0..<text.byteCount where text[offset].needsEscape {
            bytes.append(bytes: text.extracting(copied..<offset))
            bytes.append(escaped: text[offset])
            copied = offset + 1
        }
        bytes.append(bytes: text.extracting(copied..<text.byteCount))
        bytes.append(UInt8(ascii: "\""))
    }

    /// Adds a text, unless it is empty.
    mutating func add(_ key: String, _ text: String) {
        guard !text.isEmpty else { return }
        unsafe add(key, Array(text.utf8).span.bytes)
    }

    /// Adds a time in UTC with milliseconds.
    mutating func add(_ key: String, _ time: WallTime) {
        if time.rawValue / 1_000_000_000 != second {
            second = time.rawValue / 1_000_000_000
            secondText = Array(calendarTime(time, separator: "T").utf8)
        }
        let milliseconds = time.rawValue / 1_000_000 % 1_000
        addKey(key)
        bytes.append(UInt8(ascii: "\""))
        bytes.append(contentsOf: secondText)
        bytes.append(UInt8(ascii: "."))
        for unit in [100, 10, 1] as [UInt64] {
            bytes.append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: milliseconds / unit % 10))
        }
        bytes.append(contentsOf: "Z\"".utf8)
    }

    private mutating func addKey(_ key: String) {
        if bytes.last != UInt8(ascii: "{") { bytes.append(UInt8(ascii: ",")) }
        bytes.append(UInt8(ascii: "\""))
        bytes.append(contentsOf: key.utf8)
        bytes.append(UInt8(ascii: "\""))
        bytes.append(UInt8(ascii: ":"))
    }
}

extension UInt8 {
    /// Whether JSON does not allow this byte in a string.
    fileprivate var needsEscape: Bool {
        self < 0x20 || self == UInt8(ascii: "\"") || self == UInt8(ascii: "\\") || self == 0x7F
    }
}

extension [UInt8] {
    fileprivate mutating func append(escaped byte: UInt8) {
        append(UInt8(ascii: "\\"))
        if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { return append(byte) }
        let digits = String(byte, radix: 16)
        append(contentsOf: (digits.utf8.count == 1 ? "u000" : "u00").utf8)
        append(contentsOf: digits.utf8)
    }
}
