internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem

/// `leasehold service register`: runs `LeaseClient.register` until the command is stopped, and prints its events.
///
/// The command fails if it reaches no cluster at its start, or if `register` fails.
final class ServiceRegistration: LeaseClient.EventHandler {
    private struct State {
        var wasRegistered = false
        var isStopping = false
        /// The registration ran out without an answer from the cluster, which may still list it.
        var hasExpiredLocally = false
        var failure: CommandError?
        /// The client has ended, and all its events are printed.
        var isDone = false
    }

    private let request: Acquire
    private let format: OutputFormat
    private let state = Monitor(State())
    /// Tells the main thread that the state has changed.
    private let wakeUp: WakeUp

    init(_ request: Acquire, _ format: OutputFormat) throws(CommandError) {
        if let refusal = ClientCore.refusal(of: request) { throw CommandError(refusal) }
        (self.request, self.format) = (request, format)
        do throws(SystemError) { wakeUp = try WakeUp() } catch { throw CommandError(error) }
    }

    /// Returns when a signal has stopped the command, and the registration is released.
    func run(_ arguments: Arguments) throws(CommandError) {
        let session = try ClientSession(arguments)
        let signals = try TerminationSignals()
        var configuration = LeaseClient.Configuration(session.endpoints, timeout: try arguments.timeout())
        configuration.holder = request.holder
        try checkConnection(session, signals)
        if signals.hasReceived { return }
        let client: LeaseClient
        do { client = try LeaseClient(configuration: configuration, eventHandlers: [self]) } catch {
            throw CommandError(.usage, error.description)
        }
        let registration = Task { await register(with: client) }
        Task {
            await registration.value
            await client.close()
            await client.flushEvents()
            state.withLock { $0.isDone = true }
            wakeUp.signal()
        }
        while !state.withLock({ $0.isDone }) {
            let wasSignalled = signals.hasReceived
            try signals.wait(or: wakeUp)
            // A second signal ends the wait for the release.
            if try signals.poll(), wasSignalled { return warnOfFailedRelease() }
            guard signals.hasReceived || state.withLock({ $0.failure != nil }) else { continue }
            state.withLock { $0.isStopping = true }
            registration.cancel()
        }
        if let failure = state.withLock({ $0.failure }) { throw failure }
        if state.withLock({ $0.hasExpiredLocally }) { warnOfFailedRelease() }
    }

    /// Reads the service once, so that a wrong address ends this command like all others. The SDK would keep trying.
    private func checkConnection(_ session: consuming ClientSession, _ signals: TerminationSignals) throws(CommandError)
    {
        try signals.wake(&session)
        let result = try session.submitAndWait(isCancelled: { () throws(CommandError) in try signals.poll() }) {
            [name = request.name] (core, now) throws(SubmissionError) in try core.get(name: name, now: now)
        }
        // The registration reports which right is missing.
        if case .notDone(.declined) = result { return }
        if case .notDone(let reason) = result, !signals.hasReceived { throw CommandError(reason) }
    }

    private func register(with client: LeaseClient) async {
        do {
            try await client.register(
                request.name, value: request.value, ttl: Duration(request.ttl),
                replacementTimeout: Duration(request.lockDelay)
            ) { _ in
                while true { try await Task.sleep(for: .seconds(86_400)) }
            }
        } catch {
            if let error = error as? LeaseholdError { fail(CommandError(error)) }
        }
    }

    func handle(_ event: LeaseClient.Event) {
        let (wasRegistered, isEnding) = state.withLock { ($0.wasRegistered, $0.isStopping || $0.failure != nil) }
        switch event {
        case .registered(let name, let claim, let token, let remaining) where !isEnding:
            state.withLock { ($0.wasRegistered, $0.hasExpiredLocally) = (true, false) }
            let tenure = HeldLeaseReport(
                name: name, claim: ClaimID(claim.rawValue), token: FencingToken(token.rawValue), holder: request.holder,
                ttl: request.ttl, validFor: Nanoseconds(remaining))
            var lines = LineStreamWriter(format, limit: nil)
            lines.append(RegistrationReport(tenure: tenure))
            // A closed pipe or a full disk does not end the registration.
            _ = try? lines.flush()
        case .lost(let loss) where wasRegistered && !isEnding:
            state.withLock { $0.hasExpiredLocally = loss.reason == .expiredLocally }
            let cause = "(\(loss.reason.code))" + (loss.lastAttempt.map { ": \($0)" } ?? "")
            Runner.warn("the registration of \(printable(loss.name)) was lost \(cause); registering again")
        // The client first asks for the lost claim. That it has ended is no news after the warning above.
        case .acquireFailed(_, .refused(.ended), _) where wasRegistered: break
        case .acquireFailed(_, let error, _) where !isEnding:
            Runner.warn("\(printable(CommandError(error).message)); retrying")
        case .identityExpires(let warning), .fileUnusable(let warning): Runner.warn(warning)
        case .releaseFailed where wasRegistered && isEnding: warnOfFailedRelease()
        default: break
        }
    }

    private func fail(_ failure: CommandError) {
        state.withLock { $0.failure = $0.failure ?? failure }
        wakeUp.signal()
    }

    private func warnOfFailedRelease() {
        Runner.warn("\(printable(request.name)) could not be released; the member is listed until its TTL has passed")
    }
}

/// A registration as `service register` writes it.
package struct RegistrationReport: LineReport, Sendable {
    let tenure: HeldLeaseReport

    package var line: String { "registered under \(tenure.name) as claim \(tenure.claim)" }

    /// The same keys as for `renew`.
    package var json: JSON { tenure.json }
}
