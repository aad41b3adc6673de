internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The work of a client's thread: one core with its sockets, and the calls that wait for its answers.
///
/// In each turn the engine handles the commands of callers, lets the core send, waits, and handles the core's effects.
/// It decides only when the client has ended.
struct ClientEngine: ~Copyable {
    /// A call whose request is in flight.
    struct OpenCall {
        let handle: RequestHandle
        let call: any RequestCall
        let continuation: CheckedContinuation<CallResult, Never>
    }

    /// A call that waits for some time, and nothing else.
    struct Pause {
        let call: Call
        let continuation: CheckedContinuation<CallResult, Never>
        let end: MonotonicTime
    }

    /// A cancelled body that has not returned yet.
    struct CancelledBody {
        let tenure: SharedTenure
        let loss: LeaseLostError
        let onLoss: LossHandler
        /// When its loss policy applies.
        let deadline: MonotonicTime
    }

    /// A call that waits for the cluster only as long as ``CleanupTimer`` allows.
    struct CleanupWait {
        let call: Call
        /// The tenure that the call releases, if it is a release.
        let tenure: SharedTenure?
        let start: MonotonicTime
    }

    /// A call that records the success of a job.
    struct SuccessWait {
        let call: Call
        let tenure: SharedTenure
        var write: FinalWrite
    }

    let thread: ClientThread
    let wakeUp: WakeUp
    var loop: ClientLoop
    /// Indexed by the slot of the core's request.
    var calls: [OpenCall?] = []
    /// Calls whose slot was reused before their result was handled.
    var supersededCalls: [OpenCall] = []
    /// Calls that have not begun, because a limit was reached.
    var waitingCalls = WaitingCalls()
    var pauses: [Pause] = []
    /// Whether a waiting call or a pause may have been cancelled in this turn.
    var hasAbandonedWaits = false
    /// Watches that have a reader, and room for more events.
    var watches: [OpenWatch] = []
    var tenures = TenureRegistry<SharedTenure>()
    /// The last lease from `acquire` by name, until a warning has reported that this client waits for them.
    var unscopedTenures: [[UInt8]: (tenure: SharedTenure, capacity: UInt32)] = [:]
    var cancelledBodies: [CancelledBody] = []
    var cleanupTimer = CleanupTimer()
    /// The oldest first. Some of their calls may have ended.
    var cleanupWaits: [CleanupWait] = []
    var successWaits: [SuccessWait] = []
    /// When the drain, and the newest cleanup of any kind, have begun.
    private var drainStart = MonotonicTime.zero
    var lastCleanupStart = MonotonicTime.zero
    /// Whether the client was drained or stopped.
    var isDraining = false
    /// The registrations that ended when the client drained, and the calls that wait for their releases.
    var drainedRegistrations: [SharedTenure] = []
    var drainCalls: [CheckedContinuation<CallResult, Never>] = []
    /// The limit that a caller has given to the stop, and the one that applies without it.
    private var givenStopLimit = MonotonicTime.never
    private var defaultStopLimit = MonotonicTime.never
    /// When the client ends at the latest, after it was stopped. Only a caller's limit ends it while releases succeed.
    private var stopLimit: MonotonicTime { min(givenStopLimit, max(defaultStopLimit, cleanupTimer.extendedUntil)) }
    /// When a stopped client next checks whether it has anything to wait for; nil before it is stopped.
    var stopDeadline: MonotonicTime?
    /// Whether `close` has returned, and the thread runs only for leases that are still in use.
    private var isClosed = false
    /// The client object no longer exists. The thread ends with its last lease.
    var isClientUnreferenced = false

    /// The core's limit, and as many again that are still closing.
    private static let maxConnections = ClientLimits.endpoints * 2

    /// Runs a client until it ends, and returns why. Throws if the client could not start.
    static func run(for thread: ClientThread, wakeUp: WakeUp) throws(SystemError) -> LeaseholdError.NotDoneReason {
        var engine = ClientEngine(thread, wakeUp, try makeLoop(thread, wakeUp))
        return engine.runUntilEnd()
    }

