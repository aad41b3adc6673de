internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// Runs a benchmark through the SDK from start to report. The main thread waits and handles signals, and tasks generate
/// the load.
struct SDKBenchRun: ~Copyable {
    private let source: SDKLoad
    private let plan: BenchOptions
    private let signals: SignalQueue
    private var progress = BenchProgress()

    private static var checkInterval: Nanoseconds { .milliseconds(20) }
    /// How long calls in flight may take after a stop signal.
    private static var stopTimeout: Nanoseconds { .seconds(2) }

    init(_ load: SDKLoad, _ plan: BenchOptions) throws(CommandError) {
        source = load
        self.plan = plan
        do throws(SystemError) { signals = try SignalQueue([.interrupt, .terminate]) } catch {
            throw CommandError(error)
        }
    }

    /// Runs the load.
    consuming func load() throws(CommandError) -> BenchReport {
        try connect()
        source.start()
        var end = plan.duration.map { SystemClocks.monotonic + $0 } ?? .never
        var isOver = false
        while true {
            let (statistics, isDone) = try source.progress()
            let now = SystemClocks.monotonic
            let hasStopSignal = try hasStopSignal()
            if hasStopSignal || now >= end {
                if isOver, now >= end { break }
                source.stopStartingOperations()
                isOver = true
                // Waits for calls in flight, but only for a short time after a stop signal.
                end = hasStopSignal ? now + Self.stopTimeout : .never
            }
            if isDone { break }
            progress.show(statistics, at: now)
            SystemClocks.sleep(Self.checkInterval)
        }
        let (statistics, _) = try source.progress()
        do throws(SystemError) { try source.flush() } catch { throw CommandError(error) }
        progress.end(statistics)
        wait { [source] in await source.releaseAll() }
        return statistics.report(plan)
    }

    private func connect() throws(CommandError) {
        let failure = Monitor<CommandError?>(nil)
        wait { [source] in
            do throws(CommandError) { try await source.connect() } catch { failure.withLock { $0 = error } }
        }
        if let failure = failure.withLock({ $0 }) { throw failure }
    }

    private func hasStopSignal() throws(CommandError) -> Bool {
        var hasStopSignal = false
        do throws(SystemError) {
            while try signals.next() != nil { hasStopSignal = true }
        } catch { throw CommandError(error) }
        return hasStopSignal
    }

    /// Blocks this thread until the work is done. It is not a thread of the concurrency pool.
    private func wait(for work: @escaping @Sendable () async -> Void) {
        let isDone = Monitor(false)
        Task {
            await work()
            isDone.withLockAndNotify { $0 = true }
        }
        _ = isDone.wait { $0 ? true : nil }
    }
}
