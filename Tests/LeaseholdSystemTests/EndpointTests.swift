import LeaseholdSystem
import TestSupport
import XCTest

final class EndpointTests: XCTestCase {
    func testEndpointsAreFormattedAsParsed() {
        let cases: [(text: String, endpoint: Endpoint)] = [
            ("127.0.0.1:7401", Endpoint.internet(host: "127.0.0.1", port: 7401)),
            ("localhost:0", .internet(host: "localhost", port: 0)),
            ("[::1]:65535", .internet(host: "::1", port: 65535)),
            ("node-1.example:1", .internet(host: "node-1.example", port: 1)),
            ("unix:/run/leasehold.sock", .unixSocket(path: "/run/leasehold.sock")),
            ("unix:here", .unixSocket(path: "here")),
        ]
        forEachCase(cases) { text, endpoint in
            XCTAssertEqual(Endpoint(text), endpoint)
            XCTAssertEqual(endpoint.description, text)
        }
    }

    func testWildcardAddressesAreNotAdvertisable() {
        let cases: [String] = [
            "0.0.0.0:7401", "[::]:7401", "0:7401", "[0:0:0:0:0:0:0:0]:7401", "[::ffff:0.0.0.0]:7401", "10.0.0.4:0",
            "node:0",
        ]
        forEachCase(cases) { text in
            XCTAssertFalse(try XCTUnwrap(Endpoint(text)).isAdvertisable)
        }
    }

    func testSpecificAddressesAreAdvertisable() {
        let cases: [String] = [
            "127.0.0.1:7401", "[::1]:1", "0.0.0.1:1", "node-1.example:1", "unix:/run/leasehold.sock",
        ]
        forEachCase(cases) { text in
            XCTAssertTrue(try XCTUnwrap(Endpoint(text)).isAdvertisable)
        }
    }

    func testInvalidEndpointsAreRejected() {
        let cases: [String] = [
            "", ":", "host", "host:", ":7401", "host:65536", "host:-1", "host:+1", "host:7 ", "host: 7", "::1:7401",
            "[::1]",
            "[::1]7401", "[host]:1", "[]:1", "a b:1", "a/b:1", "unix:", "host:1:2", "host:٧",
            "unix:/\(String(repeating: "a", count: 108))",
        ]
        forEachCase(cases) { text in
            XCTAssertNil(Endpoint(text))
        }
    }
}
