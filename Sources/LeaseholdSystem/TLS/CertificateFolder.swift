internal import LeaseholdBase

/// The files of a certificate folder. One folder is one identity.
package struct CertificateFolder: Hashable, Sendable {
    /// The file with the certificates of the trusted CAs.
    package static let authoritiesName = "ca.crt"
    /// The file with the owner's certificate, and those that lead to its CA.
    package static let certificatesName = "tls.crt"
    /// The file with the owner's private key.
    package static let keyName = "tls.key"
    /// The largest file that is read, in bytes. Debian's bundle of CAs has about a fifth of that.
    private static var maxFileBytes: Int { 1 << 20 }

    package let path: String
    /// The certificates of the trusted CAs, in PEM format.
    package let authorities: [UInt8]
    /// The owner's certificates, in PEM format. Empty for a client without a certificate.
    package let certificates: [UInt8]
    /// The owner's private key, in PEM format.
    package let key: [UInt8]
    /// Whether only the owner and the group of the key's file can read it. Also true if that cannot be determined.
    package var isKeyPrivate: Bool { (try? File("\(path)/\(Self.keyName)", .read).isPrivate) ?? true }

    /// Reads the files of a folder. Follows symbolic links, because mounted secrets consist of them.
    /// - Parameter needsCertificate: Whether the owner needs a certificate. Clients that use a credential do not.
    package init(_ path: String, needsCertificate: Bool = true) throws(TLSError) {
        self.path = path
        if Self.isMissing(path) { throw Self.missingFolder(path) }
        authorities = try Self.read("\(path)/\(Self.authoritiesName)")
        let paths = ["\(path)/\(Self.certificatesName)", "\(path)/\(Self.keyName)"]
        let hasCertificate = !paths.allSatisfy(Self.isMissing)
        let identities = hasCertificate ? [] : Self.identities(in: path)
        guard identities.isEmpty else {
            let folders = identities.map { "\(path)/\($0)" }.joined(separator: ", ")
            throw .invalidFile(
                path: paths[0], reason: "it does not exist; use one of the identities in \(path): \(folders)")
        }
        if !needsCertificate, !hasCertificate {
            (certificates, key) = ([], [])
            return
        }
        certificates = try Self.read(paths[0])
        key = try Self.read(paths[1])
    }

    /// Reads the folder of a certificate for HTTP clients. It needs no `ca.crt`, because public CAs deliver none.
    package init(forHTTP path: String) throws(TLSError) {
        self.path = path
        let authoritiesPath = "\(path)/\(Self.authoritiesName)"
        authorities = Self.isMissing(authoritiesPath) ? [] : try Self.read(authoritiesPath)
        certificates = try Self.read("\(path)/\(Self.certificatesName)")
        key = try Self.read("\(path)/\(Self.keyName)")
    }

    /// Returns a folder with the same certificate and key that trusts other CAs.
    /// - Parameter authorities: Their certificates, in PEM format.
    package func trusting(_ authorities: [UInt8]) -> CertificateFolder {
        CertificateFolder(path: path, authorities: authorities, certificates: certificates, key: key)
    }

    /// Returns the error that names one of the files.
    package func error(in name: String, _ reason: String) -> TLSError {
        .invalidFile(path: "\(path)/\(name)", reason: reason)
    }

    init(path: String, authorities: [UInt8], certificates: [UInt8], key: [UInt8]) {
        self.path = path
        self.authorities = authorities
        self.certificates = certificates
        self.key = key
    }

    private static func isMissing(_ path: String) -> Bool { (try? FileSystem.kind(of: path)) == .missing }

    /// The names of the certificate folders in a folder, such as the one that `leasehold cert create` has made.
    private static func identities(in path: String) -> [String] {
        let names = (try? FileSystem.list(path)) ?? []
        return names.filter { !isMissing("\(path)/\($0)/\(certificatesName)") }
    }

    /// The error for a misspelled path. It names the folders beside it.
    private static func missingFolder(_ path: String) -> TLSError {
        let parents = path.split(at: "/").dropLast().joined(separator: "/")
        let parent = path.hasPrefix("/") ? "/\(parents)" : parents.isEmpty ? "." : parents
        let others = identities(in: parent).joined(separator: ", ")
        return .invalidFile(
            path: "\(path)/\(authoritiesName)",
            reason: "the directory does not exist" + (others.isEmpty ? "" : "; in \(parent) there are \(others)"))
    }

    /// Reads a PEM file. Bytes beyond ASCII are dropped: they can only be comments or byte order marks, and OpenSSL
    /// would silently skip a certificate behind a mark in the middle of a bundle.
    package static func read(_ path: String) throws(TLSError) -> [UInt8] {
        do throws(FileReadError) {
            return try FileSystem.readAll(path, maxBytes: maxFileBytes, .repeatedly).filter { $0 < 0x80 }
        } catch { throw .invalidFile(path: path, reason: "\(error)") }
    }
}
