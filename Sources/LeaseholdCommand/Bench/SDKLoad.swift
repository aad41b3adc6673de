internal import CommandLineToolkit
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdSystem

/// Generates load as applications do: with tasks that await calls of the SDK.
///
/// Each connection is a `LeaseClient` with one task per request in flight. Leases are renewed, and released at the end.
final class SDKLoad: Sendable {
    /// The state that all tasks share.
    private struct Shared: Sendable {
        var statistics = BenchStatistics()
        var log: OperationLog?
        var startedCount = 0
        var isStopping = false
        var fatal: CommandError?
        var runningWorkers: Int
        /// The leases that are held until the end.
        var leases: [Lease] = []
        /// Leases to log as released at the end, if there is a log.
        var unreleased: [(name: String, claim: ClaimID, token: FencingToken)] = []
    }

    private let plan: BenchOptions
    private let clients: [LeaseClient]
    private let shared: Monitor<Shared>

    /// The lease limit of a client.
    private static var maxLeaseCount: Int { 1_000_000 }
    /// The request limit of a client.
    private static var maxRequests: Int { 32_768 }
    /// How long releasing all leases may take.
    private static var stopTimeout: Duration { .seconds(10) }

    /// Creates the clients. Connects nothing yet.
    init(_ plan: BenchOptions, endpoints: [Endpoint], log: OperationLog?) throws(CommandError) {
        guard plan.workload == .acquire || plan.workload == .cycle || plan.workload == .read else {
            throw CommandError(.notSupported, "--through-sdk supports acquire, cycle and read")
        }
        self.plan = plan
        var configuration = LeaseClient.Configuration(endpoints, timeout: plan.timeout)
        configuration.maxLeases = Self.maxLeaseCount
        // At the end all leases are released at once.
        configuration.maxConcurrentRequests = Self.maxRequests
        var clients: [LeaseClient] = []
        for _ in 0..<plan.connections {
            do throws(LeaseClient.ConfigurationError) {
                clients.append(try LeaseClient(configuration: configuration))
            } catch { throw CommandError(.usage, error.description) }
        }
        self.clients = clients
        shared = Monitor(Shared(log: log, runningWorkers: plan.workerCount))
    }

    /// Lets every client find the leader, so that the measurement does not include it.
    func connect() async throws(CommandError) {
        for client in clients {
            do { _ = try await client.get(plan.name(0)) } catch { throw CommandError(calling: error) }
        }
        if plan.workload == .read, let client = clients.first {
            do { keep(try await client.acquire(plan.name(0), ttl: ttl)) } catch { throw CommandError(calling: error) }
        }
    }

    /// Keeps a lease until the end, so that it is renewed.
    private func keep(_ lease: Lease) { shared.withLock { $0.leases.append(lease) } }

    private var ttl: Duration { .nanoseconds(plan.ttl.rawValue) }

    /// Starts the tasks. They end when the load is stopped.
    func start() {
        shared.withLock { $0.statistics.begin(at: SystemClocks.monotonic) }
        for client in clients {
            for _ in 0..<plan.depth { Task { await self.runWorker(on: client) } }
        }
    }

    /// Starts no new operations.
    func stopStartingOperations() { shared.withLock { $0.isStopping = true } }

    /// The measurements so far, and whether all tasks have ended.
    func progress() throws(CommandError) -> (statistics: BenchStatistics, isDone: Bool) {
        let (statistics, isDone, fatal) = shared.withLock { ($0.statistics, $0.runningWorkers == 0, $0.fatal) }
        if let fatal { throw fatal }
        return (statistics, isDone)
    }

    /// Releases all leases and stops the clients.
    func releaseAll() async {
        await withDiscardingTaskGroup { group in
            for client in clients { group.addTask { await client.stop(within: Self.stopTimeout) } }
        }
    }

    /// The number of the next operation; nil if there is none.
    private func nextOperation() -> Int? {
        shared.withLock { shared in
            guard !shared.isStopping, shared.fatal == nil, plan.count.map({ shared.startedCount < $0 }) ?? true else {
                return nil
            }
            shared.startedCount += 1
            return shared.startedCount - 1
        }
    }

