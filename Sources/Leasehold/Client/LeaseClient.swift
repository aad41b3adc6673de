internal import LeaseholdClientCore
internal import LeaseholdWire

/// A client of a Leasehold cluster: acquires, renews and releases leases.
///
/// ```swift
/// let client = try LeaseClient(endpoints: ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"])
///
/// try await client.withLease("jobs/nightly-billing", ttl: .seconds(15)) { lease in
///     try lease.check()                                   // throws LeaseLostError before a side effect
///     try await database.write(report, fencedBy: lease.token)  // the resource rejects older tokens
/// }                                                            // released after the body has returned
/// await client.close()
/// ```
///
/// One client is enough for a process. Any task can use it, and all leases are renewed together. The first call, or
/// ``run()``, starts a thread. It finds the leader, follows it after failovers, retries requests until their timeout,
/// and renews leases even if all tasks of the process are busy. Each call can be cancelled, and then throws
/// `CancellationError`. A cancelled acquire is undone.
///
/// End a client with ``close(within:)``. A client without references runs until its last lease has ended.
public final class LeaseClient: Sendable {
    let thread: ClientThread

    /// Creates a client of the cluster at these endpoints, with the most common options.
    ///
    /// ```swift
    /// let client = try LeaseClient(
    ///     endpoints: ["10.0.0.1:7401", "10.0.0.2:7401"], holder: "api-7",
    ///     eventHandlers: [LeaseLogger(logger: logger)])
    /// ```
    /// - Parameters:
    ///   - endpoints: `HOST[:PORT[:HTTP_PORT]]` or `unix:PATH`. One is enough to find the others.
    ///   - tls: How the client proves who it is, such as `.folder("certs/client-worker")`. Nil: it connects without TLS.
    ///   - credential: A secret that identifies the client instead of a certificate, such as `.file("worker.credential")`.
    ///   - holder: The label that other clients see. The default contains the host name and the process ID.
    ///   - requestTimeout: How long a call may take if it has no timeout of its own. The default is ten seconds.
    ///   - eventHandlers: Receive the events of the client. Attach logging and metrics here.
    public convenience init(
        endpoints: [String], tls: TLS? = nil, credential: Credential? = nil, holder: String? = nil,
        requestTimeout: Duration? = nil, eventHandlers: [any EventHandler] = []
    ) throws(ConfigurationError) {
        var configuration = Configuration(endpoints: endpoints)
        configuration.tls = tls
        configuration.credential = credential
        if let holder { configuration.holder = holder }
        if let requestTimeout { configuration.requestTimeout = requestTimeout }
        try self.init(configuration: configuration, eventHandlers: eventHandlers)
    }

    /// Creates a client with a configuration.
    public init(configuration: Configuration, eventHandlers: [any EventHandler] = []) throws(ConfigurationError) {
        try configuration.validate()
        thread = ClientThread(configuration: configuration, eventHandlers: eventHandlers)
    }

    /// Creates a client with a simulated network and clock, for tests of users.
    package init(
        configuration: Configuration, eventHandlers: [any EventHandler], in environment: any ClientEnvironment
    ) {
        thread = ClientThread(configuration: configuration, eventHandlers: eventHandlers, in: environment)
    }

    /// The simulated network and clock, if the client has one.
    package var environment: (any ClientEnvironment)? { thread.environment }

    /// The label that other clients see when they ask for the same leases: ``Configuration/holder``.
    public var holder: String { thread.configuration.holder }

    deinit { thread.enqueue(.clientUnreferenced) }

