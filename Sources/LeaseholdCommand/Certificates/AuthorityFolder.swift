package import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// The folder of a certificate authority (CA): its key and certificate, and a folder for each identity that it has signed.
///
/// ```
/// certs/ca.key             the key of the CA
/// certs/ca.crt             its certificate; during a rotation, also that of the next or the old CA
/// certs/next-ca.key        during a rotation: the key of the next CA, which signs from the next renewal on
/// certs/node-a/ca.crt      what the identity trusts: a copy of certs/ca.crt
/// certs/node-a/tls.crt     its certificate
/// certs/node-a/tls.key     its key
/// ```
package struct AuthorityFolder: Sendable {
    /// The path of the folder.
    package let path: String
    private static let keyName = "ca.key"
    private static let nextKeyName = "next-ca.key"

    /// Creates a reference to a folder that exists.
    package init(_ path: String) throws(CommandError) {
        self.path = Self.withoutSlash(path)
        let key = "\(self.path)/\(Self.keyName)"
        guard (try? FileSystem.kind(of: key)) == .file else {
            throw CommandError(
                .certificateInvalid,
                "\(key) does not exist: this command needs the directory that leasehold cert create has made, with the key "
                    + "of the CA")
        }
    }

    private init(unchecked path: String) { self.path = path }

    private static func withoutSlash(_ path: String) -> String {
        var path = path
        while let shorter = path.removingSuffix("/"), !shorter.isEmpty { path = shorter }
        return path
    }

    // MARK: Creating

    /// Creates a folder with a new CA and the first identities. It appears when it is complete.
    package static func create(
        _ path: String, _ identities: [CertificateIdentity], lifetime: Int?
    ) throws(CommandError) -> AuthorityFolder {
        let path = withoutSlash(path)
        let temporary = AuthorityFolder(unchecked: "\(path).\(hexadecimal(try CommandError.randomBits())).tmp")
        defer { try? FileSystem.removeTree(temporary.path) }
        do throws(SystemError) {
            guard try FileSystem.kind(of: path) == .missing else {
                throw SystemError(call: .mkdir, code: .fileExists)
            }
            try FileSystem.makeDirectory(temporary.path)
        } catch {
            let advice =
                error.code == .fileExists ? "; to add an identity, use leasehold cert node, client or admin" : ""
            throw CommandError(.ioError, "\(path) cannot be created: \(error.code)\(advice)")
        }
        let authority = try newAuthority()
        try temporary.write(authority.key, to: keyName)
        try temporary.write(authority.certificate, to: CertificateFolder.authoritiesName)
        for identity in identities { try temporary.issue(identity, lifetime: lifetime) }
        try temporary.move(to: path)
        return AuthorityFolder(unchecked: path)
    }

    private static func newAuthority() throws(CommandError) -> CertificateRequest.Issued {
        // Two CAs with the same name would be mistaken for one another.
        let number = hexadecimal(try CommandError.randomBits(), digits: 8)
        let request = CertificateRequest(
            role: .authority, uri: Certificate.authorityURI, commonName: "Leasehold CA \(number)",
            lifetime: .seconds(10 * 365 * 86_400))
        do throws(TLSError) { return try request.issue() } catch { throw CommandError(error) }
    }

    /// Creates the folder of an identity, with a new key and certificate.
    /// - Parameter lifetime: The lifetime in days. Nil: the usual one.
    /// - Returns: The path of the folder.
    @discardableResult
    package func issue(_ identity: CertificateIdentity, lifetime: Int?) throws(CommandError) -> String {
        let folder = "\(path)/\(identity.folderName)"
        guard (try? FileSystem.kind(of: folder)) == .missing else {
            throw CommandError(
                .ioError, "\(folder) exists already; leasehold cert renew replaces the certificates of all identities")
        }
        let temporary = AuthorityFolder(unchecked: "\(folder).\(hexadecimal(try CommandError.randomBits())).tmp")
        defer { try? FileSystem.removeTree(temporary.path) }
        do throws(SystemError) { try FileSystem.makeDirectory(temporary.path) } catch {
            throw CommandError(.ioError, "\(folder) cannot be created: \(error)")
        }
        let days = identity.lifetime(requested: lifetime, position: position(of: identity))
        for (name, bytes) in try files(for: identity, days: days) { try temporary.write(bytes, to: name) }
        try temporary.move(to: folder)
        return folder
    }

    /// The contents of an identity's folder.
    private func files(
        for identity: CertificateIdentity, days: Int
    ) throws(CommandError) -> [(name: String, bytes: [UInt8])] {
        let authorities = try read(CertificateFolder.authoritiesName)
        let authority = CertificateRequest.Issued(certificate: authorities, key: try read(Self.keyName))
        do throws(TLSError) {
            try TLSLibrary.load()
            let all = try Certificate.parse(authorities, path: "\(path)/\(CertificateFolder.authoritiesName)")
            guard let index = Certificate.index(ofKey: authority.key, in: authorities) else { throw unusableKey }
            // No certificate outlives the CA.
            let end = all[index].validUntil
            guard end - SystemClocks.wall >= .seconds(1) else {
                throw .invalidFile(
                    path: "\(path)/\(CertificateFolder.authoritiesName)",
                    reason: "the CA has expired at \(calendarTime(end)) UTC; replace it with leasehold cert add-ca, "
                        + "cert renew, and cert drop-old-ca")
            }
            let issued = try identity.request(lifetime: days, authorityEnds: end - SystemClocks.wall).issue(
                by: authority)
            return [
                (CertificateFolder.authoritiesName, authorities),
                (CertificateFolder.certificatesName, issued.certificate),
                (CertificateFolder.keyName, issued.key),
            ]
        } catch { throw CommandError(error) }
    }

    /// The position of an identity among the folders of nodes. A new one comes last.
    private func position(of identity: CertificateIdentity) -> Int {
        let nodes = ((try? FileSystem.list(path)) ?? []).filter { $0.hasPrefix("node-") && !$0.hasSuffix(".tmp") }
        return nodes.firstIndex(of: identity.folderName) ?? nodes.count
    }

    // MARK: Identities

    /// The identities in this folder, sorted by the names of their folders.
    package func identities() throws(CommandError) -> [SignedIdentity] {
        let names: [String]
        do throws(SystemError) { names = try FileSystem.list(path) } catch {
            throw CommandError(.ioError, "\(path): \(error)")
        }
        var found: [SignedIdentity] = []
        for name in names where !name.hasSuffix(".tmp") {
            let folder = "\(path)/\(name)"
            guard (try? FileSystem.kind(of: "\(folder)/\(CertificateFolder.certificatesName)")) == .file else {
                continue
            }
            found.append(try SignedIdentity(at: folder))
        }
        return found
    }

    /// Gives each identity a new key and certificate with the same names. After ``addNextAuthority()``, the next CA signs
    /// them, and from then on all others.
    /// - Parameters:
    ///   - lifetime: The lifetime in days. Nil: each certificate keeps its own.
    ///   - addedHosts: Returns the host names and addresses that an identity gets in addition.
    package func renew(
        lifetime: Int?, addedHosts: (CertificateIdentity) throws(CommandError) -> [String] = { _ in [] }
    ) throws(CommandError) -> [SignedIdentity] {
        // All names are checked before the first file changes.
        let identities = try identities().map { (signed) throws(CommandError) in
            (signed: signed, identity: try signed.identity.adding(hosts: addedHosts(signed.identity)))
        }
        if (try? FileSystem.kind(of: "\(path)/\(Self.nextKeyName)")) == .file {
            do throws(SystemError) {
                try FileSystem.rename("\(path)/\(Self.nextKeyName)", to: "\(path)/\(Self.keyName)")
            } catch { throw CommandError(.ioError, "\(path)/\(Self.keyName): \(error)") }
        }
        for (signed, identity) in identities {
            let folder = AuthorityFolder(unchecked: signed.path)
            // The lifetimes of existing nodes are already staggered.
            let days = lifetime.map { identity.lifetime(requested: $0, position: position(of: identity)) }
            for (name, bytes) in try files(for: identity, days: days ?? signed.lifetime) {
                try folder.replace(name, with: bytes)
            }
        }
        return try self.identities()
    }

    // MARK: Rotation of the CA

    /// Creates the next CA, and makes all identities trust it too.
    package func addNextAuthority() throws(CommandError) {
        let certificates = try pemBlocks(CertificateFolder.authoritiesName)
        guard certificates.count == 1 else {
            throw CommandError(
                .certificateInvalid,
                "\(path)/ca.crt contains \(certificates.count) CAs already; finish that rotation with leasehold cert renew "
                    + "and leasehold cert drop-old-ca")
        }
        let next = try Self.newAuthority()
        try replace(Self.nextKeyName, with: next.key)
        try setAuthorities(certificates[0] + next.certificate)
    }

    /// Makes all identities trust only the CA that signs.
    package func dropOldAuthority() throws(CommandError) {
        do throws(TLSError) { try TLSLibrary.load() } catch { throw CommandError(error) }
        let certificates = try pemBlocks(CertificateFolder.authoritiesName)
        guard certificates.count > 1 else {
            throw CommandError(.certificateInvalid, "\(path)/ca.crt contains one CA only; there is nothing to drop")
        }
        guard (try? FileSystem.kind(of: "\(path)/\(Self.nextKeyName)")) == .missing else {
            throw CommandError(
                .certificateInvalid,
                "the old CA has signed the certificates in \(path); run leasehold cert renew and distribute them first")
        }
        guard
            let index = Certificate.index(
                ofKey: try read(Self.keyName), in: try read(CertificateFolder.authoritiesName)),
            certificates.indices.contains(index)
        else { throw CommandError(unusableKey) }
        try setAuthorities(certificates[index])
    }

    private func setAuthorities(_ authorities: [UInt8]) throws(CommandError) {
        for identity in try identities() {
            try AuthorityFolder(unchecked: identity.path).replace(CertificateFolder.authoritiesName, with: authorities)
        }
        try replace(CertificateFolder.authoritiesName, with: authorities)
    }

    /// The certificates of a PEM file, each with its own text.
    private func pemBlocks(_ name: String) throws(CommandError) -> [[UInt8]] {
        var blocks: [[UInt8]] = []
        var block = ""
        for line in String(decoding: try read(name), as: UTF8.self).fileLines where !line.isEmpty {
            block += line + "\n"
            if line.hasPrefix("-----END CERTIFICATE-----") { blocks.append(Array(exchange(&block, with: "").utf8)) }
        }
        return blocks
    }

    // MARK: Files

    private var unusableKey: TLSError {
        .invalidFile(
            path: "\(path)/\(Self.keyName)",
            reason: "it is encrypted, or is not the key of a certificate in ca.crt; openssl pkey removes a passphrase")
    }

    private func read(_ name: String) throws(CommandError) -> [UInt8] {
        do throws(TLSError) { return try CertificateFolder.read("\(path)/\(name)") } catch { throw CommandError(error) }
    }

    private func write(_ bytes: [UInt8], to name: String) throws(CommandError) {
        do throws(SystemError) {
            let file = try File("\(path)/\(name)", .create)
            try file.write(unsafe bytes.span.bytes, at: 0)
            try file.synchronize()
        } catch { throw CommandError(.ioError, "\(path)/\(name): \(error)") }
    }

    /// Replaces a file. Readers see the old or the new contents.
    private func replace(_ name: String, with bytes: [UInt8]) throws(CommandError) {
        let temporary = "\(name).\(hexadecimal(try CommandError.randomBits())).tmp"
        try write(bytes, to: temporary)
        do throws(SystemError) {
            try FileSystem.rename("\(path)/\(temporary)", to: "\(path)/\(name)")
            try FileSystem.synchronizeDirectory(path)
        } catch { throw CommandError(.ioError, "\(path)/\(name): \(error)") }
    }

    private func move(to final: String) throws(CommandError) {
        do throws(SystemError) {
            try FileSystem.synchronizeDirectory(path)
            // A directory replaces nothing but an empty directory. NFS has no other rename for directories.
            try FileSystem.rename(path, to: final)
            try FileSystem.synchronizeDirectory(FileSystem.directory(of: final))
        } catch { throw CommandError(.ioError, "\(final): \(error)") }
    }
}
