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
/// If a test forgets to advance the time, the cluster advances it, so that the test does not hang. This happens
///
/// - after one second if the test only waits for a client,
/// - after three seconds if it polls a lease or the cluster,
/// - after five seconds if it does neither, and
/// - after one minute if its calls keep changing the cluster.
public final class InMemoryCluster: Sendable {
    private let state: Monitor<InMemoryClusterState>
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
    public func advance(by time: Duration) async {
        let (seconds, attoseconds) = time.components
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let work: @Sendable () -> Void = {
                self.advance(by: .seconds(seconds) + Nanoseconds(attoseconds / 1_000_000_000))
                continuation.resume()
            }
            // This blocks until all clients are idle, and must not block a thread of the pool.
            do throws(SystemError) { _ = try SystemThread(name: "lease-test-clock", work) } catch { work() }
        }
    }

    private func advance(by time: Nanoseconds) {
        let end = state.withLock { state in
            state.recordActivity()
            state.isAdvancing = true
            return state.now + max(.zero, time)
        }
        var hasArrived = false
        while !hasArrived {
            hasArrived = state.wait { state in state.isIdle ? !state.step(upTo: end) : nil }
        }
        state.wait { state in state.isIdle ? () : nil }
        state.withLock { state in
            state.recordActivity()
            state.isAdvancing = false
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

    /// Revokes a lease immediately, as an administrator can. Others can get it at once. Its holder learns of the loss
    /// with the next renewal, when the test has advanced the time.
    /// - Throws: `.refused(.ended)` if the tenure has already ended.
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
    func detach() { state.withLockAndNotify { $0.detach(client) } }
}
