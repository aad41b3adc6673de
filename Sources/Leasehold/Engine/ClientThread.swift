internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The callers' side of a client's thread: it queues their commands, and resumes them with the results.
///
/// The first call starts the thread. It renews leases even if all threads of the callers are busy (trap 65).
final class ClientThread: Sendable {
    let configuration: LeaseClient.Configuration
    let callbackQueue: CallbackQueue
    /// A simulated clock and network, if the client has one.
    let environment: (any ClientEnvironment)?
    let commandQueue = Monitor(CommandQueue())

    init(
        configuration: LeaseClient.Configuration, eventHandlers: [any LeaseClient.EventHandler],
        in environment: (any ClientEnvironment)? = nil
    ) {
        self.configuration = configuration
        self.environment = environment
        callbackQueue = CallbackQueue(eventHandlers: eventHandlers)
    }

    /// The time for all decisions of this client.
    var now: MonotonicTime { environment?.now ?? SystemClocks.monotonic }

    // MARK: Calls

    /// Performs a call for the application. If the task is cancelled, abandons the call and throws `CancellationError`.
    func call<Request: CallRequest>(_ request: Request, timeout: Duration?) async throws -> Request.Answer {
        do throws(LeaseholdError) { return try await perform(request, timeout: timeout) } catch {
            throw error.forCaller
        }
    }

    /// Waits for some time on the client's clock, or until the client drains.
    func pause(for time: Duration) async throws(CancellationError) {
        let call = Call()
        do throws(LeaseholdError) {
            try await submitAndWait {
                .pause(call, Nanoseconds(time), $0)
            } onCancel: {
                enqueue(.abandon(call))
            }
        } catch {
            if error.forCaller is CancellationError { throw CancellationError() }
            if error.isStop { return }
            // The thread could not be started. Without a delay, callers would retry in a busy loop.
            do { try await Task.sleep(for: time) } catch { throw CancellationError() }
        }
    }

    /// Drains the client, and waits until its registrations have ended, even if the task is cancelled.
    func drain() async {
        let isRunning = commandQueue.withLock { queue in
            queue.isDraining = true
            if case .running = queue.phase { return true }
            return false
        }
        // If the client ends meanwhile, its registrations end too.
        if isRunning { try? await submitAndWait({ .drain($0) }, onCancel: {}) }
    }

    /// Makes a call and waits for its answer. If the task is cancelled, the call is abandoned.
    func perform<Request: CallRequest>(
        _ request: Request, timeout: Duration?
    ) async throws(LeaseholdError) -> Request.Answer {
        try await perform(TypedCall(request, timeout: timeout))
    }

    /// Makes a call that the caller has created, so that it can refer to it afterwards.
    func perform<Request: CallRequest>(_ call: TypedCall<Request>) async throws(LeaseholdError) -> Request.Answer {
        try await perform(call, onCancel: { enqueue(.abandon(call)) })
    }

    /// Makes a call that is not simply abandoned if the task is cancelled.
    /// - Parameter onCancel: Handles the cancellation of the calling task.
    func perform<Request: CallRequest>(
        _ call: TypedCall<Request>, onCancel: @Sendable () -> Void
    ) async throws(LeaseholdError) -> Request.Answer {
        try await submitAndWait({ .submit(call, $0) }, onCancel: onCancel)
        return try call.answer.get()
    }

    /// Performs a write under a lease for the application. If the lease is lost meanwhile, abandons the write and throws
    /// ``LeaseLostError``.
    /// - Parameter isLate: The write is the one save after the grace, which only the end of the tenure abandons.
    /// - Parameter onCancel: Handles the cancellation of the calling task.
    func perform<Request: CallRequest>(
        _ call: TypedCall<Request>, whileUsable tenure: SharedTenure, isLate: Bool = false,
        onCancel: @Sendable () -> Void
    ) async throws -> Request.Answer {
        let watching = Task {
            if await tenure.waitForEndOfUse(isLate: isLate) { enqueue(.abandon(call)) }
        }
        defer { watching.cancel() }
        do throws(LeaseholdError) { return try await perform(call, onCancel: onCancel) } catch {
            throw (isLate ? tenure.endReason.map(tenure.lostError) : tenure.loss) ?? error.forCaller
        }
    }

