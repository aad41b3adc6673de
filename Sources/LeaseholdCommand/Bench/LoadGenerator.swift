internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// Generates load: many clients on one thread. Each worker runs one operation after another.
///
/// The generator shares the machine with the cluster that it measures, so it must be cheap. It reads the clock once a
/// turn, and allocates nothing for an operation except the request.
struct LoadGenerator: ~Copyable {
    /// The phases of a benchmark.
    enum Phase {
        /// Connecting, and acquiring the leases that the workload needs.
        case preparing
        case running
        /// Starting no new operations.
        case draining
    }

    let plan: BenchOptions
    let endpoints: [Endpoint]
    private(set) var phase = Phase.preparing
    /// The measurements.
    var statistics = BenchStatistics()

    var loop: ClientLoop
    var workers: [LoadWorker]
    let holder: String
    /// The number of workers with a request in flight.
    var inFlight = 0
    private var startedCount = 0
    private var usedNameCount = 0
    /// Whether a phase has begun whose workers have not started yet.
    private var isPhaseNew = true
    /// A permanent error, which ends the benchmark.
    var fatal: CommandError?

    /// Connections to the leader, and to other nodes while the leader is unknown.
    private static var connectionsPerClient: Int { 4 }

    init(_ plan: BenchOptions, endpoints: [Endpoint]) throws(SystemError) {
        self.plan = plan
        self.endpoints = endpoints
        holder = "bench:\(CurrentProcess.id)"
        CurrentProcess.raiseDescriptorLimit()
        var configuration = ClientConfiguration(endpoints: endpoints.map(\.description))
        configuration.requestTimeout = plan.timeout
        // Busy clients move to the leader anyway. The first second would measure that move.
        configuration.prefersLeader = true
        // Leaves room for the cancellation of acquires.
        configuration.maxConcurrentRequests = max(1_024, plan.depth * 4)
        var cores: [ClientCore] = []
        for _ in 0..<plan.connections {
            cores.append(
                ClientCore(
                    configuration: configuration, instance: ClientInstance(try SystemRandom.next()),
                    seed: try SystemRandom.next(), now: SystemClocks.monotonic))
        }
        loop = try ClientLoop(
            maxConnections: plan.connections * Self.connectionsPerClient + 16, certificates: try .required(),
            credential: try .required())
        workers = []
        for core in cores {
            let coreIndex = loop.add(core)
            for _ in 0..<plan.depth { workers.append(LoadWorker(core: coreIndex)) }
        }
    }

    /// Ends the preparation and starts the measurement.
    mutating func start() {
        phase = .running
        statistics.begin(at: SystemClocks.monotonic)
        isPhaseNew = true
    }

    /// Starts no new operations.
    mutating func drain() { phase = .draining }

    /// Whether some workers are still connecting or preparing.
    var isPreparing: Bool {
        workers.contains { lane in
            switch lane.step {
            case .connecting, .preparing: true
            case .idle: lane.name.isEmpty && lane.heldClaims.isEmpty
            default: false
            }
        }
    }

    /// Whether the benchmark is complete.
    var isDone: Bool {
        switch phase {
        case .preparing: false
        case .running: plan.count.map { startedCount >= $0 } == true && inFlight == 0
        case .draining: inFlight == 0
        }
    }

    /// Runs one turn: waits until the limit at most, and handles results.
    mutating func turn(until limit: MonotonicTime) throws(CommandError) {
        startIdleWorkers()
        do throws(SystemError) { try loop.runTurn(until: limit) } catch { throw CommandError(error) }
        let now = SystemClocks.monotonic
        for position in loop.coreEvents.indices {
            let item = loop.coreEvents[position]
            guard case .completed(let request, let result) = item.effect else { continue }
            guard let lane = lane(of: request, on: item.core) else { continue }
            handleResult(lane, result, at: now)
        }
        if let fatal { throw fatal }
    }

    /// Abandons all requests in flight. Their outcomes are unknown.
    mutating func abandonRequests() {
        for lane in workers.indices where workers[lane].request != nil { recordUnknownOutcome(lane) }
    }

