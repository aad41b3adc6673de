package import LeaseModel
internal import LeaseholdBase

/// Pauses: nothing under a prefix is granted, while holders keep their leases and waiters their positions.
///
/// A pause is checked wherever a claim gets a token: in an acquire, in a transfer, and for waiters in
/// ``ClaimStore/hasSlotForFirstWaiter(ofLease:)``. A quota of 0 cannot do this. It refuses claims instead of queuing
/// them, and applies only after it has counted the existing ones.
extension StateMachine {
    mutating func pause(_ command: borrowing PauseRequestView, by identity: RawSpan) -> Outcome {
        let replaced = claimStore.pauseStore.entry(withPrefix: command.prefix)
        let limit = rights.allows(identity, .administer, RawSpan()) ? Limits.pauses : Limits.pausesForClients
        guard replaced != nil || claimStore.pauseStore.entries.count < limit else { return refuseOverloaded() }
        marks.hit(.prefixPaused)
        let author = administratorNote(by: command.by, note: command.note, identity: identity)
        claimStore.pauseStore.store(
            PauseStore.Entry(
                prefix: command.prefix.array, by: author.by, note: author.note,
                pausedAt: replaced?.pausedAt ?? wallTime,
                until: command.duration.map { logTime + $0 } ?? .never))
        claimStore.followChangedPauses()
        return .pauseChanged(wasPaused: replaced != nil)
    }

    mutating func resume(prefix: RawSpan) -> Outcome {
        let prefix = prefix.array
        let wasPaused = !claimStore.pauseStore.remove { $0.prefix == prefix }.isEmpty
        if wasPaused { claimStore.followChangedPauses() }
        return .pauseChanged(wasPaused: wasPaused)
    }

    /// Ends the pauses whose time is over. An entry does this first, so that its command finds the waiters scheduled.
    mutating func endDuePauses(into output: inout ApplyOutput) {
        marks.hit(.pauseTimedOut)
        let time = logTime
        output.endedPauses = claimStore.pauseStore.remove { $0.until <= time }.map {
            String(decoding: $0.prefix, as: UTF8.self)
        }
        claimStore.followChangedPauses()
    }

    /// The error for a grant of a lease that is paused, or nil.
    func pauseError(forLeaseNamed name: RawSpan) -> LeaseError? {
        pauses(covering: name).endingLast.map(LeaseError.paused)
    }

    /// The work of ``ClaimStore/followChangedPauses()``, at most.
    func pauseChangeWork(pending: PendingGrowth) -> Int {
        let (queues, waiters) = (claimStore.queues.slotCount + Int(pending.claims), waiterCount + Int(pending.claims))
        return queues * Work.visit + min(queues, waiters) * Work.reorder
    }

    // MARK: Reads

    package var pauseCount: Int { claimStore.pauseStore.entries.count }

    /// The number of pauses that have no end, or more than a day left. They may have been forgotten.
    package var longPauseCount: Int {
        claimStore.pauseStore.entries.count { $0.view(at: logTime).remaining.map { $0 > .seconds(86_400) } ?? true }
    }

    /// Whether any pause has a duration. Without regular entries, a leader change would prolong it.
    package var hasTimedPauses: Bool { claimStore.pauseStore.nextEnd != .never }

    /// The pauses that apply to a lease, in the byte order of their prefixes.
    package func pauses(covering name: RawSpan) -> [Pause] { pauses { $0.isPrefix(of: name) } }

    /// The pauses that apply to any name with a prefix.
    package func pauses(overlapping prefix: RawSpan) -> [Pause] {
        pauses { unsafe $0.isPrefix(of: prefix) || $0.span.bytes.hasPrefix(prefix) }
    }

    /// The pauses that apply to any name that an identity may read.
    package func pauses(readableBy identity: RawSpan) -> [Pause] {
        guard !claimStore.pauseStore.isEmpty else { return [] }
        let readable = rights.readablePrefixes(of: identity, within: RawSpan())
        return pauses { prefix in
            unsafe rights.allows(identity, .read, prefix.span.bytes)
                || readable.contains { $0.utf8.starts(with: prefix) }
        }
    }

    private func pauses(withPrefix isIncluded: ([UInt8]) -> Bool) -> [Pause] {
        claimStore.pauseStore.entries.filter { isIncluded($0.prefix) }.map { $0.view(at: logTime) }
    }
}

extension ClaimStore {
    /// Whether a pause applies to a lease.
    func isPaused(_ lease: LeaseSlot) -> Bool {
        return !pauseStore.isEmpty && pauseStore.covers(name(ofLease: lease))
    }

    /// Schedules the first waiters that may now be granted, and removes the others from the schedule.
    ///
    /// This cannot be spread over entries: a node that loads a snapshot derives the whole schedule from the state. The
    /// grants themselves are spread like expirations. The order of the queues does not affect the schedule.
    /// - Complexity: O(leases that have had more than one claim at a time).
    fileprivate mutating func followChangedPauses() {
        work += queues.slotCount * Work.visit
        // A free row has no waiters.
        for queue in queues.allSlots where queues[queue].waiters.count > 0 {
            work += Work.reorder
            updatePendingGrant(ofLease: claims[queues[queue].waiters.first].lease)
        }
        groupStore.discardAssignments()
    }
}
