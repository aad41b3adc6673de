package import CommandLineToolkit
package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdSystem
package import LeaseholdWire

extension ClusterProbe {
    /// Like ``ask(_:at:within:answerTime:)``, for commands.
    static func askOrFail(
        _ question: ProbeState.Question, at endpoints: [Endpoint], within timeout: Nanoseconds,
        answerTime: Nanoseconds? = nil
    ) throws(CommandError) -> ProbeState {
        do throws(SystemError) {
            return try ask(question, at: endpoints, within: timeout, answerTime: answerTime)
        } catch {
            throw CommandError(error)
        }
    }

    /// Returns the statuses of the nodes at these endpoints and of the nodes that they report, as far as they answer
    /// in time: one per node, sorted by ID.
    package static func statuses(
        from endpoints: [Endpoint], within timeout: Nanoseconds
    ) throws(SystemError) -> [NodeStatus] {
        let probe = try ClusterProbe.ask(.statusOfMembers, at: endpoints, within: timeout)
        return probe.nodes.map(\.status).sorted { $0.identity.node < $1.identity.node }
    }

    /// Waits until some node answers, and all nodes that answer have applied an entry, or until the timeout.
    /// - Parameter cluster: The cluster of the entry. Nodes of other clusters count as silent.
    package static func waitUntilApplied(
        _ index: LogIndex, in cluster: ClusterID, at endpoints: [Endpoint], within timeout: Nanoseconds
    ) throws(CommandError) -> ApplyConfirmation {
        let deadline = SystemClocks.monotonic + timeout
        var confirmation = ApplyConfirmation(of: index, in: cluster)
        while SystemClocks.monotonic < deadline {
            let probe = try askOrFail(.statusOfMembers, at: endpoints, within: deadline - SystemClocks.monotonic)
            guard let pause = confirmation.record(probe) else { break }
            SystemClocks.sleep(pause)
        }
        return confirmation
    }

    /// Throws the ``ProbeState/mistake(areDefault:)``, as far as the endpoints answer soon.
    static func checkPorts(of endpoints: [Endpoint], areDefault: Bool) throws(CommandError) {
        let probe = try? ask(.cluster, at: endpoints, within: ProbeState.quickLookTimeout)
        if let mistake = probe?.mistake(areDefault: areDefault) { throw CommandError(mistake) }
    }

    /// Throws if the endpoints belong to different clusters with leaders, as far as they answer soon.
    static func requireSingleCluster(at endpoints: [Endpoint], areDefault: Bool, within timeout: Nanoseconds)
        throws(CommandError) -> ProbeState.Finding
    {
        guard endpoints.count > 1 || endpoints.contains(where: \.isName) else { return .nothing }
        let probe = try askOrFail(.cluster, at: endpoints, within: min(timeout, ProbeState.quickLookTimeout))
        do { return try probe.finding(areDefault: areDefault) } catch { throw CommandError(error.refusal) }
    }
}
