import Leasehold
import Synchronization

/// Measures how long a partition group takes to settle, and how long a move leaves a partition without work.
///
/// All workers run in this process, each with a client of its own, so that they share one clock.
final class PartitionMoves: Sendable {
    private struct State {
        var owners: [Int: Int] = [:]
        var stoppedAt: [Int: ContinuousClock.Instant] = [:]
        var gaps: [Duration] = []
    }

    private let state = Mutex(State())
    private let count: Int
    private let makeClient: @Sendable () throws -> LeaseClient

    init(count: Int, makeClient: @escaping @Sendable () throws -> LeaseClient) {
        (self.count, self.makeClient) = (count, makeClient)
    }

    /// Starts the workers together. Then one more joins, and leaves again.
    func run(workerCount: Int) async throws {
        let clients = try (0...workerCount).map { _ in try makeClient() }
        try await withThrowingTaskGroup { group in
            for worker in 0..<workerCount { group.addTask { try await self.work(as: worker, clients[worker]) } }
            try await settle("start", workerCount: workerCount, clients[0])
            group.addTask { try await self.work(as: workerCount, clients[workerCount]) }
            try await settle("join", workerCount: workerCount + 1, clients[0])
            await clients[workerCount].close()
            try await settle("leave", workerCount: workerCount, clients[0])
            for client in clients { group.addTask { await client.close() } }
            try await group.waitForAll()
        }
    }

    private func work(as worker: Int, _ client: LeaseClient) async throws {
        try await client.runPartitions(of: "moves", count: count, ttl: .seconds(30)) { partition in
            self.state.withLock { state in
                precondition(state.owners.updateValue(worker, forKey: partition.number) == nil, "two owners")
                if let time = state.stoppedAt[partition.number] { state.gaps.append(.now - time) }
            }
            _ = try? await partition.waitUntilLost()
            self.state.withLock { ($0.owners[partition.number], $0.stoppedAt[partition.number]) = (nil, .now) }
        }
    }

    /// Waits until every worker has its share, and reports the moves since the last call.
    private func settle(_ step: String, workerCount: Int, _ observer: LeaseClient) async throws {
        let start = ContinuousClock.now
        while try await !isSettled(workerCount: workerCount, observer) { try await Task.sleep(for: .milliseconds(20)) }
        let gaps = state.withLock { state in
            defer { state.gaps = [] }
            return state.gaps.sorted().map { Int(($0 / .milliseconds(1)).rounded(.up)) }
        }
        let time = Int((ContinuousClock.now - start) / .milliseconds(1))
        let pauses = gaps.last.map { ", without work for \(gaps[gaps.count / 2]) ms (median), at most \($0) ms" } ?? ""
        report("\(step): settled after \(time) ms with \(gaps.count) moves\(pauses)")
    }

    private func isSettled(workerCount: Int, _ observer: LeaseClient) async throws -> Bool {
        func hasEvenShares() -> Bool {
            var shares = [Int](repeating: 0, count: workerCount + 1)
            for worker in state.withLock({ $0.owners.values }) { shares[worker] += 1 }
            shares.removeLast()
            return shares.reduce(0, +) == count && (shares.max() ?? 0) - (shares.min() ?? 0) <= 1
        }
        guard hasEvenShares() else { return false }
        // The extra partitions may still have to move to other workers.
        return try await observer.partitions(of: "moves").allSatisfy { $0.owner == $0.target } && hasEvenShares()
    }
}
