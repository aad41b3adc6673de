package import CommandLineToolkit
package import LeaseholdSystem

/// The addresses at which others reach a joining node: where it listens, or those given by the operator.
package struct AdvertisedEndpoints: Hashable, Sendable {
    /// For clients.
    package let client: Endpoint
    /// For other nodes.
    package let peer: Endpoint

    /// Reads the flags of `serve --join`. Refuses addresses that nobody can connect to, because the cluster records
    /// them.
    package init(_ arguments: Arguments) throws(CommandError) {
        client = try Self.address("client", arguments)
        peer = try Self.address("peer", arguments)
    }

    private static func address(_ kind: String, _ arguments: Arguments) throws(CommandError) -> Endpoint {
        let (listen, advertise) = ("listen-\(kind)", "advertise-\(kind)")
        if let advertised = try arguments.endpoint(advertise) {
            guard advertised.isAdvertisable else {
                throw CommandError(
                    .usage,
                    "--\(advertise) takes an address of this machine that others can connect to, not \(advertised)")
            }
            return advertised
        }
        guard let own = try arguments.endpoint(listen) else { throw CommandError(.usage, "--\(listen) is missing") }
        guard own.isAdvertisable else {
            throw CommandError(
                .usage,
                "others cannot connect to \(own); give an address of this machine with --\(advertise), such as "
                    + "--\(advertise) 10.0.0.4:\(own.port == 0 ? 7404 : own.port)")
        }
        return own
    }
}
