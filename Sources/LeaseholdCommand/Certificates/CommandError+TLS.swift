package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdSystem

extension CommandError {
    /// TLS cannot be used on this machine or with these files.
    package init(_ error: TLSError) {
        self.init(ErrorCode(rawValue: error.code) ?? .internal, error.description)
    }

    /// No connection to these nodes could be protected.
    package init(_ failure: TLSFailure, endpoints: [Endpoint]) {
        let list = endpoints.map(\.description).joined(separator: ",")
        switch failure {
        case .notSpoken:
            self.init(
                .tlsNotSpoken,
                "the nodes at \(list) do not use TLS: leave out --tls and LEASEHOLD_TLS, or start the nodes with --tls DIR"
            )
        case .untrusted(let reason):
            self.init(.untrustedNode, "a node at \(list) is not trusted, and nothing was sent to it: \(reason)")
        case .required:
            self.init(
                .tlsRequired,
                "nothing was sent to \(list): others on the network could read the credential; use --tls DIR, with ca.crt in "
                    + "DIR")
        case .refused, .violation, .wrongPort:
            self.init(.unreachable, "no TLS connection with the nodes at \(list): \(failure)")
        }
    }
}
