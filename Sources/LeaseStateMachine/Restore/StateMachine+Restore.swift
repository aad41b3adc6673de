internal import LeaseModel
package import LeaseholdBase

/// Why a state cannot be restored.
package enum RestoreError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The clock has never been set, and is behind the state. The new cluster could reuse tokens.
    case clockBehind(snapshot: WallTime, clock: WallTime)
    /// The first index of the new cluster would be above 2⁵².
    case exhausted
    /// More identities would be blocked than a cluster can block.
    case tooManyBlocks

    package var description: String {
        switch self {
        case .clockBehind(let snapshot, let clock):
            "this machine's clock (\(clock.rawValue / 1_000_000_000) s since 1970) is behind the snapshot's time "
                + "(\(snapshot.rawValue / 1_000_000_000) s since 1970): correct the clock first"
        case .exhausted:
            "the first token would be above 2^52: this machine's clock is far ahead, or a clock of the old cluster was wrong"
        case .tooManyBlocks: "a cluster can block \(Limits.blockedIdentities) identities"
        }
    }
}

extension StateMachine {
    /// Turns this state into the initial state of a new cluster.
    ///
    /// **Indices.** Tokens are log indices, so the new cluster must begin above every index that an older cluster may
    /// have used, no matter which backups are restored, in which order, and how often (trap 45). The base is therefore
    /// taken from the clock: the number of ticks of 2⁻²⁰ seconds since 1970. No cluster commits a million entries per
    /// second, so a cluster that begins at index 1, or at the ticks of its bootstrap or restore, stays behind the ticks
    /// of the current time. A later restore begins above all of them, even above clusters that its backup knows nothing
    /// about.
    ///
    /// This only works if no cluster begins ahead of the clock, so there is no safety margin. With a margin of 2⁴⁰
    /// ticks, which is twelve days, a cluster would be above any older backup restored within those days.
    ///
    /// The clock may have jumped or may never have been set. A state whose index is more than an hour ahead of its
    /// wall-clock time keeps its lead and gains another 2⁴⁰, because it is unknown how far its cluster has advanced. An
    /// hour is more than the clocks of machines usually differ. Two restores of the same backup are as many ticks apart
    /// as the time between them.
    ///
    /// Either of the two dates may be wrong if the state is from the future, so the base is above both. If they are more
    /// than an hour apart, it also grows with the clock, so that a second restore of the state begins higher.
    ///
    /// **Claims.** Old claims keep their slots until their deadlines. Renewals of them are answered with
    /// `ended(restored)`. Nothing is granted until the quarantine has passed on the log clock. After a quarantine of
    /// the longest TTL that any setting allows, every claim that was granted or renewed after the backup has expired.
    /// The limit in this state's own settings is not enough, because it may have been raised after the backup. A
    /// shorter quarantine is safe if no claim with a longer hold time was granted after the backup; see
    /// ``suggestedQuarantine``.
    ///
    /// **Jobs.** Completed occurrences stay completed. Those that succeeded after the backup can run again.
    /// - Parameters:
    ///   - clock: The wall clock of the machine that restores the state.
    ///   - quarantine: How long nothing is granted. With zero, only fencing tokens protect resources.
    /// - Returns: The new ``appliedIndex``. The first entry of the new cluster has the next index.
    package mutating func restore(at clock: WallTime, quarantine: Nanoseconds) throws(RestoreError) -> LogIndex {
        guard clock >= wallTime || !clock.isUnset else { throw .clockBehind(snapshot: wallTime, clock: clock) }
        guard let base = Self.baseIndex(after: appliedIndex, of: wallTime, at: clock) else { throw .exhausted }
        abandonSnapshot()
        var output = ApplyOutput()
        endWaiters(into: &output)
        appliedIndex = base
        wallTime = clock
        restoredThrough = ClaimID(base.rawValue)
        claimStore.budgetStore.markAllChanged()
        _ = updatePendingGrants()
        quarantineLength = min(max(quarantine, .zero), Limits.ttl.upperBound)
        quarantineUntil = quarantine > .zero ? logTime + quarantineLength : .zero
        (quarantineHeldUntil, isUnusedSinceRestore) = (.zero, true)
        marks.hit(.restored)
        return base
    }

    /// Changes who may do what in a restored state, before its cluster starts.
    /// - Parameters:
    ///   - dropsRules: Whether to remove all rules.
    ///   - usesTLS: Whether the new cluster has administrators. If not, it is open once its rules are removed.
    ///   - identities: Identities to block, in addition to those that are.
    /// - Returns: False if too many identities would be blocked.
    package mutating func restoreRights(droppingRules dropsRules: Bool, usesTLS: Bool, blocking identities: [String])
        -> Bool
    {
        // The version must differ from all older ones, as after any other change.
        if dropsRules {
            _ = rights.setRules([], version: usesTLS ? appliedIndex.rawValue : 0)
        }
        return identities.allSatisfy { name in unsafe rights.setBlocked(Array(name.utf8).span.bytes, true) }
    }

