internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// A lease that this client was granted: one tenure, from the grant to its end.
///
/// The client renews the lease on a thread of its own until it is released or lost. The properties answer from memory
/// and by the clock: after its deadline a lease is not held, even if no event has reported the loss yet.
///
/// ```swift
/// let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
/// while let batch = next() {
///     try lease.check()                                   // throws LeaseLostError
///     try await database.write(batch, fencedBy: lease.token)   // the database rejects older tokens
/// }
/// try await lease.release()
/// ```
///
/// A process can be paused between a check and the next write. Only the ``token`` protects against that: a resource
/// that rejects tokens lower than the highest one it has seen is safe with any clock.
///
/// Keep a reference while the work runs, and then call ``release(timeout:)``. A lease whose last reference is dropped is
/// renewed until its client is closed, and then expires. It is not released, because the work may still run.
/// ``LeaseClient/Event/dropped(name:token:remaining:)`` reports it.
public class Lease: @unchecked Sendable {
    let tenure: SharedTenure
    /// Nil for a fake lease.
    let thread: ClientThread?
    /// All tenures of a body that has several. They share its progress.
    private let allTenures: [SharedTenure]

    init(_ tenure: SharedTenure, thread: ClientThread?, among allTenures: [SharedTenure] = []) {
        (self.tenure, self.thread, self.allTenures) = (tenure, thread, allTenures)
    }

    deinit { if tenure.use == .unscoped, tenure.isOpen { thread?.enqueue(.leaseDropped(tenure)) } }

    /// A fencing token. Each grant of a lease has a higher token than the one before.
    ///
    /// Send it to the resource with every write. Its text is the decimal number. `Codable` uses that text, as the HTTP
    /// interface does, because many JSON parsers would round such a large number.
    public struct Token: RawRepresentable, Hashable, Comparable, Sendable, LosslessStringConvertible, Codable {
        /// The number.
        public let rawValue: UInt64

        /// Creates a token from its number, as stored by a resource.
        public init(rawValue: UInt64) { self.rawValue = rawValue }

        init(_ token: FencingToken) { rawValue = token.rawValue }

        /// Parses a text such as `173`. Returns nil for any other text, such as a claim ID, a sign or a leading zero.
        public init?(_ description: String) {
            guard let number = UInt64(description), String(number) == description else { return nil }
            rawValue = number
        }

        /// Decodes a string such as `"173"`.
        public init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            guard let token = Token(try container.decode(String.self)) else {
                throw DecodingError.dataCorruptedError(
                    in: container, debugDescription: "a fencing token is a string of decimal digits")
            }
            self = token
        }

