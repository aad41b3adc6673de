internal import CommandLineToolkit
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
package import LeaseholdWire

extension Subcommand {
    static let nodeHealth = Subcommand(
        name: "node health",
        parameters: [.optional("ADDRESS")],
        flags: [
            .boolean("ready", "check readiness too, and exit with 69 if the node is not ready"),
            .value("timeout", "TIME", "give up after this long (default 800ms)"), .tls,
            .credentialFile,
        ],
        summary: "Probe the liveness or readiness of a node.",
        details: """
            Asks only the node at the client address ADDRESS (default 127.0.0.1:7401), and
            ignores LEASEHOLD_ENDPOINTS.

            Restart a node only if it is not alive, because a node without a quorum must
            keep running. Use --ready to decide whether the node gets traffic, and whether a
            rolling restart may continue.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold node health 127.0.0.1:7401 --ready"
    ) { (arguments) throws(CommandError) -> Int32 in
        let text = arguments.positionals.first ?? "127.0.0.1:7401"
        guard let list = try? parseEndpoints(text), list.count == 1, let address = list.first else {
            throw CommandError(.usage, "ADDRESS is one node, as HOST[:PORT[:HTTP_PORT]] or unix:PATH, not '\(text)'")
        }
        let timeout = try arguments.duration("timeout") ?? .milliseconds(800)
        let health = try NodeHealth(at: address, isDefault: arguments.positionals.isEmpty, timeout: timeout)
        if arguments.has("ready"), let reason = health.notReadyReason {
            throw CommandError(.notReady, "the node at \(address) is alive but not ready: \(reason)")
        }
        try arguments.output.write(health.json) { health.table(at: address) }
        return 0
    }
}

/// The health of one node.
package struct NodeHealth: Sendable {
    /// Nil if the node is running but reports no status: its cluster is not initialized, or it accepts no more
    /// clients.
    package let status: NodeStatus?

    /// The health of a node that answered.
    package init(status: NodeStatus?) { self.status = status }

    /// Asks the node. Throws if it does not answer.
    init(at address: Endpoint, isDefault: Bool = false, timeout: Nanoseconds) throws(CommandError) {
        let probe = try ClusterProbe.askOrFail(.status, at: [address], within: timeout)
        if isDefault, probe.failures.contains(where: { $0.cause == .notListening }) {
            throw CommandError(
                .unreachable,
                "\(address): connection refused; start the node or leasehold dev, or give the node's ADDRESS as an argument"
            )
        }
        if let mistake = probe.mistake(areDefault: false) { throw CommandError(mistake) }
        status = probe.nodes.first?.status
        guard status != nil || probe.failures.contains(where: \.cause.hasReachedNode) else {
            throw CommandError(probe.error())
        }
    }

    private static let unknownReason =
        "it belongs to no cluster yet, has reached its client limit, or is stopping; its log says which"

    /// Why the node should not get traffic; nil if it should.
    package var notReadyReason: String? {
        guard let status else { return Self.unknownReason }
        let timeout = formatDuration(NodeReadiness.timeout)
        switch status.readiness {
        case .ready: return nil
        case .notVoter:
            return "it is not a voter; leasehold status shows what the automation waits for"
        case .noRoundTrip where status.role == .leader:
            return "it has completed no round trip with a majority within \(timeout)"
        case .noRoundTrip:
            return status.leader.map { "it has completed no round trip with the leader, node \($0), within \(timeout)" }
                ?? "it knows no leader"
        case .catchingUp: return "its state or its disk is behind the leader; leasehold status says why"
        case .stopping: return "it is stopping"
        case .suspended: return "its data conflicts with that of another node; leasehold status says which"
        case nil: return "it does not report that it is ready; use the same version of leasehold as the node"
        }
    }

    package var json: JSON {
        .object([
            ("node", .nullable(status.map { .number($0.identity.node.rawValue) })),
            ("ready", .bool(notReadyReason == nil)),
            ("reason", .nullable(notReadyReason.map { .string($0) })),
            ("role", .nullable(status.map { .string($0.role.name) })),
            ("leader", .nullable(status?.leader.map { .number($0.rawValue) })),
            ("staleness_ms", .nullable(status.map { .number($0.staleness.milliseconds) })),
        ])
    }

    func table(at address: Endpoint) -> String {
        let name = status.map { "node \($0.identity.node), \($0.role.name)" } ?? "a node"
        return "\(name) at \(address): alive, \(notReadyReason.map { "not ready: \($0)" } ?? "ready")\n"
    }
}