    /// Queues a command, and waits for its result.
    ///
    /// The task stays on its actor until the command is queued, so the commands of an actor keep the order of its calls.
    /// A closure leaves the actor unless it captures `isolation`, and a later call can overtake it then. For that reason,
    /// callers must not wrap this function in a cancellation handler of their own: they pass `onCancel`.
    private func submitAndWait(
        _ command: (CheckedContinuation<CallResult, Never>) -> CommandQueue.Command, onCancel: @Sendable () -> Void,
        isolation: isolated (any Actor)? = #isolation
    ) async throws(LeaseholdError) {
        environment?.beginWait()
        defer { environment?.endWait() }
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation(isolation: isolation) { continuation in
                if let reason = submit(command(continuation)) {
                    continuation.resume(returning: .failure(.notDone(reason)))
                }
            } as CallResult
        } onCancel: {
            onCancel()
        }
        try result.get()
    }

    /// Ends a tenure and releases its lease. Returns why the tenure ended. If the lease was lost before, the call does not
    /// wait for the cluster.
    func release(_ tenure: SharedTenure, timeout: Duration?) async throws(LeaseholdError) -> TenureEndReason {
        markReleased(tenure)
        return try await perform(ReleaseRequest(tenure: tenure), timeout: timeout)
    }

    /// Like ``release(_:timeout:)``. If the task is cancelled or the client drains, the call waits as long as
    /// ``CleanupTimer`` allows. Then it fails as a cancelled call does, and the release continues.
    func releaseAfterBody(_ tenure: SharedTenure, timeout: Duration?) async throws(LeaseholdError) -> TenureEndReason {
        markReleased(tenure)
        let call = TypedCall(ReleaseRequest(tenure: tenure), timeout: timeout)
        let limit = CommandQueue.Command.limitWait(call, releasing: tenure)
        // A job may finish while its client drains. Without the record of its success, it would run again.
        if isDraining, !tenure.recordsSuccess, !Task.isCancelled { enqueue(limit) }
        return try await perform(call, onCancel: { enqueue(limit) })
    }

    /// Ends a tenure that this client releases, unless its deadline has passed. The request follows.
    func markReleased(_ tenure: SharedTenure) {
        guard tenure.release() else { return }
        callbackQueue.reportEnd(tenure.lostError(tenure.endReason ?? .released))
    }

    /// Ends a tenure, and reports that once. Returns the work to cancel.
    func end(_ tenure: SharedTenure, _ reason: LossReason, after failure: EndpointFailure?) -> SharedTenure.Work? {
        guard let ended = tenure.end(reason, after: failure) else { return nil }
        // The warning at the close has announced this expiration.
        let isAnnounced = reason == .shutDown && tenure.withValidity { validity, _ in validity.isLeftAtClose }
        if !isAnnounced { callbackQueue.reportEnd(tenure.lostError(TenureEndReason(reason))) }
        return ended.work
    }

    /// How many calls were queued so far. The thread handles them before any later command, which tests rely on.
    var callCount: Int { commandQueue.withLock { queue in queue.callCount } }

    /// Queues the command of a call. Returns the reason if that fails.
    private func submit(_ command: CommandQueue.Command) -> LeaseholdError.NotDoneReason? {
        start()
            ?? commandQueue.withLock { queue -> LeaseholdError.NotDoneReason? in
                if let reason = queue.unavailableReason, !queue.isServedAfterClose(command) { return reason }
                if queue.commands.count >= CommandQueue.maxCommands {
                    // A release is always accepted. The acquire of its lease has made room for it.
                    guard case .submit(let call, _) = command, call.traits.continuesWhenAbandoned else {
                        return .clientLimitReached
                    }
                }
                queue.callCount += 1
                queue.enqueue(command)
                return nil
            }
    }

    /// Queues a command without a result.
    ///
    /// After the end of the thread it is ignored. Before the start, only a cancellation is kept: it may arrive before
    /// the call that starts the thread.
    func enqueue(_ command: CommandQueue.Command) {
        commandQueue.withLock { queue in
            switch queue.phase {
            case .running, .closed: queue.enqueue(command)
            case .notStarted: if case .abandon = command { queue.enqueue(command) }
            case .ended: break
            }
        }
    }

    // MARK: Start and end

    /// Starts the thread, unless it was started before. Returns the reason if that fails.
    func start() -> LeaseholdError.NotDoneReason? {
        let isFirst = commandQueue.withLock { queue in
            guard case .notStarted = queue.phase else { return false }
            queue.phase = .running
            return true
        }
        guard isFirst else { return nil }
        do throws(SystemError) {
            let wakeUp = try WakeUp()
            commandQueue.withLock { queue in queue.wakeUp = wakeUp }
            _ = try SystemThread(name: "lease-client") {
                do throws(SystemError) {
                    self.handleThreadEnd(try ClientEngine.run(for: self, wakeUp: wakeUp))
                } catch { self.handleStartFailure(error) }
            }
            return nil
        } catch { return handleStartFailure(error) }
    }

    @discardableResult
    private func handleStartFailure(_ error: SystemError) -> LeaseholdError.NotDoneReason {
        let reason = LeaseholdError.NotDoneReason.system("\(error)")
        resume(commandQueue.withLock { queue in queue.handleStartFailure(reason) }, reason)
        return reason
    }

    /// Refuses all further calls except releases and saves, and resumes the callers that wait for the end of the client.
    func handleClose() {
        let waiters = commandQueue.withLock { queue in
            queue.phase = .closed
            return exchange(&queue.endWaiters, with: [])
        }
        for waiter in waiters { waiter.resume() }
    }

    /// Marks the thread as ended. It handles no further command.
    func handleThreadEnd(_ reason: LeaseholdError.NotDoneReason) {
        resume(commandQueue.withLock { queue in queue.end(reason) }, reason)
    }

    /// Resumes the callers of commands that will not be handled.
    private func resume(_ unhandled: CommandQueue.Unhandled, _ reason: LeaseholdError.NotDoneReason) {
        for command in unhandled.commands {
            switch command {
            case .submit(_, let continuation), .pause(_, _, let continuation), .drain(let continuation):
                continuation.resume(returning: .failure(.notDone(reason)))
            case .watch(let subscription): subscription.finish(nil)
            case .unwatch, .abandon, .limitWait, .workDeadlineChanged, .leaseDropped, .stop, .renew,
                .clientUnreferenced:
                break
            }
        }
        for waiter in unhandled.endWaiters { waiter.resume() }
    }

    /// Waits until the client is closed or its thread has ended, and returns why.
    func waitForEnd() async -> LeaseholdError.NotDoneReason {
        environment?.beginWait()
        defer { environment?.endWait() }
        await withCheckedContinuation { continuation in
            let hasEnded = commandQueue.withLock { queue in
                switch queue.phase {
                case .closed, .ended: return true
                case .notStarted, .running:
                    queue.endWaiters.append(continuation)
                    return false
                }
            }
            if hasEnded { continuation.resume() }
        }
        return commandQueue.withLock { queue in
            if case .ended(let reason) = queue.phase { return reason }
            return .stopped
        }
    }

    /// Whether the client was drained or stopped.
    var isDraining: Bool { commandQueue.withLock { queue in queue.isDraining } }

    /// Whether an error shows settings that have never worked. Calls that retry everything else end with it.
    func isMisconfiguration(_ error: LeaseholdError) -> Bool {
        error.isAboutSettings && commandQueue.withLock { queue in queue.hasWrongSettings }
    }

    /// Whether a call without a claim gives up. Nodes that refuse settings which have worked before do not end it.
    func endsNewStandby(_ error: LeaseholdError) -> Bool {
        error.isAboutSettings ? isMisconfiguration(error) : error.errorClass.core.endsStandby(wasAccepted: false)
    }

    /// Stops the client within a time. A client that was never used ends at once.
    /// - Parameter isGiven: Whether the program has chosen the limit. Otherwise releases that succeed extend it.
    func stop(within limit: Duration?, isGiven: Bool = true) {
        let unhandled = commandQueue.withLock { queue -> CommandQueue.Unhandled? in
            queue.isDraining = true
            switch queue.phase {
            case .notStarted: return queue.end(.stopped)
            case .running: queue.enqueue(.stop(deadline: limit.map { now + Nanoseconds($0) }, isGiven: isGiven))
            case .closed, .ended: break
            }
            return nil
        }
        for waiter in unhandled?.endWaiters ?? [] { waiter.resume() }
    }
}
