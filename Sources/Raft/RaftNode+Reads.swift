public import LeaseholdBase

extension RaftNode {
    /// Starts a linearizable read. Returns nil unless this node leads and has committed an entry of its own term: before
    /// that, its commit index may be behind what an earlier leader already showed to clients (trap 20).
    ///
    /// ``RaftEffect/readsReady(through:index:)`` reports the number once a quorum has confirmed this leader.
    public mutating func requestRead(now: TimeReading) -> ReadNumber? {
        advanceClock(to: now)
        guard hasCommittedInTerm else { return nil }
        lastReadNumber = lastReadNumber.next
        let (number, index) = (lastReadNumber, commitIndex)
        role.updateLeaderState { $0.reads.add(number, at: index) }
        return number
    }

    /// Updates which heartbeat round a quorum has acknowledged. That confirms reads, and satisfies the quorum check.
    mutating func confirmLeadership(into effects: inout [RaftEffect]) {
        guard let round = role.leaderState?.confirmedRound(membership, id: id) else { return }
        var sentAt: MonotonicTime?
        let batch = role.updateLeaderState { leader in
            sentAt = leader.recordConfirmedRound(round)
            return leader.reads.removeConfirmed(through: round)
        }
        // A response that has waited for a paused leader must not save it from the quorum check. Other delays count
        // twice, because each lost packet costs another round trip.
        if let sentAt, now - sentAt < quorumTimeout { adaptiveTimeout.recordDelay((now - sentAt) * 2, at: now) }
        if let batch = batch ?? nil {
            effects.append(.readsReady(through: batch.through, index: batch.index))
        }
    }
}
