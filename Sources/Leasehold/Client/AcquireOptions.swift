internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// What a lease is used for. This decides what happens to it when its client shuts down.
enum LeaseUse: Sendable {
    /// The caller of `acquire` releases the lease.
    case unscoped
    /// The body of `withLease`, `withSharedLease` or `withPermit` runs under the lease.
    case scoped
    /// The body of `lead` runs under the lease. It never ends by itself.
    case leadership
    /// The registration of a service member.
    case registration
    /// The body of `runPartitions` runs under the lease. It never ends by itself.
    case partition

    /// Whether the lease is released by the call that runs its body, after the body has returned.
    var hasBody: Bool { self == .scoped || self == .leadership || self == .partition }

    /// Whether the lease ends as soon as its client drains.
    var endsWhenDraining: Bool { self == .leadership || self == .registration || self == .partition }
}

/// The parameters of an acquire, for all functions of the client that need a lease.
struct AcquireOptions: Sendable {
    let name: String
    let ttl: Duration
    var value: [UInt8]
    var wait: LeaseWait
    let capacity: Int
    let lockDelay: Duration
    let budget: DisruptionBudget?
    let use: LeaseUse
    /// Set for the run of a scheduled job.
    var job: JobRequest?
    /// When the next run of that job is due.
    var nextRunAt: MonotonicTime?
    /// A lost tenure that the cluster may still count as held. It is resumed if possible. Only for leases with
    /// unlimited capacity.
    var previousLease: HeldLease?
    /// Whether the same call has held the lease before.
    var wasAccepted = false
    /// The worker of a partition group.
    var worker: GroupWorker?

    init(
        _ name: String, _ ttl: Duration, _ value: some Sequence<UInt8>, _ wait: LeaseWait, for use: LeaseUse,
        capacity: Int = 1, lockDelay: Duration = .zero, budget: DisruptionBudget? = nil
    ) {
        (self.name, self.ttl, self.value, self.wait, self.use) = (name, ttl, [UInt8](value), wait, use)
        (self.capacity, self.lockDelay, self.budget) = (capacity, lockDelay, budget)
    }

    func acquire(holder: String) -> Acquire {
        Acquire(
            name: name, holder: holder, ttl: Nanoseconds(ttl), value: value, capacity: UInt32(clamping: capacity),
            wait: wait.core, lockDelay: Nanoseconds(lockDelay), budget: budget?.core, job: job)
    }

    func request(holder: String) -> AcquireRequest {
        var acquire = acquire(holder: holder)
        acquire.wantsRecord = use != .registration
        acquire.worker = worker
        return AcquireRequest(acquire: acquire, previous: previousLease, use: use, nextRunAt: nextRunAt)
    }
}

struct AcquireRequest: CallRequest {
    enum Answer {
        case granted(SharedTenure)
        case alreadyDone(Completion)
    }

    let acquire: Acquire
    let previous: HeldLease?
    let use: LeaseUse
    var nextRunAt: MonotonicTime?

    var traits: CallTraits {
        let waitsForever = acquire.wait == .forever
        return CallTraits(
            event: .acquire, queue: .acquires, waitsForever: waitsForever,
            endsWhenDraining: waitsForever || use.endsWhenDraining)
    }

    func prepare(in engine: inout ClientEngine, now: MonotonicTime) -> Answer? {
        if acquire.wait != .none { engine.warnIfHeldByThisClient(acquire) }
        return .none
    }

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try engine.loop.cores[0].acquire(
            acquire, isManaged: true, resuming: previous, nextRunAt: nextRunAt, timeout: timeout, now: now)
    }

    func convert(_ answer: RequestAnswer, of call: Call, in engine: inout ClientEngine) throws(LeaseholdError) -> Answer
    {
        switch answer {
        case .acquired(let acquired): .granted(try engine.handleGrant(acquired, to: self, of: call))
        case .outcome(.refused(.alreadyDone(let success))) where acquire.job != nil: .alreadyDone(success)
        default: throw LeaseholdError(unexpected: answer)
        }
    }
}

extension LeaseClient {
    /// Acquires a lease. If the task is cancelled after the grant, the lease is released again (trap 66).
    func acquire(_ options: AcquireOptions, _ timeout: Duration?) async throws(LeaseholdError) -> SharedTenure {
        guard case .granted(let tenure) = try await acquireUnlessDone(options, timeout) else {
            throw .unknown(.unexpectedAnswer)
        }
        return tenure
    }

    /// Acquires a lease, unless the occurrence of its job has already succeeded.
    func acquireUnlessDone(
        _ options: AcquireOptions, _ timeout: Duration?
    ) async throws(LeaseholdError) -> AcquireRequest.Answer {
        if Task.isCancelled { throw .notDone(.cancelled) }
        // Even a second read can wait for the first one, behind a writer that has joined the queue in between.
        if options.wait != .none, options.capacity < Lease.unlimited, HeldLeases.includes(options.name, of: thread) {
            throw .notDone(.deadlock)
        }
        let answer: AcquireRequest.Answer
        do throws(LeaseholdError) {
            answer = try await acquireWithinWait(options, timeout)
        } catch {
            // The client cancels the acquire before it ends.
            throw error.isStop ? .notDone(.stopped) : error
        }
        guard case .granted(let tenure) = answer, Task.isCancelled else { return answer }
        _ = try await thread.release(tenure, timeout: timeout)
        throw .unknown(.cancelled)
    }

    /// Acquires a lease, and throws the error that the application gets.
    func acquireForCaller(_ options: AcquireOptions, _ timeout: Duration?) async throws -> SharedTenure {
        do throws(LeaseholdError) { return try await acquire(options, timeout) } catch { throw error.forCaller }
    }
}

extension LeaseClient.Event.Request {
    /// `acquire`, `withLease`, `withPermit`, `lead` or `register` has asked for a lease.
    public static let acquire = Self("acquire")
}
