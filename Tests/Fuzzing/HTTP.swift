import LeaseholdHTTP

extension FuzzTarget {
    /// The bytes of an HTTP connection, up to the commands that its requests ask for.
    static let http = FuzzTarget(
        name: "http",
        seeds: {
            let body = #"{"name":"a","claim":"4","ttl":"1m","claims":[{"name":"a","claim":"4"}]}"#
            let chunks = "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\nc\r\n{\"name\":\"a\"}\r\n0\r\n\r\n"
            return APIRoute.all.flatMap { route in
                let head = "\(route.method.rawValue) \(route.path) HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer b\r\n"
                return ["Content-Length: \(body.utf8.count)\r\n\r\n\(body)", chunks].map { Array((head + $0).utf8) }
            }
        },
        run: { input in
            let whole = requests(in: input, pieceBytes: input.count)
            require(
                requests(in: input, pieceBytes: 7).map { [Array($0.path), $0.body] }
                    == whole.map { [Array($0.path), $0.body] },
                "the requests do not depend on how their bytes arrive")
            for request in whole {
                _ = HTTPOriginPolicy(isEncrypted: false, knownHosts: [], trustedOrigin: "http://a").refusal(of: request)
                _ = try? APIRequest(request, APIRoute.find(request), caller: "a")
            }
        })

    /// The requests before the first error.
    private static func requests(in input: [UInt8], pieceBytes: Int) -> [HTTPRequest] {
        var parser = HTTPRequestParser()
        var (requests, start, end) = ([HTTPRequest](), 0, 0)
        while true {
            let (consumed, progress) = parser.parse(input.span.bytes.extracting(start..<end))
            start += consumed
            switch progress {
            case .request(let request): requests.append(request)
            case .expectsContinue: break
            case .needsInput where end < input.count: end = min(input.count, end + pieceBytes)
            case .needsInput, .failed: return requests
            }
        }
    }
}