    private static func makeLoop(_ thread: ClientThread, _ wakeUp: WakeUp) throws(SystemError) -> ClientLoop {
        let configuration = thread.configuration
        var certificates: DialCertificates?
        var credential: CredentialFile?
        // The configuration was valid. The files may have disappeared since.
        do throws(TLSError) {
            if let tls = configuration.tls { certificates = try DialCertificates(folder: tls.path) }
            if let file = configuration.credential { credential = try CredentialFile(file.path) }
        } catch { throw SystemError(call: .open, code: .ioError) }
        var loop = try ClientLoop(
            maxConnections: maxConnections, certificates: certificates, credential: credential, in: thread.environment)
        try loop.watch(wakeUp)
        loop.warn = { [queue = thread.callbackQueue] in queue.warn($0) }
        let core = ClientCore(
            configuration: thread.configuration.coreConfiguration, instance: ClientInstance(try SystemRandom.next()),
            seed: try SystemRandom.next(), now: thread.now)
        _ = loop.add(core)
        return loop
    }

    private init(_ thread: ClientThread, _ wakeUp: WakeUp, _ loop: consuming ClientLoop) {
        self.thread = thread
        self.wakeUp = wakeUp
        self.loop = loop
        isDraining = thread.isDraining
    }

    private mutating func runUntilEnd() -> LeaseholdError.NotDoneReason {
        var reason = LeaseholdError.NotDoneReason.stopped
        do throws(SystemError) {
            while true {
                // These releases get free request slots before any call does.
                sendQueuedReleases()
                handleCommands()
                submitWaitingCalls()
                endPauses()
                updateStaleness()
                handleOverruns()
                applyLossPolicies()
                endCleanupWaits()
                reportLongSuccessWaits()
                notifyReleaseFailures()
                completeDrain()
                if isClosed {
                    if isIdle, !tenures.hasLeasesInUse { break }
                } else if isDone() {
                    for tenure in tenures.close(&loop.cores[0], now: thread.now) {
                        handleOverdueBody(of: tenure, thread.now)
                    }
                    guard tenures.hasLeasesInUse else { break }
                    closeForCallers(thread.now)
                }
                try runTurn()
            }
        } catch { reason = .system("\(error)") }
        end(reason)
        // Other clients in a simulated environment must not wait for this one any more.
        loop.leaveEnvironment()
        waitForCancelledBodies()
        return reason
    }

    // MARK: Turns

    /// Lets the core send, waits, and handles its effects.
    private mutating func runTurn() throws(SystemError) {
        var limit = tenures.nextWorkDeadline
        if !isClosed { limit = min(limit, stopLimit, stopDeadline ?? .never) }
        for body in cancelledBodies { limit = min(limit, body.deadline) }
        for wait in successWaits { limit = min(limit, wait.write.deadline) }
        for pause in pauses { limit = min(limit, pause.end) }
        limit = min(limit, waitingCalls.nextDeadline, nextStalenessChange, drainDeadline, cleanupDeadline)
        // Commands that are queued from here on wake the thread.
        let mayWait = thread.commandQueue.withLock { queue in
            guard queue.commands.isEmpty else { return false }
            queue.threadState = .waiting
            return true
        }
        try loop.runTurn(until: mayWait ? limit : .zero)
        // Callers that are resumed below ask whether the settings are wrong.
        let changes = loop.cores[0].takeConnectionChanges()
        if !changes.isEmpty { checkSettings() }
        for event in loop.coreEvents { handleEffect(event.effect) }
        cleanupTimer.recordEndedClaims(loop.cores[0].counts.endedClaims, now: thread.now)
        notify(changes)
    }

    /// Records whether all endpoints refuse a client that none has ever accepted, and ends its watches if so.
    private mutating func checkSettings() {
        let refusal = loop.cores[0].wasAccepted ? nil : loop.cores[0].settingsRefusal
        thread.commandQueue.withLock { queue in queue.hasWrongSettings = refusal != nil }
        if let refusal { endWatches(thread.now, with: LeaseholdError(refusal)) }
    }

    private func notify(_ changes: [ConnectionChange]) {
        for change in changes {
            switch change.kind {
            case .opened: thread.callbackQueue.notify(.connected(address: change.address))
            case .closed: thread.callbackQueue.notify(.disconnected(address: change.address))
            case .failed: thread.callbackQueue.notify(.connectFailed(address: change.address))
            }
        }
    }

