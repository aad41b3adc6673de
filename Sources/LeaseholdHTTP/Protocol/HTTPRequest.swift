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
    var target = 0..<0
    var fields: [Field] = []

    /// The path as it was sent, with escape sequences.
    package var path: ArraySlice<UInt8> { bytes[target].prefix { $0 != UInt8(ascii: "?") } }

    /// The query as it was sent, without the question mark.
    package var query: ArraySlice<UInt8> { bytes[target].drop { $0 != UInt8(ascii: "?") }.dropFirst() }

    /// Returns the value of a field; nil if there is none. Several fields with one name are joined by commas.
    /// - Parameter name: The name in lower case.
    package func value(of name: String) -> String? {
        var found: String?
        for field in fields where isNamed(field, name) {
            let text = String(decoding: bytes[field.value], as: UTF8.self)
            found = found.map { "\($0), \(text)" } ?? text
        }
        return found
    }

    /// How many fields have a name, which is given in lower case.
    func count(of name: String) -> Int { fields.count { isNamed($0, name) } }

    private func isNamed(_ field: Field, _ name: String) -> Bool {
        field.name.count == name.utf8.count && bytes[field.name].elementsEqual(name.utf8) { $0.asciiLowercased == $1 }
    }
}
