package import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    /// Records that more wall-clock time than log time has passed since the previous entry of this cluster.
    mutating func recordLeaderlessPeriod(before stamp: EntryStamp) {
        let wallStep: Nanoseconds = stamp.wallTime - wallTime
        guard wallStep >= LeaderlessPeriods.minDuration, appliedIndex.rawValue > restoredThrough.rawValue else {
            return
        }
        let logStep: Nanoseconds = max(logTime, stamp.logTime) - logTime
        guard wallStep - logStep >= LeaderlessPeriods.minDuration, claimCount > 0 else { return }
        historyStore.leaderlessPeriods.record(wallStep - logStep, after: appliedIndex, at: logTime)
    }

    /// Records the end of a holder in the history, and in its job if it is a run.
    ///
    /// From level 2 on, a holder that obeys a revocation is recorded as revoked. The holder itself and watchers still
    /// learn of a release, because no lock-delay follows.
    mutating func recordEndOfTenure(
        _ slot: ClaimSlot, _ reason: EndReason, _ note: EndNote?, into output: inout ApplyOutput
    ) {
        let isOrdinary = claimStore.claims[slot].details == .none && entryState.failureReason == nil
        guard !isOrdinary else { return recordTenure(of: slot, reason, note, nil) }
        let id = claimStore.claims[slot].id
        var end = TenureEnd(claimID: id, reason: reason, note: note)
        if settings.hasLevel2 {
            if !isRestored(id) { end.details.occurrence = Text.string(claimStore.occurrence(ofClaim: slot)) }
            if entryState.releasedClaim == id { end.details.failureReason = entryState.failureReason ?? "" }
            let pending = claimStore.note(ofClaim: slot)
            if reason == .released, note == nil, pending != nil {
                marks.hit(.revocationObeyed)
                end.reason = .revoked
                end.note = pending
            }
            // A job's run has no note, so it needs the revocation in its details.
            if pending != nil || !end.details.occurrence.isEmpty {
                end.details.revocation = note?.revocation ?? pending
            }
        }
        if !end.details.isEmpty { output.tenureEnds.append(end) }
        recordTenure(of: slot, end.reason, end.note, end.details.isEmpty ? nil : end.details)
        recordRun(of: slot, end)
    }

    private mutating func recordTenure(
        of slot: ClaimSlot, _ reason: EndReason, _ note: EndNote?, _ details: EndDetails?
    ) {
        historyStore.evictTenures(
            toAdd: slot, of: claimStore, perLease: settings.tenuresPerLease, total: settings.tenures)
        guard settings.tenuresPerLease > 0, settings.tenures > 0 else { return }
        let stamp = EntryStamp(index: appliedIndex, logTime: logTime, wallTime: wallTime)
        historyStore.add(slot, of: claimStore, endedAt: stamp, reason, note, details)
        historyStore.evict(toWeight: stateLimit / 8)
    }

    /// The past tenures of a lease, most recent first.
    package func history(ofLeaseNamed name: RawSpan) -> [TenureView] {
        var tenures: [TenureView] = []
        var next = historyStore.history(named: name).map { historyStore.histories[$0].newest } ?? .none
        while next != .none {
            let row = historyStore.tenures[next]
            tenures.append(
                TenureView(
                    claimID: row.claimID, token: row.token, holder: Text.string(historyStore.holder(next)),
                    logTimes: row.grantedAt..<row.endedAt, grantedAt: row.grantedAtWallTime,
                    endedAt: row.endedAtWallTime,
                    reason: row.reason, note: EndNote.stored(historyStore.note(next)),
                    identity: Text.string(historyStore.identity(next)),
                    renewedAt: row.renewedAtWallTime == .zero ? nil : row.renewedAtWallTime,
                    timeWithoutLeader: row.timeWithoutLeader))
            tenures[tenures.count - 1].details = historyStore.details(next)
            next = row.older
        }
        return tenures
    }

    /// The maximum size of a lease's encoded past tenures.
    /// - Complexity: O(past tenures of the lease).
    package func historyByteCount(ofLeaseNamed name: RawSpan) -> Int {
        let texts = Limits.holderBytes + Limits.identityBytes + Limits.storedNoteBytes + Limits.endDetailsBytes
        return min(history(ofLeaseNamed: name).count * (80 + texts), Limits.historyBytes + 80 + texts)
    }

    /// Appends the past tenures of a lease: count 4, then each tenure, most recent first.
    /// - Parameter details: Receives the ``EndDetails`` of each tenure.
    package func encodeHistory(ofLeaseNamed name: RawSpan, into bytes: inout [UInt8], details: inout [UInt8]) {
        let (start, detailsStart) = (bytes.count, details.count)
        bytes.append(uint32: 0)
        var count: UInt32 = 0
        for tenure in history(ofLeaseNamed: name) {
            guard (bytes.count - start) + (details.count - detailsStart) < Limits.historyBytes else { break }
            tenure.encode(into: &bytes)
            tenure.details.encode(into: &details)
            count += 1
        }
        bytes.overwrite(uint32: count, at: start)
    }
}
