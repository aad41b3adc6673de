import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The claims that the client renews, and when: held leases, and acquires in the queue.
struct LeaseTable: Sendable {
    /// Wait timeouts are rounded up to this step, so that one renewal confirms many of them.
    private static let waitStep = Nanoseconds.milliseconds(20)
    /// After a change of the leader, all queued claims are confirmed within this time.
    private static let maxConfirmationSpread = Nanoseconds.seconds(2)

    private var leases: [ManagedLease] = []
    private var freeSlots: [UInt32] = []
    /// No lease expires, and no renewal is due, before this.
    private(set) var nextDeadline = MonotonicTime.never
    /// Held leases, and acquires in flight that ask for one.
    private(set) var reservedCount = 0
    /// The ``ClientTiming/renewalPatience(ttl:)`` of the shortest TTL, when renewals were last started.
    private(set) var patience = Nanoseconds.zero
    /// Claims that were reported as granted since the last turn. Never iterated.
    var grantNotices: [ClaimID: GrantNotice] = [:]
    /// Reused by each renewal.
    private var renewalItems: [Renewal] = []
    /// See ``ClientConfiguration/stopMargin``.
    private let stopMargin: Nanoseconds

    init(stopMargin: Nanoseconds = .zero) {
        #if PLANTED_BUGS
        let stopMargin = planted(.stopMarginIgnored) ? .zero : stopMargin
        #endif
        self.stopMargin = stopMargin
    }

    subscript(index: Int) -> ManagedLease {
        // Not `_read`: debug builds of Swift 6.3 can copy a field of a large value after they have freed it.
        get { leases[index] }
        _modify { yield &leases[index] }
    }

    /// All slots, free ones included.
    var indices: Range<Int> { leases.indices }

    /// Held leases and queued claims.
    var count: Int { leases.count - freeSlots.count }

    func handle(_ index: Int) -> LeaseHandle {
        LeaseHandle(slot: UInt32(index), generation: leases[index].generation)
    }

    /// Returns the slot of a lease that is held, or of a queued claim.
    func index(of handle: LeaseHandle) -> Int? {
        let index = Int(handle.slot)
        guard index < leases.count, leases[index].generation == handle.generation, leases[index].isActive
        else { return nil }
        return index
    }

    /// The shortest TTL of all leases and queued claims.
    /// - Complexity: O(leases)
    var shortestTTL: Nanoseconds? {
        guard count > 0 else { return nil }
        var shortest = Nanoseconds.max
        for lease in leases where lease.isActive { shortest = Swift.min(shortest, lease.details.ttl) }
        return shortest
    }

    /// By when a held lease must be renewed: before its work is stopped, and after that, before it expires.
    func renewalDeadline(_ index: Int, now: MonotonicTime) -> MonotonicTime {
        let stopAt = leases[index].expiresAt - stopMargin
        return now < stopAt ? stopAt : leases[index].expiresAt
    }

    // MARK: Begin and end

    mutating func reserve() { reservedCount += 1 }

    /// Gives up the reservation of an acquire that got no lease.
    mutating func cancelReservation() { reservedCount -= 1 }

    /// Adds a claim. For a held lease, the reservation of its acquire becomes its own.
    /// - Parameter sentAt: When the request was sent that reported the state of the claim.
    mutating func add(
        _ details: HeldLease, _ phase: ManagedLease.Phase, expiresAt: MonotonicTime, sentAt: MonotonicTime,
        _ context: inout ClientContext
    ) -> Int {
        let index: Int
        if let last = freeSlots.popLast() {
            index = Int(last)
        } else {
            index = leases.count
            leases.append(ManagedLease())
        }
        let generation = leases[index].generation &+ 1
        leases[index] = ManagedLease()
        leases[index].generation = generation
        leases[index].phase = phase
        leases[index].details = details
        leases[index].expiresAt = expiresAt
        leases[index].nextRenewalAt = sentAt + renewalInterval(details.ttl, &context.random)
        return index
    }

    /// Frees the slot of a claim.
    mutating func remove(_ index: Int) {
        leases[index].phase = .free
        leases[index].waitingRequest = nil
        leases[index].details.name = ""
        freeSlots.append(UInt32(index))
    }

    /// Reports the loss of a lease. Nothing is reported of it afterwards (trap 59), and no renewal includes it (trap
    /// 65).
    mutating func lose(_ index: Int, _ reason: LossReason, _ context: inout ClientContext) {
        context.effects.append(.leaseChanged(handle(index), .lost(reason)))
        remove(index)
        reservedCount -= 1
    }

    // MARK: Timers

    /// Takes the next event of a claim into account for ``nextDeadline``.
    mutating func updateDeadline(_ index: Int, now: MonotonicTime) {
        if leases[index].isManaged { nextDeadline = Swift.min(nextDeadline, leases[index].expiresAt) }
        if leases[index].isRenewable(now: now), !leases[index].isRenewing {
            nextDeadline = Swift.min(nextDeadline, leases[index].nextRenewalAt)
        }
    }

