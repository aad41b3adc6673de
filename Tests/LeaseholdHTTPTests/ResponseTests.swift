import LeaseholdBase
import LeaseholdHTTP
import TestSupport
import XCTest

final class ResponseTests: XCTestCase {
    static func text(_ body: (inout [UInt8]) -> Void) -> String {
        var bytes: [UInt8] = []
        body(&bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    static let time = WallTime(1_798_041_600_000_000_000)
    static let common = """
        Date: Wed, 23 Dec 2026 16:00:00 GMT\r
        Content-Type: application/json\r
        Leasehold-API: 1\r
        X-Content-Type-Options: nosniff\r
        Cache-Control: no-store\r
        Referrer-Policy: no-referrer\r

        """

    func testResponsesAreComplete() {
        let response = HTTPResponse(.object([("a", .null)]))
        XCTAssertEqual(
            Self.text { response.encode(into: &$0, time: Self.time) },
            "HTTP/1.1 200 OK\r\n\(Self.common)"
                + "Content-Length: 12\r\n\r\n{\"a\": null}\n")
        let withoutBody = Self.text {
            response.encode(into: &$0, hasBody: false, keepsConnection: false, time: Self.time)
        }
        assertHasSuffix(withoutBody, "Content-Length: 12\r\nConnection: close\r\n\r\n")
    }

    func testPageAllowsOnlyItsOwnScript() {
        let text = Self.text { HTTPResponse.page.encode(into: &$0, time: Self.time) }
        assertContains(text, "\r\nContent-Security-Policy: default-src 'none'; ")
        assertContains(text, "script-src 'sha256-")
        assertHasSuffix(text, "</html>\n")
    }

    func testErrorsSayWhenToTryAgain() {
        var error = HTTPError(.notReady, "wait")
        error.allowedMethods = [.get, .head]
        let text = Self.text { HTTPResponse(error).encode(into: &$0, time: Self.time) }
        assertContains(text, "\r\nAllow: GET, HEAD\r\nRetry-After: 1\r\n")
        assertHasSuffix(text, "{\"error\": \"not_ready\", \"class\": \"unavailable\", \"message\": \"wait\"}\n")
    }

    func testEventStreamsAreChunked() {
        let value = JSON.object([("event", .string("granted"))])
        let browser = HTTPEventStream(accept: "text/event-stream")
        XCTAssertEqual(
            Self.text { browser.encode([("7.1", value)], into: &$0, isChunked: true) },
            "24\r\nid: 7.1\ndata: {\"event\": \"granted\"}\n\n\r\n")
        let program = HTTPEventStream(accept: "*/*")
        XCTAssertEqual(
            Self.text { program.encode([("7.1", value)], into: &$0, isChunked: false) }, "{\"event\": \"granted\"}\n")
        XCTAssertEqual(Self.text { program.encodeHeartbeat(into: &$0, isChunked: true) }, "1\r\n \r\n")
    }
}
