import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

/// What a process checks before it uses its own certificate.
final class CertificateVerificationTests: XCTestCase {
    private func expectRefusal(_ words: String, _ verify: () throws -> CertificateValidity) {
        let error = assertThrows(TLSError.self) { try verify() }
        XCTAssertEqual(error?.description.contains(words), true, "\(String(describing: error))")
    }

    func testNodeIsVerifiedAsItsPeersWill() throws {
        let (authority, company) = (try TestAuthority(), try TestAuthority(uri: nil, name: "company"))
        _ = try authority.node(1).verify(asNode: ExpectedNode(id: NodeID(1)))
        let (uri, both) = ("leasehold:node/1", authority.issued.certificate + company.issued.certificate)
        for (words, folder) in [
            ("this is node 1", try authority.node(2)),
            ("purpose", try authority.folder(uri, role: .client)),
            ("this machine's clock", try authority.folder(uri, role: .server, lifetime: .seconds(-60))),
            ("this machine's clock", try authority.folder(uri, role: .server, age: .seconds(-600))),
            ("no CA in the ca.crt", try company.node(1).trusting(authority.issued.certificate)),
            ("must sign it directly", try company.node(1).trusting(both)),
            ("ca.crt cannot be used", try company.node(1)),
        ] { expectRefusal(words) { try folder.verify(asNode: ExpectedNode(id: NodeID(1))) } }
    }

    func testClientNeedsNoPermissionToServe() throws {
        let (authority, other) = (try TestAuthority(), try TestAuthority(name: "other"))
        let client = try authority.folder("leasehold:client/gateway")
        _ = try client.verifyAsClient()
        expectRefusal("HTTP clients would refuse") { try client.verifyAsHTTPServer() }
        expectRefusal("nodes would refuse") { try client.trusting(other.issued.certificate).verifyAsClient() }
    }

    func testCertificateForHTTPNeedsNoAuthority() throws {
        let (issuer, other) = (try TestAuthority(uri: nil), try TestAuthority(name: "other"))
        let server = try issuer.folder(nil, role: .server)
        _ = try server.trusting([]).verifyAsHTTPServer()
        for (words, folder) in [
            ("no CA in the ca.crt", server.trusting(other.issued.certificate)),
            ("purpose", try issuer.folder(nil, role: .client).trusting([])),
            ("this machine's clock", try issuer.folder(nil, role: .server, lifetime: .seconds(-60)).trusting([])),
        ] { expectRefusal(words) { try folder.verifyAsHTTPServer() } }
    }

    func testValidityEndsWithTheAuthority() throws {
        let authority = try TestAuthority()
        let node = try authority.folder("leasehold:node/1", role: .server, lifetime: .seconds(9 * 86_400))
        XCTAssertEqual(
            try node.verify(asNode: ExpectedNode(id: NodeID(1))),
            try Certificate.parse(authority.issued.certificate, path: "")[0].validity)
    }

    /// The lifetime, and the remaining times of the three warnings, in minutes.
    func testWarningsAreRelativeToTheLifetime() {
        let cases: [(lifetime: Int64, remaining: [Int64])] = [
            (1_440, [360, 120, 30]), (2_628_000, [43_200, 10_080, 1_440]),
        ]
        forEachCase(cases) { lifetime, remaining in
            let validity = CertificateValidity(from: .zero, until: WallTime.zero + .seconds(lifetime * 60))
            for (earlier, minutes) in remaining.enumerated() {
                let time = validity.until - .seconds(minutes * 60)
                XCTAssertEqual(validity.warningsDue(at: time), earlier)
                XCTAssertEqual(validity.warningsDue(at: time + .seconds(1)), earlier + 1)
            }
        }
    }
}
