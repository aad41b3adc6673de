internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let status = Subcommand(
        name: "status",
        flags: [
            .boolean("check", "exit with 69 for any problem, and not only for an outage"),
            .boolean("wide", "show all columns, and do not wrap lines"), .nodeConfig,
        ] + Flag.client,
        summary: "Show the nodes, and the cause of each problem.",
        details: """
            One reachable node is enough, for example through a port-forward. Exits with 69
            if the cluster cannot grant leases, except during the planned quarantine after a
            restore. To probe a single node, use leasehold node health.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold status --endpoints 127.0.0.1:7401"
    ) { (arguments) throws(CommandError) -> Int32 in
        let status = try ClusterStatus.read(
            arguments, requiring: arguments.has("check") ? { $0.diagnosis.problems.isEmpty } : nil)
        try arguments.output.write(status.json) { status.table(isWide: arguments.has("wide")) }
        guard status.hasQuorum else {
            throw CommandError(.noQuorum, "the cluster has no quorum, so it grants and renews no leases")
        }
        if let outage = status.diagnosis.outage { throw CommandError(.unhealthy, outage.cause) }
        return 0
    }
}

extension ClusterStatus {
    /// Asks the nodes of the cluster that the arguments name.
    /// - Parameter isAccepted: Unless a status passes this test within a second, its problems are thrown.
    static func read(_ arguments: Arguments, requiring isAccepted: ((ClusterStatus) -> Bool)?) throws(CommandError)
        -> ClusterStatus
    {
        let endpoints = try arguments.endpoints()
        let deadline = SystemClocks.monotonic + (try arguments.timeout())
        // An election takes less than a second, and an answer from a distant node a few round trips.
        let electionEnd = SystemClocks.monotonic + .seconds(1)
        let answerEnd = isAccepted == nil ? deadline : min(deadline, SystemClocks.monotonic + .seconds(3))
        var refused: [Endpoint] = []
        var lastError: CommandError?
        var errors = endpoints.map { (address: $0.description, error: LinkError.noAnswer) }
        while true {
            let remaining = answerEnd - SystemClocks.monotonic
            guard remaining > .zero else {
                guard refused.isEmpty else { throw .uninitialized(refused, of: endpoints) }
                throw lastError ?? CommandError(.unreachable, "no node answers")
            }
            let probe = try ClusterProbe.askOrFail(
                .statusOfMembers, at: endpoints, within: deadline - SystemClocks.monotonic, answerTime: remaining)
            if let mistake = probe.mistake(areDefault: arguments.hasDefaultEndpoints) { throw CommandError(mistake) }
            // A node that refuses the connection has said why.
            let isRefused = probe.failures.contains { $0.cause.hasReachedNode && $0.cause != .notReady }
            if probe.nodes.isEmpty, probe.refusals.isEmpty, isRefused { throw CommandError(probe.error()) }
            // The last probe may have had no time.
            if !probe.failures.isEmpty || lastError == nil { lastError = CommandError(probe.error()) }
            for endpoint in probe.refusals.compactMap({ Endpoint($0) }) where !refused.contains(endpoint) {
                refused.append(endpoint)
            }
            for index in endpoints.indices {
                errors[index].error = probe.linkError(at: errors[index].address) ?? errors[index].error
            }
            let statuses: [NodeStatus]
            do { statuses = try probe.statusesOfSingleCluster() } catch { throw CommandError(error.refusal) }
            if let status = ClusterStatus(statuses, silent: errors) {
                guard isAccepted?(status) == false else { return status }
                guard SystemClocks.monotonic < min(deadline, electionEnd) else { throw .problems(of: status) }
            }
            SystemClocks.sleep(min(.milliseconds(100), max(deadline - SystemClocks.monotonic, .zero)))
        }
    }

}

extension CommandError {
    /// Nodes are running but belong to no cluster yet.
    static func uninitialized(_ running: [Endpoint], of endpoints: [Endpoint]) -> CommandError {
        func list(_ endpoints: [Endpoint]) -> String { endpoints.map(\.description).joined(separator: ", ") }
        let silent = endpoints.filter { !running.contains($0) }
        return CommandError(
            .notReady,
            "the cluster is not initialized: empty nodes are running at \(list(running))"
                + (silent.isEmpty ? "" : ", and none answers at \(list(silent))")
                + ". A new cluster needs all its nodes, and then leasehold init. If the cluster has run before, do not "
                + "run init: mount its volumes, add its running nodes to --nodes, or restore a backup. "
                + "The log of each node says what it waits for"
        )
    }

    fileprivate static func problems(of status: ClusterStatus) -> CommandError {
        let problems = status.diagnosis.problems
        let count = problems.count == 1 ? "1 problem" : "\(problems.count) problems"
        var error = CommandError(
            status.hasQuorum ? .unhealthy : .noQuorum, "the cluster has \(count); see leasehold status",
            details: [("problems", .array(problems.map(\.json)))])
        error.explanation = problems.map { ClusterStatus.wrapped(printable($0.description)) + "\n" }.joined()
        return error
    }

}
