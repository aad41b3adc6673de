internal import LeaseholdBase

/// Writes audit lines: JSON objects, one per line. Members without a value are left out.
struct AuditLineWriter: Sendable {
    var bytes: [UInt8] = []
    /// The second of the last time that was written, and its text. Most lines repeat it.
    private var second = UInt64.max
    private var secondText: [UInt8] = []

    mutating func begin() { bytes.append(UInt8(ascii: "{")) }

    mutating func end() {
        bytes.append(UInt8(ascii: "}"))
        bytes.append(UInt8(ascii: "\n"))
    }

    mutating func add(_ key: String, _ value: UInt64) {
        addKey(key)
        bytes.append(contentsOf: String(value).utf8)
    }

    /// Adds a claim ID or a token, as a string like in all JSON output, unless it is zero.
    mutating func add(_ key: String, prefix: String = "", digits value: UInt64) {
        guard value > 0 else { return }
        addKey(key)
        bytes.append(UInt8(ascii: "\""))
        bytes.append(contentsOf: prefix.utf8)
        bytes.append(contentsOf: String(value).utf8)
        bytes.append(UInt8(ascii: "\""))
    }

    /// Adds a text in UTF-8, unless it is empty.
    mutating func add(_ key: String, _ text: RawSpan) {
        guard text.byteCount > 0 else { return }
        addKey(key)
        bytes.append(jsonString: text)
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
