internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

extension ClientInstance {
    /// The instance with which a leader changes settings for its own timing. Clients cannot use it.
    static let clusterTiming = ClientInstance(.max - 1)
}

extension Replica {
    /// Raises the minimum TTL to this leader's election timeout. Between distant nodes, a shorter lease would expire
    /// before its grant or renewal is committed. Only an operator lowers the minimum TTL again.
    ///
    /// The request's sequence number is the index of its entry, so that no two committed raises have the same one.
    mutating func raiseMinimumTTL(now: TimeReading) {
        let settings = machine.settings
        let needed = min(configuration.electionTimeout, settings.ttlMaximum)
        guard raft.isLeader, settings.ttlMinimum < needed, stopState == .running, raft.hasCommittedInTerm,
            !raft.isTransferring, proposals.minimumTTLRaise.isAllowed(now: now.monotonic)
        else { return }
        proposals.minimumTTLRaise.wait(until: now.monotonic + .seconds(1))
        let request = RequestID(
            instance: .clusterTiming, sequence: RequestSequence(raft.lastIndex.next.rawValue))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: appliedLogTime)
        var payload: [UInt8] = []
        Command(header, .settings([SettingChange(.ttlMinimum, UInt64(needed.rawValue))])).encode(into: &payload)
        guard case .appended = unsafe raft.propose(.command, payload: payload.span.bytes, now: now) else { return }
        output.hit(.minimumTTLRaised)
        log(
            .info, "ttl_minimum_raised",
            "raising the minimum TTL from \(settings.ttlMinimum) to \(needed), this leader's election timeout")
    }
}