    /// The index before the first entry of a restored cluster, or nil if it would be too high.
    static func baseIndex(after last: LogIndex, of wallTime: WallTime, at clock: WallTime) -> LogIndex? {
        guard last < .maxFirst else { return nil }
        let (then, now) = (LogIndex(ticksAt: wallTime).rawValue, LogIndex(ticksAt: clock).rawValue)
        let elapsed = now - min(now, then)
        let isOnTheClock = !clock.isUnset && last.rawValue <= then + maxSkewTicks
        var base = max(LogIndex(max(now, then)), max(last.next, last + elapsed + (isOnTheClock ? 0 : 1 << 40)))
        if then > now + maxSkewTicks { base = base + (now - min(now, last.rawValue)) }
        return base < .maxFirst ? base : nil
    }

    /// How far an index may be ahead of its entry's wall-clock time because clocks differ: 4,096 seconds.
    private static var maxSkewTicks: UInt64 { 1 << 32 }
}

extension StateMachine {
    /// Ends all waiting claims in the order of their IDs. A quarantine has no waiters, so it only refuses acquires.
    private mutating func endWaiters(into output: inout ApplyOutput) {
        guard waiterCount > 0 else { return }
        var waiters: [ClaimID] = []
        for slot in claimStore.claims.allSlots
        where claimStore.claims[slot].id.rawValue > 0 && claimStore.claims[slot].phase == .waiting {
            waiters.append(claimStore.claims[slot].id)
        }
        waiters.sort()
        for id in waiters {
            if let slot = claimStore.claim(id) { endClaim(slot, .restored, into: &output) }
        }
    }

    func isRestored(_ claim: ClaimID) -> Bool { claim <= restoredThrough }

    /// The error for every acquire during the quarantine after a restore, or nil.
    var quarantineError: LeaseError? {
        quarantineRemaining > .zero ? .quarantined(remaining: quarantineRemaining) : nil
    }

    /// The remaining quarantine after a restore; zero if there is none.
    package var quarantineRemaining: Nanoseconds { logTime < quarantineUntil ? quarantineUntil - logTime : .zero }

    /// Whether this cluster was restored from a backup.
    package var isRestored: Bool { restoredThrough.rawValue > 0 }

    /// Whether this cluster was restored from a backup, and has applied no entry since.
    package var isUnchangedSinceRestore: Bool { isRestored && appliedIndex.rawValue == restoredThrough.rawValue }

    /// Whether another cluster was seen in the last seconds, so that the quarantine cannot end.
    package var isQuarantineHeld: Bool { logTime < quarantineHeldUntil }

    /// Whether another cluster was ever seen since the restore.
    package var wasQuarantineHeld: Bool { quarantineHeldUntil > .zero }

    /// How long one command holds the quarantine. That outlasts an election in the other cluster.
    private static var holdTime: Nanoseconds { .seconds(5) }

    /// Prolongs the quarantine of a restored cluster, or begins it again. Holders keep their leases.
    mutating func holdQuarantine(restarting restarts: Bool, into output: inout ApplyOutput) -> Outcome {
        guard isRestored else { return .refused(.malformed) }
        endWaiters(into: &output)
        quarantineHeldUntil = logTime + Self.holdTime
        quarantineUntil = max(quarantineUntil, quarantineHeldUntil, restarts ? logTime + quarantineLength : .zero)
        return .settingsChanged
    }

    /// Ends the quarantine, when an operator knows that no client of the old cluster still relies on a lease.
    mutating func endQuarantine() -> Outcome {
        let remaining = quarantineRemaining
        guard !isQuarantineHeld else { return .refused(.quarantined(remaining: remaining)) }
        if remaining > .zero { marks.hit(.quarantineEnded) }
        quarantineUntil = min(quarantineUntil, logTime)
        return .quarantineEnded(remaining: remaining)
    }

    /// The longest hold time among the live claims.
    /// - Complexity: O(claims).
    private var longestLiveHold: Nanoseconds {
        var longest = Nanoseconds.zero
        for slot in claimStore.claims.allSlots where claimStore.claims[slot].id.rawValue > 0 {
            let (ttl, lockDelay) = (claimStore.longestTTL(ofClaim: slot), claimStore.details(ofClaim: slot).lockDelay)
            let capacity = claimStore.capacity(ofClaim: slot)
            longest = max(longest, LongestHold.holdTime(ttl: ttl, lockDelay: lockDelay, capacity: capacity))
        }
        return longest
    }

    /// A safe quarantine for restoring this state: the longest hold time of any lease requested in the last 30 days,
    /// which is its TTL plus its lock-delay. It is too short only if a client requested a longer one after the backup.
    /// - Complexity: O(claims).
    package var suggestedQuarantine: Nanoseconds {
        min(max(longestHold.longest, longestLiveHold), Limits.ttl.upperBound)
    }
}
