public import Leasehold
internal import LeaseholdBase
internal import LeaseholdSystem

/// A cluster in memory, for tests. The test controls its time.
///
/// The cluster runs the state machine of a real one, and its clients are real too: the test runs the production code.
/// Each object is a separate cluster, so that tests can run in parallel.
///
/// ```swift
/// let cluster = InMemoryCluster()
/// let client = cluster.client()
/// let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
///
/// cluster.isolate(client)
/// await cluster.advance(by: .seconds(16))
/// print(lease.isHeld)   // false
/// ```
/// The time stands still between calls of ``advance(by:)``. A call that waits, for example for a lease that another
/// client holds, returns only when the test advances the time far enough.
///
/// To inject a fault, call ``changeLeader(electionTime:)``, ``beginOutage()``, ``isolate(_:)``,
/// ``loseNextReply(to:thenIsolateFor:)`` or ``delayReplies(to:by:)``.
///
/// If a test forgets to advance the time, the cluster advances it, so that the test does not hang. This happens
///
/// - after one second if the test only waits for a client,
/// - after three seconds if it polls a lease or the cluster,
/// - after five seconds if it does neither, and
/// - after one minute if its calls keep changing the cluster.
public final class InMemoryCluster: Sendable {
    let state: Monitor<InMemoryClusterState>
    private let startsWatchdog: Bool

    /// Creates a cluster without leases.
    public convenience init() { self.init(startsWatchdog: true) }

    /// Creates a cluster. Without the watchdog's thread, the caller runs the checks with ``lookForPolling()``.
    init(startsWatchdog: Bool) {
        self.startsWatchdog = startsWatchdog
        do { state = Monitor(try InMemoryClusterState()) } catch {
            preconditionFailure("an empty directory in memory is valid: \(error)")
        }
    }

    /// Creates a client of this cluster.
    /// - Parameters:
    ///   - holder: The label of the client.
    ///   - eventHandlers: Receive the events of the client.
    public func client(
        holder: String = "test", eventHandlers: [any LeaseClient.EventHandler] = []
    ) -> LeaseClient {
        client(eventHandlers: eventHandlers) { configuration in configuration.holder = holder }
    }

    /// Creates a client with a changed configuration.
    func client(
        eventHandlers: [any LeaseClient.EventHandler] = [], configure: (inout LeaseClient.Configuration) -> Void
    ) -> LeaseClient {
        var configuration = LeaseClient.Configuration(endpoints: [InMemoryClusterState.address])
        configure(&configuration)
        let environment = InMemoryEnvironment(state: state, client: state.withLock { $0.addClient() })
        if startsWatchdog { StuckTestWatchdog.start(for: state) }
        return LeaseClient(configuration: configuration, eventHandlers: eventHandlers, in: environment)
    }

    /// A clock that follows ``advance(by:)``. Pass it to the code under test in place of `ContinuousClock`.
    public var clock: Clock {
        if startsWatchdog { StuckTestWatchdog.start(for: state) }
        return Clock(state: state)
    }

    /// Sets the date and the time of day in UTC, which decide the occurrences of jobs.
    ///
    /// A new cluster starts in the first seconds of 2026-01-01, and its date follows ``advance(by:)``. Setting the date
    /// lets no time pass, so no lease expires and no sleep ends.
    /// - Precondition: The date and the time exist, and the year is from 1970 to 2200.
    public func setDate(year: Int, month: Int, day: Int, hour: Int = 0, minute: Int = 0) {
        precondition((1970...2200).contains(year), "the year must be from 1970 to 2200")
        precondition((0..<24).contains(hour) && (0..<60).contains(minute), "the time must be from 00:00 to 23:59")
        let unixDay = CalendarTime.unixDay(year: year, month: month, day: day)
        let normalized = CalendarTime(unixDay: unixDay)
        precondition(normalized.month == month && normalized.day == day, "the date must exist in the calendar")
        let minutes = (unixDay * 24 + hour) * 60 + minute
        state.withLock { $0.date = WallTime.zero + .seconds(Int64(minutes) * 60) }
    }

    /// The time on the cluster's clock.
    var now: Duration { .nanoseconds(state.withLock { $0.now.rawValue }) }

