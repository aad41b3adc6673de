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

    /// Why the default endpoints must not be used: an unknown variable may be meant to name the nodes. Nil if there is none.
    /// - Parameter names: The variables that are not empty.
    package static func objectionToDefault(
        among names: [String] = CurrentProcess.environmentNames.filter { CurrentProcess.environment($0) != "" }
    ) -> String? {
        let unknown = names.filter { name in
            // Kubernetes sets NAME_PORT, NAME_SERVICE_HOST and others for each service.
            name.hasPrefix("LEASEHOLD_") && !name.hasPrefix("LEASEHOLD_SERVE_")
                && !allCases.contains { $0.rawValue == name }
                && !name.split(at: "_").contains { $0 == "PORT" || $0 == "SERVICE" }
        }
        return unknown.min { $0 < $1 }.map {
            "unknown variable \($0), and LEASEHOLD_ENDPOINTS is not set: name your nodes in LEASEHOLD_ENDPOINTS, or set "
                + "it to 127.0.0.1 for the cluster of leasehold dev"
        }
    }

    /// Returns the value of the variable. An empty variable counts as missing.
    package func value(in environment: (_ name: String) -> String? = CurrentProcess.environment) -> String? {
        environment(rawValue).flatMap { $0.isEmpty ? nil : $0 }
    }
}
