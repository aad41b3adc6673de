internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// Runs code of the user: event handlers, and the cancellation handlers of bodies.
///
/// Each event handler has a thread, which is started with the first event. Up to 16 more threads cancel bodies. So code
/// that blocks delays only itself (trap 65), and one blocked handler does not keep other bodies from learning that their
/// lease is lost.
final class CallbackQueue: Sendable {
    private let handlers: [EventQueue]
    private let standardError = EventQueue(StandardErrorLog())
    private let failedAcquires = Monitor(FailureThrottle())
    private let cancellations = Monitor<(jobs: [@Sendable () -> Void], threadCount: Int)>(([], 0))

    private static var maxCancellationThreads: Int { 16 }

    init(eventHandlers: [any LeaseClient.EventHandler]) { handlers = eventHandlers.map { EventQueue($0) } }

    /// Whether anybody receives events.
    var hasEventHandlers: Bool { !handlers.isEmpty }

    func notify(_ event: @autoclosure () -> LeaseClient.Event) {
        guard hasEventHandlers else { return }
        let event = event()
        for handler in handlers { handler.enqueue(event) }
    }

    /// Reports trouble of which no caller learns, such as work that fails or a wait without a cluster. A client without
    /// handlers writes it to standard error.
    func warn(_ event: LeaseClient.Event) {
        if hasEventHandlers { notify(event) } else { standardError.enqueue(event) }
    }

    /// Like ``warn(_:)``, for a program that may exit at once. Waits until the event is handled, but for half a second at
    /// most, because a handler may block.
    func warnAndFlush(_ event: LeaseClient.Event) async {
        warn(event)
        let timer = Task { try await Task.sleep(for: .milliseconds(500)) }
        Task {
            await flush()
            timer.cancel()
        }
        _ = await timer.result
    }

    /// Reports the end of a tenure. A loss is a warning, because leaders and partitions return it to no caller.
    func reportEnd(_ end: LeaseLostError) {
        let event = LeaseClient.Event.lost(end)
        if event.level == .error { warn(event) } else { notify(event) }
    }

    /// Reports an acquire that will be repeated. Standard error gets only a few of them, however many calls wait, and so
    /// do handlers during an outage or a pause.
    /// - Parameter isRare: Whether the caller limits its reports itself.
    func warn(
        ofFailedAcquire name: String, _ error: LeaseholdError, retryAfter delay: Duration, isRare: Bool = false,
        now: MonotonicTime
    ) {
        let isRepeatedForLong = error.errorClass == .unavailable || error.errorCode == .paused
        let isWanted = hasEventHandlers && (isRare || !isRepeatedForLong)
        guard isWanted || failedAcquires.withLock({ $0.allow(error.errorCode, now: now) }) else { return }
        warn(.acquireFailed(name: name, error, retryAfter: delay))
    }

    /// Waits until each handler has handled the events that were queued so far.
    func flush() async {
        for handler in handlers + [standardError] { await withCheckedContinuation { handler.enqueueFlush($0) } }
    }

    /// Queues the cancellation of a body. It is never dropped: there are only a few for each lease.
    func run(_ cancellation: @escaping @Sendable () -> Void) {
        let mustStart = cancellations.withLock { queue in
            queue.jobs.append(cancellation)
            guard queue.threadCount < Self.maxCancellationThreads else { return false }
            queue.threadCount += 1
            return true
        }
        guard mustStart else { return }
        Self.startThread("lease-canceller") { [cancellations] in
            // A thread takes one job at a time, because others would wait for one that blocks.
            while let job = cancellations.withLock({ queue in
                if queue.jobs.isEmpty { queue.threadCount -= 1 }
                return queue.jobs.popLast()
            }) { job() }
        }
    }

    /// Runs a function on a thread of its own. It may block for as long as it likes.
    func runOnOwnThread(_ body: @escaping @Sendable () -> Void) { Self.startThread("lease-overdue", body) }

    private static func startThread(_ name: String, _ body: @escaping @Sendable () -> Void) {
        do throws(SystemError) { _ = try SystemThread(name: name, body) } catch {
            // Without a thread, running here is better than never.
            body()
        }
    }
}

private struct StandardErrorLog: LeaseClient.EventHandler {
    func handle(_ event: LeaseClient.Event) { _ = StandardStream.error.write("leasehold: \(event)\n") }
}

/// The events that wait for one handler, and its thread.
private final class EventQueue: Sendable {
    private struct State: Sendable {
        var events: [LeaseClient.Event] = []
        /// Events dropped since the last one that was queued.
        var droppedCount = 0
        /// Tasks that wait until the queued events are handled.
        var flushes: [CheckedContinuation<Void, Never>] = []
        var hasThread = false
        /// No further event follows.
        var isFinished = false
    }

    private let handler: any LeaseClient.EventHandler
    private let state = Monitor(State())

    init(_ handler: any LeaseClient.EventHandler) { self.handler = handler }

    deinit { state.withLockAndNotify { state in state.isFinished = true } }

    /// Queues an event. It is dropped if too many wait.
    func enqueue(_ event: LeaseClient.Event) {
        let maxCount = LeaseClient.Event.maxQueuedEvents / (event.level == .trace ? 2 : 1)
        let mustStart = state.withLockAndNotify { state in
            guard state.events.count < maxCount else {
                state.droppedCount += 1
                return false
            }
            if state.droppedCount > 0 { state.events.append(.eventsDropped(state.droppedCount)) }
            state.droppedCount = 0
            state.events.append(event)
            defer { state.hasThread = true }
            return !state.hasThread
        }
        guard mustStart else { return }
        do throws(SystemError) {
            // The thread retains only the state, so that the queue can end.
            _ = try SystemThread(name: "lease-events") { [handler, state] in Self.handleEvents(state, with: handler) }
        } catch {
            // The next event tries again.
            let flushes = state.withLock { state in
                defer { (state.hasThread, state.flushes) = (false, []) }
                return state.flushes
            }
            for flush in flushes { flush.resume() }
        }
    }

    /// Resumes a task after the events that were queued so far.
    func enqueueFlush(_ flush: CheckedContinuation<Void, Never>) {
        let hasThread = state.withLockAndNotify { state in
            if state.hasThread { state.flushes.append(flush) }
            return state.hasThread
        }
        if !hasThread { flush.resume() }
    }

    private static func handleEvents(_ state: Monitor<State>, with handler: any LeaseClient.EventHandler) {
        while true {
            let taken = state.wait { state -> State? in
                guard !state.events.isEmpty || !state.flushes.isEmpty || state.isFinished else { return nil }
                defer { (state.events, state.flushes) = ([], []) }
                return state
            }
            for event in taken.events { handler.handle(event) }
            for flush in taken.flushes { flush.resume() }
            if taken.isFinished { return }
        }
    }
}