    /// Starts a pass over all leases, which calls ``updateDeadline(_:now:)`` for each.
    mutating func beginTimerPass() { nextDeadline = .never }

    mutating func stopTimers() { nextDeadline = .never }

    /// Whether the lease could be renewed, and no renewal is in flight.
    func awaitsRenewal(_ index: Int, now: MonotonicTime) -> Bool {
        leases[index].isRenewable(now: now) && !leases[index].isRenewing
    }

    // MARK: Renewals

    /// A third of the TTL ± 10 %.
    private func renewalInterval(_ ttl: Nanoseconds, _ random: inout RandomSource) -> Nanoseconds {
        let third = ttl / 3
        return random.duration(in: (third - third / 10)...(third + third / 10))
    }

    /// - Complexity: O(leases)
    mutating func updatePatience() { patience = ClientTiming.renewalPatience(ttl: shortestTTL ?? .zero) }

    mutating func beginRenewal(_ index: Int) { (leases[index].isRenewing, leases[index].isUrgent) = (true, false) }

    /// Renews a claim in this turn, without waiting for others.
    mutating func renewNow(_ index: Int, now: MonotonicTime) {
        (leases[index].nextRenewalAt, leases[index].isUrgent) = (now, true)
        updateDeadline(index, now: now)
    }

    /// Encodes a renewal. Leases that were lost (trap 65), or that may no longer be renewed (trap 52), are removed from
    /// it.
    /// - Returns: False if no lease is left.
    mutating func encodeRenewal(_ request: inout PendingRequest, identity: String, now: MonotonicTime) -> Bool {
        renewalItems.removeAll(keepingCapacity: true)
        // A node sends records for the first claims of a renewal.
        func wantsRecord(_ handle: LeaseHandle) -> Bool {
            index(of: handle).map { leases[$0].wantsRecord && leases[$0].isWaiting } ?? false
        }
        if request.renewedLeases.contains(where: wantsRecord) {
            request.renewedLeases =
                request.renewedLeases.filter(wantsRecord) + request.renewedLeases.filter { !wantsRecord($0) }
        }
        request.renewedLeases.removeAll { handle in
            guard let index = index(of: handle) else { return true }
            guard leases[index].isRenewable(now: now) else {
                leases[index].isRenewing = false
                return true
            }
            let details = leases[index].details
            renewalItems.append(Renewal(claimID: details.claim, name: details.name, identity: identity))
            if leases[index].wantsRecord, leases[index].isWaiting {
                renewalItems[renewalItems.count - 1].wantsRecord = true
            }
            return false
        }
        guard !renewalItems.isEmpty else { return false }
        request.body.removeAll(keepingCapacity: true)
        Command.renew(renewalItems).encode(into: &request.body)
        return true
    }

    /// Schedules the next renewal after a failed one. A single failure loses no lease (trap 62).
    /// - Parameters:
    ///   - delay: The shortest delay, as the node has asked for.
    ///   - isRisk: The node did not answer, so that the lease may be lost. Otherwise only the leader has changed.
    ///   - isImmediate: The first retry needs no delay.
    ///   - time: When the renewal failed.
    mutating func recordRenewalFailure(
        _ index: Int, after delay: Nanoseconds, isRisk: Bool, isImmediate: Bool, at time: MonotonicTime,
        _ context: inout ClientContext
    ) {
        leases[index].isRenewing = false
        leases[index].failures += 1
        let backoff = Backoff.renewal(ttl: leases[index].details.ttl)
        var pause = delay + backoff.delay(afterFailures: leases[index].failures, &context.random)
        // The quick retries of a whole fleet would take the time that the nodes need for an election.
        if !isRisk, leases[index].waitingRequest == nil {
            pause = Swift.max(pause, context.random.duration(in: (patience / 8)...(patience / 4)))
        }
        let remaining: Nanoseconds = renewalDeadline(index, now: time) - time
        // A held lease is renewed again in any case while there is time. A queued claim may wait beyond its estimated
        // end.
        let limit = leases[index].isWaiting ? pause : Swift.max(remaining / 2, .milliseconds(1))
        leases[index].nextRenewalAt = time + Swift.min(pause, limit)
        if isImmediate, leases[index].failures == 1 { leases[index].nextRenewalAt = time }
        if isRisk, case .held = leases[index].phase {
            context.marks.hit(.renewalMissed)
            leases[index].phase = .atRisk
            context.effects.append(.leaseChanged(handle(index), .atRisk(until: leases[index].expiresAt)))
        }
        updateDeadline(index, now: context.now)
    }