    /// Acquires a lease, and returns it without a scope. The caller has to keep it, and to release it.
    ///
    /// Prefer ``withLease(_:ttl:value:wait:lockDelay:budget:grace:progressTimeout:onLoss:timeout:_:)``, which releases the lease in
    /// any case. It also lets the client report a task that waits for its own lease. After this call, such a task waits
    /// until the lease ends, and only ``Event/waitingForOwnLease(name:token:)`` warns of it.
    ///
    /// ```swift
    /// let lease = try await client.acquire("services/scheduler", ttl: .seconds(10), value: "10.0.0.1:80".utf8)
    /// ```
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - ttl: How long the lease lasts after its last renewal, and so how long others wait for a holder that has
    ///     died. The client renews it three times as often. From 500 ms to one day, unless the cluster is configured
    ///     otherwise.
    ///   - value: Data about the holder that others can read, for example its address; at most 4 KiB.
    ///   - wait: Whether to wait in the queue if others hold the lease. The position survives failovers.
    ///   - capacity: How many holders this claim allows at the same time, including itself: 1 for a lock or a writer,
    ///     ``Lease/shared`` for a reader, or the size of a semaphore. The smallest capacity among the holders applies.
    ///   - lockDelay: How long the lease stays unavailable after a loss, for resources that cannot check tokens; at
    ///     most one day. It does not apply after a release.
    ///   - budget: How many members of a service may be unavailable when the lease is granted.
    ///   - progressTimeout: The lease is lost if its holder neither checks it nor saves for this time.
    ///   - timeout: Limits the call, without the time in the queue. The default is ``Configuration/requestTimeout``.
    /// - Throws: `.refused(.held)` if another client holds the lease, and `.refused(.budgetExceeded)` if the budget is
    ///   used up; with a wait, at its end. After `.unknown`, or if the task is cancelled, the client undoes the
    ///   acquire.
    public func acquire(
        _ name: String, ttl: Duration = .seconds(15), value: some Sequence<UInt8> = [UInt8](), wait: LeaseWait = .none,
        capacity: Int = 1, lockDelay: Duration = .zero, budget: DisruptionBudget? = nil,
        progressTimeout: Duration? = nil, timeout: Duration? = nil
    ) async throws -> Lease {
        let options = AcquireOptions(
            name, ttl, value, wait, for: .unscoped, capacity: capacity, lockDelay: lockDelay, budget: budget)
        let tenure = try await acquireForCaller(options, timeout)
        thread.limitWork(under: tenure, nil, progressTimeout)
        return Lease(tenure, thread: thread)
    }

    /// Reads a lease and its holders. An unknown lease has none.
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - consistency: Whether the answer must be current, or may come from any node.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func get(
        _ name: String, consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws -> LeaseStatus {
        let lease = try await thread.call(CoreRequest.get(name, consistency), timeout: timeout)
        return LeaseStatus(lease.lease, ReadPoint(lease.metadata), pauses: lease.pauses)
    }

    /// Reads a page of the leases that are held and whose names begin with a prefix, in the byte order of names.
    ///
    /// ```swift
    /// var page = try await client.list(prefix: "services/")
    /// while true {
    ///     for lease in page.leases { print(lease.name, lease.holders.first?.label ?? "") }
    ///     guard page.hasMore, let last = page.leases.last else { break }
    ///     page = try await client.list(prefix: "services/", after: last.name)
    /// }
    /// ```
    /// - Parameters:
    ///   - prefix: The beginning of the names, or an empty string for all leases.
    ///   - after: The page begins after this name.
    ///   - limit: The size of the page, at most 1,000.
    ///   - consistency: Whether the answer must be current, or may come from any node.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func list(
        prefix: String = "", after: String = "", limit: Int = 1_000, consistency: ReadConsistency = .linearizable,
        timeout: Duration? = nil
    ) async throws -> LeasePage {
        let limit = min(max(limit, 1), 1_000)
        let request = CoreRequest<LeasePageResponse>(.list) { core, timeout, now throws(SubmissionError) in
            try core.list(
                prefix: prefix, after: after, limit: limit, stale: consistency == .stale,
                timeout: timeout, now: now)
        } answer: {
            if case .page(let page) = $0 { page } else { nil }
        }
        return LeasePage(try await thread.call(request, timeout: timeout))
    }
}

extension CoreRequest<LeaseResponse> {
    static func get(_ name: String, _ consistency: ReadConsistency) -> Self {
        Self(.get) { core, timeout, now throws(SubmissionError) in
            try core.get(name: name, stale: consistency == .stale, timeout: timeout, now: now)
        } answer: {
            if case .lease(let lease) = $0 { lease } else { nil }
        }
    }
}

extension LeaseClient.Event.Request {
    /// A lease was read, with `get` or `members(of:)`.
    public static let get = Self("get")
    /// Leases were listed.
    public static let list = Self("list")
}
