import LeaseholdBase
import TestSupport
import XCTest

final class IdentityTests: XCTestCase {
    static let longest = "client/" + String(repeating: "n", count: 248)

    func testNameDecidesTheKind() {
        let cases: [(name: String, kind: Identity.Kind)] = [
            ("", .anonymous), ("node/2", .node(NodeID(2))), ("node/18446744073709551615", .node(NodeID(.max))),
            ("client/worker", .client), ("client/a/b ü", .client), (Self.longest, .client),
            ("admin/ana", .administrator),
            ("cn/admin/ana", .other), ("spiffe://example.org/worker", .other), ("leasehold:admin/ana", .other),
            ("a+b-c.1:", .other), ("node", .anyNode), ("node/a-1.example", .namedNode), ("node/10.0.0.1", .namedNode),
            ("node/::1", .namedNode),
        ]
        forEachCase(cases) { name, kind in
            let identity = try XCTUnwrap(Identity(name))
            XCTAssertEqual(identity.kind, kind)
            XCTAssertEqual(identity.description, name)
        }
    }

    func testOtherNamesAreInvalid() {
        let cases: [String] = [
            "worker", "/", "node/", "node/0", "node/02", "node/+2", "node/2 ", "node/18446744073709551616", "node/A",
            "node/*", "nodes", "node/a/b", "client/",
            "client", "admin/", "cn/", "1a:b", ":b", "a b:c", "Node/2", "client/a\u{0}", "client/a\n", "client/\u{85}",
            Self.longest + "n",
        ]
        forEachCase(cases) { name in
            XCTAssertNil(Identity(name))
        }
    }

    func testNameMatchesTheHostOfAPeerAddress() {
        let cases: [(name: String, address: String, matches: Bool)] = [
            ("node/a.example", "A.Example:7501", true), ("node/a.example", "b.example:7501", false),
            ("node/a", "a.example:7501", false), ("node/::1", "[::1]:7501", true), ("node/unix", "unix:7501", false),
            ("node/a", "", false), ("node", "unix:/run/a", true), ("", "a:1", true), ("node/2", "2:7501", false),
            ("client/a", "a:1", false),
        ]
        forEachCase(cases) { name, address, matches in
            XCTAssertEqual(try XCTUnwrap(Identity(name)).mayBeNode(at: address), matches)
        }
    }

    func testNodeWithoutAnIDNeedsACertificateForItsNameOrAnyNode() throws {
        let node = ExpectedNode(peerAddress: "a:1")
        let names = ["", "node", "node/1", "node/a", "node/b", "admin/a"]
        XCTAssertEqual(try names.filter { node.isIdentified(by: try XCTUnwrap(Identity($0))) }, ["node", "node/a"])
    }

    func testInvalidUTF8IsNoName() {
        let bytes = Array("client/".utf8) + [0xC3]
        let identity = Identity(bytes.span.bytes)
        XCTAssertNil(identity)
    }

    private func identify(
        _ uris: [String], _ commonName: String? = nil, isFromLeaseholdCA: Bool
    ) throws(CertificateNameError) -> String {
        try Identity(
            certificateURIs: uris.map { Array($0.utf8) }, commonName: commonName.map { Array($0.utf8) },
            isFromLeaseholdCA: isFromLeaseholdCA
        ).description
    }

    func testLeaseholdCANamesItsIdentitiesInAURI() throws {
        for name in ["node/2", "node/a.example", "node", "client/worker", "admin/ana"] {
            XCTAssertEqual(try identify(["leasehold:" + name], "x", isFromLeaseholdCA: true), name)
        }
        XCTAssertEqual(try identify(["spiffe://a/b", "leasehold:client/a"], isFromLeaseholdCA: true), "client/a")
    }

    /// They never become `cn/` and the common name.
    func testOtherCertificatesOfALeaseholdCAAreRefused() {
        let cases: [([String], CertificateNameError)] = [
            ([], .leaseholdNameMissing), (["spiffe://a/b"], .leaseholdNameMissing),
            (["leasehold:client/a", "leasehold:client/b"], .leaseholdNameAmbiguous),
            (["leasehold:authority"], .leaseholdNameInvalid), (["leasehold:"], .leaseholdNameInvalid),
            (["leasehold:cn/a"], .leaseholdNameInvalid), (["leasehold:spiffe://a/b"], .leaseholdNameInvalid),
            (["leasehold:client/a\u{0}"], .leaseholdNameInvalid),
            (["leasehold:client/" + String(repeating: "n", count: 249)], .leaseholdNameInvalid),
        ]
        for (uris, error) in cases {
            assertThrows(error) { try identify(uris, "ana", isFromLeaseholdCA: true) }
        }
    }

    /// Such a CA may let its users choose their names.
    func testOtherCAsIdentifyOnlyOrdinaryClients() throws {
        let names: [([String], String?, String)] = [
            (["leasehold:admin/ana"], nil, "leasehold:admin/ana"), ([], "admin/ana", "cn/admin/ana"),
            (["spiffe://a/b", "leasehold:admin/ana"], "ana", "spiffe://a/b"),
        ]
        for (uris, commonName, name) in names {
            XCTAssertEqual(try identify(uris, commonName, isFromLeaseholdCA: false), name)
            XCTAssertEqual(Identity(name)?.kind, .other)
        }
        let errors: [([String], String?, CertificateNameError)] = [
            (["admin/ana"], "ana", .uriInvalid), (["node/2"], nil, .uriInvalid), (["node"], nil, .uriInvalid),
            (["node/a:1"], nil, .uriInvalid), ([""], "ana", .uriInvalid),
            (["a:" + String(repeating: "n", count: 254)], "ana", .uriInvalid), ([], nil, .nameMissing),
            ([], "", .nameMissing), ([], "a\u{0}b", .commonNameInvalid),
            ([], String(repeating: "n", count: 253), .commonNameInvalid),
        ]
        for (uris, commonName, error) in errors {
            assertThrows(error) { try identify(uris, commonName, isFromLeaseholdCA: false) }
        }
    }
}
