public import LeaseholdBase

extension RaftNode {
    /// How long this node waits for the responses of others, such as votes.
    ///
    /// It is the configured election timeout, but grows up to 4 s while writes or responses are slow.
    public var responseTimeout: Nanoseconds { max(quorumTimeout, adaptiveTimeout.forWrites(at: now)) }

    /// How long a leader waits for a quorum to answer its heartbeats.
    var quorumTimeout: Nanoseconds { adaptiveTimeout.forHeartbeats(at: now) }

    /// The latest time at which the driver must send ``RaftEvent/tick``.
    public var deadline: MonotonicTime {
        switch role {
        case .follower, .preCandidate, .candidate: return electionDeadline
        case .leader(let leader):
            var deadline = min(
                leader.value.heartbeatDeadline, leader.value.confirmedAt + quorumTimeout)
            if let transfer = leader.value.transfer { deadline = min(deadline, transfer.deadline) }
            return deadline
        case .stopped: return .never
        }
    }

    mutating func handleTick(_ reading: TimeReading, into effects: inout [RaftEffect]) {
        switch role {
        case .follower, .preCandidate, .candidate:
            if now >= electionDeadline { handleElectionTimeout(into: &effects) }
        case .leader: handleLeaderTick(into: &effects)
        case .stopped: break
        }
    }

    private mutating func handleLeaderTick(into effects: inout [RaftEffect]) {
        guard let leader = role.leaderState else { return }
        // The quorum check (thesis §6.2): without responses from a quorum for an election timeout, there may be a new
        // leader already, and clients must not keep waiting. This also detects a pause of the whole process, because
        // the clock kept running.
        if now - leader.confirmedAt >= quorumTimeout, !Quorum.isSoleVoter(id, in: membership) {
            marks.hit(.steppedDownByQuorumCheck)
            adaptiveTimeout.recordExpiry(in: term, waitingSince: leader.confirmedAt)
            stepDown()
            return
        }
        // A failed transfer must not block proposals forever (trap 23).
        if let transfer = leader.transfer, now >= transfer.deadline {
            marks.hit(.transferTimedOut)
            // A removed leader cannot continue (trap 33).
            if leader.isRemoved { return stepDown() }
            if transfer.cause == .clock || transfer.cause == .stall && mustSpareOwnDisk {
                marks.hit(transfer.cause == .clock ? .steppedDownForClock : .steppedDownForStalledDisk)
                return stepDown()
            }
            role.updateLeaderState { $0.transfer = nil }
        }
        if checkForStall(into: &effects) || handleClockOutlier(into: &effects) { return }
        if now >= leader.heartbeatDeadline { role.updateLeaderState { $0.isHeartbeatDue = true } }
    }

    /// Becomes a follower without a leader, in the same term. The vote stays (trap 4).
    mutating func stepDown() {
        role = .follower(FollowerState())
        resetElectionTimer()
    }

    /// Sets a new random election deadline, between one and two election timeouts from now.
    mutating func resetElectionTimer() {
        let timeout = configuration.electionTimeout
        electionDeadline = now + randomSource.duration(in: timeout...timeout * 2)
    }

    /// Starts the first election of a new cluster early, because it has no leader to wait for.
    ///
    /// The delay lets the other founders store the first entry, and makes a split vote unlikely. If the election fails,
    /// the next one follows after the usual timeout.
    package mutating func scheduleFirstElection() {
        guard !Quorum.isSoleVoter(id, in: membership) else { return electionDeadline = now }
        let timeout = configuration.electionTimeout
        electionDeadline = now + randomSource.duration(in: timeout / 16...timeout / 4)
    }

    /// Gives the election in progress the time that it needs on the current disks and network.
    mutating func awaitElectionResult() {
        let spread = max(configuration.electionTimeout, responseTimeout / 2)
        electionDeadline = now + responseTimeout + randomSource.duration(in: .zero...spread)
    }

    /// Lengthens the timeout if this node had given up waiting for a response of this term.
    mutating func recordResponse(in term: Term) {
        if adaptiveTimeout.recordResponse(in: term, at: now) { marks.hit(.timeoutGrownByLateResponse) }
    }
}
