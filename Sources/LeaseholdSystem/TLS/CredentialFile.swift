internal import CLeaseholdTLS
package import LeaseholdBase

/// A client's credential, from a file. It follows changes of the file.
///
/// A credential is never in an argument or an environment variable, because other processes can read these.
package struct CredentialFile: Sendable {
    /// The largest credential in bytes, as the protocol allows.
    private static var maxBytes: Int { 4_096 }

    /// How every secret begins.
    package static var secretPrefix: String { "leasehold_" }
    private static var secretBytes: Int { 53 }
    /// What to say instead of a path that contains a secret.
    package static var secretAsPathReason: String {
        "this looks like a credential, not like a path; save it in a file, and name that file"
    }

    private let path: String
    private var credential: [UInt8]
    /// Why the file could not be used when it was last read.
    package private(set) var problem: TLSError?
    private let reader = BoundedWait<Result<[UInt8], TLSError>>()

    /// Reads a credential. A byte order mark, and white space around the credential, are ignored.
    package init(_ path: String) throws(TLSError) {
        self.path = path
        credential = try Self.read(path)
    }

    /// Returns the credential for the next connection. Reads the file again. A file that cannot be used is ignored: it may be in
    /// the middle of a change.
    /// - Parameter timeout: How long to wait for a file that hangs. Nil: a moment.
    package mutating func nextConnection(timeout: Nanoseconds? = nil) -> [UInt8] {
        let result = reader.run(timeout: timeout) { [path] in Result { () throws(TLSError) in try Self.read(path) } }
        switch result {
        case .success(let changed):
            credential = changed
            problem = nil
        case .failure(let error): problem = error
        case nil: break
        }
        return credential
    }

    /// Whether a text may contain a secret, even within quotes or white space. No message may repeat such a text.
    package static func containsSecret(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        return bytes.indices.contains { start in
            let candidate = bytes[start...].prefix(secretBytes)
            return candidate.count == secretBytes && candidate.starts(with: secretPrefix.utf8)
                && !candidate.contains(UInt8(ascii: "/"))
        }
    }

    private static func read(_ path: String) throws(TLSError) -> [UInt8] {
        var bytes: [UInt8]
        do throws(FileReadError) { bytes = try FileSystem.readAll(path, maxBytes: maxBytes, .repeatedly) } catch {
            // Errors end up in logs.
            guard containsSecret(path) else { throw .invalidFile(path: path, reason: "\(error)") }
            throw .invalidFile(path: secretPrefix + "…", reason: secretAsPathReason)
        }
        if bytes.starts(with: "\u{FEFF}".utf8) { bytes.removeFirst(3) }
        while let last = bytes.last, last <= 0x20 { bytes.removeLast() }
        bytes = Array(bytes.drop { $0 <= 0x20 })
        if let first = bytes.first, "\"'".utf8.contains(first) {
            throw .invalidFile(path: path, reason: "the credential is in quotes; remove them")
        }
        guard !bytes.isEmpty, bytes.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw .invalidFile(
                path: path, reason: "it contains no credential; leasehold credential create makes one")
        }
        let beginsLikeSecret = secretPrefix.utf8.starts(with: bytes.prefix(secretPrefix.utf8.count))
        if beginsLikeSecret, bytes.count < secretBytes {
            throw .invalidFile(path: path, reason: "the credential is incomplete")
        }
        return bytes
    }
}

extension CredentialHash {
    /// Hashes a credential with SHA-256. Loads OpenSSL.
    package init(of credential: RawSpan) throws(TLSError) {
        try TLSLibrary.load()
        var hash = [UInt8](repeating: 0, count: Self.byteCount)
        let result = unsafe credential.withUnsafeBytes { unsafe leasehold_sha256($0.baseAddress, $0.count, &hash) }
        guard result == 0, let value = unsafe CredentialHash(hash.span.bytes) else {
            throw .failed("OpenSSL cannot compute SHA-256")
        }
        self = value
    }
}