    private mutating func handleCommands() {
        var commands: [CommandQueue.Command] = []
        let wasWoken = thread.commandQueue.withLock { queue in
            defer { queue.threadState = .working }
            swap(&commands, &queue.commands)
            if case .woken = queue.threadState { return true }
            return false
        }
        if wasWoken { wakeUp.clear() }
        guard !commands.isEmpty else { return }
        let now = thread.now
        for command in commands { handleCommand(command, now) }
        endAbandonedWaits()
        loop.scheduleTurn(of: 0)
    }

    private mutating func handleCommand(_ command: CommandQueue.Command, _ now: MonotonicTime) {
        switch command {
        case .submit(let call, let continuation): submit(call, continuation, now)
        case .pause(let call, let time, let continuation):
            pauses.append(Pause(call: call, continuation: continuation, end: now + time))
            if call.isAbandoned { hasAbandonedWaits = true }
        case .drain(let continuation):
            drainCalls.append(continuation)
            beginDrain(now)
        case .abandon(let call): abandon(call, now)
        case .limitWait(let call, let tenure): limitWait(of: call, releasing: tenure, now)
        case .workDeadlineChanged(let tenure): tenures.updateWorkDeadline(of: tenure, &loop.cores[0], now: now)
        case .stop(let deadline, let isGiven): beginStop(deadline, isGiven: isGiven, now)
        case .watch(let subscription): watch(subscription, now)
        case .renew(let tenure): loop.cores[0].renewNow(tenure.lease, now: now)
        case .unwatch(let subscription): unwatch(subscription, now)
        case .leaseDropped(let tenure): handleDroppedLease(tenure)
        case .clientUnreferenced: isClientUnreferenced = true
        }
    }

    private var isIdle: Bool { tenures.isDone(loop.cores[0]) && waitingCalls.isEmpty }

    /// Whether the client has ended for its callers. Its thread may still have to serve leases that are in use.
    private mutating func isDone() -> Bool {
        guard let stopDeadline else { return isClientUnreferenced && isIdle && pauses.isEmpty }
        let now = thread.now
        if isIdle || now >= stopLimit { return true }
        guard now >= stopDeadline else { return false }
        // Leases under which bodies still run were renewed in the meantime.
        let next = min(stopLimit, max(tenures.lastWorkDeadline, cleanupTimer.end(ofWaitSince: lastCleanupStart)))
        self.stopDeadline = next
        return now >= next
    }

    // MARK: Drain

    /// Ends everything that would never end by itself.
    mutating func beginDrain(_ now: MonotonicTime) {
        guard !isDraining else { return }
        (isDraining, tenures.isDraining, drainStart) = (true, true, now)
        // Calls that were cancelled before must report that, and not the drain.
        endAbandonedWaits()
        endWatches(now)
        limitSuccessWaits(now)
        for tenure in tenures.all {
            switch tenure.use {
            case .registration:
                drainedRegistrations.append(tenure)
                releaseUnused(tenure, now)
            case .leadership, .partition: stopWork(under: tenure, now)
            case .scoped, .unscoped: break
            }
        }
        endPauses()
        for entry in waitingCalls.remove(where: { $0.call.traits.endsWhenDraining }) {
            entry.continuation.resume(returning: .failure(.notDone(.stopped)))
        }
        for case .some(let open) in calls where open.call.traits.endsWhenDraining {
            open.call.isEndedByDrain = true
            loop.cores[0].abandon(open.handle, now: now)
        }
        loop.scheduleTurn(of: 0)
    }

    /// When the callers of `drain()` stop waiting for the releases of registrations.
    private var drainDeadline: MonotonicTime { drainCalls.isEmpty ? .never : cleanupTimer.end(ofWaitSince: drainStart) }