    /// Waits a moment until the clients have cancelled acquires with an unknown outcome.
    mutating func waitForCancellations(for timeout: Nanoseconds) {
        let end = SystemClocks.monotonic + timeout
        while loop.cores.contains(where: { $0.requestsInFlight > 0 }), SystemClocks.monotonic < end {
            guard (try? loop.runTurn(until: end)) != nil else { return }
        }
    }

    private func lane(of request: RequestHandle, on core: Int) -> Int? {
        let first = core * plan.depth
        for lane in first..<first + plan.depth where workers[lane].request == request { return lane }
        return nil
    }

    // MARK: Starting operations

    /// Starts the idle workers at the beginning of a phase. After that, each result starts the next operation.
    private mutating func startIdleWorkers() {
        guard isPhaseNew else { return }
        isPhaseNew = false
        let now = SystemClocks.monotonic
        for lane in workers.indices where workers[lane].request == nil { startNextOperation(lane, at: now) }
    }

    /// Starts the worker's next operation, or a request that must come before it.
    mutating func startNextOperation(_ lane: Int, at now: MonotonicTime) {
        workers[lane].step = .idle
        guard phase != .draining, fatal == nil else { return }
        if phase == .preparing, workers[lane].name.isEmpty { return submit(lane, .connecting, at: now) }
        switch plan.workload {
        case .renew where workers[lane].heldClaims.count < plan.leasesPerRenew,
            .read where workers[lane].heldClaims.isEmpty:
            workers[lane].name = freshName()
            return submit(lane, .preparing, at: now)
        default: break
        }
        guard phase == .running else { return }
        let size = plan.workload == .renew ? plan.leasesPerRenew : 1
        if let count = plan.count {
            guard startedCount < count else { return }
        }
        startedCount += size
        workers[lane].startedAt = now
        switch plan.workload {
        case .acquire:
            workers[lane].name = freshName()
            submit(lane, .acquiring, at: now)
        case .cycle:
            if workers[lane].name.isEmpty || workers[lane].name == connectingName { workers[lane].name = freshName() }
            submit(lane, .acquiring, at: now)
        case .renew: submit(lane, .renewing, at: now)
        case .read: submit(lane, .reading, at: now)
        case .watch, .fleet: break
        }
    }

    /// The lease that workers read to find the leader. Nobody acquires it.
    private var connectingName: String { "\(plan.prefix)connecting" }

    /// A name that this benchmark has not used yet.
    private mutating func freshName() -> String {
        usedNameCount += 1
        return plan.name(usedNameCount - 1)
    }

    private mutating func submit(_ lane: Int, _ step: LoadWorker.Step, at now: MonotonicTime) {
        let core = workers[lane].core
        workers[lane].step = step
        do throws(SubmissionError) {
            switch step {
            case .idle: return
            case .connecting:
                workers[lane].name = connectingName
                workers[lane].request = try loop.cores[core].get(name: connectingName, now: now)
            case .preparing, .acquiring:
                let acquire = Acquire(name: workers[lane].name, holder: holder, ttl: plan.ttl)
                workers[lane].request = try loop.cores[core].acquire(acquire, isManaged: false, now: now)
            case .renewing:
                // Like automatic renewals: an answer that comes later is useless.
                workers[lane].request = try loop.cores[core].renew(
                    workers[lane].renewals, attemptTimeout: min(.seconds(1), plan.ttl / 4), now: now)
            case .releasing:
                guard let holding = workers[lane].heldClaims.last else { return }
                let claim = ClaimReference(id: holding.claim, name: holding.name)
                workers[lane].request = try loop.cores[core].release(claim, now: now)
            case .reading:
                let cursor = workers[lane].cursor
                workers[lane].cursor = (cursor + 1) % workers[lane].heldClaims.count
                workers[lane].request = try loop.cores[core].get(name: workers[lane].heldClaims[cursor].name, now: now)
            }
        } catch {
            fatal = fatal ?? CommandError(error)
            return
        }
        inFlight += 1
        loop.scheduleTurn(of: core)
    }

    /// Releases the lease that the worker has just acquired.
    mutating func startRelease(_ lane: Int, at now: MonotonicTime) { submit(lane, .releasing, at: now) }

    /// Uses another lease from now on. The old one may be held by a claim with an unknown outcome.
    mutating func useFreshName(_ lane: Int) {
        workers[lane].removeAllClaims()
        if plan.workload == .cycle { workers[lane].name = freshName() }
    }
}
