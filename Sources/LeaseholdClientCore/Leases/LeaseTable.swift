import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The claims that the client renews, and when: held leases, and the claims of acquires in the queue.
///
/// Others can read a ``ManagedLease``, but only the transitions in this file change it.
struct LeaseTable: Sendable {
    /// The ends of waits are rounded up to this step, so that one renewal confirms many of them.
    private static let waitStep = Nanoseconds.milliseconds(20)
    /// After a change of the leader, all queued claims are confirmed within this time.
    private static let maxConfirmationSpread = Nanoseconds.seconds(2)
    /// How many grants of a queued claim may be confirmed too late before the client releases it.
    private static let maxLateGrants = 3

    /// See ``ClientConfiguration/stopMargin``.
    private let stopMargin: Nanoseconds
    /// See ``ClientConfiguration/attemptTimeout``.
    private let attemptTimeout: Nanoseconds
    private var leases: [ManagedLease] = []
    private var freeRows: [LeaseIndex] = []
    /// No lease expires, and no renewal is due, before this.
    private(set) var nextDeadline = MonotonicTime.never
    /// Held leases, and acquires in flight that ask for one.
    private(set) var reservedCount = 0
    /// The ``ClientTiming/renewalAttemptTimeout(ttl:)`` of the shortest TTL, when renewals were last started.
    private(set) var renewalAttemptTimeout = Nanoseconds.zero
    /// The items of the renewal that is being sent. Each renewal reuses the memory.
    private(set) var renewalItems: [Renewal] = []

    init(_ configuration: ClientConfiguration) {
        attemptTimeout = configuration.attemptTimeout
        stopMargin = configuration.stopMargin
    }

    // MARK: Lookup

    subscript(index: LeaseIndex) -> ManagedLease { leases[index] }

    /// All rows, free ones included.
    var indices: TableIndices<ManagedLease> { leases.rows }

    /// Held leases and queued claims.
    var count: Int { leases.count - freeRows.count }

    func handle(_ index: LeaseIndex) -> LeaseHandle {
        LeaseHandle(slot: UInt32(index.rawValue), generation: leases[index].generation)
    }

    /// Returns a lease or a queued claim, unless it has ended.
    func index(of handle: LeaseHandle) -> LeaseIndex? {
        let index = LeaseIndex(Int(handle.slot))
        guard index.rawValue < leases.count, leases[index].generation == handle.generation, leases[index].isActive
        else { return nil }
        return index
    }

    /// The shortest TTL of all leases and queued claims.
    /// - Complexity: O(leases)
    var shortestTTL: Nanoseconds? {
        guard count > 0 else { return nil }
        var shortest = Nanoseconds.max
        for index in indices where leases[index].isActive { shortest = Swift.min(shortest, leases[index].ttl) }
        return shortest
    }

    /// By when a held lease must be renewed: before its work is stopped, and after that, before it expires.
    private func renewalDeadline(_ index: LeaseIndex, now: MonotonicTime) -> MonotonicTime {
        let stopAt = leases[index].expiresAt - stopMargin
        return now < stopAt ? stopAt : leases[index].expiresAt
    }

    // MARK: Begin and end

    /// Counts an acquire against the limit on leases.
    mutating func reserve() { reservedCount += 1 }

    /// Gives up the reservation of an acquire that got no lease.
    mutating func cancelReservation() {
        assert(reservedCount > 0, "a reservation ends once")
        reservedCount -= 1
    }

    /// Adds a lease that was granted at once. The reservation of its acquire becomes its own.
    /// - Parameter sentAt: When the answered attempt of the acquire was sent.
    mutating func addHeld(
        _ claim: ManagedLease.Claim, _ grant: ManagedLease.Grant, ttl: Nanoseconds, sentAt: MonotonicTime,
        _ context: inout ClientContext
    ) -> LeaseHandle {
        let lease = ManagedLease(phase: .held, claim: claim, ttl: ttl, grant: grant, expiresAt: grant.heldUntil)
        let index = add(lease, sentAt: sentAt, &context.random)
        updateDeadline(index, now: context.now)
        return handle(index)
    }

    /// Adds a claim that waits. The caller then schedules its first renewal.
    mutating func addWaiting(
        _ claim: ManagedLease.Claim, _ waiter: ManagedLease.Waiter, ttl: Nanoseconds, sentAt: MonotonicTime,
        _ random: inout RandomSource
    ) -> LeaseIndex {
        let lease = ManagedLease(phase: .waiting, claim: claim, ttl: ttl, waiter: waiter, expiresAt: sentAt + ttl)
        return add(lease, sentAt: sentAt, &random)
    }

