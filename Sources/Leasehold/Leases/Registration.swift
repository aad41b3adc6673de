internal import LeaseModel
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The registration of a service member, while the body of `register` runs.
///
/// ```swift
/// try await client.register("services/api", value: "10.0.0.1:80 warming".utf8, ttl: .seconds(10)) { member in
///     try await server.warmUp()
///     try await member.update(value: "10.0.0.1:80".utf8)
///     try await server.run()
/// }
/// ```
public final class Registration: Sendable {
    private struct State {
        /// The options of the next registration, with the newest value.
        var options: AcquireOptions
        /// The current registration, or the last one; nil before the first.
        var tenure: SharedTenure?
        /// Counts the changes of the value.
        var revision = 0
        /// The cluster has the value of this revision, or of a later one.
        var confirmedRevision = 0
        var refusal: LeaseholdError?
    }

    private let state: Monitor<State>
    private let client: LeaseClient
    private let timeout: Duration?
    private let firstRegistration = Latch()

    /// The name of the service.
    public let service: String

    init(_ options: AcquireOptions, client: LeaseClient, _ timeout: Duration?) {
        state = Monitor(State(options: options))
        service = options.name
        (self.client, self.timeout) = (client, timeout)
    }

    private var tenure: SharedTenure? { state.withLock { state in state.tenure } }

    /// Why the cluster has refused the first registration, if a retry would not help.
    var refusal: LeaseholdError? { state.withLock { state in state.refusal } }

    /// Whether others can find the member at this moment, as far as this client knows. After a loss it is registered
    /// again.
    public var isRegistered: Bool {
        if case .held = tenure?.status { return true }
        return false
    }

    /// Identifies the registration. It may change after a loss, and is nil before the first registration.
    public var claimID: Lease.ClaimID? { tenure?.claimID }

    /// Waits until the member is registered for the first time. Without an outage, that takes milliseconds.
    /// - Throws: `CancellationError` if the waiting task is cancelled, if the client is drained or stopped first, or if
    ///   the cluster refuses the member permanently. In the last case, `register` throws the reason.
    public func waitUntilRegistered() async throws(CancellationError) {
        guard await firstRegistration.wait() else { throw CancellationError() }
    }

    /// Changes the value that others can read, now and in later registrations.
    ///
    /// If the member is not registered at this moment, the next registration has the new value. Of calls that overlap,
    /// the later one wins.
    /// - Parameters:
    ///   - value: At most 4 KiB.
    ///   - timeout: Limits the whole call. The default is ``LeaseClient/Configuration/requestTimeout``.
    /// - Throws: ``LeaseholdError`` if the value of the current registration may be unchanged. The next one has the new
    ///   value.
    public func update(value: some Sequence<UInt8>, timeout: Duration? = nil) async throws {
        let value = [UInt8](value)
        guard value.count <= Limits.valueBytes else { throw LeaseholdError.refused(.valueTooLong) }
        let tenure = state.withLock { state in
            state.options.value = value
            state.revision += 1
            return state.tenure
        }
        guard let tenure, case .held = tenure.status else { return }
        do throws(LeaseholdError) { try await sendValue(under: tenure, timeout) } catch {
            // The cluster has ended this registration, and the next one has the new value.
            if error.errorClass == .ended { return }
            throw error.forCaller
        }
    }

    /// Sends the newest value.
    ///
    /// The program and the background task of the registration both send the value, and their requests can reach the
    /// client's thread in either order. So each request reads the value on that thread, when it gets its number. A
    /// request with a higher number then never has an older value.
    private func sendValue(under tenure: SharedTenure, _ timeout: Duration?) async throws(LeaseholdError) {
        let revision = state.withLock { state in state.revision }
        let request = CoreRequest.update(tenure, readingValue: { [state] in state.withLock { $0.options.value } })
        try await client.thread.perform(request, timeout: timeout)
        state.withLock { state in state.confirmedRevision = max(state.confirmedRevision, revision) }
    }

