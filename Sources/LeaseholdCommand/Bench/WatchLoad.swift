internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The watch workload: changes leases at a steady rate while many watchers receive the events.
struct WatchLoad: ~Copyable {
    private let plan: BenchOptions
    private var receivers: WatchReceivers
    private var clients: ClientLoop
    private let signals: SignalQueue
    private var claims: [ClaimReference] = []
    private var submitted = 0
    private var inFlight = 0
    /// The number of acknowledged updates.
    private var updateCount = 0
    private var failureCount = 0
    private var firstFailure: RequestResult?
    private var lastUpdate = MonotonicTime.zero
    private var longestGap = Nanoseconds.zero

    /// The number of leases whose values are changed.
    private static var leaseCount: Int { 100 }
    /// How long the watchers may take to receive the last change.
    private static var deliveryTimeout: Nanoseconds { .seconds(10) }

    /// Runs the load and returns the report.
    static func run(_ plan: BenchOptions, endpoints: [Endpoint]) throws(CommandError) -> BenchReport {
        CurrentProcess.raiseDescriptorLimit()
        var load: WatchLoad
        do throws(SystemError) { load = try open(plan, endpoints) } catch { throw CommandError(error) }
        try load.prepare(endpoints)
        do throws(SystemError) { return try load.run() } catch { throw CommandError(error) }
    }

    private static func open(_ plan: BenchOptions, _ endpoints: [Endpoint]) throws(SystemError) -> WatchLoad {
        var configuration = ClientConfiguration(endpoints: endpoints.map(\.description))
        configuration.maxConcurrentRequests = 8_192
        configuration.requestTimeout = plan.timeout
        let core = ClientCore(
            configuration: configuration, instance: ClientInstance(try SystemRandom.next()),
            seed: try SystemRandom.next(), now: SystemClocks.monotonic)
        let receivers = try WatchReceivers.open(plan.connections, of: plan.prefix, at: endpoints)
        let signals = try SignalQueue([.interrupt, .terminate])
        var clients = try ClientLoop(
            maxConnections: 64, certificates: try .required(), credential: try .required())
        _ = clients.add(core)
        return WatchLoad(plan, receivers, clients, signals)
    }

    private init(
        _ plan: BenchOptions, _ receivers: consuming WatchReceivers, _ clients: consuming ClientLoop,
        _ signals: consuming SignalQueue
    ) {
        self.plan = plan
        self.receivers = receivers
        self.clients = clients
        self.signals = signals
    }

    /// Acquires the leases, and waits until a node serves each watcher.
    private mutating func prepare(_ endpoints: [Endpoint]) throws(CommandError) {
        for number in 0..<Self.leaseCount {
            let acquire = Acquire(name: plan.name(number), holder: "bench:\(CurrentProcess.id)", ttl: plan.ttl)
            submit { (core, now) throws(SubmissionError) in try core.acquire(acquire, isManaged: true, now: now) }
        }
        let deadline = SystemClocks.monotonic + plan.timeout
        do throws(SystemError) {
            while try signals.next() == nil, firstFailure == nil,
                inFlight > 0 || !receivers.areAllServed && SystemClocks.monotonic < deadline
            {
                try turn(until: SystemClocks.monotonic + .milliseconds(5))
            }
        } catch { throw CommandError(error) }
        if let firstFailure { throw CommandError(failedAcquire: firstFailure) }
        guard claims.count == Self.leaseCount, receivers.areAllServed else {
            throw CommandError(
                .unreachable,
                "not all watchers were served; try a longer --timeout, or fewer --connections than --max-clients of serve"
            )
        }
    }

    private mutating func run() throws(SystemError) -> BenchReport {
        let start = SystemClocks.monotonic
        lastUpdate = start
        let end = start + (plan.duration ?? .seconds(86_400))
        while try signals.next() == nil, plan.count.map({ submitted < $0 }) ?? true {
            let now = SystemClocks.monotonic
            guard now < end else { break }
            let due = Int((now - start).rawValue / (1_000_000_000 / Int64(plan.changes)))
            while submitted < due { updateNextLease(now) }
            try turn(until: now + .milliseconds(1))
        }
        let length = SystemClocks.monotonic - start
        // Wait for the last answers, and until every watcher has received them.
        let limit = SystemClocks.monotonic + Self.deliveryTimeout
        while SystemClocks.monotonic < limit, inFlight > 0 || receivers.updates.lowerBound < updateCount {
            try turn(until: SystemClocks.monotonic + .milliseconds(5))
        }
        return report(length)
    }

    private mutating func turn(until limit: MonotonicTime) throws(SystemError) {
        try clients.runTurn(until: .zero)
        let now = SystemClocks.monotonic
        for event in clients.coreEvents {
            guard case .completed(_, let result) = event.effect else { continue }
            inFlight -= 1
            switch result {
            case .done(.acquired(let acquired)):
                claims.append(ClaimReference(id: acquired.claim, name: ""))
            case .done(.outcome(.updated)):
                updateCount += 1
                longestGap = max(longestGap, now - lastUpdate)
                lastUpdate = now
            default: (failureCount, firstFailure) = (failureCount + 1, firstFailure ?? result)
            }
        }
        try receivers.turn(until: limit)
    }

    /// Sets the value of the next lease to the current time.
    private mutating func updateNextLease(_ now: MonotonicTime) {
        var value: [UInt8] = []
        value.append(uint64: now.rawValue)
        let update = Update(claim: claims[submitted % claims.count], value: value)
        submitted += 1
        submit { (core, now) throws(SubmissionError) in try core.submit(.update(update), now: now) }
    }

    private mutating func submit(
        _ body: (inout ClientCore, MonotonicTime) throws(SubmissionError) -> RequestHandle
    ) {
        do throws(SubmissionError) {
            _ = try body(&clients.cores[0], SystemClocks.monotonic)
            inFlight += 1
        } catch { failureCount += 1 }
        clients.scheduleTurn(of: 0)
    }

    private func report(_ length: Nanoseconds) -> BenchReport {
        var (receivedCount, errorCount) = (0, 0)
        for receiver in receivers.receivers {
            receivedCount += receiver.updates
            errorCount += abs(receiver.updates - updateCount) + receiver.outOfOrder
        }
        let latencies = receivers.latencies
        return BenchReport(
            workload: plan.workload, connections: plan.connections, depth: plan.depth, operations: receivedCount,
            errors: errorCount + failureCount, unknown: receivers.resyncCount,
            thousandthsOfSeconds: length.milliseconds,
            thousandthsPerSecond: Int64(Double(receivedCount) * 1e12 / Double(max(1, length.rawValue))),
            p50: latencies.quantile(thousandths: 500), p99: latencies.quantile(thousandths: 990),
            p999: latencies.quantile(thousandths: 999), longestGap: longestGap)
    }
}