    private mutating func add(_ lease: consuming ManagedLease, sentAt: MonotonicTime, _ random: inout RandomSource)
        -> LeaseIndex
    {
        lease.nextRenewalAt = sentAt + Self.renewalInterval(ttl: lease.ttl, &random)
        guard let index = freeRows.popLast() else {
            lease.generation = 1
            return leases.appendRow(lease)
        }
        lease.generation = leases[index].generation &+ 1
        leases[index] = lease
        return index
    }

    /// Stops renewing a claim that no longer waits, and that the client does not manage.
    mutating func removeWaiting(_ index: LeaseIndex) {
        assert(leases[index].isWaiting, "the end of a held lease is reported")
        free(index)
    }

    /// Reports the loss of a lease. Nothing is reported of it afterwards (trap 59), and no renewal includes it (trap 65).
    mutating func lose(_ index: LeaseIndex, _ reason: LossReason, _ context: inout ClientContext) {
        assert(leases[index].isManaged, "only a held lease is lost, and only once")
        context.effects.append(.leaseChanged(handle(index), .lost(reason)))
        free(index)
        cancelReservation()
    }

    private mutating func free(_ index: LeaseIndex) {
        leases[index].phase = .free
        leases[index].waiter = nil
        freeRows.append(index)
    }

    // MARK: Timers

    /// Takes the next event of a claim into account for ``nextDeadline``.
    mutating func updateDeadline(_ index: LeaseIndex, now: MonotonicTime) {
        if leases[index].isManaged { nextDeadline = Swift.min(nextDeadline, leases[index].expiresAt) }
        if leases[index].awaitsRenewal(now: now) { nextDeadline = Swift.min(nextDeadline, leases[index].nextRenewalAt) }
    }

    /// Forgets the ``nextDeadline``: before a pass that calls ``updateDeadline(_:now:)`` for each claim, and at the end.
    mutating func clearDeadline() { nextDeadline = .never }

    // MARK: Planning renewals

    /// A third of the TTL ± 10 %.
    private static func renewalInterval(ttl: Nanoseconds, _ random: inout RandomSource) -> Nanoseconds {
        let third = ttl / 3
        return random.duration(in: (third - third / 10)...(third + third / 10))
    }

    /// Renews a claim in this turn, without waiting for others.
    mutating func renewNow(_ index: LeaseIndex, now: MonotonicTime) {
        leases[index].nextRenewalAt = now
        leases[index].isUrgent = true
        updateDeadline(index, now: now)
    }

    /// Lets a lease be renewed only until a time.
    mutating func limitRenewal(of index: LeaseIndex, until end: MonotonicTime, now: MonotonicTime) {
        leases[index].renewalLimit = end
        updateDeadline(index, now: now)
    }

    /// Plans the next renewal after a confirmed one, unless another renewal is under way or urgent.
    private mutating func scheduleRenewal(_ index: LeaseIndex, sentAt: MonotonicTime, _ random: inout RandomSource) {
        guard !leases[index].isRenewing else { return }
        let interval = Self.renewalInterval(ttl: leases[index].ttl, &random)
        if !leases[index].isUrgent { leases[index].nextRenewalAt = sentAt + interval }
    }

    // MARK: Renewals

    /// Records that a new renewal includes a claim, and returns what that renewal must achieve for it.
    mutating func beginRenewal(_ index: LeaseIndex, now: MonotonicTime) -> DueRenewal {
        assert(leases[index].awaitsRenewal(now: now), "a claim is part of one renewal at a time")
        let ttl = leases[index].ttl
        let isWaiting = leases[index].isWaiting
        // The expiry of a queued claim is an estimate. Only the cluster's answer confirms it (trap 61).
        let expiresAt = isWaiting ? now + ttl : leases[index].expiresAt
        let neededBy = isWaiting ? expiresAt : renewalDeadline(index, now: now)
        let usualTimeout = ClientTiming.renewalAttemptTimeout(ttl: ttl)
        // With half of the remaining time, even a renewal that begins late gets a second attempt.
        let affordableSilence = Swift.max((neededBy - now) / 2, usualTimeout / 4)
        // One silent node must not delay a caller that waits, for example for a handover.
        let isInHurry = (leases[index].isUrgent || isWaiting) && leases[index].failures == 0
        leases[index].isRenewing = true
        leases[index].isUrgent = false
        return DueRenewal(
            lease: handle(index), ttl: ttl, neededBy: neededBy, expiresAt: expiresAt,
            attemptTimeout: Swift.min(usualTimeout, isInHurry ? attemptTimeout : affordableSilence),
            affordableSilence: affordableSilence, followsFailure: leases[index].failures > 0)
    }

