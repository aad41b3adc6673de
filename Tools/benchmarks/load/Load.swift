import Foundation
import Leasehold
import Synchronization

/// Load through the SDK, for tests: `leasehold-load hold|cycle TASKS TTL_SECONDS LEASES PAUSE_MS`.
///
/// `hold` acquires up to `LEASES` leases, and keeps them. With `cycle`, each task acquires and releases one lease
/// repeatedly. The first line of standard input ends the load, and prints the report. The end of the input releases the
/// leases.
@main final class Load: Sendable {
    private struct Report: Encodable {
        var operations = 0
        /// Operations with an unknown outcome. Their leases are not used again.
        var unknown = 0
        /// The longest time between two acknowledgements.
        var gapMs = 0
        /// Errors, lost leases and tokens that did not increase. A task ends at its first failure.
        var failures: [String] = []
        /// The claim ID and the token of each kept lease.
        var held: [String: [UInt64]] = [:]
    }

    private struct State {
        var report = Report()
        var leases: [Lease] = []
        var nameCount = 0
        var acknowledgedAt: ContinuousClock.Instant?
        var isStopping = false
    }

    private let state = Mutex(State())
    private let client: LeaseClient
    private let workload: String
    private let ttl: Duration
    private let maxLeases: Int
    private let pause: Duration

    private init(_ workload: String, ttl: Duration, maxLeases: Int, pause: Duration) throws {
        var configuration = try LeaseClient.Configuration.fromEnvironment()
        // At the end, all leases are released at once.
        (configuration.maxLeases, configuration.maxConcurrentRequests) = (32_768, 32_768)
        client = try LeaseClient(configuration: configuration)
        (self.workload, self.ttl, self.maxLeases, self.pause) = (workload, ttl, maxLeases, pause)
    }

    static func main() async throws {
        let words = CommandLine.arguments.dropFirst()
        let numbers = words.compactMap { Int($0) }
        guard let workload = words.first, ["hold", "cycle"].contains(workload), numbers.count == 4 else {
            print("usage: leasehold-load hold|cycle TASKS TTL_SECONDS LEASES PAUSE_MS")
            exit(64)
        }
        let load = try Load(
            workload, ttl: .seconds(numbers[1]), maxLeases: numbers[2], pause: .milliseconds(numbers[3]))
        let tasks = (0..<numbers[0]).map { _ in Task.detached { await load.work() } }
        _ = readLine()
        load.state.withLock { $0.isStopping = true }
        for task in tasks { await task.value }
        try load.printReport()
        _ = readLine()
        await load.releaseAll()
        await load.client.close(within: .seconds(10))
    }

    /// Runs at least one operation, unless all names are used.
    private func work() async {
        var released: Lease?
        repeat {
            guard let name = released?.name ?? nextName() else { return }
            do {
                let lease = try await client.acquire(name, ttl: ttl)
                if let released, lease.token <= released.token { return fail("\(lease) follows \(released)") }
                if workload == "hold" {
                    state.withLock { $0.leases.append(lease) }
                } else {
                    let reason = try await lease.release()
                    guard reason == .released else { return fail("\(lease) has ended: \(reason)") }
                    released = lease
                }
                recordAcknowledgement()
                if pause > .zero { try await Task.sleep(for: pause) }
            } catch LeaseholdError.unknown {
                released = nil
                state.withLock { $0.report.unknown += 1 }
            } catch { return fail("\(name): \(error)") }
        } while !state.withLock({ $0.isStopping })
    }

    /// Ignores failures, because a test may have stopped the cluster. Such a lease expires.
    private func releaseAll() async {
        await withDiscardingTaskGroup { group in
            for lease in state.withLock({ $0.leases }) { group.addTask { _ = try? await lease.release() } }
        }
    }

    private func nextName() -> String? {
        state.withLock { state in
            state.nameCount += 1
            return state.nameCount <= maxLeases ? "\(workload)/\(state.nameCount)" : nil
        }
    }

    private func recordAcknowledgement() {
        state.withLock { state in
            let now = ContinuousClock.now
            let gap = now - (state.acknowledgedAt ?? now)
            state.report.gapMs = max(state.report.gapMs, Int(gap / .milliseconds(1)))
            state.report.operations += 1
            state.acknowledgedAt = now
        }
    }

    private func fail(_ message: String) { state.withLock { $0.report.failures.append(message) } }

    private func printReport() throws {
        var report = state.withLock { $0.report }
        for lease in state.withLock({ $0.leases }) {
            do { try lease.check() } catch { report.failures.append("\(error)") }
            report.held[lease.name] = [lease.claimID.rawValue, lease.token.rawValue]
        }
        let encoder = JSONEncoder()
        encoder.keyEncodingStrategy = .convertToSnakeCase
        try FileHandle.standardOutput.write(contentsOf: encoder.encode(report) + Data("\n".utf8))
    }
}