    /// Runs one check of the watchdog, when all clients are idle. Returns whether it would advance the time.
    func lookForPolling() -> Bool {
        state.wait { state in state.isIdle ? StuckTestWatchdog.lookForPolling(&state) : nil }
    }

    /// Advances the time of the cluster and all clients. When this returns, everything that was due has happened:
    /// renewals, expirations, and grants to waiting clients.
    ///
    /// The tasks of the test may still be running.
    public func advance(by time: Duration) async { _ = await advance(by: time, stopsAtEvent: false) }

    /// Runs a body on the caller's actor, and keeps advancing the time until the body returns. The body then need not
    /// wait for timeouts, retries and sleeps on ``clock``.
    ///
    /// A long wait costs about as much as ``advance(by:)`` for the same time: up to a second of real time for 15 minutes
    /// in a debug build, and more with many leases.
    ///
    /// The time also advances while the body computes, so the total differs between runs. Use ``advance(by:)`` to
    /// test what holds at an exact time.
    public func withAdvancingTime<Result>(
        _ body: nonisolated(nonsending) () async throws -> Result
    ) async rethrows -> Result {
        // This child task is cancelled and awaited when the body has ended.
        async let _: Void = advanceUntilCancelled()
        return try await body()
    }

    /// Each step starts a thread, and lets the tasks of the test run. So the steps are short while the test is busy, and
    /// grow while it only waits.
    @concurrent private func advanceUntilCancelled() async {
        let stepRange = Duration.milliseconds(100)...(.seconds(60))
        var step = stepRange.lowerBound
        while !Task.isCancelled {
            let hasOnlyWaited = await advance(by: step, stopsAtEvent: true)
            step = hasOnlyWaited ? min(step * 2, stepRange.upperBound) : stepRange.lowerBound
        }
    }

    /// Returns whether a task of the test has waited all the time, and nothing has happened to the test.
    /// - Parameter stopsAtEvent: Whether to return as soon as something happens to the test.
    private func advance(by time: Duration, stopsAtEvent: Bool) async -> Bool {
        let (seconds, attoseconds) = time.components
        let time: Nanoseconds = .seconds(seconds) + Nanoseconds(attoseconds / 1_000_000_000)
        return await withCheckedContinuation { continuation in
            let work: @Sendable () -> Void = {
                continuation.resume(returning: self.advanceOnThisThread(by: time, stopsAtEvent: stopsAtEvent))
            }
            // This blocks until all clients are idle, and must not block a thread of the pool.
            do throws(SystemError) { _ = try SystemThread(name: "lease-test-clock", work) } catch { work() }
        }
    }

    private func advanceOnThisThread(by time: Nanoseconds, stopsAtEvent: Bool) -> Bool {
        let (end, eventsBefore) = state.withLock { state in
            state.addAdvancingTasks(1)
            return (state.now + max(.zero, time), state.events)
        }
        var isOver = false
        while !isOver {
            isOver = state.wait { state -> Bool? in
                guard state.isIdle else { return nil }
                return (stopsAtEvent && state.events != eventsBefore) || !state.step(upTo: end)
            }
            state.wakeSleepingTasks()
        }
        return state.wait { state -> Bool? in
            guard state.isIdle else { return nil }
            defer { state.addAdvancingTasks(-1) }
            return state.isAwaited && state.events == eventsBefore
        }
    }

    /// Isolates a client from the cluster. All messages are lost, and neither side gets an error.
    public func isolate(_ client: LeaseClient) {
        guard let environment = client.environment as? InMemoryEnvironment else { return }
        state.withLockAndNotify { $0.isolate(environment.client) }
    }

    /// Connects an isolated client to the cluster again.
    public func reconnect(_ client: LeaseClient) {
        guard let environment = client.environment as? InMemoryEnvironment else { return }
        state.withLockAndNotify { $0.reconnect(environment.client) }
    }

    /// Replaces the leader. All connections close, and the cluster is unavailable until the test has advanced the time
    /// by `electionTime`. Leases, queues and records survive, as in any outage: see ``beginOutage()``.
    public func changeLeader(electionTime: Duration = .seconds(1)) {
        state.withLockAndNotify { $0.beginOutage(until: $0.now + Nanoseconds(electionTime)) }
    }