    /// - Complexity: O(leases)
    mutating func updateRenewalAttemptTimeout() {
        renewalAttemptTimeout = ClientTiming.renewalAttemptTimeout(ttl: shortestTTL ?? .zero)
    }

    /// Fills ``renewalItems`` for a renewal that is being sent, and brings its handles into the same order. Leaves out the
    /// leases that were lost (trap 65), or that may no longer be renewed (trap 52).
    mutating func selectRenewalItems(from handles: inout [LeaseHandle], identity: String, now: MonotonicTime) {
        renewalItems.removeAll(keepingCapacity: true)
        // A node sends records for the first claims of a renewal.
        if handles.contains(where: wantsRecord) {
            handles = handles.filter(wantsRecord) + handles.filter { !wantsRecord($0) }
        }
        handles.removeAll { handle in
            guard let index = index(of: handle) else { return true }
            guard leases[index].isRenewable(now: now) else {
                leases[index].isRenewing = false
                return true
            }
            var item = Renewal(claimID: leases[index].claim.id, name: leases[index].claim.name, identity: identity)
            item.wantsRecord = leases[index].waiter?.wantsRecord == true
            renewalItems.append(item)
            return false
        }
    }

    private func wantsRecord(_ handle: LeaseHandle) -> Bool {
        index(of: handle).map { leases[$0].waiter?.wantsRecord == true } ?? false
    }

    /// Records that the current renewal of a claim was answered.
    mutating func endRenewal(_ index: LeaseIndex) { leases[index].isRenewing = false }

    /// Plans another renewal after a failed one. A single failure loses no lease (trap 62).
    /// - Parameters:
    ///   - isImmediate: Whether the first retry needs no pause.
    ///   - time: When the renewal has failed.
    mutating func recordRenewalFailure(
        _ index: LeaseIndex, because cause: RetryCause, isImmediate: Bool, at time: MonotonicTime,
        _ context: inout ClientContext
    ) {
        assert(leases[index].isRenewing, "a renewal fails once")
        leases[index].isRenewing = false
        leases[index].failures += 1
        let pause = pauseAfterFailure(of: index, because: cause, at: time, &context.random)
        let skipsPause = isImmediate && leases[index].failures == 1
        leases[index].nextRenewalAt = skipsPause ? time : time + pause
        if cause.putsLeasesAtRisk, case .held = leases[index].phase {
            context.marks.hit(.renewalMissed)
            leases[index].phase = .atRisk
            context.effects.append(.leaseChanged(handle(index), .atRisk(until: leases[index].expiresAt)))
        }
        updateDeadline(index, now: context.now)
    }

    private func pauseAfterFailure(
        of index: LeaseIndex, because cause: RetryCause, at time: MonotonicTime, _ random: inout RandomSource
    ) -> Nanoseconds {
        let backoff = Backoff.renewal(ttl: leases[index].ttl)
        var pause = cause.requestedDelay + backoff.delay(afterFailures: leases[index].failures, &random)
        // A queued claim may pause beyond its estimated expiry.
        if leases[index].isWaiting { return pause }
        // During an election, the quick retries of a whole fleet would take the time that the nodes need for it.
        if !cause.putsLeasesAtRisk {
            pause = Swift.max(pause, random.duration(in: (renewalAttemptTimeout / 8)...(renewalAttemptTimeout / 4)))
        }
        let remaining: Nanoseconds = renewalDeadline(index, now: time) - time
        return Swift.min(pause, Swift.max(remaining / 2, .milliseconds(1)))
    }

