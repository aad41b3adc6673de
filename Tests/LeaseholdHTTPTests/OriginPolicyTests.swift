import LeaseholdHTTP
import TestSupport
import XCTest

final class OriginPolicyTests: XCTestCase {
    static func status(_ method: String, _ fields: String, isEncrypted: Bool = false) throws -> Int {
        var parser = HTTPRequestParser()
        let text = Array("\(method) / HTTP/1.1\r\n\(fields.replacing("|", with: "\r\n"))\r\n\r\n".utf8)
        guard case .request(let request) = parser.parse(text.span.bytes).progress else { return 0 }
        let policy = HTTPOriginPolicy(
            isEncrypted: isEncrypted, knownHosts: ["leases.example.com"], trustedOrigin: "https://ops")
        return policy.refusal(of: request)?.status.rawValue ?? 200
    }

    func testPagesOfOtherSitesAreRefused() {
        let cases: [(method: String, fields: String, status: Int)] = [
            ("GET", "Host: evil.example", 421), ("GET", "Host: 1.2.3.4.evil.example", 421), ("GET", "Host:", 421),
            ("GET", "Host: 1.2.3.256", 421), ("GET", "Host: 127.0.0.1:7601", 200), ("GET", "Host: [::1]:7601", 200),
            ("GET", "Host: LOCALHOST", 200), ("GET", "Host: leases.example.com:80", 200),
            ("GET", "Host: a.leases.example.com", 421),
            // Reading changes nothing, and the browser keeps the response from the page.
            ("GET", "Host: localhost|Origin: http://evil.example", 200),
            ("POST", "Host: localhost", 200), ("POST", "Host: localhost|Origin: http://evil.example", 403),
            ("POST", "Host: localhost|Origin: null", 403),
            ("POST", "Host: localhost:1|Origin: http://localhost:2", 403),
            ("POST", "Host: localhost:1|Origin: http://localhost:1", 200),
            ("POST", "Host: localhost|Sec-Fetch-Site: same-origin", 200),
            ("POST", "Host: localhost|Sec-Fetch-Site: none", 200),
            ("DELETE", "Host: localhost|Sec-Fetch-Site: same-site", 403),
            ("POST", "Host: localhost|Origin: http://localhost|Sec-Fetch-Site: cross-site", 403),
            ("POST", "Host: localhost|Sec-Fetch-Site: none|Sec-Fetch-Site: cross-site", 403),
            ("GET", "Host: evil.example|Authorization: Bearer a", 200),
            ("GET", "Host: evil.example|Authorization: Basic a", 421),
            ("POST", "Host: localhost|Origin: https://ops|Authorization: bearer a", 200),
            ("POST", "Host: localhost|Origin: https://ops", 403),
            ("POST", "Host: localhost|Origin: https://ops.evil|Authorization: Bearer a", 403),
        ]
        forEachCase(cases) { method, fields, status in
            XCTAssertEqual(try Self.status(method, fields), status)
        }
    }

    func testHostNamesAreFreeOverTLS() throws {
        XCTAssertEqual(try Self.status("GET", "Host: any.example", isEncrypted: true), 200)
        XCTAssertEqual(try Self.status("POST", "Host: a|Origin: https://b", isEncrypted: true), 403)
    }
}
