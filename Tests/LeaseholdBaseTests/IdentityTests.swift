import LeaseholdBase
import Testing

struct IdentityTests {
    static let longest = "client/" + String(repeating: "n", count: 248)

    @Test(
        arguments: [
            ("", .anonymous), ("node/2", .node(NodeID(2))), ("node/18446744073709551615", .node(NodeID(.max))),
            ("client/worker", .client), ("client/a/b ü", .client), (longest, .client), ("admin/ana", .administrator),
            ("cn/admin/ana", .other), ("spiffe://example.org/worker", .other), ("leasehold:admin/ana", .other),
            ("a+b-c.1:", .other), ("node", .anyNode), ("node/a-1.example", .namedNode), ("node/10.0.0.1", .namedNode),
            ("node/::1", .namedNode),
        ] as [(String, Identity.Kind)])
    func nameDecidesTheKind(name: String, kind: Identity.Kind) throws {
        let identity = try #require(Identity(name))
        #expect(identity.kind == kind && identity.description == name)
    }

    @Test(arguments: [
        "worker", "/", "node/", "node/0", "node/02", "node/+2", "node/2 ", "node/18446744073709551616", "node/A",
        "node/*", "nodes", "node/a/b", "client/",
        "client", "admin/", "cn/", "1a:b", ":b", "a b:c", "Node/2", "client/a\u{0}", "client/a\n", "client/\u{85}",
        longest + "n",
    ])
    func otherNamesAreInvalid(name: String) {
        #expect(Identity(name) == nil)
    }

    @Test(arguments: [
        ("node/a.example", "A.Example:7501", true), ("node/a.example", "b.example:7501", false),
        ("node/a", "a.example:7501", false), ("node/::1", "[::1]:7501", true), ("node/unix", "unix:7501", false),
        ("node/a", "", false), ("node", "unix:/run/a", true), ("", "a:1", true), ("node/2", "2:7501", false),
        ("client/a", "a:1", false),
    ])
    func nameMatchesTheHostOfAPeerAddress(name: String, address: String, matches: Bool) throws {
        #expect(try #require(Identity(name)).mayBeNode(at: address) == matches)
    }

    @Test func nodeWithoutAnIDNeedsACertificateForItsNameOrAnyNode() throws {
        let node = ExpectedNode(peerAddress: "a:1")
        let names = ["", "node", "node/1", "node/a", "node/b", "admin/a"]
        #expect(try names.filter { node.isIdentified(by: try #require(Identity($0))) } == ["node", "node/a"])
    }

    @Test func invalidUTF8IsNoName() {
        let bytes = Array("client/".utf8) + [0xC3]
        let identity = Identity(bytes.span.bytes)
        #expect(identity == nil)
    }

    private func identify(
        _ uris: [String], _ commonName: String? = nil, isFromLeaseholdCA: Bool
    ) throws(CertificateNameError) -> String {
        try Identity(
            certificateURIs: uris.map { Array($0.utf8) }, commonName: commonName.map { Array($0.utf8) },
            isFromLeaseholdCA: isFromLeaseholdCA
        ).description
    }

    @Test func leaseholdCANamesItsIdentitiesInAURI() throws {
        for name in ["node/2", "node/a.example", "node", "client/worker", "admin/ana"] {
            #expect(try identify(["leasehold:" + name], "x", isFromLeaseholdCA: true) == name)
        }
        #expect(try identify(["spiffe://a/b", "leasehold:client/a"], isFromLeaseholdCA: true) == "client/a")
    }

    /// They never become `cn/` and the common name.
    @Test func otherCertificatesOfALeaseholdCAAreRefused() {
        let cases: [([String], CertificateNameError)] = [
            ([], .leaseholdNameMissing), (["spiffe://a/b"], .leaseholdNameMissing),
            (["leasehold:client/a", "leasehold:client/b"], .leaseholdNameAmbiguous),
            (["leasehold:authority"], .leaseholdNameInvalid), (["leasehold:"], .leaseholdNameInvalid),
            (["leasehold:cn/a"], .leaseholdNameInvalid), (["leasehold:spiffe://a/b"], .leaseholdNameInvalid),
            (["leasehold:client/a\u{0}"], .leaseholdNameInvalid),
            (["leasehold:client/" + String(repeating: "n", count: 249)], .leaseholdNameInvalid),
        ]
        for (uris, error) in cases {
            #expect(throws: error) { try identify(uris, "ana", isFromLeaseholdCA: true) }
        }
    }

    /// Such a CA may let its users choose their names.
    @Test func otherCAsIdentifyOnlyOrdinaryClients() throws {
        let names: [([String], String?, String)] = [
            (["leasehold:admin/ana"], nil, "leasehold:admin/ana"), ([], "admin/ana", "cn/admin/ana"),
            (["spiffe://a/b", "leasehold:admin/ana"], "ana", "spiffe://a/b"),
        ]
        for (uris, commonName, name) in names {
            #expect(try identify(uris, commonName, isFromLeaseholdCA: false) == name)
            #expect(Identity(name)?.kind == .other)
        }
        let errors: [([String], String?, CertificateNameError)] = [
            (["admin/ana"], "ana", .uriInvalid), (["node/2"], nil, .uriInvalid), (["node"], nil, .uriInvalid),
            (["node/a:1"], nil, .uriInvalid), ([""], "ana", .uriInvalid),
            (["a:" + String(repeating: "n", count: 254)], "ana", .uriInvalid), ([], nil, .nameMissing),
            ([], "", .nameMissing), ([], "a\u{0}b", .commonNameInvalid),
            ([], String(repeating: "n", count: 253), .commonNameInvalid),
        ]
        for (uris, commonName, error) in errors {
            #expect(throws: error) { try identify(uris, commonName, isFromLeaseholdCA: false) }
        }
    }
}
