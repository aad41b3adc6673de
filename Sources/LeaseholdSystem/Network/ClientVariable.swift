internal import LeaseholdBase

/// The environment variables in which the command line and the SDK find the cluster and their credentials.
package enum ClientVariable: String, Sendable, CaseIterable {
    /// A list for ``parseEndpoints(_:)``.
    case endpoints = "LEASEHOLD_ENDPOINTS"
    /// The folder with the certificates.
    case tls = "LEASEHOLD_TLS"
    /// The file with the credential.
    case credentialFile = "LEASEHOLD_CREDENTIAL_FILE"
    /// The directory of OpenSSL.
    case openSSL = "LEASEHOLD_OPENSSL"

    /// The endpoints of `leasehold dev`, which apply without the variable.
    package static var defaultEndpoints: String { "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403" }

    /// Returns the value of the variable. An empty variable counts as missing.
    package func value(in environment: (_ name: String) -> String? = CurrentProcess.environment) -> String? {
        environment(rawValue).flatMap { $0.isEmpty ? nil : $0 }
    }
}