        /// Encodes the number as a string.
        public func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            try container.encode(description)
        }

        /// Whether the left token is older. Both must belong to the same lease name.
        public static func < (left: Token, right: Token) -> Bool { left.rawValue < right.rawValue }

        /// The number in decimal.
        public var description: String { String(rawValue) }
    }

    /// Identifies a client's hold on a lease, or its place in the queue. The command line and administrators use it.
    public struct ClaimID: RawRepresentable, Hashable, Sendable, LosslessStringConvertible {
        /// The number.
        public let rawValue: UInt64

        /// Creates an ID from its number.
        public init(rawValue: UInt64) { self.rawValue = rawValue }

        init(_ claim: LeaseholdBase.ClaimID) { rawValue = claim.rawValue }

        /// Parses a text such as `c173`. Returns nil for any other text, such as a fencing token.
        public init?(_ description: String) {
            guard let claim = LeaseholdBase.ClaimID(parsing: description) else { return nil }
            self.init(claim)
        }

        /// A text such as `c173`, as the command line and HTTP show it.
        public var description: String { LeaseholdBase.ClaimID(rawValue).description }
    }

    /// The name of the lease.
    public var name: String { tenure.name }

    /// The fencing token of this tenure. It never changes.
    public var token: Token { tenure.token }

    /// Identifies this hold on the lease, for the command line and administrators.
    public var claimID: ClaimID { tenure.claimID }

    /// Whether the lease is held at this moment. After a loss it is never true again.
    /// - Complexity: One uncontended lock, and one reading of the clock.
    public var isHeld: Bool {
        if case .held = tenure.status { return true }
        return false
    }

    /// How long the lease is held from now on, unless it is renewed. Zero after a loss.
    public var validFor: Duration { isHeld ? tenure.remaining : .zero }

    /// Whether the work should finish: its partition moves, the client closes, or the call was cancelled. Any end of
    /// the lease sets this too.
    ///
    /// An orderly stop also cancels the task of the body, unless the call has a `grace`. See <doc:StoppingWork>.
    public var isStopping: Bool {
        thread?.environment?.recordPoll()
        return tenure.isStopping
    }

    /// Waits until ``isStopping`` is true.
    /// - Throws: `CancellationError` if the waiting task is cancelled before.
    public func waitUntilStopping() async throws(CancellationError) {
        guard await tenure.waitForStop() else { throw CancellationError() }
    }

    /// Sleeps until the time has passed, or the work is asked to stop. Use it between two polls, so that an idle worker
    /// hands its lease over at once.
    ///
    /// ```swift
    /// while !lease.isStopping {
    ///     try lease.check()
    ///     try await lease.sleep(for: .seconds(60))
    /// }
    /// ```
    /// During the grace of an orderly stop, every call returns at once. So the loop must read ``isStopping``.
    ///
    /// Sleeping is no progress: a `progressTimeout` must be longer than the sleep. In tests, the sleep follows the clock of
    /// an `InMemoryCluster`. With a `FakeLease`, it takes real time.
    /// - Throws: ``LeaseLostError`` whenever ``check()`` would throw it. `CancellationError` if the task is cancelled,
    ///   which includes a stop without a grace.
    public func sleep(for duration: Duration) async throws {
        await withTaskGroup { [tenure] group in
            group.addTask { await tenure.sleep(for: duration) }
            group.addTask { _ = await tenure.waitForStop() }
            await group.next()
            group.cancelAll()
        }
        if let loss = tenure.loss { throw loss }
        // The stop signal can wake this task before the cancellation has reached it.
        let isWorkCancelled = tenure.withValidity { validity, _ in validity.isWorkCancelled }
        if Task.isCancelled || isWorkCancelled { throw CancellationError() }
    }

    /// Why an administrator is ending the lease; nil if no one is.
    ///
    /// The lease is still held for the time in ``validFor``, and ``isStopping`` is true. A body is cancelled at once, so
    /// that it can stop cleanly. If the administrator has given a grace, the body first gets its own `grace`, and renewals
    /// extend ``validFor`` up to the end of the administrator's grace.
    ///
    /// ```swift
    /// if let reason = lease.pendingEndReason { print("stopping: \(reason)") }   // revoked by ann: host maintenance
    /// ```
    public var pendingEndReason: TenureEndReason? { tenure.pendingEndReason }

    /// Throws if the lease is not held. Call it before each side effect, and at least once in each
    /// `progressTimeout`.
    ///
    /// The call uses no network, and is cheap enough for an inner loop.
    public func check() throws(LeaseLostError) {
        if case .ended(let reason) = recordProgress() { throw tenure.lostError(reason) }
    }

    /// Returns the status of this lease, and restarts the progress timeout of the work if the lease is usable.
    func recordProgress() -> SharedTenure.Status {
        let (status, mustReport) = tenure.recordCheck()
        if mustReport { thread?.enqueue(.workDeadlineChanged(tenure)) }
        guard case .held = status else { return status }
        for other in allTenures where other.recordCheck().mustReport { thread?.enqueue(.workDeadlineChanged(other)) }
        return status
    }

    /// Waits until the lease is lost or released, and returns the reason. All callers get the same one.
    ///
    /// ```swift
    /// let loss = try await lease.waitUntilLost()
    /// print(loss.reason)   // for example .expiredLocally, .revoked(by: "ann", …) or .released
    /// ```
    /// - Throws: `CancellationError` if the waiting task is cancelled.
    public func waitUntilLost() async throws(CancellationError) -> LeaseLostError {
        guard let reason = await tenure.waitForEnd() else { throw CancellationError() }
        return tenure.lostError(reason)
    }

    /// Changes the value that others can read. The token and the deadline stay the same.
    ///
    /// Of calls that overlap, the later one wins.
    /// - Parameters:
    ///   - value: At most 4 KiB, for example an address or the progress.
    ///   - timeout: Limits the whole call. The default is ``LeaseClient/Configuration/requestTimeout``.
    /// - Throws: ``LeaseLostError`` if the lease is lost before or during the call. The value may have changed
    ///   nevertheless. Otherwise ``LeaseholdError``.
    public func update(value: some Sequence<UInt8>, timeout: Duration? = nil) async throws {
        if let loss = tenure.loss { throw loss }
        guard let thread else { return }
        let call = TypedCall(CoreRequest.update(tenure, [UInt8](value)), timeout: timeout)
        try await thread.perform(call, whileUsable: tenure) { thread.enqueue(.abandon(call)) }
    }

    /// Releases the lease, so that others need not wait until it expires. Any task may call this, also repeatedly.
    ///
    /// From the moment of the call, the lease is not held here, whatever the result is. An error only means that others
    /// may have to wait until the lease expires. If the task is cancelled, the call returns, and the release continues.
    /// A body that runs under the lease is cancelled first.
    /// - Returns: Why the tenure ended: `.released`, or an earlier reason.
    @discardableResult
    public func release(timeout: Duration? = nil) async throws -> TenureEndReason {
        _ = tenure.withValidity { validity, now in validity.resign(.released, now: now) }
        let work = tenure.work
        work?.cancel()
        guard let thread else { return tenure.release() ? .released : tenure.endReason ?? .released }
        let release: @Sendable () async throws -> TenureEndReason = { [tenure] in
            await tenure.waitForTransfer()
            do throws(LeaseholdError) { return try await thread.release(tenure, timeout: timeout) } catch {
                throw error.forCaller
            }
        }
        // The caller may be the body that was just cancelled.
        return try await work == nil ? release() : Task { try await release() }.value
    }
}

