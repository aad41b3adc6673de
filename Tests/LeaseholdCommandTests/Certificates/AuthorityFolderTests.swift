import CommandLineToolkit
import Foundation
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import TestSupport
import XCTest

/// Certificates as `leasehold cert` makes them, checked by the command line of OpenSSL.
final class AuthorityFolderTests: XCTestCase {
    override func setUpWithError() throws {
        try XCTSkipUnless(FileManager.default.isExecutableFile(atPath: "/usr/bin/openssl"), "needs openssl")
    }

    /// A temporary directory that is removed at the end of the test.
    private final class TemporaryDirectory {
        let path = NSTemporaryDirectory() + "leasehold-cert-\(UUID().uuidString)"
        init() throws { try FileSystem.makeDirectory(path) }
        deinit { try? FileSystem.removeTree(path) }

        func create(nodes: ClosedRange<Int> = 1...3, lifetime: Int? = nil) throws -> AuthorityFolder {
            let identities = try nodes.map { try CertificateIdentity(.node, "n\($0)", hosts: ["leases.example.com"]) }
            return try AuthorityFolder.create(
                "\(path)/certs/", identities + [try CertificateIdentity(.admin, "ana")], lifetime: lifetime)
        }

        /// Runs `openssl` in the directory. Returns its output, or nil if it fails.
        func openssl(_ words: String...) throws -> String? {
            let process = Process()
            let output = Pipe()
            process.executableURL = URL(filePath: "/usr/bin/openssl")
            process.arguments = words
            process.currentDirectoryURL = URL(filePath: path)
            process.standardOutput = output
            process.standardError = FileHandle.nullDevice
            try process.run()
            let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            process.waitUntilExit()
            return process.terminationStatus == 0 ? text : nil
        }

        func verifies(_ folder: String, by other: String? = nil, for purpose: String = "sslclient") throws -> Bool {
            try openssl(
                "verify", "-x509_strict", "-purpose", purpose, "-CAfile", "certs/\(other ?? folder)/ca.crt",
                "certs/\(folder)/tls.crt") != nil
        }
    }

