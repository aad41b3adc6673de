internal import LeaseholdBase

/// Why TLS cannot be used on this machine or with these files.
package enum TLSError: Error, Hashable, Sendable, CustomStringConvertible {
    /// OpenSSL cannot be loaded. Contains the reason.
    case unavailable(String)
    /// A certificate or key cannot be used. Contains the path of its file.
    case invalidFile(path: String, reason: String)
    /// OpenSSL has reported an error that no file is the cause of.
    case failed(String)

    /// The stable error code for scripts.
    package var code: String {
        switch self {
        case .unavailable: "tls_unavailable"
        case .invalidFile: "certificate_invalid"
        case .failed: "internal"
        }
    }

    /// An error message that says what to do next.
    package var description: String {
        switch self {
        case .unavailable(let reason):
            "TLS needs OpenSSL 3, which cannot be loaded (\(reason)): install libssl3 (Debian, Ubuntu, Alpine) or "
                + "openssl-libs (Fedora, RHEL), or start without --tls"
        case .invalidFile(let path, let reason): "\(path) cannot be used: \(reason)"
        case .failed(let reason): reason
        }
    }
}

/// Why a connection with TLS has failed.
package enum TLSFailure: Hashable, Sendable, CustomStringConvertible {
    /// The other side does not use TLS.
    case notEnabled
    /// The port of the other side serves another protocol.
    case wrongPort
    /// The certificate of the other side is not accepted. Contains the reason.
    case untrusted(String)
    /// The other side has ended the connection with an alert. Contains its name.
    case refused(String)
    /// The other side has violated the protocol. Contains the reason.
    case violation(String)
    /// This side has a credential, and sends it over the network only with TLS.
    case required

    /// A short description for a log line.
    package var description: String {
        switch self {
        case .notEnabled: "the other side does not use TLS"
        case .wrongPort: "the port serves another protocol"
        case .untrusted(let reason): "the certificate of the other side is not accepted: \(reason)"
        case .refused(let alert): "the other side refuses the connection: \(alert)"
        case .violation(let reason): "invalid TLS data: \(reason)"
        case .required: "a credential is sent over the network only with TLS"
        }
    }
}
