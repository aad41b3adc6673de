internal import LeaseholdBase

package struct HTTPRequest: Sendable {
    /// A field of the header, as ranges of ``bytes``.
    struct Field: Sendable {
        var name: Range<Int>
        var value: Range<Int>
    }

    package internal(set) var method = HTTPMethod.get
    /// Whether the client uses HTTP/1.1. Otherwise it uses HTTP/1.0, and the response ends with the connection.
    package internal(set) var isVersion11 = true
    /// Whether the client may send another request on the connection.
    package internal(set) var keepsConnection = true
    /// The body, without the framing of chunks.
    package internal(set) var body: [UInt8] = []

    /// The target, then the lines of the header.
    var bytes: [UInt8] = []
    /// The host in a target such as `http://host/path`.
    var targetHost: Range<Int>?
    var pathRange = 0..<0
    var queryRange = 0..<0
    var fields: [Field] = []

    /// The path as it was sent, with escape sequences.
    package var path: ArraySlice<UInt8> { bytes[pathRange] }

    /// The query as it was sent, without the question mark.
    package var query: ArraySlice<UInt8> { bytes[queryRange] }

    /// The same as ``path``, for comparisons.
    var pathBytes: RawSpan {
        @_lifetime(borrow self) get { unsafe bytes.span.bytes.extracting(pathRange) }
    }

    /// Returns the value of a field; nil if there is none. Several fields with one name are joined by commas.
    /// - Parameter name: The name in lower case.
    package func value(of name: String) -> String? {
        guard var index = indexOfField(named: name, from: 0) else { return nil }
        var joined = value(at: index)
        while let next = indexOfField(named: name, from: index + 1) {
            joined += ", " + value(at: next)
            index = next
        }
        return joined
    }

    /// How many fields have a name, which is given in lower case.
    func count(of name: String) -> Int {
        var (count, start) = (0, 0)
        while let index = indexOfField(named: name, from: start) { (count, start) = (count + 1, index + 1) }
        return count
    }

    private func value(at index: Int) -> String {
        unsafe String(bytes: bytes.span.bytes.extracting(fields[index].value))
    }

    private func indexOfField(named name: String, from start: Int) -> Int? {
        let length = name.utf8.count
        for index in start..<fields.count {
            let range = fields[index].name
            if range.upperBound &- range.lowerBound == length, hasName(name, at: range.lowerBound) { return index }
        }
        return nil
    }

    private func hasName(_ name: String, at start: Int) -> Bool {
        name.withBytes { name in
            for offset in name.byteOffsets where bytes[start + offset].asciiLowercased != name[offset] { return false }
            return true
        }
    }
}
