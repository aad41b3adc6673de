internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// Runs a benchmark from start to report.
struct BenchRun: ~Copyable {
    private var driver: LoadGenerator
    private let signals: SignalQueue
    /// Whether a signal has asked the benchmark to stop.
    private var isStopRequested = false
    private var checkedAt = MonotonicTime.zero
    private var progress = BenchProgress()

    /// How often signals are checked and progress is shown.
    private static var checkInterval: Nanoseconds { .milliseconds(50) }
    /// How long requests in flight may take after a stop signal.
    private static var stopTimeout: Nanoseconds { .seconds(2) }

    init(_ driver: consuming LoadGenerator, _ signals: consuming SignalQueue) {
        self.driver = driver
        self.signals = signals
    }

    /// Runs the load.
    mutating func load() throws(CommandError) -> BenchReport {
        try prepare()
        driver.start()
        let end = driver.plan.duration.map { SystemClocks.monotonic + $0 } ?? .never
        while !isStopRequested, !driver.isDone, SystemClocks.monotonic < end { try turn(until: end) }
        try finish()
        return driver.statistics.report(driver.plan)
    }

    /// Connects the clients and acquires the leases that the workload needs.
    private mutating func prepare() throws(CommandError) {
        while driver.isPreparing, !isStopRequested { try turn(until: .never) }
        if isStopRequested { throw CommandError(.unreachable, "stopped before all clients were connected") }
    }

    /// Runs one turn. Checks signals and shows progress from time to time.
    private mutating func turn(until limit: MonotonicTime) throws(CommandError) {
        try driver.turn(until: min(limit, checkedAt + Self.checkInterval))
        let now = SystemClocks.monotonic
        guard now >= checkedAt + Self.checkInterval else { return }
        checkedAt = now
        do throws(SystemError) {
            while try signals.next() != nil { isStopRequested = true }
        } catch { throw CommandError(error) }
        if driver.phase != .preparing { progress.show(driver.statistics, at: now) }
    }

    /// Stops the load. Waits for requests in flight; after a stop signal only for a short time.
    private mutating func finish() throws(CommandError) {
        driver.drain()
        let stopDeadline = SystemClocks.monotonic + Self.stopTimeout
        while !driver.isDone {
            if isStopRequested, SystemClocks.monotonic >= stopDeadline { break }
            try turn(until: isStopRequested ? stopDeadline : .never)
        }
        driver.abandonRequests()
        driver.waitForCancellations(for: .milliseconds(500))
        progress.end(driver.statistics)
    }
}
