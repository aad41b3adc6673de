internal import CLeaseholdSystem
package import LeaseholdBase

/// Runs the steps of TLS handshakes for all loops of a server, in the order that a ``HandshakeScheduler`` decides.
///
/// A step takes up to a few milliseconds, and anybody can ask for one. On the thread of a loop, steps would delay
/// heartbeats and renewals. The loops still read and write the sockets.
package final class HandshakeThread: Sendable {
    /// The thread of this process. It starts with the first listener that uses TLS.
    package static let shared = HandshakeThread(processors: CurrentProcess.processorQuota())

    /// One step. Its session belongs to the thread until the step is in the inbox.
    struct Step: @unchecked Sendable {
        let connection: ConnectionID
        let descriptor: Int32
        let session: TLSSession
        let source: HandshakeSource
        /// Nil if the other side had closed the connection, and nothing was done.
        var outcome: TLSSession.Handshake?
        var cost = Nanoseconds.zero
    }

    /// The finished steps of one loop.
    final class Inbox: Sendable {
        let wakeUp: WakeUp
        fileprivate let steps = Monitor<[Step]>([])

        init() throws(SystemError) { wakeUp = try WakeUp() }

        func takeAll() -> [Step] {
            wakeUp.clear()
            return steps.withLock { exchange(&$0, with: []) }
        }
    }

    private struct Job: Sendable {
        var step: Step
        let inbox: Inbox
    }

    private struct State: Sendable {
        var scheduler: HandshakeScheduler
        var jobs: [HandshakeScheduler.Ticket: Job] = [:]
        var lastTicket: HandshakeScheduler.Ticket = 0
        var nextReport = MonotonicTime.zero
        var isStarted = false
        var isStopping = false
        var stepCount = 0
        var failureCount = 0
        var usedTime = Nanoseconds.zero
        var pausedTime = Nanoseconds.zero
    }

    private enum Work {
        case run(Job, isAbandoned: Bool)
        case pause(Nanoseconds)
        case stop
    }

    /// New steps do not end a pause, because a flood would keep the thread busy with decisions. So pauses are short.
    package static var maxPause: Nanoseconds { .milliseconds(5) }

    private let state: Monitor<State>

    init(processors: Double) {
        state = Monitor(State(scheduler: HandshakeScheduler(processors: processors, now: SystemClocks.monotonic)))
    }

    deinit { state.withLockAndNotify { $0.isStopping = true } }

    func start() throws(SystemError) {
        guard !state.withLock({ exchange(&$0.isStarted, with: true) }) else { return }
        do { _ = try SystemThread(name: "lease-tls") { [state] in Self.run(state) } } catch {
            state.withLock { $0.isStarted = false }
            throw error
        }
    }

    /// Queues a step. Its descriptor must stay open until the step is in the inbox or cancelled.
    func submit(_ step: Step, hasBegun: Bool, to inbox: Inbox) -> HandshakeScheduler.Ticket {
        state.withLockAndNotify { state in
            state.lastTicket += 1
            state.jobs[state.lastTicket] = Job(step: step, inbox: inbox)
            state.scheduler.add(state.lastTicket, from: step.source, hasBegun: hasBegun)
            return state.lastTicket
        }
    }

    /// Removes a step. If it is running, it still reaches the inbox.
    func cancel(_ ticket: HandshakeScheduler.Ticket) {
        // The session is freed outside of the lock.
        _ = state.withLock { state -> Job? in
            let job = state.jobs.removeValue(forKey: ticket)
            if let job { state.scheduler.remove(ticket, from: job.step.source) }
            return job
        }
    }

    /// Records that a handshake with steps of this cost has identified nobody.
    func recordFailure(costing cost: Nanoseconds, of source: HandshakeSource) {
        state.withLock { state in
            state.failureCount += 1
            state.scheduler.recordFailure(costing: cost, of: source)
        }
    }

    /// The source with the most usage that had to wait for the budget since the last report. Several loops ask, so the
    /// thread limits the rate of reports.
    func takeThrottledSource(now: MonotonicTime) -> NetworkSource? {
        state.withLock { state in
            guard now >= state.nextReport, let source = state.scheduler.throttled.take() else { return nil }
            state.nextReport = now + ConnectionLoop.noticeInterval
            return source.address
        }
    }

    /// The number of steps that were performed.
    var stepCount: Int { state.withLock { $0.stepCount } }

    package func writeMetrics(to page: inout MetricsPage) {
        let (waiting, steps, failures, used, paused) = state.withLock {
            ($0.jobs.count, $0.stepCount, $0.failureCount, $0.usedTime, $0.pausedTime)
        }
        page.addGauge("leasehold_tls_handshakes_waiting", "TLS handshakes that wait for their turn.", waiting)
        page.addCounter("leasehold_tls_handshake_steps_total", "Steps of TLS handshakes.", steps)
        page.addCounter("leasehold_tls_handshake_failures_total", "TLS handshakes that identified nobody.", failures)
        page.addCounter(
            "leasehold_tls_handshake_cpu_seconds_total", "Processor time of TLS handshakes.",
            Double(used.rawValue) / 1e9)
        page.addCounter(
            "leasehold_tls_handshake_paused_seconds_total", "Time in which TLS handshakes waited for their budget.",
            Double(paused.rawValue) / 1e9)
    }

    // MARK: The thread

    private static func run(_ state: Monitor<State>) {
        var chargedUntil = SystemClocks.threadTime
        while true {
            switch state.wait(until: nextWork) {
            case .stop: return
            case .pause(let delay): SystemClocks.sleep(delay)
            case .run(var job, let isAbandoned):
                if !isAbandoned { job.step.outcome = job.step.session.continueHandshake() }
                // Reading the chain takes time too.
                if job.step.outcome == .done, job.step.source.port >= 0 { _ = job.step.session.clientIdentity }
                // The decision takes time too, even for an abandoned step. So the budget limits the whole thread.
                let time = SystemClocks.threadTime
                job.step.cost = time - exchange(&chargedUntil, with: time)
                state.withLock { [step = job.step] state in
                    state.scheduler.charge(step.cost, to: step.source, now: SystemClocks.monotonic)
                    state.usedTime = state.usedTime + step.cost
                    if !isAbandoned { state.stepCount += 1 }
                }
                deliver(job)
            }
        }
    }

    private static func nextWork(_ state: inout State) -> Work? {
        while !state.isStopping {
            switch state.scheduler.next(now: SystemClocks.monotonic, processTime: SystemClocks.processTime) {
            case .idle: return nil
            case .wait(let delay):
                state.pausedTime = state.pausedTime + min(delay, maxPause)
                return .pause(min(delay, maxPause))
            case .run(let ticket):
                guard let job = state.jobs.removeValue(forKey: ticket) else { continue }
                // Clients give up after a second. If the thread still worked for them, it would never catch up with
                // those that wait. The lock keeps the loop from closing the descriptor.
                let isAccepted = job.step.source.port >= 0
                return .run(job, isAbandoned: isAccepted && leasehold_is_closed_by_peer(job.step.descriptor) != 0)
            }
        }
        return .stop
    }

    private static func deliver(_ job: Job) {
        job.inbox.steps.withLock { $0.append(job.step) }
        job.inbox.wakeUp.signal()
    }
}
