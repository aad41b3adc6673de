internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
internal import LeaseholdWire

/// Runs one call of `runPartitions`. ``PartitionWorker`` decides, and each of its actions is a task.
final class PartitionTasks: Sendable {
    struct Options: Sendable {
        var ttl: Duration
        var work: WorkOptions
        var onError: ErrorPolicy

        var timeout: Duration? { work.timeout }
    }

    private struct State {
        var worker: PartitionWorker
        var registration: Task<Void, Never>?
        /// The last registration. The cluster may still count it, and the worker then keeps its age.
        var lastRegistration: SharedTenure?
        var report: Task<Void, Never>?
        var read: Task<Void, Never>?
        var timer: (task: Task<Void, Never>, end: MonotonicTime)?
        var partitions: [Int: Task<Void, Never>] = [:]
        /// The tenures whose bodies run or may begin, until they are asked to stop.
        var tenures: [Int: SharedTenure] = [:]
        /// The timers for bodies that still run after a loss.
        var graceTimers: [Int: Task<Void, Never>] = [:]
        /// The first error that ends the call.
        var error: (any Error)?
        var caller: CheckedContinuation<Void, Never>?

        mutating func fail(_ error: any Error) {
            self.error = self.error ?? error
            worker.stop()
        }
    }

    private let state: Monitor<State>
    private let client: LeaseClient
    private let options: Options
    private let body: @Sendable (Partition) async throws -> Void
    private let group: String
    private let identity: GroupWorker

    init(
        _ worker: PartitionWorker, client: LeaseClient, _ options: Options,
        _ body: @escaping @Sendable (Partition) async throws -> Void
    ) {
        state = Monitor(State(worker: worker))
        (self.client, self.options, self.body) = (client, options, body)
        (group, identity) = (worker.group, worker.identity)
    }

    /// Runs the worker until it has stopped, and all its bodies have returned.
    func run() async throws {
        try Task.checkCancellation()
        await withTaskCancellationHandler {
            await withCheckedContinuation { caller in update { state, _ in state.caller = caller } }
        } onCancel: {
            update { state, _ in state.worker.stop() }
        }
        if let error = state.withLock({ $0.error }) { throw error }
        try Task.checkCancellation()
    }

    // MARK: Actions

    /// Reports an event to the worker, and begins its next actions.
    private func update(_ change: (inout State, _ now: MonotonicTime) -> Void) {
        var cancelled: [Task<Void, Never>?] = []
        var moving: [SharedTenure] = []
        let (now, isDraining) = (client.thread.now, client.isDraining)
        let caller = state.withLock { state -> CheckedContinuation<Void, Never>? in
            change(&state, now)
            if isDraining, !state.worker.isStopping { state.worker.stop() }
            for action in state.worker.nextActions(now: now) {
                switch action {
                case .register: state.registration = Task { await self.register() }
                case .deregister: cancelled += [state.registration, state.report]
                case .renew: if let tenure = state.lastRegistration { client.thread.enqueue(.renew(tenure)) }
                case .update(let value):
                    if let tenure = state.lastRegistration {
                        state.report = Task { await self.report(value, in: tenure) }
                    }
                case .read(let request): state.read = Task { await self.read(request) }
                case .cancelRead: cancelled.append(state.read)
                case .acquire(let number): state.partitions[number] = Task { await self.own(number) }
                case .cancel(let number): cancelled.append(state.partitions[number])
                case .stop(let number):
                    cancelled.append(state.partitions[number])
                    guard let tenure = state.tenures.removeValue(forKey: number) else { break }
                    tenure.isLeaving = state.worker.isStopping
                    moving.append(tenure)
                }
            }
            let deadline = state.worker.deadline
            if state.timer?.end ?? .never != deadline {
                cancelled.append(state.timer?.task)
                state.timer = deadline == .never ? nil : (Task { await self.wait(until: deadline) }, deadline)
            }
            return state.worker.isDone ? state.caller.take() : nil
        }
        // Outside of the lock, because this runs cancellation handlers of the user.
        for task in cancelled { task?.cancel() }
        for tenure in moving { client.thread.stopWork(under: tenure)?.cancel() }
        caller?.resume()
    }

    private func wait(until end: MonotonicTime) async {
        guard (try? await client.thread.pause(for: Duration(end - client.thread.now))) != nil else { return }
        update { state, _ in if state.timer?.end == end { state.timer = nil } }
    }

    /// Registers the worker, and holds the registration until it is lost or the task is cancelled.
    private func register() async {
        let name = GroupLeaseName.workers(of: group)
        var acquire = AcquireOptions(name, options.ttl, [], .none, for: .registration, capacity: Lease.unlimited)
        (acquire.worker, acquire.previousLease) = (identity, state.withLock { $0.lastRegistration?.details })
        var retryAfter = Nanoseconds.zero
        do throws(LeaseholdError) {
            let tenure = try await client.acquire(acquire, options.timeout)
            client.thread.callbackQueue.notify(
                .registered(name: name, claimID: tenure.claimID, token: tenure.token, remaining: tenure.remaining))
            update { state, now in
                state.lastRegistration = tenure
                state.worker.handleRegistration(tenure.details.claim, now: now)
            }
            if await tenure.waitForEnd(isInBackground: true) == nil, !tenure.isReleased {
                await client.releaseAfterBody(tenure, options.timeout)
            }
        } catch { retryAfter = handleFailure(error, acquiring: .workers) }
        update { state, now in state.worker.handleRegistrationEnd(retryAfter: retryAfter, now: now) }
    }