extension Lease: CustomStringConvertible {
    /// The name and the token.
    public var description: String { "lease '\(name)' with token \(token)" }
}

extension CoreRequest<Void> {
    static func update(_ tenure: SharedTenure, _ value: [UInt8]) -> Self { update(tenure, readingValue: { value }) }

    /// - Parameter readValue: Runs on the client's thread, when the request gets its number.
    static func update(_ tenure: SharedTenure, readingValue readValue: @escaping @Sendable () -> [UInt8]) -> Self {
        let claim = ClaimReference(id: tenure.details.claim, name: tenure.name)
        return Self(.update) { core, timeout, now throws(SubmissionError) in
            try core.submit(.update(Update(claim: claim, value: readValue())), timeout: timeout, now: now)
        } answer: {
            if case .outcome(.updated) = $0 { () } else { nil }
        }
    }
}

/// Its answer is why the tenure has ended.
struct ReleaseRequest: CallRequest {
    let tenure: SharedTenure

    var traits: CallTraits {
        CallTraits(
            event: .release, queue: .releases, continuesWhenAbandoned: true, outlastsClose: true,
            succeededJob: tenure.recordsSuccess ? tenure : nil)
    }

    func prepare(in engine: inout ClientEngine, now: MonotonicTime) -> TenureEndReason? {
        engine.endIfLost(tenure, now)
    }

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try engine.tenures.release(tenure, timeout: timeout, &engine.loop.cores[0], now: now)
    }

    func convert(_ answer: RequestAnswer, of _: Call, in _: inout ClientEngine) throws(LeaseholdError)
        -> TenureEndReason
    {
        switch answer {
        // A release succeeds if the claim has already ended.
        case .outcome(.released(_, let reason)), .outcome(.refused(.ended(let reason, _))): TenureEndReason(reason)
        default: throw LeaseholdError(unexpected: answer)
        }
    }
}

extension LeaseClient.Event.Request {
    /// A lease was released.
    public static let release = Self("release")
    /// The value of a lease was changed.
    public static let update = Self("update")
}
