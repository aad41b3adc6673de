internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

extension DevClusterLayout {
    /// Base ports whose clusters share no port. They lie above the ports that Linux gives to outgoing connections.
    package static var freeBaseCandidates: [Int] {
        stride(from: 61_000, to: 65_200, by: 300).flatMap { stride(from: $0, to: $0 + 100, by: 10) }
    }

    /// Moves the cluster to ports that are free.
    /// - Returns: A listener at the base port, which no node uses. It keeps other runs of `dev` from these ports.
    mutating func reserveFreePorts() throws(CommandError) -> Listener {
        for candidate in Self.freeBaseCandidates.shuffled() {
            basePort = candidate
            do {
                let reservation = try Listener(at: clientEndpoint(0))
                try checkPorts()
                return reservation
            } catch { continue }
        }
        throw CommandError(.inUse, "no ports from 61000 on are free; stop other clusters, or choose a --port")
    }
}
