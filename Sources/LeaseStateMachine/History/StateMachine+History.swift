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

    mutating func recordTenure(of slot: ClaimSlot, _ reason: EndReason, _ note: EndNote?) {
        historyStore.evictTenures(
            toAdd: slot, of: claimStore, perLease: settings.tenuresPerLease, total: settings.tenures)
        guard settings.tenuresPerLease > 0, settings.tenures > 0 else { return }
        let stamp = EntryStamp(index: appliedIndex, logTime: logTime, wallTime: wallTime)
        historyStore.add(slot, of: claimStore, endedAt: stamp, reason, note)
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
            next = row.older
        }
        return tenures
    }

    /// The maximum size of a lease's encoded past tenures.
    /// - Complexity: O(past tenures of the lease).
    package func historyByteCount(ofLeaseNamed name: RawSpan) -> Int {
        history(ofLeaseNamed: name).count * (80 + Limits.holderBytes + Limits.identityBytes + Limits.storedNoteBytes)
    }

    /// Appends the past tenures of a lease: count 4, then each tenure, most recent first.
    package func encodeHistory(ofLeaseNamed name: RawSpan, into bytes: inout [UInt8]) {
        let tenures = history(ofLeaseNamed: name)
        bytes.append(uint32: UInt32(clamping: tenures.count))
        for tenure in tenures { tenure.encode(into: &bytes) }
    }
}
