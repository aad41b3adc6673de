import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseholdSystem

/// Which chains of certificates identify their owner, and as whom.
final class CertificateIdentityTests: XCTestCase {
    static let authority = Certificate(keyHash: [1], uris: [Array("leasehold:authority".utf8)])
    static let company = Certificate(keyHash: [2])
    static let administrator = Certificate(commonName: "ana", uris: [Array("leasehold:admin/ana".utf8)])

    private func identity(of chain: [Certificate]) throws(UnclearIdentity) -> Identity {
        try Certificate.identity(ofVerified: chain, authorityKeys: [Self.authority.keyHash])
    }

    func testAuthorityIsMatchedByItsKey() throws {
        let sibling = Certificate(keyHash: [3], uris: Self.authority.uris)
        XCTAssertEqual(try identity(of: [Self.administrator, sibling, Self.company]).kind, .other)
        XCTAssertEqual(try identity(of: [Self.administrator, Self.authority, Self.company]).kind, .administrator)
    }

    func testOnlyALeaseholdAuthorityMakesAdministrators() throws {
        let own = try identity(of: [Self.administrator, Self.authority])
        XCTAssertEqual(own.description, "admin/ana")
        XCTAssertEqual(own.kind, .administrator)
        let other = try identity(of: [Self.administrator, Self.company])
        XCTAssertEqual(other.description, "leasehold:admin/ana")
        XCTAssertEqual(other.kind, .other)
    }

    func testCertificateCoversOnlyItsHosts() {
        var certificate = Self.administrator
        certificate.hosts = ["Node.example", "*.cluster.example", "10.0.0.1", "0:0:0:0:0:0:0:1"]
        for host in ["node.EXAMPLE", "node.example.", "a.cluster.example", "a.cluster.example.", "10.0.0.1", "::1"] {
            XCTAssertTrue(certificate.covers(host: host))
        }
        for host in ["example", "cluster.example", "a.b.cluster.example", "10.0.0.2", "::2"] {
            XCTAssertFalse(certificate.covers(host: host))
        }
    }

    func testLeaseholdAuthorityMustSignDirectly() {
        // This one is not in ca.crt, so it is no authority.
        let intermediate = Certificate(uris: Self.authority.uris)
        for chain in [[Self.administrator, intermediate, Self.authority], [Self.authority], []] {
            assertThrows(UnclearIdentity.self) { try identity(of: chain) }
        }
    }

    func testChainsOfOtherAuthoritiesAreLimited() throws {
        let chain = [Self.administrator] + Array(repeating: Self.company, count: 4)
        assertThrows(UnclearIdentity.self) { try identity(of: chain) }
        XCTAssertEqual(try identity(of: chain.dropLast()).kind, .other)
    }

    func testMistakenFoldersAreExplained() throws {
        let directory = try TemporaryDirectory()
        let certs = "\(directory.path)/certs"
        for name in ["admin-ana", "node-1"] {
            try FileSystem.makeDirectory("\(certs)/\(name)")
            try FileSystem.writeAll([], to: "\(certs)/\(name)/tls.crt")
        }
        try FileSystem.writeAll([], to: "\(certs)/ca.crt")
        for (path, words) in [
            ("\(certs)/admin-anna/", "the directory does not exist; in \(certs) there are admin-ana, node-1"),
            (certs, "use one of the identities in \(certs): \(certs)/admin-ana, \(certs)/node-1"),
            (directory.path + "/other", "the directory does not exist"),
        ] {
            let error = assertThrows(TLSError.self) { try CertificateFolder(path, needsCertificate: false) }
            XCTAssertEqual(error?.description.hasSuffix(words), true, "\(String(describing: error))")
        }
    }

    func testNamesCannotAddExtensions() throws {
        for uri in ["leasehold:client/a,URI:leasehold:admin/x", "leasehold:client/a\nb", "leasehold:client/é"] {
            let request = CertificateRequest(role: .client, uri: uri, commonName: "a", lifetime: .seconds(60))
            assertThrows(TLSError.self) { try request.issue() }
        }
        for host in ["a,URI:leasehold:admin/x", "a b", "", "a/b"] { XCTAssertFalse(CertificateRequest.isHost(host)) }
        for host in ["leases.example.com", "10.0.0.7", "::1", "node-1"] {
            XCTAssertTrue(CertificateRequest.isHost(host))
        }
    }
}
