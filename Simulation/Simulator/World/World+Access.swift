import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// Clients that use a load balancer or reach only one node.
extension World {
    /// Address of the load balancer.
    static let balancerAddress = "balancer:7401"
    /// An address that never answers.
    private static let silentAddress = "silent"

    /// Whether a client only knows the load balancer.
    func isBalanced(_ client: SimulatedClient) -> Bool {
        guard let access = plan.access, client !== probeClient else { return false }
        return client.number > max(1, plan.clients - access.balanced)
    }

    /// The address that a connection request is routed to.
    func destination(of address: String, from process: SimulatedProcess) -> String {
        if process is SimulatedNode,
            nodes.contains(where: { $0.declared.nameIsStaleUntil > now && $0.listing.peerAddress == address })
        {
            return Self.silentAddress
        }
        guard let client = process as? SimulatedClient, isBalanced(client) else { return address }
        if address == Self.balancerAddress {
            client.balancedDialCount += 1
            return nodes[(client.number + client.balancedDialCount) % nodes.count].listing.clientAddress
        }
        guard plan.access?.reachesNodes != true else { return address }
        // Half of the clients' networks refuse the connection, the others drop it silently.
        return client.number % 2 == 0 ? "refused" : Self.silentAddress
    }

    /// Whether connection requests to this address are dropped silently.
    func isSilent(_ address: String) -> Bool { address == Self.silentAddress }

    /// Lets some clients reach only one healthy node. All their requests must still succeed (property 22), because that
    /// node leads or forwards them.
    func limitClientsToOneNode() {
        let healthy = nodes.filter { core.contains($0.processIndex) && isMember($0) }
        guard healthy.count > 1 else { return }
        for client in clients.dropFirst() where !isBalanced(client) {
            guard choices.below(3, .plan, client.processIndex, 91) == 0 else { continue }
            let node = healthy[Int(choices.below(UInt64(healthy.count), .plan, client.processIndex, 92))]
            markLastingFault(of: client, "reaches only \(node.label)")
            cut([client.processIndex], nodes.indices.filter { $0 != node.processIndex })
        }
    }
}
