package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// The status of all members, combined from the nodes that answered.
package struct ClusterStatus: Sendable {
    package struct Node: Sendable {
        package let id: NodeID
        package let clientAddress: String
        package let peerAddress: String
        /// Its own report; nil if it did not answer.
        package let status: NodeStatus?
        package var isVoter = false
    }

    package let cluster: ClusterID
    /// Sorted by ID.
    package let nodes: [Node]
    package let diagnosis: Diagnosis

    /// Combines reports; nil if there are none. The node with the newest log decides who is a member.
    /// - Parameter silent: Client addresses that the caller must be able to reach, and that gave no status. Other
    ///   members may only be hidden by a proxy, so the view of their peers counts.
    package init?(_ statuses: [NodeStatus], silent: [(address: String, error: LinkError)] = []) {
        let newest = statuses.max { ($0.commit, $0.term) < ($1.commit, $1.term) }
        guard let newest else { return nil }
        cluster = newest.cluster
        let members = newest.members.map(\.node)
        var nodes: [Node] = []
        // A silent member and its successor share an address, so the successor may have answered twice.
        for status in statuses where !nodes.contains(where: { $0.id == status.identity.node }) {
            let id = status.identity.node
            guard members.isEmpty || members.contains(id) else { continue }
            nodes.append(
                Node(id: id, clientAddress: status.clientAddress, peerAddress: status.peerAddress, status: status))
        }
        for member in newest.members where !nodes.contains(where: { $0.id == member.node }) {
            nodes.append(
                Node(
                    id: member.node, clientAddress: member.clientAddress, peerAddress: member.peerAddress, status: nil))
        }
        for index in nodes.indices {
            nodes[index].isVoter = newest.members.contains { $0.node == nodes[index].id && $0.isVoter }
        }
        self.nodes = nodes.sorted { $0.id < $1.id }
        diagnosis = Diagnosis(
            members: newest.members,
            conditions: statuses.compactMap(\.conditions.first) + statuses.flatMap { $0.conditions.dropFirst() },
            silent: nodes.filter { $0.status == nil }.compactMap { node in
                silent.first { $0.address == node.clientAddress }.map { (node.id, $0.error) }
            })
    }

    /// The role of a node, as it has reported it to the caller or to its peers.
    package func roleName(of node: Node) -> String {
        (node.status?.role ?? diagnosis.condition(of: node.id)?.role)?.name
            ?? (diagnosis.isUnknown(node.id) ? "unknown" : "unreachable")
    }

    /// The node that reports itself as the leader; if there are several, the one in the newest term.
    package var leader: NodeID? {
        let leaders = nodes.compactMap(\.status).filter { $0.role == .leader }
        return leaders.max { $0.term < $1.term }?.identity.node
            ?? nodes.first { diagnosis.condition(of: $0.id)?.role == .leader }?.id
    }

    /// How much longer the cluster grants no leases after a restore, according to the node with the newest state; zero
    /// if it grants them.
    package var quarantineRemaining: Nanoseconds {
        nodes.compactMap(\.status).max { $0.applied < $1.applied }?.quarantine ?? .zero
    }

    /// The pauses, according to the node with the newest state.
    package var pauses: [Pause] { nodes.compactMap(\.status).max { $0.applied < $1.applied }?.pauses ?? [] }

    /// The command level in force, according to the node with the newest state.
    package var level: UInt64 { nodes.compactMap { $0.status?.levels.active }.max() ?? 1 }

    /// The level that an administrator can raise the cluster to. Nil unless all members answer and support a higher one.
    package var availableLevel: UInt64? {
        let supported = nodes.map { $0.status?.levels.supported ?? 0 }.min() ?? 0
        return supported > level ? supported : nil
    }

    package var voterCount: Int { nodes.count(where: \.isVoter) }

    /// How many more voters may fail before the cluster stops. Nil while the condition of a voter is unknown.
    package var failuresTolerated: Int? {
        nodes.contains { $0.isVoter && diagnosis.isUnknown($0.id) } ? nil : diagnosis.failuresTolerated
    }

    /// The report of the leader, which makes the changes, or else of another node. Nil without `--nodes`.
    package var automation: AutomationStatus? {
        nodes.first { $0.id == leader }?.status?.automation ?? nodes.lazy.compactMap { $0.status?.automation }.first
    }

    /// How many nodes follow the leader, including itself.
    package var nodesFollowingLeader: Int {
        guard let leader else { return 0 }
        return nodes.filter { $0.status?.leader == leader }.count
    }

    /// Whether any up-to-date node confirms a leader with a majority.
    package var hasQuorum: Bool { diagnosis.hasQuorum }

    package var json: JSON {
        .object([
            ("cluster", .string(cluster.description)),
            ("quorum", .bool(hasQuorum)),
            ("leader", .nullable(leader.map { .number($0.rawValue) })),
            ("voters", .number(voterCount)),
            ("failures_tolerated", .nullable(failuresTolerated.map { .number($0) })),
            ("declared", .nullable(automation.map { .number($0.declared.count) })),
            (
                "automation",
                .nullable(
                    automation.map { .object([("state", .string($0.state.name)), ("message", .string($0.message))]) })
            ),
            ("level_available", .nullable(availableLevel.map { .number($0) })),
            ("nodes", .array(nodes.map(json(of:)))),
            ("quarantine_ms", .number(quarantineRemaining.milliseconds)), ("pauses", pauses.json),
            ("problems", .array(diagnosis.problems.map(\.json))),
        ])
    }

    private func json(of node: Node) -> JSON {
        let status = node.status
        return .object([
            ("id", .number(node.id.rawValue)),
            ("role", .string(roleName(of: node))),
            ("term", .nullable(status.map { .number($0.term.rawValue) })),
            ("leader", .nullable(status?.leader.map { .number($0.rawValue) })),
            ("last", .nullable(status.map { .number($0.last.rawValue) })),
            ("commit", .nullable(status.map { .number($0.commit.rawValue) })),
            ("applied", .nullable(status.map { .number($0.applied.rawValue) })),
            ("pid", .nullable(status.map { .number($0.process) })),
            ("client_address", .string(node.clientAddress)),
            ("peer_address", .string(node.peerAddress)),
            ("digest", .nullable(status.map { .string($0.digest) })),
            ("clock", .nullable(status.map { .string($0.clock.name) })),
            ("version", .nullable(status.map { .string($0.version.number) })),
            ("build_commit", .nullable(status?.version.commit.map(JSON.string))),
            ("level", .nullable(status.map { .number($0.levels.active) })),
            ("level_known", .nullable(status.map { .number($0.levels.supported) })),
            ("staleness_ms", .nullable(status.map { .number($0.staleness.milliseconds) })),
            ("heartbeat_ms", .nullable(status.map { .number(UInt64($0.timing.heartbeat.milliseconds)) })),
            ("election_timeout_ms", .nullable(status.map { .number(UInt64($0.timing.electionTimeout.milliseconds)) })),
            ("protection", .nullable(status?.protection.kind.map { .string($0.name) })),
            ("certificate_days", .nullable(status?.protection.certificateDays.map { .number($0) })),
            ("certificate_expires_soon", .bool(status?.protection.certificateExpiresSoon ?? false)),
            ("certificate_invalid", .nullable(status?.protection.certificateRejection.map(JSON.string))),
            ("plaintext_connections", .nullable(status.map { .number($0.protection.plaintextConnections) })),
            ("disk", .nullable(status.map { .string($0.isDiskLow ? "low" : "normal") })),
        ])
    }
}

extension Problem {
    package var json: JSON {
        .object([
            ("code", .string(code.rawValue)), ("node", .nullable(node.map { .number($0.rawValue) })),
            ("cause", .string(cause)), ("next_step", .string(nextStep)),
        ])
    }
}

extension ProtectionStatus {
    /// The full days until the node's certificate expires. Nil without one.
    package var certificateDays: Int64? { certificateRemaining.map { $0.milliseconds / 86_400_000 } }
}
