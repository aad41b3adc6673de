internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

extension ClientInstance {
    /// The instance of the commands that a leader proposes by itself. Clients cannot use it.
    static let clusterTiming = ClientInstance(.max - 1)
}

extension Replica {
    /// Raises the minimum TTL to this leader's election timeout. Between distant nodes, a shorter lease would expire
    /// before its grant or renewal is committed. Only an operator lowers the minimum TTL again.
    mutating func raiseMinimumTTL(now: TimeReading) {
        let settings = machine.settings
        let needed = min(configuration.electionTimeout, settings.ttlMaximum)
        guard raft.isLeader, settings.ttlMinimum < needed, stopState == .running, raft.hasCommittedInTerm,
            !raft.isTransferring, proposals.minimumTTLRaise.isAllowed(now: now.monotonic)
        else { return }
        proposals.minimumTTLRaise.wait(until: now.monotonic + .seconds(1))
        let raise = Command.Operation.settings([SettingChange(.ttlMinimum, UInt64(needed.rawValue))])
        guard raft.propose(raise, seen: appliedLogTime, now: now) else { return }
        output.hit(.minimumTTLRaised)
        log(
            .info, "ttl_minimum_raised",
            "raising the minimum TTL from \(settings.ttlMinimum) to \(needed), this leader's election timeout")
    }
}

extension RaftNode {
    /// Proposes a command of the leader itself. Returns whether it was appended.
    ///
    /// The request's sequence number is the index of its entry, so that no two committed ones are equal.
    fileprivate mutating func propose(_ operation: Command.Operation, seen: LogTime, now: TimeReading) -> Bool {
        let request = RequestID(instance: .clusterTiming, sequence: RequestSequence(lastIndex.next.rawValue))
        let header = RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: seen)
        var payload: [UInt8] = []
        Command(header, operation).encode(into: &payload)
        if case .appended = unsafe propose(.command, payload: payload.span.bytes, now: now) { return true }
        return false
    }
}

extension Proposals {
    /// Proposes the hold of a quarantine once a second, and before the first command of each term.
    /// - Parameter hold: See ``Automation/quarantineHold``.
    mutating func holdQuarantine(_ hold: Command.Operation?, _ raft: inout RaftNode, now: TimeReading) {
        guard let hold, let time = raft.leaderLogTime else { return }
        if let last = lastHold, last.term == raft.term, last.hold == hold, now.monotonic < last.at + .seconds(1) {
            return
        }
        if raft.propose(hold, seen: time, now: now) { lastHold = (hold, raft.term, now.monotonic) }
    }
}
