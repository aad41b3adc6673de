import LeaseholdBase
import LeaseholdWire

@testable import LeaseholdSystem

extension FuzzTarget {
    /// The first bytes of a connection, and the frames in a stream.
    static let frames = FuzzTarget(
        name: "frames",
        seeds: {
            let ping = bytes { Ping(correlation: CorrelationID(7)).encodeFrame(into: &$0) }
            let hello = bytes { ClientHello(instance: ClientInstance(9)).encodeFrame(into: &$0) }
            return [ping + hello + ping, Array("GET / HTTP/1.1\r\n".utf8), [0x16, 3, 1, 2, 0, 1, 0, 1, 0xFC, 3, 3]]
        },
        run: { input in
            var rest = input[...]
            checkFirstBytes(input)
            while true {
                switch FrameParser.next(in: input.span.bytes.extracting(rest.indices)) {
                case .invalid: return
                case .incomplete(let total): return require(total > rest.count, "an incomplete frame needs more bytes")
                case .frame(let header, let body, let consumed):
                    require(consumed <= rest.count && body == 16..<consumed, "a frame ends where its length says")
                    let frame = Array(rest.prefix(consumed))
                    let part = Array(frame.dropLast())
                    require(
                        FrameParser.next(in: part.span.bytes) == .incomplete(total: consumed),
                        "a frame is incomplete without its last byte")
                    var again: [UInt8] = []
                    let start = FrameWriter.begin(header.kind, group: header.group, in: &again)
                    again += frame[body]
                    FrameWriter.finish(at: start, in: &again)
                    require(again == frame, "a frame is the same when it is written again")
                    rest = rest.dropFirst(consumed)
                }
            }
        })

    /// A connection cannot be taken for one of another protocol if it begins with a short frame.
    private static func checkFirstBytes(_ input: [UInt8]) {
        guard input.count >= UnexpectedProtocol.neededBytes else { return }
        let found = UnexpectedProtocol(firstBytes: input.span.bytes)
        switch FrameParser.next(in: input.span.bytes) {
        case .frame(_, _, let total) where total < 1 << 16, .incomplete(let total) where total < 1 << 16:
            require(found == nil, "a frame of \(total) bytes is not \(String(describing: found))")
        default: break
        }
    }

    /// Addresses, positions, names and JSON.
    static let texts = FuzzTarget(
        name: "texts",
        seeds: {
            [
                "a\r\n\u{9B}\u{202E}", "1m1.5s", "127.0.0.1:7401", "[::1]:7401", "unix:/run/a", "12.7", "node/2",
                #"{"a":[1,-2,"\u00e9",null,true,{}]}"#,
            ]
            .map { Array($0.utf8) }
        },
        run: { input in
            let text = String(decoding: input, as: UTF8.self)
            if let endpoint = Endpoint(text) {
                require(Endpoint("\(endpoint)") == endpoint, "\(endpoint) can be parsed again")
            }
            if let position = EventPosition(text) {
                require(EventPosition("\(position)") == position, "\(position) can be parsed again")
            }
            if let identity = Identity(input.span.bytes) {
                require(Identity(identity.description) == identity, "\(identity) can be read again")
                require(identity.bytes == input, "an identity consists of the bytes that were given")
            }
            _ = CertificateRequest.isHost(text)
            _ = parseDuration(text)
            if let value = try? JSON(parsing: input[...]) {
                require(
                    (try? JSON(parsing: Array(value.text.utf8)[...]))?.text == value.text, "JSON can be parsed again")
            }
            require(
                !(printable(text) + JSON.string(text).text).unicodeScalars.contains { $0.isDisplayControl },
                "escaped text has no controls")
        })
}