    /// Resumes the callers of `drain()` when the registrations of this client are released, or the wait has timed out.
    private mutating func completeDrain() {
        guard !drainCalls.isEmpty else { return }
        drainedRegistrations.removeAll { [tenures] tenure in !tenures.isReleasing(tenure) }
        if !drainedRegistrations.isEmpty {
            let now = thread.now
            guard now >= drainDeadline else { return }
            recordCleanupTimeout(now)
        }
        for call in drainCalls { call.resume(returning: .success(())) }
        drainCalls = []
    }

    // MARK: The end

    /// Sends further releases as earlier ones are answered.
    private mutating func sendQueuedReleases() {
        guard !tenures.sendQueuedReleases(&loop.cores[0], now: thread.now).isEmpty else { return }
        loop.scheduleTurn(of: 0)
    }

    /// Stops all bodies, whose leases are released when they have returned (trap 60). Leases from `acquire` are left
    /// to the program.
    private mutating func beginStop(_ deadline: MonotonicTime?, isGiven: Bool, _ now: MonotonicTime) {
        let grace = tenures.all.compactMap { $0.withValidity { validity, _ in validity.grace } }.max() ?? .zero
        let workEnd: MonotonicTime = now + grace + TenureValidity.returnAllowance
        if let deadline, isGiven {
            givenStopLimit = min(givenStopLimit, deadline)
        } else {
            let limit = deadline ?? workEnd + Nanoseconds(thread.configuration.requestTimeout)
            defaultStopLimit = min(defaultStopLimit, limit)
        }
        guard stopDeadline == nil else { return }
        endAbandonedWaits()
        beginDrain(now)
        // A job may have finished since the drain.
        limitSuccessWaits(now)
        for (tenure, action) in tenures.stop(&loop.cores[0], now: now) {
            switch action {
            case .cancelWork, .awaitWork: stopWork(under: tenure, now)
            case .leaveToOwner: break
            // The drain has released all registrations.
            case .leaveToExpire where tenure.use == .registration, .release where tenure.use == .registration: break
            case .leaveToExpire:
                stopWork(under: tenure, now)
                thread.callbackQueue.warn(
                    .leftAtClose(name: tenure.name, token: tenure.token, remaining: tenure.remaining))
            case .release: releaseUnused(tenure, now)
            }
        }
        for entry in waitingCalls.remove(where: {
            !$0.call.traits.continuesWhenAbandoned && !$0.call.traits.outlastsClose
        }) {
            entry.continuation.resume(returning: .failure(.notDone(.stopped)))
        }
        (lastCleanupStart, stopDeadline) = (now, now + CleanupTimer.shortLimit)
        loop.scheduleTurn(of: 0)
    }

    /// Ends all calls except releases and saves, and lets `close` return.
    private mutating func closeForCallers(_ now: MonotonicTime) {
        isClosed = true
        for entry in waitingCalls.remove(where: { !$0.call.traits.outlastsClose }) {
            entry.continuation.resume(returning: .failure(.notDone(.stopped)))
        }
        for case .some(let open) in calls where !open.call.traits.outlastsClose {
            loop.cores[0].abandon(open.handle, now: now)
        }
        loop.scheduleTurn(of: 0)
        thread.handleClose()
    }

    /// Completes all calls, loses all leases, reports failed releases, and closes the connections.
    private mutating func end(_ reason: LeaseholdError.NotDoneReason) {
        endWatches(thread.now)
        loop.cores[0].shutDown(now: thread.now)
        loop.scheduleTurn(of: 0)
        do throws(SystemError) { try loop.runTurn(until: .zero) } catch { loop.flush() }
        for event in loop.coreEvents { handleEffect(event.effect) }
        // Calls remain only if the loop has failed. Their callers must not wait forever.
        for open in calls + supersededCalls {
            open?.continuation.resume(returning: .failure(.unknown(.stopped)))
        }
        (calls, supersededCalls) = ([], [])
        for entry in waitingCalls.remove(where: { _ in true }) {
            entry.continuation.resume(returning: .failure(.notDone(reason)))
        }
        isDraining = true
        endPauses()
        for call in drainCalls { call.resume(returning: .success(())) }
        drainCalls = []
        for tenure in tenures.shutDown() { endLostTenure(tenure, .shutDown, thread.now) }
        notifyReleaseFailures(reason)
        thread.handleThreadEnd(reason)
    }
}
