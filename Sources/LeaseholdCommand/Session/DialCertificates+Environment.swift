internal import CommandLineToolkit
internal import LeaseholdSystem

/// How the commands of this program prove who they are.
///
/// `--tls DIR` sets the variable `LEASEHOLD_TLS` of this process. So its child processes use the same identity, and no function
/// on the way to a connection can forget to pass it on.
extension DialCertificates {
    static var variable: String { ClientVariable.tls.rawValue }

    /// The folder that `--tls` or `LEASEHOLD_TLS` names. Nil: none.
    static var folder: String? { ClientVariable.tls.value() }

    /// The certificates in ``folder``. Nil: connect without TLS.
    static func ofEnvironment() throws(TLSError) -> DialCertificates? {
        guard let folder else { return nil }
        if let known = loaded.withLock({ $0 }), known.isFresh(from: folder) { return known }
        let certificates = try DialCertificates(folder: folder)
        loaded.withLock { $0 = certificates }
        return certificates
    }

    /// Loading takes milliseconds, and a command needs the certificates three times as it starts.
    private static let loaded = Monitor<DialCertificates?>(nil)

    /// Like ``ofEnvironment()``, for functions that report only system errors. The dispatcher has reported any other
    /// problem before. A connection without TLS is never the answer to one.
    static func required() throws(SystemError) -> DialCertificates? {
        do throws(TLSError) { return try ofEnvironment() } catch {
            throw SystemError(call: .open, code: .ioError, path: folder)
        }
    }
}

/// How the commands of this program use a credential. `--credential-file FILE` sets the variable.
extension CredentialFile {
    static var variable: String { ClientVariable.credentialFile.rawValue }

    /// The file that `--credential-file` or `LEASEHOLD_CREDENTIAL_FILE` names. Nil: none.
    static var path: String? { ClientVariable.credentialFile.value() }

    /// The credential in the file at ``path``. Nil: use a certificate, or nothing.
    static func ofEnvironment() throws(TLSError) -> CredentialFile? {
        guard let path else { return nil }
        return try CredentialFile(path)
    }

    /// Like ``ofEnvironment()``, for functions that report only system errors. The dispatcher has reported any other
    /// problem before.
    static func required() throws(SystemError) -> CredentialFile? {
        do throws(TLSError) { return try ofEnvironment() } catch {
            throw SystemError(call: .open, code: .ioError, path: path)
        }
    }
}
