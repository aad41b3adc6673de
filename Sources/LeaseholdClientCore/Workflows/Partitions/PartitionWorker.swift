package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// The decisions of one worker of a partition group: what to acquire, what to give up, and when to retry.
///
/// The driver calls ``nextActions(now:)`` after each event and at ``deadline``, and reports the end of every action
/// that it has begun. A partition passes these phases:
///
///     idle ── acquire ──► acquiring ── grant ──► running ── stop ──► stopping
///       ▲                     │ cancel              │                    │
///       └─────────────────────┴─────────────────────┴────────────────────┘
///                    the acquire has failed, or the work has returned and the lease is released
///
/// Safety does not depend on these decisions. The lease of each partition ensures that it has at most one owner.
package struct PartitionWorker: Sendable {
    package enum Action: Hashable, Sendable {
        /// Send ``PartitionWorker/registration(holder:ttl:)``. Report the grant with
        /// ``PartitionWorker/handleRegistration(_:now:)``, and a failure or a later loss with
        /// ``PartitionWorker/handleRegistrationEnd(retryAfter:now:)``.
        case register
        /// Abandon or release the registration, and report its end.
        case deregister
        /// Answer a roll call: renew the registration with ``ClientCore/renewNow(_:now:)``.
        case renew
        /// Set the value of the registration, which lists the declined partitions. Report
        /// ``PartitionWorker/handleUpdateEnd(isDone:now:)``. A worker that stops does not wait for that.
        case update(value: [UInt8])
        /// Read the assignment, with ``PartitionWorker/readWait``. Report
        /// ``PartitionWorker/handleRead(_:now:)``.
        case read(AssignmentRequest)
        /// Abandon that read, and report its end.
        case cancelRead
        /// Send ``PartitionWorker/acquire(_:holder:ttl:)``. Report a grant with ``PartitionWorker/handleGrant(of:now:)``.
        /// Report a failure, or the release after the work, with ``PartitionWorker/handleEnd(of:retryAfter:now:)``.
        case acquire(Int)
        /// Abandon the acquire of a partition.
        case cancel(Int)
        /// Ask the work on a partition to stop. Release the lease only after the work has returned.
        case stop(Int)
    }

    /// How long the set of workers must stay unchanged before a worker gives up a running partition. Workers that start
    /// together then cause only one round of moves.
    package static let quietPeriod = Nanoseconds.seconds(1)
    /// The longest time for which a move is delayed if the set of workers keeps changing.
    package static let maxMoveDelay = Nanoseconds.seconds(5)
    /// How long one read waits for a change.
    package static let readWait = Nanoseconds.seconds(60)
    /// The pause between two updates of the registration. It limits the load, because each update makes all workers
    /// read their assignment.
    private static let updatePause = Nanoseconds.seconds(1)
    /// The backoff before a failed registration, read or acquire is repeated. It starts again from the shortest delay
    /// after a registration or a partition was held for longer than the longest delay.
    private static let backoff = Backoff(shortest: .milliseconds(100), longest: .seconds(5))

    /// The backoff for ``pauseAcquires(now:)``. It applies when this worker's target changes although the set of
    /// workers has not changed.
    private static let shiftBackoff = Backoff(shortest: .milliseconds(20), longest: .seconds(5))

    /// The state of a request that the worker repeats: its registration, a read, an update, or the acquire of a
    /// partition.
    private struct Activity {
        enum Phase { case idle, requested, running, ending }

        var phase = Phase.idle
        var startedAt = MonotonicTime.never
        var retryAt = MonotonicTime.zero
        var failures = 0

        func runningTime(at now: MonotonicTime) -> Nanoseconds { startedAt == .never ? .zero : now - startedAt }

        /// Returns whether the request begins now.
        mutating func begin(now: MonotonicTime, deadline: inout MonotonicTime) -> Bool {
            guard phase == .idle else { return false }
            if now >= retryAt { phase = .requested } else { deadline = min(deadline, retryAt) }
            return phase == .requested
        }

        /// Returns whether the request has to be ended now.
        mutating func cancel() -> Bool {
            guard phase == .requested || phase == .running else { return false }
            phase = .ending
            return true
        }

        /// Records that the activity has ended. An end that the worker did not ask for counts as a failure, and delays
        /// the next request.
        mutating func end(retryAfter: Nanoseconds, now: MonotonicTime, _ random: inout RandomSource) {
            if runningTime(at: now) > backoff.longest { failures = 0 }
            if phase != .ending {
                failures += 1
                retryAt = now + retryAfter + backoff.delay(afterFailures: failures, &random)
            }
            (phase, startedAt) = (.idle, .never)
        }
    }

    package let group: String
    package let identity: GroupWorker
    /// When ``nextActions(now:)`` is due without an event.
    package private(set) var deadline = MonotonicTime.zero
    package private(set) var isStopping = false

    private var random: RandomSource
    private var registering = Activity()
    private var reading = Activity()
    private var partitions: [Activity]
    private var isTarget: [Bool]
    /// The partitions whose phase or target has changed since the last actions.
    private var changedPartitions: [Int] = []
    /// When all partitions must be checked again, because a retry delay or a pause of acquires ends.
    private var partitionsDeadline = MonotonicTime.never
    private var activeCount = 0
    /// The next read. Nil before the first registration.
    private var request: AssignmentRequest?
    private var lastClaim: ClaimID?
    private var workersVersion: UInt64?
    /// Set while moves are delayed. `since` is when the set of workers first changed after the last round of moves, and
    /// `at` is when the next round begins.
    private var pendingMoves: (since: MonotonicTime, at: MonotonicTime)?

    /// No partition is acquired before this time.
    private var acquiresResumeAt = MonotonicTime.zero
    /// How many pauses of acquires have followed each other.
    private var pauseCount = 0

    private var rollCall: ClaimID?
    private var isRenewalDue = false
    private var failures: PartitionFailures
    private var updating = Activity()
    /// The declined partitions that the registration lists, assuming that the update in flight succeeds. Nil after a
    /// failed update, when the value of the registration is unknown.
    private var reportedDeclines: PartitionSet?

    /// Creates a worker. The caller draws the seed at random, and the worker's ID follows from it.
    /// - Throws: The error with which every cluster would refuse the worker.
    package init(group: String, partitionCount: Int, seed: UInt64) throws(LeaseError) {
        guard (1...GroupLeaseName.maxGroupBytes).contains(group.utf8.count) else { throw .nameInvalid }
        guard (1...Limits.partitionsPerGroup).contains(partitionCount) else { throw .malformed }
        self.group = group
        random = RandomSource(seed: seed)
        identity = GroupWorker(id: WorkerID(max(1, random.next())), partitionCount: partitionCount)
        partitions = Array(repeating: Activity(), count: partitionCount)
        isTarget = Array(repeating: false, count: partitionCount)
        failures = PartitionFailures(partitionCount: partitionCount)
    }

    /// The acquire that registers this worker.
    package func registration(holder: String, ttl: Nanoseconds) -> Acquire {
        var acquire = Acquire(
            name: GroupLeaseName.workers(of: group), holder: holder, ttl: ttl, capacity: Limits.unlimited)
        acquire.worker = identity
        return acquire
    }

    /// The acquire of a partition. It waits in the queue until the old owner has released the lease.
    package func acquire(_ partition: Int, holder: String, ttl: Nanoseconds) -> Acquire {
        var acquire = Acquire(
            name: GroupLeaseName.partition(partition, of: group), holder: holder, ttl: ttl, wait: .forever)
        acquire.worker = identity
        return acquire
    }

    /// Whether the worker was stopped, and all its actions have ended.
    package var isDone: Bool { isStopping && activeCount == 0 && registering.phase == .idle && reading.phase == .idle }

    // MARK: Events

    /// Leaves the group, and gives up all partitions at once.
    package mutating func stop() {
        isStopping = true
        setTarget([])
        partitionsDeadline = .zero
    }

    /// Records that the worker is registered. Later reads accept only an assignment that includes this registration.
    /// - Returns: Whether the worker keeps the registration. If not, the driver releases it.
    @discardableResult
    package mutating func handleRegistration(_ claim: ClaimID, now: MonotonicTime) -> Bool {
        guard registering.phase == .requested else { return false }
        (registering.phase, registering.startedAt) = (.running, now)
        request = request ?? AssignmentRequest(group: group, worker: identity.id)
        // Restart the minimum index of reads at the new claim, even if that lowers it. The claim may come from a
        // cluster that has replaced the old one, and whose log indices are lower.
        if claim != lastClaim { request?.minIndex = LogIndex(claim.rawValue) }
        if claim != lastClaim { reportedDeclines = PartitionSet() }
        lastClaim = claim
        return true
    }

    /// Records that a registration has failed, was lost or was released.
    /// - Parameter retryAfter: The delay that the cluster has asked for.
    package mutating func handleRegistrationEnd(retryAfter: Nanoseconds = .zero, now: MonotonicTime) {
        registering.end(retryAfter: retryAfter, now: now, &random)
    }

    /// Records the end of an update of the registration.
    package mutating func handleUpdateEnd(isDone: Bool, now: MonotonicTime) {
        updating = Activity(retryAt: now + Self.updatePause)
        if !isDone { reportedDeclines = nil }
    }

    /// Records the end of a read.
    /// - Parameter response: Nil if the read has failed.
    package mutating func handleRead(_ response: AssignmentResponse?, now: MonotonicTime) {
        guard let response else { return reading.end(retryAfter: .zero, now: now, &random) }
        reading = Activity()
        guard !isStopping, case .worker(let assignment) = response.content, let minIndex = request?.minIndex,
            response.metadata.index >= minIndex
        else { return }
        request?.knownVersion = response.version
        request?.minIndex = response.metadata.index
        if assignment.rollCall != rollCall { (rollCall, isRenewalDue) = (assignment.rollCall, true) }
        let earlierTarget = isTarget
        setTarget(assignment.partitions)
        if assignment.workersVersion != workersVersion {
            workersVersion = assignment.workersVersion
            let since = pendingMoves?.since ?? now
            pendingMoves = (since, min(now + Self.quietPeriod, since + Self.maxMoveDelay))
        } else if now >= acquiresResumeAt, isTarget != earlierTarget {
            pauseAcquires(now: now)
        }
    }

    /// Pauses acquires, because a grant under an older assignment has changed the target.
    ///
    /// If all workers acted on each such change at once, their own acquires and cancels would change the targets again,
    /// and the group would never settle. So the pause grows until the requests in flight have ended, and all workers
    /// see the same assignment.
    private mutating func pauseAcquires(now: MonotonicTime) {
        pauseCount = now - acquiresResumeAt > Self.shiftBackoff.longest ? 1 : pauseCount + 1
        acquiresResumeAt = now + Self.shiftBackoff.delay(afterFailures: pauseCount, &random)
    }

    /// Records the grant of a partition. Returns whether its work starts. If not, the driver releases the lease.
    package mutating func handleGrant(of partition: Int, now: MonotonicTime) -> Bool {
        guard partitions[partition].phase == .requested, isTarget[partition] else {
            partitions[partition].phase = .ending
            return false
        }
        (partitions[partition].phase, partitions[partition].startedAt) = (.running, now)
        failures.recordStart(of: partition, now: now)
        return true
    }

    /// Records that the work has returned normally by itself.
    package mutating func handleSuccess(of partition: Int) { failures.recordSuccess(of: partition) }

    /// Records that the work has failed, outside of a stop or a loss. Returns the pause before the next attempt.
    ///
    /// After several failures in a row, the worker declines the partition. A decline is only advice to the cluster: the
    /// worker still acquires every partition that its assignment lists. So a group resumes by itself even if the work
    /// has failed on all workers.
    @discardableResult
    package mutating func handleFailure(of partition: Int, now: MonotonicTime) -> Nanoseconds {
        let duration = partitions[partition].runningTime(at: now)
        return failures.recordFailure(of: partition, after: duration, isHung: false, now: now, &random)
    }

    /// Records that the work hangs. The worker declines the partition until some time after the work has returned.
    package mutating func handleHang(of partition: Int, now: MonotonicTime) {
        guard partitions[partition].startedAt != .never else { return }
        let duration = partitions[partition].runningTime(at: now)
        _ = failures.recordFailure(of: partition, after: duration, isHung: true, now: now, &random)
    }

    /// Records that the worker has neither a claim nor work for a partition any more.
    /// - Parameter retryAfter: A delay before the next acquire, in addition to the worker's own backoff.
    package mutating func handleEnd(of partition: Int, retryAfter: Nanoseconds = .zero, now: MonotonicTime) {
        if let pause = failures.recordEnd(of: partition, after: partitions[partition].runningTime(at: now), now: now) {
            partitions[partition] = Activity(retryAt: now + retryAfter + pause)
        } else {
            partitions[partition].end(retryAfter: retryAfter, now: now, &random)
        }
        activeCount -= 1
        changedPartitions.append(partition)
    }

    /// Stops the worker if a request has failed for a reason that no retry changes. Report the end of the action as well.
    /// - Parameters:
    ///   - code: The stable code of the error.
    ///   - errorClass: Its class.
    ///   - role: What the request has tried to acquire. Nil for a read.
    /// - Returns: Whether the worker ends with this error. If not, it retries.
    package mutating func handleFailedRequest(
        _ code: ErrorCode, _ errorClass: ErrorClass, acquiring role: GroupLeaseName.Role?
    ) -> Bool {
        // Retry if the lease of a partition has the wrong capacity, as when a service uses the same name. If the worker
        // stopped, the partition would move to the next worker, and stop every worker in turn.
        if case .partition? = role, code == .capacityMismatch { return false }
        guard errorClass.endsStandby(wasAccepted: lastClaim != nil) else { return false }
        stop()
        return true
    }

    private mutating func setTarget(_ target: [Int]) {
        var remaining = target[...]
        for partition in isTarget.indices {
            let isIncluded = remaining.first == partition
            if isIncluded { remaining.removeFirst() }
            if isTarget[partition] != isIncluded { changedPartitions.append(partition) }
            isTarget[partition] = isIncluded
        }
    }

    // MARK: Actions

    /// Returns what the driver does now, in order.
    /// - Complexity: O(partitions with an event), or O(partitions) when a timer has ended.
    package mutating func nextActions(now: MonotonicTime) -> [Action] {
        var actions: [Action] = []
        deadline = .never
        if isStopping {
            // Deregister before giving up the partitions. The other workers then learn of the departure first, and
            // already wait in the queues when the partitions are released.
            if registering.cancel() { actions.append(.deregister) }
            if reading.cancel() { actions.append(.cancelRead) }
        } else {
            if registering.begin(now: now, deadline: &deadline) { actions.append(.register) }
            if let request, reading.begin(now: now, deadline: &deadline) { actions.append(.read(request)) }
            if registering.phase == .running { appendReports(to: &actions, now: now) }
        }
        if let moves = pendingMoves, now >= moves.at || isStopping { (pendingMoves, partitionsDeadline) = (nil, .zero) }
        if now >= partitionsDeadline { (changedPartitions, partitionsDeadline) = (Array(partitions.indices), .never) }
        for partition in changedPartitions {
            if let action = nextAction(for: partition, now: now) { actions.append(action) }
        }
        changedPartitions.removeAll()
        deadline = min(deadline, partitionsDeadline, pendingMoves?.at ?? .never)
        return actions
    }

    /// Appends the actions that report to the group: a renewal that answers a roll call, and an update of the declined
    /// partitions.
    private mutating func appendReports(to actions: inout [Action], now: MonotonicTime) {
        if isRenewalDue { actions.append(.renew) }
        isRenewalDue = false
        failures.expireDeclines(now: now)
        deadline = min(deadline, failures.deadline)
        guard failures.declined != reportedDeclines, updating.begin(now: now, deadline: &deadline) else { return }
        reportedDeclines = failures.declined
        actions.append(.update(value: failures.declined.value))
    }

    private mutating func nextAction(for partition: Int, now: MonotonicTime) -> Action? {
        if isTarget[partition] {
            guard now >= acquiresResumeAt else {
                partitionsDeadline = min(partitionsDeadline, acquiresResumeAt)
                return nil
            }
            guard partitions[partition].begin(now: now, deadline: &partitionsDeadline) else { return nil }
            activeCount += 1
            return .acquire(partition)
        }
        switch partitions[partition].phase {
        case .requested:
            partitions[partition].phase = .ending
            return .cancel(partition)
        case .running where pendingMoves == nil:
            partitions[partition].phase = .ending
            return .stop(partition)
        case .running, .idle, .ending: return nil
        }
    }
}
