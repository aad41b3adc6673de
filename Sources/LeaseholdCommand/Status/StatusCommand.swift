internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let status = Subcommand(
        name: "status",
        flags: [.boolean("check", "exit with 69 unless a majority follows a leader")] + Flag.client,
        summary: "Show the role, term, log position and state of every member.",
        details: """
            Asks each node for its own status. A node that does not answer is shown as unreachable. Nodes with the same
            applied index must have the same digest. A clock is "fast" or "slow" if it demonstrably runs at another rate
            than those of a majority; such a node does not lead while others can.

            Level is the command level in force. If a node supports a higher level, that follows after a slash. When all
            members do, a line reminds you of leasehold level raise. Timing is the node's heartbeat interval and election
            timeout.

            With --check the command fails (no_quorum, exit 69) unless the cluster has a leader that a majority follows.
            To probe a single node, for example in a container, use leasehold health.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold status --endpoints 127.0.0.1:7401"
    ) { (arguments) throws(CommandError) -> Int32 in
        var refused: [Endpoint] = []
        let status = try ClusterStatus.read(arguments, requiresQuorum: arguments.has("check")) { refused = $0 }
        try arguments.output.write(status.json) { status.table + emptyNodeNotes(refused, status) }
        return 0
    }
}

extension ClusterStatus {
    /// Asks the members of the cluster that the arguments name.
    /// - Parameter empty: Receives the endpoints of nodes that are running and belong to no cluster.
    static func read(_ arguments: Arguments, requiresQuorum: Bool, empty: ([Endpoint]) -> Void = { _ in })
        throws(CommandError) -> ClusterStatus
    {
        let endpoints = try arguments.endpoints()
        let deadline = SystemClocks.monotonic + (try arguments.timeout())
        // An election takes less than a second, and an answer from a distant node a few round trips.
        let (electionEnd, answerEnd) = (SystemClocks.monotonic + .seconds(1), SystemClocks.monotonic + .seconds(3))
        var refused: [Endpoint] = []
        var identityError: CommandError?
        while true {
            let remaining = (requiresQuorum ? min(deadline, answerEnd) : deadline) - SystemClocks.monotonic
            guard remaining > .zero else {
                throw refused.isEmpty ? .noAnswer(endpoints) : .uninitialized(refused, of: endpoints)
            }
            let found = try findNodes(at: endpoints, within: remaining, &refused, &identityError)
            if let identityError { throw identityError }
            if let status = ClusterStatus(try ClusterProbe.statusesOfSingleCluster(found)) {
                empty(refused)
                guard requiresQuorum, !status.hasQuorum else { return status }
                guard SystemClocks.monotonic < min(deadline, electionEnd) else { throw .noQuorum(status) }
            }
            SystemClocks.sleep(min(.milliseconds(100), max(deadline - SystemClocks.monotonic, .zero)))
        }
    }
}

/// Whether to restore a backup depends on whether silent members are down, or have lost their data.
private func emptyNodeNotes(_ refused: [Endpoint], _ status: ClusterStatus) -> String {
    let answered = status.nodes.filter { $0.status != nil }.compactMap { Endpoint($0.clientAddress) }
    return refused.filter { !answered.contains($0) }.map {
        "a node at \($0) is running with an empty data directory; its log says what it waits for\n"
    }.joined()
}

private func findNodes(
    at endpoints: [Endpoint], within timeout: Nanoseconds, _ refused: inout [Endpoint],
    _ identityError: inout CommandError?
) throws(CommandError) -> [ClusterProbe.FoundNode] {
    do throws(SystemError) {
        return try ClusterProbe.findNodes(from: endpoints, within: timeout) {
            if !refused.contains($0) { refused.append($0) }
        } identityError: {
            identityError = $0
        }
    } catch { throw CommandError(error) }
}

extension CommandError {
    /// Nodes are running but belong to no cluster yet.
    static func uninitialized(_ running: [Endpoint], of endpoints: [Endpoint]) -> CommandError {
        func list(_ endpoints: [Endpoint]) -> String { endpoints.map(\.description).joined(separator: ", ") }
        let silent = endpoints.filter { !running.contains($0) }
        return CommandError(
            .unreachable,
            "the cluster is not bootstrapped: empty nodes are running at \(list(running))"
                + (silent.isEmpty ? "" : ", and none answers at \(list(silent))")
                + ". A new cluster needs all its nodes, and then leasehold init. The log of each says what it waits for"
        )
    }

    /// Nodes answer, but no majority follows a leader.
    static func noQuorum(_ status: ClusterStatus) -> CommandError {
        let silent = status.nodes.filter { $0.status == nil }.map { "node \($0.id) at \($0.clientAddress)" }
        let advice =
            silent.isEmpty
            ? "all nodes answer; look for quorum_lost and leader_lost in their logs"
            : "start or connect \(silent.joined(separator: ", "))"
        return CommandError(.noQuorum, "no majority of the nodes follows a leader; \(advice)")
    }

    /// No node answers.
    static func noAnswer(_ endpoints: [Endpoint]) -> CommandError {
        let list = endpoints.map(\.description).joined(separator: ", ")
        return CommandError(.unreachable, "no node answers at \(list)")
    }
}
