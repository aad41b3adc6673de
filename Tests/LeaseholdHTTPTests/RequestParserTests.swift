import LeaseholdHTTP
import TestSupport
import XCTest

final class RequestParserTests: XCTestCase {
    /// What a parser does with some bytes: the requests as text, then the status of an error.
    static func parse(_ text: String, pieceSize: Int = .max) -> [String] {
        var parser = HTTPRequestParser()
        var (results, pending): ([String], [UInt8]) = ([], [])
        var rest = Array(text.utf8)[...]
        while !rest.isEmpty {
            pending += rest.prefix(pieceSize)
            rest = rest.dropFirst(pieceSize)
            parsing: while true {
                let (consumed, progress) = parser.parse(pending.span.bytes)
                pending.removeFirst(consumed)
                switch progress {
                case .needsInput: break parsing
                case .expectsContinue: results.append("continue")
                case .header: break
                case .request(let request):
                    let path = String(decoding: request.path, as: UTF8.self)
                    results.append(
                        "\(request.method.rawValue) \(path) \(String(decoding: request.body, as: UTF8.self))")
                    if !request.keepsConnection { results.append("close") }
                case .failed(let error): return results + ["\(error.status.rawValue)"]
                }
            }
        }
        return results
    }

    static let valid: [(text: String, results: [String])] = [
        ("GET / HTTP/1.1\r\nHost: a\r\n\r\n", ["GET / "]),
        ("\r\nGET /a?b=c HTTP/1.1\r\nhost:a \r\nX: \tb c\t\r\n\r\n", ["GET /a "]),
        (
            "POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}GET /b HTTP/1.1\r\nHost: a\r\n\r\n",
            ["POST /a {}", "GET /b "]
        ),
        (
            "POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: Chunked\r\n\r\n3;x=\"y\"\r\nabc\r\n0A\r\n0123456789\r\n0\r\nT: 1\r\n\r\n"
                + "HEAD /b HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
            ["POST /a abc0123456789", "HEAD /b ", "close"]
        ),
        ("GET /old HTTP/1.0\r\n\r\n", ["GET /old ", "close"]),
        ("GET http://A:1/x?y HTTP/1.1\r\nHost: a:1\r\n\r\n", ["GET /x "]),
        ("GET http://a HTTP/1.1\r\nHost: a\r\n\r\n", ["GET / "]),
    ]

    func testRequestsAreParsedInWhateverPiecesTheyArrive() {
        forEachCase(Self.valid) { text, results in
            for size in [Int.max, 1, 7] { XCTAssertEqual(Self.parse(text, pieceSize: size), results) }
        }
    }

    func testClientsCanWaitBeforeTheySendTheBody() {
        let head = "PUT /a HTTP/1.1\r\nHost: a\r\nExpect: 100-Continue\r\nContent-Length: 2\r\n\r\n"
        XCTAssertEqual(Self.parse(head), ["continue"])
        XCTAssertEqual(Self.parse(head + "{}"), ["PUT /a {}"])
        XCTAssertEqual(Self.parse("GET /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n\r\n"), ["GET /a "])
    }

    /// Requests that two servers could interpret differently are refused.
    func testAmbiguousAndOversizedRequestsAreRefused() {
        let cases: [(text: String, status: String)] = [
            ("GET / HTTP/1.1\nHost: a\n\n", "400"), ("GET / HTTP/1.1\r\nHost: a\r\nX: a\rb\r\n\r\n", "400"),
            ("GET  / HTTP/1.1\r\n", "400"), ("GET /a#b HTTP/1.1\r\n", "400"), ("GET a HTTP/1.1\r\n", "400"),
            ("GET /\u{0} HTTP/1.1\r\n", "400"), ("GET /\r\n", "400"), ("\r\n\r\n", "400"),
            ("GET / HTTP/1.1\r\n\r\n", "400"), ("GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n", "400"),
            ("GET http://b/ HTTP/1.1\r\nHost: a\r\n\r\n", "400"), ("GET / HTTP/1.1\r\nHost : a\r\n\r\n", "400"),
            ("GET / HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n", "400"), ("GET / HTTP/1.1\r\n: a\r\n\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: +2\r\n\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2, 2\r\n\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length:\r\n\r\n", "400"),
            ("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", "501"),
            ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0x2\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nabc\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2;a\nb\r\n", "400"),
            ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nfffffffff\r\n", "413"),
            ("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n10001\r\n", "413"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 65537\r\n\r\n", "413"),
            ("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n", "413"),
            ("POST / HTTP/1.1\r\nHost: a\r\nExpect: tea\r\n\r\n", "417"),
            ("BREW / HTTP/1.1\r\n", "501"), ("PRI * HTTP/2.0\r\n", "505"),
            ("GET /" + String(repeating: "a", count: 20_000), "414"),
            ("GET / HTTP/1.1\r\nA: " + String(repeating: "a", count: 20_000), "431"),
            ("GET / HTTP/1.1\r\n" + String(repeating: "A: b\r\n", count: 101), "431"),
        ]
        forEachCase(cases) { text, status in
            for size in [Int.max, 1] {
                XCTAssertEqual(Self.parse(text, pieceSize: size), [status], "\(text.prefix(80).debugDescription)")
            }
        }
    }
}
