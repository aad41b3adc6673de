internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The fleet workload: each of many clients holds one lease, and connects as a client of the SDK does.
struct FleetLoad: ~Copyable {
    private let plan: BenchOptions
    private let endpoints: [Endpoint]
    private var loop: ClientLoop
    private let signals: SignalQueue
    private var statistics: FleetStatistics
    /// The clients that have begun their acquire.
    private var startedCount = 0
    private var nextProgress = MonotonicTime.zero

    /// So many clients acquire at the same time. All at once would measure the queue of TLS handshakes.
    private static var maxAcquiresInFlight: Int { 32 }
    /// The longest wait of a turn, so that progress is shown.
    private static var maxWait: Nanoseconds { .seconds(1) }
    /// File descriptors for other purposes than the clients.
    private static var reservedDescriptors: Int { 32 }

    /// Acquires the leases, holds them for the duration, and returns the report.
    static func run(_ plan: BenchOptions, endpoints: [Endpoint]) throws(CommandError) -> FleetReport {
        let descriptors = CurrentProcess.raiseDescriptorLimit() - reservedDescriptors
        // Over time, a client can connect to three nodes.
        guard plan.connections * 3 <= descriptors else {
            throw CommandError(
                .usage,
                "the file descriptor limit allows \(max(descriptors / 3, 0)) clients: raise ulimit -Hn, or run several "
                    + "benchmarks at once")
        }
        var load: FleetLoad
        do throws(SystemError) { load = try FleetLoad(plan, endpoints, descriptors: descriptors) } catch {
            throw CommandError(error)
        }
        return try load.run()
    }

    private init(_ plan: BenchOptions, _ endpoints: [Endpoint], descriptors: Int) throws(SystemError) {
        let signals = try SignalQueue([.interrupt, .terminate])
        var loop = try ClientLoop(
            maxConnections: min(descriptors, plan.connections * ClientLimits.endpoints), certificates: try .required(),
            credential: try .required())
        try loop.watch(signals)
        var configuration = ClientConfiguration.library(
            endpoints: endpoints.map(\.description), usesTLS: loop.certificates != nil)
        configuration.requestTimeout = plan.timeout
        // As in the other workloads, a refused request lasts until its timeout.
        configuration.failsWhenRefused = false
        for _ in 0..<plan.connections {
            _ = loop.add(
                ClientCore(
                    configuration: configuration, instance: ClientInstance(try SystemRandom.next()),
                    seed: try SystemRandom.next(), now: SystemClocks.monotonic))
        }
        self.plan = plan
        self.endpoints = endpoints
        self.signals = signals
        self.loop = loop
        statistics = FleetStatistics(clients: plan.connections)
    }

    private mutating func run() throws(CommandError) -> FleetReport {
        while statistics.grantCount < plan.connections {
            try startAcquires()
            guard try runTurn(until: .never) else {
                throw CommandError(.unreachable, "stopped before all clients held their leases")
            }
        }
        clearProgress()
        StandardStream.error.write("leasehold: all \(plan.connections) clients hold their leases\n")
        let (start, dialsBefore) = (SystemClocks.monotonic, dialCounts)
        let end = plan.duration.map { start + $0 } ?? .never
        while SystemClocks.monotonic < end, try runTurn(until: end) {}
        clearProgress()
        if SystemClocks.monotonic - start < plan.ttl {
            StandardStream.error.write(
                "leasehold: the run was shorter than the TTL, so it cannot show lost leases; raise --duration\n")
        }
        let dials = zip(dialCounts, dialsBefore).map(-)
        return statistics.report(dials: dials, since: start, now: SystemClocks.monotonic)
    }

    private var dialCounts: [Int] { loop.cores.indices.map { loop.cores[$0].counts.dials } }

    private mutating func startAcquires() throws(CommandError) {
        while startedCount < min(plan.connections, statistics.grantCount + Self.maxAcquiresInFlight) {
            let acquire = Acquire(name: plan.name(startedCount), holder: "bench:\(CurrentProcess.id)", ttl: plan.ttl)
            do throws(SubmissionError) {
                _ = try loop.cores[startedCount].acquire(acquire, isManaged: true, now: SystemClocks.monotonic)
            } catch { throw CommandError(error) }
            loop.scheduleTurn(of: startedCount)
            startedCount += 1
        }
    }

    /// Returns false if a signal has asked the benchmark to stop.
    private mutating func runTurn(until limit: MonotonicTime) throws(CommandError) -> Bool {
        let isStopRequested: Bool
        do throws(SystemError) {
            try loop.runTurn(until: min(limit, SystemClocks.monotonic + Self.maxWait))
            isStopRequested = try signals.next() != nil
        } catch { throw CommandError(error) }
        let now = SystemClocks.monotonic
        for event in loop.coreEvents {
            switch event.effect {
            case .completed(_, let result): statistics.recordGrant(to: event.core, until: try validityEnd(of: result))
            case .leaseChanged(_, let state): statistics.record(state, of: event.core, now: now)
            default: break
            }
        }
        if now >= nextProgress { showProgress(now) }
        return !isStopRequested
    }

    /// Until when an acquired lease is held. Any other result ends the benchmark, because the fleet would be incomplete.
    private func validityEnd(of result: RequestResult) throws(CommandError) -> MonotonicTime {
        guard case .done(.acquired(let acquired)) = result, acquired.lease != nil else {
            throw CommandError(failedAcquire: result)
        }
        return acquired.heldUntil
    }

    private mutating func showProgress(_ now: MonotonicTime) {
        nextProgress = StandardStream.error.isTerminal ? now + .seconds(1) : .never
        guard nextProgress != .never else { return }
        let held = statistics.grantCount - statistics.lossCount
        StandardStream.error.write("\r\u{1B}[K\(held) of \(plan.connections) leases held, \(statistics.lossCount) lost")
    }

    private func clearProgress() { if StandardStream.error.isTerminal { StandardStream.error.write("\r\u{1B}[K") } }
}

extension CommandError {
    /// A benchmark did not get one of the leases that it needs.
    init(failedAcquire result: RequestResult) {
        switch result {
        case .done(let answer): self = ClientSession.unexpectedAnswerError(answer)
        case .notDone(let reason): self.init(reason)
        case .unknown: self.init(.unreachable, "an acquire was not answered in time; try a longer --timeout")
        }
    }
}
