import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// Clients that have a ``LoneEndpoint``, or reach only one node.
extension World {
    /// An address that never answers.
    private static let silentAddress = "silent"

    /// The only address of a client of the workload. Nil if it has the list of all nodes.
    func loneEndpoint(of client: SimulatedClient) -> LoneEndpoint? {
        guard let access = plan.access, client !== probeClient, client.number > max(1, plan.clients - access.balanced)
        else { return nil }
        return access.name ?? (access.reachesNodes ? .balancer : .onlyBalancer)
    }

    /// The addresses behind an endpoint of a process: those of its name, and otherwise the endpoint itself.
    func addresses(behind endpoint: String, for process: SimulatedProcess) -> [String] {
        guard let lone = process.loneEndpoint, lone.isName, endpoint == lone.address else { return [endpoint] }
        let ipv4 = (1...plan.nodes).map { "node\($0):7401" }
        return lone == .name ? ipv4 : ipv4 + ipv4.map { "[::]" + $0 }
    }

    /// Looks up a name, and chooses the address to dial as the production drivers do. Nil if the endpoint is no name.
    ///
    /// A real driver tries further addresses within the same dial. Here, that is left to the next dial.
    func resolve(_ endpoint: String, for process: SimulatedProcess, avoiding occupied: [String]) -> ResolvedName? {
        var addresses = addresses(behind: endpoint, for: process)
        guard addresses != [endpoint] else { return nil }
        if process.loneEndpoint == .shuffledName {
            var random = choices.randomSource(.seed, process.processIndex, network.dials.totalCount)
            for last in addresses.indices { addresses.swapAt(last, random.integer(in: 0...last)) }
        }
        let first = addresses[process.rotation.order(of: addresses, avoiding: occupied)[0]]
        process.rotation.recordDial(of: first)
        return ResolvedName(reachedAddress: first, addresses: addresses)
    }

    /// The address that a connection request is routed to.
    func destination(of address: String, from process: SimulatedProcess) -> String {
        if process is SimulatedNode,
            nodes.contains(where: { $0.declared.nameIsStaleUntil > now && $0.listing.peerAddress == address })
        {
            return Self.silentAddress
        }
        guard let lone = process.loneEndpoint else { return address }
        if lone.isName { return address.removingPrefix("[::]") ?? address }
        if address == lone.address {
            process.balancedDialCount += 1
            let offered = balancer.offeredNodes(of: nodes.count, at: now)
            return nodes[offered[(process.processIndex + process.balancedDialCount) % offered.count]].listing
                .clientAddress
        }
        guard lone == .onlyBalancer else { return address }
        // Half of the clients' networks refuse the connection, the others drop it silently.
        return process.processIndex % 2 == 0 ? "refused" : Self.silentAddress
    }

    /// Whether connection requests to this address are dropped silently.
    func isSilent(_ address: String) -> Bool { address == Self.silentAddress }

    /// Lets some clients reach only one healthy node. All their requests must still succeed (property 22), because that
    /// node leads or forwards them.
    func limitClientsToOneNode() {
        let healthy = nodes.filter { core.contains($0.processIndex) && isMember($0) }
        guard healthy.count > 1 else { return }
        for client in clients.dropFirst() where loneEndpoint(of: client) == nil {
            guard choices.below(3, .plan, client.processIndex, 91) == 0 else { continue }
            let node = healthy[Int(choices.below(UInt64(healthy.count), .plan, client.processIndex, 92))]
            markLastingFault(of: client, "reaches only \(node.label)")
            cut([client.processIndex], nodes.indices.filter { $0 != node.processIndex })
        }
    }
}
