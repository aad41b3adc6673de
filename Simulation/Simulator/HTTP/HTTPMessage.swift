import LeaseholdBase

/// A request or a response, as programs and proxies see it. It is independent of the server's parser.
struct HTTPMessage {
    /// All its bytes.
    let bytes: [UInt8]
    private let bodyStart: Int

    /// Removes the first message from some input, if it is complete.
    init?(takingFrom input: inout [UInt8]) {
        let end = input.indices.dropFirst(3).first { input[$0] == 10 && input[$0 - 2] == 10 }
        guard let end else { return nil }
        let length = Self.field("Content-Length", in: input[...end]).flatMap { Int($0) } ?? 0
        guard input.count > end + length else { return nil }
        (bytes, bodyStart) = (Array(input[...(end + length)]), end + 1)
        input.removeFirst(bytes.count)
    }

    /// Creates a message.
    init(_ firstLine: String, fields: [String] = [], body: String = "") {
        var head = firstLine + "\r\nHost: localhost\r\nContent-Length: \(body.utf8.count)\r\n"
        for field in fields { head += field + "\r\n" }
        (bytes, bodyStart) = (Array((head + "\r\n" + body).utf8), head.utf8.count + 2)
    }

    /// The status of a response.
    var status: Int { Int(String(decoding: bytes[9..<12], as: UTF8.self)) ?? 0 }
    var text: String { String(decoding: bytes[bodyStart...], as: UTF8.self) }
    var json: JSON { (try? JSON(parsing: bytes[bodyStart...])) ?? .null }

    /// The value of a field, whose name must be spelled as the server does.
    func field(_ name: String) -> String? { Self.field(name, in: bytes[..<bodyStart]) }

    private static func field(_ name: String, in head: ArraySlice<UInt8>) -> String? {
        let prefix = Array((name + ": ").utf8)
        let start = head.indices.first { head[$0] == 10 && head[($0 + 1)...].starts(with: prefix) }
        return start.map { String(decoding: head[($0 + 1 + prefix.count)...].prefix { $0 != 13 }, as: UTF8.self) }
    }

    /// The first line and the beginning of the body, for traces.
    static func summary(of bytes: [UInt8]) -> String {
        var input = bytes
        let body = HTTPMessage(takingFrom: &input).map { $0.bytes[$0.bodyStart...].prefix(120) } ?? []
        return String(decoding: bytes.prefix { $0 != 13 } + [32] + body.filter { $0 != 10 }, as: UTF8.self)
    }
}

extension JSON {
    /// The value of a whole number.
    var integerValue: Int64? { if case .integer(let number) = self { Int64(exactly: number) } else { nil } }
    /// The first element of an array.
    var firstElement: JSON? { if case .array(let elements) = self { elements.first } else { nil } }
}