    /// Writes the declined partitions into the registration.
    private func report(_ value: [UInt8], in registration: SharedTenure) async {
        let result: Void? = try? await client.thread.perform(
            CoreRequest.update(registration, value), timeout: options.timeout)
        update { state, now in state.worker.handleUpdateEnd(isDone: result != nil, now: now) }
    }

    private func read(_ request: AssignmentRequest) async {
        var response: AssignmentResponse?
        do throws(LeaseholdError) {
            let request = CoreRequest.assignment(request, wait: PartitionWorker.readWait)
            response = try await client.thread.perform(request, timeout: options.timeout)
        } catch { _ = handleFailure(error, acquiring: nil) }
        update { state, now in state.worker.handleRead(response, now: now) }
    }

    /// Acquires a partition, runs its body, and releases it.
    private func own(_ number: Int) async {
        let name = GroupLeaseName.partition(number, of: group)
        var acquire = AcquireOptions(name, options.ttl, [], .forever, for: .partition)
        acquire.worker = identity
        var retryAfter = Nanoseconds.zero
        do throws(LeaseholdError) {
            let tenure = try await client.acquire(acquire, options.timeout)
            var isWanted = false
            update { state, now in
                isWanted = state.worker.handleGrant(of: number, now: now)
                if isWanted { state.tenures[number] = tenure }
            }
            if isWanted {
                await runBody(of: number, under: tenure)
            } else {
                await client.releaseAfterBody(tenure, options.timeout)
            }
        } catch { retryAfter = handleFailure(error, acquiring: .partition(number)) }
        update { state, now in
            (state.partitions[number], state.tenures[number]) = (nil, nil)
            state.worker.handleEnd(of: number, retryAfter: retryAfter, now: now)
        }
    }

    /// Runs a body, releases its lease, and reports the result to the worker.
    private func runBody(of number: Int, under tenure: SharedTenure) async {
        var (work, end) = (options.work, LeaseClient.BodyEnd())
        work.onInterruption = { self.watchForHang(of: number, under: tenure) }
        let partition = Partition(number, tenure, thread: client.thread)
        _ = await client.runBody(body, with: partition, under: [tenure], work, &end)
        state.withLock { $0.graceTimers.removeValue(forKey: number) }?.cancel()
        var delay: Duration?
        update { state, now in
            guard let failure = end.failure else {
                if !end.wasStopped { state.worker.handleSuccess(of: number) }
                return
            }
            if end.loss != nil { return handleHang(of: number, under: tenure, &state, now) }
            if options.onError == .stop { return state.fail(failure) }
            delay = Duration(state.worker.handleFailure(of: number, now: now))
        }
        if let failure = end.failure, let delay { client.reportFailure(failure, under: tenure, retryAfter: delay) }
    }

    /// Tells the worker of a body that hangs, or that outlasts its grace after another loss. Such a body may never return.
    private func watchForHang(of number: Int, under tenure: SharedTenure) {
        guard let reason = tenure.endReasonForWork ?? tenure.pendingEndReason else { return }
        state.withLock { state in
            guard tenure.isWorking, state.graceTimers[number] == nil else { return }
            state.graceTimers[number] = Task {
                if reason != .hung {
                    try? await self.client.thread.pause(for: self.options.work.hangLimit)
                }
                self.update { state, now in
                    if tenure.isWorking { self.handleHang(of: number, under: tenure, &state, now) }
                }
            }
        }
    }

    private func handleHang(of number: Int, under tenure: SharedTenure, _ state: inout State, _ now: MonotonicTime) {
        state.worker.handleHang(of: number, now: now)
        guard options.onError == .stop, tenure.endReasonForWork == .hung, !state.worker.isStopping else { return }
        state.fail(tenure.lostError(.hung))
    }

    /// Reports a failed request, or ends the call if a retry would not help. Returns the least delay before a retry.
    /// - Parameter role: What the request has tried to acquire. Nil for a read.
    private func handleFailure(_ error: LeaseholdError, acquiring role: GroupLeaseName.Role?) -> Nanoseconds {
        if error.isStop || error.forCaller is CancellationError { return .zero }
        var isFinal = false
        // The refusal of one node, or of a certificate that is being replaced, says nothing about the worker.
        let isRetryable = error.isAboutSettings && !client.thread.isMisconfiguration(error)
        update { state, _ in
            isFinal =
                !isRetryable
                && state.worker.handleFailedRequest(error.errorCode, error.errorClass.core, acquiring: role)
            if isFinal { state.fail(error) }
        }
        if isFinal { return .zero }
        var name = GroupLeaseName.workers(of: group)
        if case .partition(let number)? = role { name = GroupLeaseName.partition(number, of: group) }
        let delay = error.retryAfter ?? .zero
        client.thread.callbackQueue.warn(ofFailedAcquire: name, error, retryAfter: delay, now: client.thread.now)
        return Nanoseconds(delay)
    }
}
