internal import LeaseholdBase

/// The environment variables in which the command line and the SDK find the cluster and their credentials.
package enum ClientVariable: String, Sendable {
    /// A list for ``parseEndpoints(_:)``.
    case endpoints = "LEASEHOLD_ENDPOINTS"
    /// The folder with the certificates.
    case tls = "LEASEHOLD_TLS"
    /// The file with the credential.
    case credentialFile = "LEASEHOLD_CREDENTIAL_FILE"

    /// The endpoints of `leasehold dev`, which apply without the variable.
    package static var defaultEndpoints: String { "127.0.0.1:7401,7402,7403" }

    /// Returns the value of the variable. An empty variable counts as missing.
    package func value(in environment: (_ name: String) -> String? = CurrentProcess.environment) -> String? {
        environment(rawValue).flatMap { $0.isEmpty ? nil : $0 }
    }
}

/// Parses a comma-separated list of endpoints. A port alone takes the host of the element before it, and a host alone
/// takes the default port. Returns nil if an element is invalid.
package func parseEndpoints(_ text: String) -> [Endpoint]? {
    var list: [Endpoint] = []
    for element in text.split(at: ",", omittingEmptySubsequences: false) {
        if let port = UInt16(element), !element.hasPrefix("+"), case .internet(let host, _)? = list.last {
            list.append(.internet(host: host, port: port))
        } else if let endpoint = Endpoint(portOptional: element), isConcrete(endpoint) {
            list.append(endpoint)
        } else {
            return nil
        }
    }
    return list
}

/// Whether a client can connect to the endpoint. Port 0 makes sense only for a listener.
private func isConcrete(_ endpoint: Endpoint) -> Bool {
    if case .internet(_, 0) = endpoint { return false }
    return true
}
