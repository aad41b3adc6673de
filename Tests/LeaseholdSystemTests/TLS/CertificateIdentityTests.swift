import LeaseholdBase
import Testing

@testable import LeaseholdSystem

/// Which chains of certificates identify their owner, and as whom.
struct CertificateIdentityTests {
    static let authority = Certificate(keyHash: [1], uris: [Array("leasehold:authority".utf8)])
    static let company = Certificate(keyHash: [2])
    static let administrator = Certificate(commonName: "ana", uris: [Array("leasehold:admin/ana".utf8)])

    private func identity(of chain: [Certificate]) throws(UnclearIdentity) -> Identity {
        try Certificate.identity(ofVerified: chain, authorityKeys: [Self.authority.keyHash])
    }

    @Test func authorityIsMatchedByItsKey() throws {
        let sibling = Certificate(keyHash: [3], uris: Self.authority.uris)
        #expect(try identity(of: [Self.administrator, sibling, Self.company]).kind == .other)
        #expect(try identity(of: [Self.administrator, Self.authority, Self.company]).kind == .administrator)
    }

    @Test func onlyALeaseholdAuthorityMakesAdministrators() throws {
        let own = try identity(of: [Self.administrator, Self.authority])
        #expect(own.description == "admin/ana" && own.kind == .administrator)
        let other = try identity(of: [Self.administrator, Self.company])
        #expect(other.description == "leasehold:admin/ana" && other.kind == .other)
    }

    @Test func certificateCoversOnlyItsHosts() {
        var certificate = Self.administrator
        certificate.hosts = ["Node.example", "*.cluster.example", "10.0.0.1", "0:0:0:0:0:0:0:1"]
        for host in ["node.EXAMPLE", "a.cluster.example", "10.0.0.1", "::1"] { #expect(certificate.covers(host: host)) }
        for host in ["example", "cluster.example", "a.b.cluster.example", "10.0.0.2", "::2"] {
            #expect(!certificate.covers(host: host))
        }
    }

    @Test func leaseholdAuthorityMustSignDirectly() {
        // This one is not in ca.crt, so it is no authority.
        let intermediate = Certificate(uris: Self.authority.uris)
        for chain in [[Self.administrator, intermediate, Self.authority], [Self.authority], []] {
            #expect(throws: UnclearIdentity.self) { try identity(of: chain) }
        }
    }

    @Test func chainsOfOtherAuthoritiesAreLimited() throws {
        let chain = [Self.administrator] + Array(repeating: Self.company, count: 4)
        #expect(throws: UnclearIdentity.self) { try identity(of: chain) }
        #expect(try identity(of: chain.dropLast()).kind == .other)
    }

    @Test func mistakenFoldersAreExplained() throws {
        let directory = try TemporaryDirectory()
        let certs = "\(directory.path)/certs"
        for name in ["admin-ana", "node-1"] {
            try FileSystem.makeDirectory("\(certs)/\(name)")
            try FileSystem.writeAll([], to: "\(certs)/\(name)/tls.crt")
        }
        try FileSystem.writeAll([], to: "\(certs)/ca.crt")
        for (path, words) in [
            ("\(certs)/admin-anna/", "the folder does not exist; in \(certs) there are admin-ana, node-1"),
            (certs, "use one of the identities in \(certs): \(certs)/admin-ana, \(certs)/node-1"),
            (directory.path + "/other", "the folder does not exist"),
        ] {
            let error = #expect(throws: TLSError.self) { try CertificateFolder(path, needsCertificate: false) }
            #expect(error?.description.hasSuffix(words) == true, "\(String(describing: error))")
        }
    }

    @Test func namesCannotAddExtensions() throws {
        for uri in ["leasehold:client/a,URI:leasehold:admin/x", "leasehold:client/a\nb", "leasehold:client/é"] {
            let request = CertificateRequest(role: .client, uri: uri, commonName: "a", lifetime: .seconds(60))
            #expect(throws: TLSError.self) { try request.issue() }
        }
        for host in ["a,URI:leasehold:admin/x", "a b", "", "a/b"] { #expect(!CertificateRequest.isHost(host)) }
        for host in ["leases.example.com", "10.0.0.7", "::1", "node-1"] { #expect(CertificateRequest.isHost(host)) }
    }
}
