package import LeaseholdBase

/// Derives the problems of a cluster from the conditions of its nodes. The command line, the HTTP interface and the
/// metrics all use it.
package struct Diagnosis: Sendable {
    private let members: [MemberStatus]
    private let conditions: [NodeCondition]
    private let silent: [(node: NodeID, error: LinkError)]

    /// - Parameters:
    ///   - conditions: The first one of each member counts.
    ///   - silent: Members that the caller must be able to reach, and that do not answer it.
    package init(members: [MemberStatus], conditions: [NodeCondition], silent: [(node: NodeID, error: LinkError)] = [])
    {
        (self.members, self.silent) = (members, silent)
        self.conditions = members.compactMap { member in conditions.first { $0.node == member.node } }
    }

    /// Nil if the node has not reported, or is silent.
    package func condition(of node: NodeID) -> NodeCondition? {
        isSilent(node) ? nil : conditions.first { $0.node == node }
    }

    /// Whether a node is connected to others, but has not reported yet.
    package func isUnknown(_ node: NodeID) -> Bool {
        !isSilent(node) && condition(of: node) == nil && conditions.contains { $0.reaches(node) }
    }

    private func isSilent(_ node: NodeID) -> Bool { silent.contains { $0.node == node } }

    /// Whether any up-to-date node confirms a leader with a majority.
    package var hasQuorum: Bool { conditions.contains { $0.isUpToDate && !isSilent($0.node) } }

    /// Why the cluster cannot grant leases. Nil if it can, and in a planned quarantine.
    package var outage: Problem? {
        guard hasQuorum else {
            let cause = "no node that answers has a leader"
            return Problem(.noQuorum, cause, next: "start or connect a majority of the voters")
        }
        // An idle leader has no entries that could wait, but each node notices that its own disk hangs.
        let running = voters.filter { health?[$0].defect != .silent }
        let hungCount = running.count { condition(of: $0)?.has(.diskHung) == true }
        if hungCount > 0, running.count - hungCount <= voters.count / 2 {
            let cause = "no lease is granted or renewed, because too many disks hang"
            return Problem(.notGranting, cause, next: "repair the disks of a majority of the voters")
        }
        let newestTerm = conditions.compactMap { $0.verdict?.term }.max()
        return conditions.first { $0.verdict?.term == newestTerm }?.problems.first { $0.code == .notGranting }
    }

    /// The verdict of the newest leader, with what the nodes say about themselves. Nil if no leader has reported.
    package var health: VoterHealth? {
        guard var health = conditions.compactMap(\.verdict).max(by: { $0.term < $1.term }) else { return nil }
        for index in health.nodes.indices {
            var node = health.nodes[index]
            if let own = condition(of: node.id) {
                (node.defect, node.links) = (node.defect ?? own.defect, own.links.map(\.node).filter(own.reaches))
            }
            if isSilent(node.id) { node.defect = .silent }
            health.nodes[index] = node
        }
        return health
    }

    private var voters: [NodeID] { members.filter(\.isVoter).map(\.node) }

    /// How many voters may fail without an outage, whichever they are. With several broken links, the result can be too
    /// low.
    package var failuresTolerated: Int {
        // A joint membership needs two majorities, so a count of voters promises nothing.
        guard hasQuorum, let health, !conditions.contains(where: { $0.has(.changePending) }) else { return 0 }
        let leaving = conditions.filter { $0.has(.stopWaiting) }.map(\.node)
        return max(0, health.workingGroup(among: voters, without: leaving).count - (voters.count / 2 + 1))
    }

    /// The problem of the whole cluster, and then those of the members. Every voter that does not count has one.
    package var problems: [Problem] {
        var problems = [outage].compactMap(\.self)
        // The errors of a node that is cut off say nothing about the others.
        let observers = conditions.filter { !isCutOff($0) }
        for member in members {
            let own = conditions.first { $0.node == member.node }?.problems.filter { $0.code != .notGranting } ?? []
            problems += ([connectionProblem(of: member, observers)].compactMap(\.self) + own).map { $0.at(member.node) }
        }
        return hasQuorum ? problems + unexplainedProblems(beside: problems) : problems
    }

    /// Health is not the absence of known causes: this names the voters that do not count for any other reason.
    private func unexplainedProblems(beside known: [Problem]) -> [Problem] {
        guard let health else {
            let cause = "the leader has not reported which voters count"
            let next = "ask the leader, and check that all nodes have the same list"
            return known.isEmpty ? [Problem(.nodeUnreachable, cause, next: next)] : []
        }
        let (voters, causes) = (voters, known.filter(\.code.explainsMissingVoter))
        let group = health.workingGroup(among: voters)
        return voters.filter { voter in
            // A broken link is reported at one of its ends.
            let hasLinkProblem = health[voter].defect == nil && causes.contains { $0.code == .linkDown }
            return !group.contains(voter) && !hasLinkProblem && !causes.contains { $0.node == voter }
        }.map { health.problem(of: $0, among: voters).at($0) }
    }

    private func isCutOff(_ condition: NodeCondition) -> Bool {
        !condition.links.isEmpty && condition.links.allSatisfy(\.isOutage)
            && conditions.contains { $0.node != condition.node && $0.isUpToDate }
    }

    private func connectionProblem(of member: MemberStatus, _ observers: [NodeCondition]) -> Problem? {
        let own = condition(of: member.node)
        // A node that has left consensus keeps no links, and reports why.
        if let own, own.links.isEmpty, !own.problems.isEmpty { return nil }
        if let own, isCutOff(own) {
            let error = Self.mostSpecific(own.links.compactMap(\.error))
            return Problem(
                .nodeCutOff, "it reaches no other node: \(error.text)",
                next: error.kind == .notListening ? LinkError.noAnswer.nextStep : error.nextStep)
        }
        let isRunning = own != nil || isUnknown(member.node)
        let failing = observers.filter { observer in
            observer.link(to: member.node).map { isRunning ? $0.isOutage : $0.error != nil } ?? false
        }
        guard !failing.isEmpty else {
            guard !isRunning else { return nil }
            let error = silent.first { $0.node == member.node }?.error ?? .noAnswer
            let isOverloaded = conditions.contains { $0.node == member.node && $0.has(.overloaded) }
            return Problem(
                .nodeUnreachable, "no status from \(member.clientAddress): \(error.text)",
                next: isOverloaded ? "it is overloaded; give it more CPU" : error.nextStep)
        }
        let error = Self.mostSpecific(failing.compactMap { $0.link(to: member.node)?.error })
        let names = (failing.count == 1 ? "node " : "nodes ") + failing.map { "\($0.node)" }.joined(separator: ", ")
        let cause = "\(names) cannot reach \(member.peerAddress): \(error.text)"
        guard isRunning else {
            let lost = "its data is no longer at \(member.peerAddress): \(error.text)"
            return Problem(.nodeUnreachable, error.kind == .otherDirectory ? lost : cause, next: error.nextStep)
        }
        let isBlocked = error.kind == .silent || error.kind == .notListening
        return Problem(.linkDown, cause, next: isBlocked ? "check firewalls and --listen-peer" : error.nextStep)
    }

    private static func mostSpecific(_ errors: [LinkError]) -> LinkError {
        errors.max { $0.kind.rawValue < $1.kind.rawValue } ?? .noAnswer
    }
}