    /// Applies what a renewal reports about a held lease: extends the lease, or loses it.
    mutating func apply(
        _ status: ClaimStatus, to index: LeaseIndex, by rule: ValidityRule, sentAt: MonotonicTime,
        _ context: inout ClientContext
    ) {
        assert(leases[index].isManaged, "the core handles the status of a waiting claim")
        let isTransferring = leases[index].successor != nil
        switch status {
        case .holding(let token, let validFor):
            guard token == leases[index].grant?.token else { return lose(index, .claimUnknown, &context) }
            // After a transfer or an end has begun, such a status is out of date.
            if isTransferring { return }
            if case .ending = leases[index].phase {
                scheduleRenewal(index, sentAt: sentAt, &context.random)
                break
            }
            extend(index, until: rule.deadline(sentAt: sentAt, validFor: validFor))
            leases[index].phase = .held
            leases[index].failures = 0
            scheduleRenewal(index, sentAt: sentAt, &context.random)
            context.effects.append(.leaseChanged(handle(index), .held(until: leases[index].expiresAt)))
        case .ending(let end, let validFor, let note):
            if isTransferring { return }
            applyEnding(LossReason(end, note), after: validFor, to: index, by: rule, sentAt: sentAt, &context)
        case .waiting:
            // This is a late answer from before the grant. A held lease never returns to the queue.
            context.marks.hit(.staleQueuePositionIgnored)
            if !leases[index].isRenewing { leases[index].nextRenewalAt = context.now }
        case .ended(let reason, let note):
            context.marks.hit(.endedByCluster)
            return lose(index, LossReason(reason, note), &context)
        case .unknown: return lose(index, .claimUnknown, &context)
        }
        updateDeadline(index, now: context.now)
    }

    /// Records that an administrator is ending a lease. Only the first such answer decides on its ``AddedTime``.
    private mutating func applyEnding(
        _ reason: LossReason, after remaining: Nanoseconds, to index: LeaseIndex, by rule: ValidityRule,
        sentAt: MonotonicTime, _ context: inout ClientContext
    ) {
        let end = rule.deadline(sentAt: sentAt, validFor: remaining)
        let wasEnding = if case .ending = leases[index].phase { true } else { leases[index].addedTime != nil }
        if !wasEnding {
            leases[index].addedTime = AddedTime(
                heldUntil: leases[index].expiresAt, end: end, ttl: leases[index].ttl, now: context.now)
        }
        let addedTime = leases[index].addedTime
        if let addedTime {
            context.marks.hit(.renewedInAddedTime)
            let renewedUntil = rule.deadline(sentAt: sentAt, validFor: leases[index].ttl)
            extend(index, until: Swift.min(end, addedTime.end, renewedUntil))
            leases[index].failures = 0
            scheduleRenewal(index, sentAt: sentAt, &context.random)
        } else {
            extend(index, until: end)
        }
        leases[index].phase = .ending(reason)
        let state = LeaseState.ending(reason, until: leases[index].expiresAt, addedTime: addedTime)
        context.effects.append(.leaseChanged(handle(index), state))
    }

    /// Extends the validity of a lease. An older status never shortens it.
    private mutating func extend(_ index: LeaseIndex, until time: MonotonicTime) {
        let end = Swift.max(leases[index].expiresAt, time)
        leases[index].expiresAt = end
        leases[index].grant.modify { $0.heldUntil = end }
    }

    // MARK: Transfers

    /// Stops considering a lease as held, because its transfer may take effect at any moment (trap 60).
    mutating func beginTransfer(of index: LeaseIndex, to successor: ClaimID, now: MonotonicTime) {
        assert(leases[index].isManaged && leases[index].successor == nil, "only a held lease is transferred")
        leases[index].phase = .transferring(to: successor)
        leases[index].grant.modify { $0.heldUntil = now }
    }

    /// Renews a lease whose transfer has failed. It is held again when that renewal is confirmed.
    mutating func recordFailedTransfer(of index: LeaseIndex, now: MonotonicTime) {
        assert(leases[index].successor != nil, "the lease was being transferred")
        leases[index].phase = .unconfirmed
        leases[index].isRenewing = false
        renewNow(index, now: now)
    }

    // MARK: Queued claims

    /// Records that a claim in the queue holds the lease now. The reservation of its acquire becomes its own.
    mutating func grant(
        _ index: LeaseIndex, _ grant: ManagedLease.Grant, sentAt: MonotonicTime, _ context: inout ClientContext
    ) {
        assert(leases[index].isWaiting, "a claim is granted once")
        if let fullTTL = leases[index].waiter?.fullTTL { leases[index].ttl = fullTTL }
        leases[index].phase = .held
        leases[index].waiter = nil
        leases[index].grant = grant
        leases[index].expiresAt = grant.heldUntil
        leases[index].failures = 0
        leases[index].isUrgent = false
        scheduleRenewal(index, sentAt: sentAt, &context.random)
        updateDeadline(index, now: context.now)
    }

