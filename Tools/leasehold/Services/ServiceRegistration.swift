internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem

/// `leasehold service register`: keeps a member registered until the command is stopped, then releases the
/// registration.
///
/// If the first registration fails, the command fails. After that it retries every transient error.
struct ServiceRegistration: ~Copyable {
    private let request: Acquire
    private var session: ClientSession
    private let signals: TerminationSignals
    private var lines: LineStreamWriter
    /// The registration that was lost last. The cluster may still have it, and it can then be resumed.
    private var previous: HeldLease?

    init(_ request: Acquire, _ arguments: Arguments, _ format: OutputFormat) throws(CommandError) {
        var session = try ClientSession(arguments)
        let signals = try TerminationSignals()
        try signals.wake(&session)
        self.request = request
        self.session = session
        self.signals = signals
        lines = LineStreamWriter(format, limit: nil)
    }

    /// Returns when the command is stopped.
    mutating func run() throws(CommandError) {
        var pacer = RetryPacer(seed: session.loop.cores[session.coreIndex].instance.rawValue)
        var isFirst = true
        while !signals.hasReceived {
            do throws(CommandError) {
                guard let (lease, facts) = try register() else { continue }
                isFirst = false
                pacer.recordSuccess()
                report(facts)
                let loss = try waitForLoss(lease)
                guard let loss else { return release(facts) }
                previous = facts
                Runner.warn("the registration of \(printable(request.name)) was lost (\(loss.code)); registering again")
            } catch {
                guard !isFirst, error.code.isTransient else { throw error }
                Runner.warn("\(printable(error.message)); retrying")
            }
            try pause(until: SystemClocks.monotonic + pacer.nextDelay())
        }
        // The cluster may still have the last registration.
        if let previous { release(previous) }
    }

    /// Requests the registration; nil if the command was stopped meanwhile.
    private mutating func register() throws(CommandError) -> (LeaseHandle, HeldLease)? {
        session.resetDeadline()
        let (request, previous, timeout, signals) = (request, previous, session.remaining, signals)
        let result = try session.submitAndWait(isCancelled: { () throws(CommandError) in try signals.poll() }) {
            (core, now) throws(SubmissionError) in
            try core.acquire(request, isManaged: true, resuming: previous, timeout: timeout, now: now)
        }
        switch result {
        case .notDone(let reason):
            if signals.hasReceived { return nil }
            throw session.notDoneError(reason)
        case .unknown:
            let failure = session.unknownAcquireError(request.name)
            if signals.hasReceived { return nil }
            throw failure
        case .done(.acquired(let acquired)):
            switch AcquireOutcome(acquired, in: session.loop.cores[session.coreIndex]) {
            case .held(let handle, let lease): return (handle, lease)
            case .ended: throw CommandError.ended(.expired)
            case .unknown: throw CommandError(.claimUnknown)
            case .waiting: throw CommandError(.notSupported)
            }
        case .done(let answer): throw ClientSession.unexpectedAnswerError(answer)
        }
    }

    private mutating func report(_ lease: HeldLease) {
        let tenure = HeldLeaseReport(
            name: lease.name, claim: lease.claim, token: lease.token, holder: request.holder, ttl: lease.ttl,
            validFor: lease.heldUntil - SystemClocks.monotonic)
        lines.append(RegistrationReport(tenure: tenure))
        // A closed pipe or a full disk does not end the registration.
        _ = try? lines.flush()
    }

    /// Keeps the registration. Returns why it was lost, or nil if the command was stopped.
    private mutating func waitForLoss(_ lease: LeaseHandle) throws(CommandError) -> LossReason? {
        while true {
            try turn(until: .never)
            for event in session.loop.coreEvents {
                if case .leaseChanged(lease, .lost(let reason)) = event.effect { return reason }
            }
            if try signals.poll() { return nil }
        }
    }

    private mutating func pause(until end: MonotonicTime) throws(CommandError) {
        while !signals.hasReceived, SystemClocks.monotonic < end {
            try turn(until: end)
            _ = try signals.poll()
        }
    }

    private mutating func turn(until end: MonotonicTime) throws(CommandError) {
        do throws(SystemError) { try session.loop.runTurn(until: end) } catch {
            throw CommandError(error)
        }
    }

    /// Releases the registration. Another signal ends the attempt.
    private mutating func release(_ lease: HeldLease) {
        session.resetDeadline()
        let (timeout, signals) = (min(session.remaining, lease.ttl), signals)
        let result = try? session.submitAndWait(isCancelled: { () throws(CommandError) in try signals.poll() }) {
            (core, now) throws(SubmissionError) in
            try core.release(ClaimReference(id: lease.claim, name: lease.name), timeout: timeout, now: now)
        }
        if ReleaseFailure(result ?? .unknown) != nil {
            Runner.warn("\(printable(lease.name)) could not be released; the member is listed until its TTL has passed")
        }
    }
}

/// A registration as `service register` writes it.
package struct RegistrationReport: LineReport, Sendable {
    let tenure: HeldLeaseReport

    /// The text form.
    package var line: String { "registered under \(tenure.name) as claim \(tenure.claim)" }

    /// The JSON form, as of `acquire`.
    package var json: JSON { tenure.json }
}
