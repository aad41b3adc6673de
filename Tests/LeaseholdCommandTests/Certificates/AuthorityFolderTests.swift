import CommandLineToolkit
import Foundation
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import Testing

/// Certificates as `leasehold cert` makes them, checked by the command line of OpenSSL.
@Suite(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/openssl")))
struct AuthorityFolderTests {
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

    @Test func certificatesHaveTheNecessaryExtensions() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        #expect(try folder.identities().map(\.identity.fullName) == ["admin/ana", "node/n1", "node/n2", "node/n3"])
        let authority = try #require(try directory.openssl("x509", "-in", "certs/ca.crt", "-noout", "-text"))
        #expect(authority.contains("CA:TRUE, pathlen:0") && authority.contains("URI:leasehold:authority"))
        let node = try #require(try directory.openssl("x509", "-in", "certs/node-n2/tls.crt", "-noout", "-text"))
        #expect(node.contains("CA:FALSE") && node.contains("prime256v1") && node.contains("ecdsa-with-SHA256"))
        #expect(
            node.contains(
                "URI:leasehold:node/n2, DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, "
                    + "DNS:n2, DNS:leases.example.com"))
        #expect(try directory.verifies("node-n2") && directory.verifies("node-n2", for: "sslserver"))
        #expect(try directory.verifies("admin-ana") && !directory.verifies("admin-ana", for: "sslserver"))
        #expect(try directory.openssl("pkey", "-in", "certs/node-n2/tls.key", "-noout", "-check") != nil)
        for file in ["ca.key", "node-n1/tls.key"] {
            let attributes = try FileManager.default.attributesOfItem(atPath: "\(folder.path)/\(file)")
            #expect(attributes[.posixPermissions] as? Int == 0o600)
        }
        #expect(try FileSystem.list(directory.path) == ["certs"], "nothing temporary is left")
    }

    @Test func nodesExpireOneAfterAnother() throws {
        let directory = try TemporaryDirectory()
        let nodes = try directory.create(nodes: 1...9).identities().filter { $0.identity.kind == .node }
        for (index, node) in nodes.enumerated() {
            let remaining = node.certificate.validUntil - SystemClocks.wall
            let days: Int64 = 5 * 365 - 30 * Int64(index)
            #expect(remaining.milliseconds / 86_400_000 == days - 1, "node \(index + 1)")
        }
        #expect(nodes.count == 9)
    }

    @Test func existingFilesAreNotReplaced() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        #expect(throws: CommandError.self) { _ = try directory.create() }
        let worker = try CertificateIdentity(.client, "team/worker")
        #expect(try folder.issue(worker, lifetime: 10).hasSuffix("/certs/client-team-worker"))
        #expect(throws: CommandError.self) { try folder.issue(worker, lifetime: nil) }
        #expect(throws: CommandError.self) { _ = try AuthorityFolder("\(folder.path)/node-n1") }
    }

    @Test(arguments: ["", "a,URI:leasehold:admin/x", "a b", "é", String(repeating: "a", count: 251)])
    func invalidNamesAreRefused(name: String) {
        #expect(throws: CommandError.self) { try CertificateIdentity(.client, name) }
        #expect(throws: CommandError.self) { try CertificateIdentity(.node, name) }
    }

    @Test func authorityIsReplacedInSteps() throws {
        let directory = try TemporaryDirectory()
        let folder = try directory.create()
        let old = try FileSystem.readAll("\(folder.path)/node-n1/ca.crt")
        try folder.addNextAuthority()
        #expect(throws: CommandError.self) { try folder.addNextAuthority() }
        #expect(throws: CommandError.self, "no certificate is signed by the next CA") { try folder.dropOldAuthority() }
        // Until the renewal, the old CA signs, because not all machines know the next one.
        _ = try folder.issue(try CertificateIdentity(.client, "early"), lifetime: nil)
        try FileSystem.writeAll(old, to: "\(directory.path)/old.crt")
        #expect(try directory.openssl("verify", "-CAfile", "old.crt", "certs/client-early/tls.crt") != nil)
        #expect(try folder.renew(lifetime: nil).count == 5)
        #expect(try directory.verifies("client-early") && directory.verifies("node-n1", by: "client-early"))
        #expect(try directory.openssl("verify", "-CAfile", "old.crt", "certs/client-early/tls.crt") == nil)
        try folder.dropOldAuthority()
        #expect(try directory.verifies("node-n3") && directory.verifies("admin-ana"))
        #expect(try directory.openssl("verify", "-CAfile", "certs/ca.crt", "certs/node-n1/tls.crt") != nil)
        #expect(throws: CommandError.self) { try folder.dropOldAuthority() }
    }
}