    func testCertificatesHaveTheNecessaryExtensions() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        XCTAssertEqual(
            try folder.identities().map(\.identity.fullName), ["admin/ana", "node/n1", "node/n2", "node/n3"])
        let authority = try XCTUnwrap(try directory.openssl("x509", "-in", "certs/ca.crt", "-noout", "-text"))
        assertContains(authority, "CA:TRUE, pathlen:0")
        assertContains(authority, "URI:leasehold:authority")
        let node = try XCTUnwrap(try directory.openssl("x509", "-in", "certs/node-n2/tls.crt", "-noout", "-text"))
        assertContains(node, "CA:FALSE")
        assertContains(node, "prime256v1")
        assertContains(node, "ecdsa-with-SHA256")
        assertContains(
            node,
            "URI:leasehold:node/n2, DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, "
                + "DNS:n2, DNS:leases.example.com")
        XCTAssertTrue(try directory.verifies("node-n2"))
        XCTAssertTrue(try directory.verifies("node-n2", for: "sslserver"))
        XCTAssertTrue(try directory.verifies("admin-ana"))
        XCTAssertFalse(try directory.verifies("admin-ana", for: "sslserver"))
        XCTAssertNotNil(try directory.openssl("pkey", "-in", "certs/node-n2/tls.key", "-noout", "-check"))
        for file in ["ca.key", "node-n1/tls.key"] {
            let attributes = try FileManager.default.attributesOfItem(atPath: "\(folder.path)/\(file)")
            XCTAssertEqual(attributes[.posixPermissions] as? Int, 0o600)
        }
        XCTAssertEqual(try FileSystem.list(directory.path), ["certs"], "nothing temporary is left")
    }

    func testNodesExpireOneAfterAnother() throws {
        let directory = try TemporaryDirectory()
        let nodes = try directory.create(nodes: 1...9).identities().filter { $0.identity.kind == .node }
        for (index, node) in nodes.enumerated() {
            let remaining = node.certificate.validUntil - SystemClocks.wall
            let days: Int64 = 5 * 365 - 30 * Int64(index)
            XCTAssertEqual(remaining.milliseconds / 86_400_000, days - 1, "node \(index + 1)")
        }
        XCTAssertEqual(nodes.count, 9)
    }

    func testExistingFilesAreNotReplaced() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        assertThrows(CommandError.self) { _ = try directory.create() }
        let worker = try CertificateIdentity(.client, "team/worker")
        assertHasSuffix(try folder.issue(worker, lifetime: 10), "/certs/client-team-worker")
        assertThrows(CommandError.self) { try folder.issue(worker, lifetime: nil) }
        assertThrows(CommandError.self) { _ = try AuthorityFolder("\(folder.path)/node-n1") }
    }

    func testRenewalKeepsEachLifetimeUnlessOneIsGiven() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        try folder.issue(try CertificateIdentity(.client, "guest"), lifetime: 7)
        func renew(lifetime: Int?) throws -> [Int64] {
            try folder.renew(lifetime: lifetime).map { $0.certificate.validity.lifetimeSeconds / 86_400 }
        }
        for _ in 1...2 { XCTAssertEqual(try renew(lifetime: nil), [365, 7, 1_825, 1_795, 1_765]) }
        XCTAssertEqual(try renew(lifetime: 48), [48, 48, 48, 46, 44])
        XCTAssertEqual(try renew(lifetime: nil), [48, 48, 48, 46, 44])
    }

    func testNextAuthorityRestoresALifetimeThatTheOldOneHasCutShort() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create(nodes: 1...2)
        XCTAssertNotNil(
            try directory.openssl(
                "x509", "-in", "certs/ca.crt", "-signkey", "certs/ca.key", "-days", "20", "-out", "certs/ca.crt"))
        func renew() throws -> [Int64] {
            try folder.renew(lifetime: nil).map { identity in
                ((identity.certificate.validUntil - SystemClocks.wall).milliseconds + 43_200_000) / 86_400_000
            }
        }
        XCTAssertEqual(try renew(), [20, 20, 20])
        XCTAssertTrue(try directory.verifies("node-n1"))
        try folder.addNextAuthority()
        XCTAssertEqual(try renew(), [365, 1_825, 1_795])
    }

    func testInvalidNamesAreRefused() {
        let cases: [String] = ["", "a,URI:leasehold:admin/x", "a b", "é", String(repeating: "a", count: 251)]
        forEachCase(cases) { name in
            assertThrows(CommandError.self) { try CertificateIdentity(.client, name) }
            assertThrows(CommandError.self) { try CertificateIdentity(.node, name) }
        }
    }

    func testAuthorityIsReplacedInSteps() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        let old = try FileSystem.readAll("\(folder.path)/node-n1/ca.crt")
        try folder.addNextAuthority()
        assertThrows(CommandError.self) { try folder.addNextAuthority() }
        assertThrows(CommandError.self, "no certificate is signed by the next CA") { try folder.dropOldAuthority() }
        // Until the renewal, the old CA signs, because not all machines know the next one.
        _ = try folder.issue(try CertificateIdentity(.client, "early"), lifetime: nil)
        try FileSystem.writeAll(old, to: "\(directory.path)/old.crt")
        XCTAssertNotNil(try directory.openssl("verify", "-CAfile", "old.crt", "certs/client-early/tls.crt"))
        XCTAssertEqual(try folder.renew(lifetime: nil).count, 5)
        XCTAssertTrue(try directory.verifies("client-early"))
        XCTAssertTrue(try directory.verifies("node-n1", by: "client-early"))
        XCTAssertNil(try directory.openssl("verify", "-CAfile", "old.crt", "certs/client-early/tls.crt"))
        try folder.dropOldAuthority()
        XCTAssertTrue(try directory.verifies("node-n3"))
        XCTAssertTrue(try directory.verifies("admin-ana"))
        XCTAssertNotNil(try directory.openssl("verify", "-CAfile", "certs/ca.crt", "certs/node-n1/tls.crt"))
        assertThrows(CommandError.self) { try folder.dropOldAuthority() }
    }
}
