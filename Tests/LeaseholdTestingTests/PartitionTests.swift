import Leasehold
import LeaseholdSystem
import LeaseholdTesting
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(5))) struct PartitionTests {
    let cluster = InMemoryCluster()

    /// What the bodies of all workers do.
    private final class Bodies: Sendable {
        private let state = Monitor<(owners: [Int: String], startCount: Int)>(([:], 0))

        var startCount: Int { state.withLock { $0.startCount } }

        func count(of worker: String) -> Int { state.withLock { $0.owners.values.count { $0 == worker } } }

        /// Works until it is asked to stop, and then saves its name.
        func run(_ partition: Partition, as worker: String) async throws {
            state.withLock { state in
                #expect(state.owners.updateValue(worker, forKey: partition.number) == nil, "two owners")
                state.startCount += 1
            }
            defer { state.withLock { $0.owners[partition.number] = nil } }
            try? await partition.waitUntilStopping()
            try await partition.save(worker.utf8)
        }
    }

    private func start(_ name: String, _ bodies: Bodies) -> (client: LeaseClient, task: Task<Void, any Error>) {
        let client = cluster.client(holder: name)
        let task = Task {
            try await client.runPartitions(of: "orders", count: 6, ttl: .seconds(3_600), grace: .seconds(3_600)) {
                try await bodies.run($0, as: name)
            }
        }
        return (client, task)
    }

    private func advance(until condition: () async throws -> Bool) async rethrows {
        while !Task.isCancelled, try await !condition() { await cluster.advance(by: .milliseconds(100)) }
    }

    @Test func workersShareThePartitionsAndHandOverTheirRecords() async throws {
        let bodies = Bodies()
        let first = start("first", bodies)
        await advance { bodies.count(of: "first") == 6 }
        let second = start("second", bodies)
        await advance { bodies.count(of: "second") == 3 }
        #expect(bodies.count(of: "first") == 3 && bodies.startCount == 9)
        #expect(try await second.client.getRecord("orders/5")?.contentString == "first", "saved after the stop")
        let partitions = try await first.client.partitions(of: "orders")
        #expect(partitions.map(\.owner?.label) == ["first", "first", "first", "second", "second", "second"])
        #expect(partitions.allSatisfy { $0.owner == $0.target })

        await first.client.drain()
        try await first.task.value
        await advance { bodies.count(of: "second") == 6 }
        #expect(bodies.startCount == 12)
        second.task.cancel()
        await #expect(throws: CancellationError.self) { try await second.task.value }
        #expect(try await first.client.partitions(of: "orders").isEmpty)
        await first.client.close()
        await second.client.close()
    }

    @Test func workerWithAnotherCountIsRefusedAndDisturbsNobody() async throws {
        let (bodies, other) = (Bodies(), cluster.client())
        let first = start("first", bodies)
        await advance { bodies.count(of: "first") == 6 }
        await #expect(throws: LeaseholdError.refused(.partitionCountMismatch(current: 6))) {
            try await other.runPartitions(of: "orders", count: 8) { _ in Issue.record("the body runs") }
        }
        await cluster.advance(by: .seconds(10))
        #expect(bodies.count(of: "first") == 6 && bodies.startCount == 6)
        await first.client.close()
        try await first.task.value
        await other.close()
    }

    @Test func partitionThatIsUsedAsAServiceDoesNotEndTheWorker() async throws {
        let (bodies, other) = (Bodies(), cluster.client())
        let first = try await other.register("orders/3", value: [], ttl: .seconds(3_600)) { member in
            try await member.waitUntilRegistered()
            let first = start("first", bodies)
            await advance { bodies.count(of: "first") == 5 }
            await cluster.advance(by: .seconds(1))
            return first
        }
        await advance { bodies.count(of: "first") == 6 }
        #expect(bodies.startCount == 6)
        await first.client.close()
        try await first.task.value
        await other.close()
    }

    @Test func errorOfABodyIsRetriedUnlessThePolicyStops() async throws {
        struct Failure: Error {}
        let client = cluster.client()
        await #expect(throws: Failure.self) {
            try await client.runPartitions(of: "orders", count: 1, onError: .stop) { _ in throw Failure() }
        }
        #expect(try await client.partitions(of: "orders").isEmpty)
        let runCount = Atomic(0)
        let task = Task {
            try await client.runPartitions(of: "orders", count: 1) { _ in
                runCount.add(1, ordering: .relaxed)
                throw Failure()
            }
        }
        await advance { runCount.load(ordering: .relaxed) >= 3 }
        await client.close()
        try await task.value
    }

    @Test func bodyThatIgnoresAMoveHangsAndMeetsTheLossPolicy() async throws {
        let (client, other) = (cluster.client(holder: "slow"), cluster.client())
        let mayReturn = Signal<Void>()
        let losses = Monitor<[TenureEndReason]>([])
        let startCount = Atomic(0)
        let policy = LossPolicy.notify(after: .seconds(1)) { loss in losses.withLock { $0.append(loss.reason) } }
        let task = Task {
            try await client.runPartitions(of: "orders", count: 1, ttl: .seconds(3_600), onLoss: policy) { _ in
                startCount.add(1, ordering: .relaxed)
                await Task { await mayReturn.next() }.value
            }
        }
        await advance { startCount.load(ordering: .relaxed) == 1 }
        task.cancel()
        await cluster.advance(by: .seconds(10))
        #expect(losses.withLock { $0.isEmpty }, "the grace period and the policy's own come first")
        await advance { losses.withLock { $0 == [.hung] } }
        #expect(try await other.partitions(of: "orders").map(\.owner?.label) == ["slow"])
        mayReturn.send()
        await #expect(throws: CancellationError.self) { try await task.value }
        try await advance { try await other.partitions(of: "orders").isEmpty }
        await client.close()
        await other.close()
    }

    @Test func isolatedWorkerLosesItsPartitionsAndGetsThemAgain() async throws {
        let client = cluster.client()
        let runningCount = Atomic(0)
        let task = Task {
            try await client.runPartitions(of: "orders", count: 2) { _ in
                runningCount.add(1, ordering: .relaxed)
                defer { runningCount.subtract(1, ordering: .relaxed) }
                try await Task.sleep(for: .seconds(3_600))
            }
        }
        await advance { runningCount.load(ordering: .relaxed) == 2 }
        let unowned = try await client.partitions(of: "orders").filter { $0.owner == nil }
        #expect(unowned.isEmpty)
        cluster.isolate(client)
        await cluster.advance(by: .seconds(30))
        await advance { runningCount.load(ordering: .relaxed) == 0 }
        cluster.reconnect(client)
        await advance { runningCount.load(ordering: .relaxed) == 2 }
        await client.close()
        try await task.value
    }
}