    /// Renews a queued claim again, because the confirmation of its grant has arrived too late to prove anything.
    /// - Returns: False if that has happened too often.
    mutating func renewAfterLateGrant(_ index: LeaseIndex, now: MonotonicTime) -> Bool {
        guard let lateGrants = leases[index].waiter?.lateGrants, lateGrants < Self.maxLateGrants else { return false }
        leases[index].waiter.modify { $0.lateGrants += 1 }
        renewNow(index, now: now)
        return true
    }

    /// Records that a renewal has found a claim still in the queue, and plans the next one.
    mutating func recordWaiting(_ index: LeaseIndex, sentAt: MonotonicTime, _ context: inout ClientContext) {
        guard let waiter = leases[index].waiter else {
            return assertionFailure("a held lease never returns to the queue")
        }
        leases[index].expiresAt = Swift.max(leases[index].expiresAt, sentAt + leases[index].ttl)
        leases[index].waiter.modify { $0.extendedAt = Swift.max(waiter.extendedAt ?? sentAt, sentAt) }
        // After the end of the wait, each such answer counts as a failure, so that the pauses grow.
        let isWaitOver = waiter.waitEndsAt.map { context.now >= $0 } ?? false
        if !isWaitOver { leases[index].failures = 0 }
        guard !leases[index].isRenewing else { return }
        if leases[index].isUrgent {
            renewNow(index, now: context.now)
        } else {
            scheduleQueuedRenewal(index, sentAt: sentAt, &context)
        }
    }

    /// Plans the renewal of a queued claim: at the usual interval, or at the end of its wait. Only the cluster ends a wait, so
    /// the client must ask then.
    mutating func scheduleQueuedRenewal(_ index: LeaseIndex, sentAt: MonotonicTime, _ context: inout ClientContext) {
        let ttl = leases[index].ttl
        leases[index].nextRenewalAt = sentAt + Self.renewalInterval(ttl: ttl, &context.random)
        if let end = leases[index].waiter?.waitEndsAt, end < leases[index].nextRenewalAt {
            leases[index].isUrgent = true
            if end > context.now {
                let steps = end.rawValue / UInt64(Self.waitStep.rawValue) + 1
                leases[index].nextRenewalAt = MonotonicTime(steps * UInt64(Self.waitStep.rawValue))
            } else {
                // The cluster has not ended the wait yet. Its log time is behind, because that stands still without a leader.
                leases[index].failures += 1
                let delay = Backoff.renewal(ttl: ttl).delay(afterFailures: leases[index].failures, &context.random)
                leases[index].nextRenewalAt = context.now + delay
            }
        }
        updateDeadline(index, now: context.now)
    }

    /// Renews all queued claims soon, because a grant notice may have been lost with the connection. Each client does
    /// so at another time (trap 57).
    mutating func confirmQueuedClaims(_ context: inout ClientContext) {
        let share = Int64(context.random.integer(in: 0...1_000))
        for index in indices where leases[index].isWaiting && !leases[index].isRenewing {
            let spread = Swift.min(leases[index].ttl / 6, Self.maxConfirmationSpread)
            let time = context.now + spread / 1_000 * share
            leases[index].nextRenewalAt = Swift.min(leases[index].nextRenewalAt, time)
            updateDeadline(index, now: context.now)
        }
    }

    // MARK: Invariants

    /// Describes an invariant that does not hold, if there is one.
    /// - Complexity: O(leases)
    var brokenInvariant: String? {
        if leases.count(where: \.isActive) != count { return "a row is neither used nor free" }
        if leases.count(where: \.isManaged) > reservedCount { return "more leases than reservations" }
        for lease in leases where lease.isActive {
            let hasRightParts = lease.isWaiting == (lease.waiter != nil) && lease.isWaiting == (lease.grant == nil)
            if !hasRightParts { return "\(lease.claim.name) has the wrong parts for its phase" }
            guard let grant = lease.grant else { continue }
            if lease.expiresAt < nextDeadline { return "\(lease.claim.name) expires before \(nextDeadline)" }
            if grant.heldUntil > lease.expiresAt { return "\(lease.claim.name) is held beyond its expiry" }
        }
        return nil
    }
}