    /// Makes the cluster unavailable until ``endOutage()``. All connections close, and new connections fail.
    ///
    /// As on a real cluster without a leader, the log clock stands still, so the cluster expires no lease. The clocks
    /// of the clients keep running, so a holder loses its lease if the outage lasts beyond the lease's deadline.
    public func beginOutage() { state.withLockAndNotify { $0.beginOutage(until: .never) } }

    /// Makes the cluster available again. Clients reconnect after their backoff, when the test advances the time.
    public func endOutage() { state.withLockAndNotify { $0.endOutage() } }

    /// Lets the cluster execute the next write of a client, but drops the reply and closes the connection.
    ///
    /// A write is a request that changes the cluster, such as an acquire, a release or a save. Renewals do not count.
    /// - Parameters:
    ///   - client: The client that misses the reply.
    ///   - time: How long the client stays isolated after the write. If the call's timeout is longer, the client
    ///     retries and gets the original result. Otherwise the call throws `.unknown`.
    public func loseNextReply(to client: LeaseClient, thenIsolateFor time: Duration = .zero) {
        guard let environment = client.environment as? InMemoryEnvironment else { return }
        state.withLockAndNotify { $0.loseNextReply(to: environment.client, thenIsolateFor: Nanoseconds(time)) }
    }

    /// Delays everything that the cluster sends to a client. The client's requests still take effect at once.
    ///
    /// The delay also applies to replies in flight, and zero ends the fault. As on a real network, a client closes a
    /// connection that stays silent for too long.
    public func delayReplies(to client: LeaseClient, by delay: Duration) {
        guard let environment = client.environment as? InMemoryEnvironment else { return }
        state.withLockAndNotify { $0.delayReplies(to: environment.client, by: Nanoseconds(delay)) }
    }

    /// Revokes a lease immediately, as an administrator can. Others can get it at once. Its holder learns of the loss
    /// with the next renewal, when the test has advanced the time.
    /// - Throws: `.refused(.ended)` if the tenure has already ended; `.notDone` during an outage.
    public func revoke(_ lease: Lease) async throws {
        let client = client(holder: "test")
        let result: Result<Duration, any Error>
        do {
            let administrator = client.administrator(named: "test")
            result = .success(try await administrator.revoke(lease.name, claim: lease.claimID, immediately: true))
        } catch { result = .failure(error) }
        await client.close()
        _ = try result.get()
    }
}

/// The clock and the network of one client.
private final class InMemoryEnvironment: ClientEnvironment {
    let state: Monitor<InMemoryClusterState>
    let client: Int

    init(state: Monitor<InMemoryClusterState>, client: Int) {
        self.state = state
        self.client = client
    }

    var now: MonotonicTime { state.withLock { $0.now } }
    var date: WallTime { state.withLock { $0.date } }
    func attach(_ wakeUp: WakeUp) { state.withLockAndNotify { $0.attach(client, wakeUp) } }
    func dial(_ address: String) -> ConnectionID? {
        address == InMemoryClusterState.address ? state.withLockAndNotify { $0.dial(client) } : nil
    }
    func send(_ bytes: RawSpan, over connection: ConnectionID) {
        var copy: [UInt8] = []
        copy.append(bytes: bytes)
        state.withLockAndNotify { [copy] state in state.send(copy, over: connection, of: client) }
    }
    func close(_ connection: ConnectionID) { state.withLockAndNotify { $0.close(connection, of: client) } }
    func takeEvents(waitingUntil time: MonotonicTime) -> [EnvironmentEvent] {
        state.withLockAndNotify { $0.takeEvents(of: client, waitingUntil: time) }
    }
    func beginWait() { state.withLock { $0.addWaitingTasks(1) } }
    func endWait() { state.withLock { $0.addWaitingTasks(-1) } }
    func recordPoll() { state.withLock { $0.recordPoll() } }
    func recordProgress() { state.withLock { $0.recordProgress() } }
    func recordInterruption() { state.withLock { $0.recordActivity() } }
    func sleep(for duration: Duration) async { try? await InMemoryCluster.Clock(state: state).sleep(for: duration) }
    func detach() { state.withLockAndNotify { $0.detach(client) } }
}
