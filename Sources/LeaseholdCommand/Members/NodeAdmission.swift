package import CommandLineToolkit
package import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdSystem
package import LeaseholdWire

/// Adds a running node to a cluster: asks the node who it is, and the cluster to add it as a learner.
///
/// Repeating this is harmless. If a member has new addresses, the cluster records them.
package enum NodeAdmission {
    /// Adds the node at an address.
    /// - Parameter advertised: The client address that the node must advertise; nil for `address`.
    /// - Returns: The members of the cluster afterwards.
    static func admit(
        nodeAt address: Endpoint, advertisedAs advertised: Endpoint? = nil, by session: inout ClientSession,
        within timeout: Nanoseconds
    ) throws(CommandError) -> MemberList {
        let status = try status(at: address, within: timeout)
        let known = try memberList(
            in: session.perform { (core, now) throws(SubmissionError) in try core.getMembers(now: now) })
        guard let change = try requiredChange(for: status, at: advertised ?? address, in: known) else { return known }
        return try memberList(
            in: session.perform { (core, now) throws(SubmissionError) in
                try core.changeMembers(
                    MembershipChangeRequest(change, supportedLevel: status.levels.supported), now: now)
            }
        )
    }

    /// The membership change that makes a node a member with its current addresses; nil if none is needed.
    /// - Parameters:
    ///   - status: The node's own report.
    ///   - address: The client address that the node must advertise.
    ///   - known: The current members.
    package static func requiredChange(
        for status: NodeStatus, at address: Endpoint, in known: MemberList
    ) throws(CommandError) -> MembershipChange? {
        let node = Member(
            id: status.identity.node, peerAddress: status.peerAddress, clientAddress: status.clientAddress,
            incarnation: status.identity.incarnation)
        guard status.cluster == .uninitialized || status.cluster == known.cluster else {
            throw CommandError(
                .wrongIdentity,
                "node \(node.id) at \(address) belongs to cluster \(status.cluster), not to this cluster "
                    + "\(known.cluster); only a node with an empty directory can join")
        }
        guard Endpoint(node.clientAddress) == address else {
            throw CommandError(
                .memberRefused,
                "node \(node.id) answers at \(address) but advertises \(node.clientAddress) to clients; use that "
                    + "address, or start the node with its current addresses")
        }
        for text in [node.peerAddress, node.clientAddress] where Endpoint(text)?.isAdvertisable != true {
            throw CommandError(
                .memberRefused,
                "node \(node.id) advertises \(text), which others cannot connect to; start it with an address of its "
                    + "machine, or with --advertise-client and --advertise-peer")
        }
        guard let item = known.members.first(where: { $0.member.id == node.id }) else { return .addLearner(node) }
        guard item.member.incarnation == node.incarnation else {
            throw CommandError(
                .memberRefused,
                "the cluster knows node \(node.id) with another data directory; give the new node a higher ID, and "
                    + "remove the old one with leasehold member remove \(node.id)")
        }
        if item.member == node { return nil }
        return .setAddresses(node.id, peer: node.peerAddress, client: node.clientAddress)
    }

    /// The members in an answer.
    static func memberList(in answer: RequestAnswer) throws(CommandError) -> MemberList {
        guard case .members(let list) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        return list
    }

    /// The status of the node at an address.
    static func status(at address: Endpoint, within timeout: Nanoseconds) throws(CommandError) -> NodeStatus {
        let status: NodeStatus?
        do throws(SystemError) { status = try ClusterProbe.status(at: address, within: timeout) } catch {
            throw CommandError(error)
        }
        guard let status else {
            throw CommandError(
                .unreachable,
                "no member or joining node answers at \(address); start the new node with leasehold serve --join"
            )
        }
        return status
    }
}