    /// Applies the status of a held lease.
    /// - Parameter validUntil: Until when the status proves that the lease is held.
    /// - Returns: Why the lease is lost, if it is.
    mutating func apply(
        _ status: ClaimStatus, to index: Int, validUntil: MonotonicTime, sentAt: MonotonicTime,
        _ context: inout ClientContext
    ) -> LossReason? {
        switch status {
        case .holding(let token, _):
            guard token == leases[index].details.token else { return .claimUnknown }
            switch leases[index].phase {
            // The status is older than the change.
            case .ending, .transferring: return nil
            case .free, .waiting, .held, .atRisk, .unconfirmed: break
            }
            extend(index, until: validUntil)
            leases[index].phase = .held
            leases[index].failures = 0
            scheduleRenewal(index, sentAt: sentAt, &context.random)
            context.effects.append(.leaseChanged(handle(index), .held(until: leases[index].expiresAt)))
        case .ending(let end, _, let note):
            if case .transferring = leases[index].phase { return nil }
            extend(index, until: validUntil)
            let reason = LossReason(end, note)
            leases[index].phase = .ending(reason)
            context.effects.append(.leaseChanged(handle(index), .ending(reason, until: leases[index].expiresAt)))
        case .ended(let reason, let note):
            context.marks.hit(.endedByCluster)
            return LossReason(reason, note)
        case .waiting:
            // A late answer from before the grant. A held lease never returns to the queue.
            context.marks.hit(.staleQueuePositionIgnored)
            if !leases[index].isRenewing { leases[index].nextRenewalAt = context.now }
            updateDeadline(index, now: context.now)
            return nil
        case .unknown: return .claimUnknown
        }
        updateDeadline(index, now: context.now)
        return nil
    }

    /// An older status never shortens the validity.
    private mutating func extend(_ index: Int, until time: MonotonicTime) {
        let end = Swift.max(leases[index].expiresAt, time)
        (leases[index].expiresAt, leases[index].details.heldUntil) = (end, end)
    }

    private mutating func scheduleRenewal(_ index: Int, sentAt: MonotonicTime, _ random: inout RandomSource) {
        guard !leases[index].isRenewing else { return }
        let interval = renewalInterval(leases[index].details.ttl, &random)
        if !leases[index].isUrgent { leases[index].nextRenewalAt = sentAt + interval }
    }

    // MARK: Queued claims

    /// Records that a claim in the queue holds the lease now.
    mutating func grant(
        _ index: Int, token: FencingToken, until end: MonotonicTime, sentAt: MonotonicTime,
        _ context: inout ClientContext
    ) {
        leases[index].phase = .held
        leases[index].waitingRequest = nil
        if let ttl = leases[index].fullTTL.take() { leases[index].details.ttl = ttl }
        (leases[index].details.token, leases[index].details.heldUntil) = (token, end)
        (leases[index].expiresAt, leases[index].waitEndsAt) = (end, .never)
        (leases[index].failures, leases[index].isUrgent) = (0, false)
        scheduleRenewal(index, sentAt: sentAt, &context.random)
        updateDeadline(index, now: context.now)
    }

    /// Records that a claim is still in the queue, and schedules its next renewal.
    mutating func recordWaiting(_ index: Int, sentAt: MonotonicTime, _ context: inout ClientContext) {
        leases[index].expiresAt = Swift.max(leases[index].expiresAt, sentAt + leases[index].details.ttl)
        leases[index].extendedAt = Swift.max(leases[index].extendedAt ?? sentAt, sentAt)
        if context.now < leases[index].waitEndsAt { leases[index].failures = 0 }
        guard !leases[index].isRenewing else { return }
        if leases[index].isUrgent {
            leases[index].nextRenewalAt = context.now
            updateDeadline(index, now: context.now)
        } else {
            scheduleQueuedRenewal(index, sentAt: sentAt, &context)
        }
    }

    /// Schedules the renewal of a queued claim: like that of a lease, and at the end of its wait. Only the cluster ends
    /// a wait.
    mutating func scheduleQueuedRenewal(_ index: Int, sentAt: MonotonicTime, _ context: inout ClientContext) {
        let ttl = leases[index].details.ttl
        leases[index].nextRenewalAt = sentAt + renewalInterval(ttl, &context.random)
        let end = leases[index].waitEndsAt
        if end < leases[index].nextRenewalAt {
            leases[index].isUrgent = true
            if end > context.now {
                let steps = end.rawValue / UInt64(Self.waitStep.rawValue) + 1
                leases[index].nextRenewalAt = MonotonicTime(steps * UInt64(Self.waitStep.rawValue))
            } else {
                // The log time is behind, because it stands still without a leader.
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
        for index in leases.indices where leases[index].isWaiting && !leases[index].isRenewing {
            let spread = Swift.min(leases[index].details.ttl / 6, Self.maxConfirmationSpread)
            let time = context.now + spread / 1_000 * share
            leases[index].nextRenewalAt = Swift.min(leases[index].nextRenewalAt, time)
            updateDeadline(index, now: context.now)
        }
    }

    // MARK: Invariants

    /// Describes an invariant that does not hold, if there is one.
    var brokenInvariant: String? {
        if leases.count(where: \.isActive) != count { return "a slot is neither used nor free" }
        if leases.count(where: \.isManaged) > reservedCount { return "more leases than reservations" }
        for lease in leases where lease.isManaged {
            if lease.expiresAt < nextDeadline { return "\(lease.details.name) expires before \(nextDeadline)" }
            if lease.details.heldUntil > lease.expiresAt { return "\(lease.details.name) is held beyond its expiry" }
        }
        return nil
    }
}