    private func runWorker(on client: LeaseClient) async {
        var name: String?
        while let number = nextOperation() {
            let startedAt = SystemClocks.monotonic
            do {
                switch plan.workload {
                case .read:
                    let lease = try await client.get(plan.name(0))
                    let holder = lease.holders.first
                    acknowledged(
                        .read, plan.name(0), holder.map { (ClaimID($0.claimID), FencingToken($0.token.rawValue)) },
                        startedAt, sent: startedAt)
                case .cycle:
                    let own = name ?? plan.name(number)
                    name = own
                    let lease = try await client.acquire(own, ttl: ttl)
                    let claim = (ClaimID(lease.claimID), FencingToken(lease.token.rawValue))
                    record(.acquire, own, claim, sent: startedAt)
                    let sent = SystemClocks.monotonic
                    do { _ = try await lease.release() } catch {
                        // The lease may still be held.
                        record(.unknown, own, claim, sent: sent)
                        throw error
                    }
                    acknowledged(.release, own, claim, startedAt, sent: sent)
                default:
                    let lease = try await client.acquire(plan.name(number), ttl: ttl)
                    keep(lease)
                    acknowledged(
                        .acquire, lease.name, (ClaimID(lease.claimID), FencingToken(lease.token.rawValue)), startedAt,
                        sent: startedAt)
                }
            } catch {
                name = nil
                failed(error)
            }
        }
        shared.withLockAndNotify { $0.runningWorkers -= 1 }
    }

    private func acknowledged(
        _ operation: OperationLog.Operation, _ name: String, _ claim: (ClaimID, FencingToken)?,
        _ startedAt: MonotonicTime,
        sent: MonotonicTime
    ) {
        record(operation, name, claim, sent: sent)
        let now = SystemClocks.monotonic
        shared.withLock { $0.statistics.recordSuccess(1, startedAt: startedAt, at: now) }
    }

    private func record(
        _ operation: OperationLog.Operation, _ name: String, _ claim: (ClaimID, FencingToken)?, sent: MonotonicTime
    ) {
        let now = SystemClocks.monotonic
        shared.withLock { shared in
            guard let log = shared.log else { return }
            if operation == .acquire, plan.workload == .acquire, let claim {
                shared.unreleased.append((name, claim.0, claim.1))
            }
            let line = OperationLog.Record(
                operation, name: name, claim: claim?.0, token: operation == .release ? nil : claim?.1, sent: sent,
                replied: operation == .unknown ? nil : now, ttl: operation == .acquire ? plan.ttl : nil)
            do throws(SystemError) {
                try log.record(line)
                try log.flush(ifDueAt: now)
            } catch { shared.fatal = shared.fatal ?? CommandError(error) }
        }
    }

    private func failed(_ error: any Error) {
        shared.withLock { shared in
            switch error {
            case LeaseholdError.unknown: shared.statistics.recordUnknownOutcome(1)
            default:
                let failure = CommandError(calling: error)
                shared.statistics.recordFailure(1, failure)
                if !failure.isToleratedUnderLoad { shared.fatal = shared.fatal ?? failure }
            }
        }
    }

    /// Writes the rest of the log. The remaining leases are about to be released, and the log records these releases
    /// with an unknown outcome.
    func flush() throws(SystemError) {
        let (log, unreleased) = shared.withLock { ($0.log, $0.unreleased) }
        guard let log else { return }
        let now = SystemClocks.monotonic
        for lease in unreleased {
            try log.record(
                OperationLog.Record(
                    .unknown, name: lease.name, claim: lease.claim, token: lease.token, sent: now, replied: nil,
                    ttl: nil))
        }
        try log.flush()
    }
}

extension ClaimID {
    /// The claim ID that the SDK reports.
    fileprivate init(_ claim: Lease.ClaimID) { self.init(claim.rawValue) }
}

extension CommandError {
    /// Converts what a call of the SDK has thrown.
    init(calling error: any Error) {
        if let error = error as? LeaseholdError {
            self.init(error)
        } else {
            self.init(.unreachable, "\(error)")
        }
    }

    /// Whether the load continues after this error.
    var isToleratedUnderLoad: Bool {
        switch code {
        case .held, .unreachable, .overloaded, .diskLow, .ended, .claimUnknown, .requestExpired, .outcomeUnknown: true
        default: false
        }
    }
}