    /// Registers the member, and registers it again after every loss. Ends the registration when the task is cancelled
    /// or the client is drained.
    /// - Parameter cancelBody: Called after a permanent ``refusal``.
    func maintain(cancelBody: @Sendable () -> Void) async {
        var pacer = RetryPacer(seed: .random(in: 0...UInt64.max))
        do {
            while let tenure = try await register(&pacer) {
                client.thread.callbackQueue.notify(
                    .registered(
                        name: service, claimID: tenure.claimID, token: tenure.token, remaining: tenure.remaining))
                firstRegistration.open()
                try await synchronizeValue(&pacer)
                guard await tenure.waitForEnd(isInBackground: true) != nil else { break }
                try await client.thread.pause(for: Duration(pacer.nextDelay()))
            }
        } catch {}  // The task was cancelled.
        if refusal != nil { cancelBody() }
        // A body that still waits for its registration must not wait forever.
        firstRegistration.close()
        // A client that is drained releases its registrations itself.
        if let tenure, !tenure.isReleased { await client.releaseAfterBody(tenure, timeout) }
    }

    /// Registers the member, as soon as the cluster can be reached and allows it. Returns nil if the client was drained,
    /// and after a permanent ``refusal``.
    private func register(_ pacer: inout RetryPacer) async throws(CancellationError) -> SharedTenure? {
        while true {
            let (newestOptions, revision) = state.withLock { state in (state.options, state.revision) }
            var options = newestOptions
            // Without a leader, the cluster may still count the old claim as a member. A second claim would count as
            // another member, and the old one as missing later.
            let previous = tenure?.details
            options.previousLease = previous
            do throws(LeaseholdError) {
                let tenure = try await client.acquire(options, timeout)
                pacer.recordSuccess()
                state.withLock { state in
                    state.tenure = tenure
                    if tenure.details.claim != previous?.claim { state.confirmedRevision = revision }
                }
                return tenure
            } catch {
                if error.forCaller is CancellationError { throw CancellationError() }
                if error.isStop { return nil }
                // Only the first registration can fail permanently. Later ones are retried, because an operator may
                // undo the cause.
                if previous == nil, client.thread.endsNewStandby(error) {
                    state.withLock { state in state.refusal = error }
                    return nil
                }
                try await client.thread.pause(after: error, acquiring: options.name, &pacer)
            }
        }
    }

    /// Sends the newest value, if it changed during the registration. A permanently refused value is skipped.
    private func synchronizeValue(_ pacer: inout RetryPacer) async throws(CancellationError) {
        while let tenure, case .held = tenure.status {
            if state.withLock({ state in state.confirmedRevision == state.revision }) { return }
            do throws(LeaseholdError) {
                try await sendValue(under: tenure, timeout)
            } catch {
                if error.forCaller is CancellationError { throw CancellationError() }
                guard error.isTransient else { return }
                try await client.thread.pause(for: Duration(pacer.nextDelay()))
            }
        }
    }
}

/// A gate that is opened or closed once, and the tasks that wait for that.
private final class Latch: Sendable {
    private struct State {
        /// Nil until the gate is opened or closed.
        var isOpen: Bool?
        var waiters: [UInt64: CheckedContinuation<Bool, Never>] = [:]
        var lastID: UInt64 = 0
    }

    private let state = Monitor(State())

    func open() { decide(true) }

    /// Ends all waits without success. Nothing happens if the gate was opened before.
    func close() { decide(false) }

    private func decide(_ isOpen: Bool) {
        let waiters = state.withLock { state in
            if state.isOpen == nil { state.isOpen = isOpen }
            defer { state.waiters = [:] }
            return state.waiters
        }
        for waiter in waiters.values { waiter.resume(returning: isOpen) }
    }

    /// Returns false if the gate is closed, or if the calling task is cancelled.
    func wait() async -> Bool {
        let id = state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isOpen = state.withLock { state -> Bool? in
                    if let isOpen = state.isOpen { return isOpen }
                    if Task.isCancelled { return false }
                    state.waiters[id] = continuation
                    return nil
                }
                if let isOpen { continuation.resume(returning: isOpen) }
            }
        } onCancel: {
            let waiter = state.withLock { state in state.waiters.removeValue(forKey: id) }
            waiter?.resume(returning: false)
        }
    }
}
