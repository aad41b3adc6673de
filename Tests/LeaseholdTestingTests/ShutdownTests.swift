import Synchronization
import Testing

@testable import Leasehold
@testable import LeaseholdTesting

/// The end of a client that other tasks still use.
struct ShutdownTests {
    let cluster = InMemoryCluster()

    enum End: CaseIterable { case drain, stop }

    private func end(_ client: LeaseClient, by end: End) async {
        switch end {
        case .drain: await client.drain()
        case .stop: await client.close()
        }
    }

    @Test(arguments: End.allCases) func leaderReturnsWithoutAnError(end way: End) async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let begun = Signal<Lease>()
        let leader = Task {
            try await client.lead("services/scheduler", ttl: .seconds(15)) { lease in
                begun.send(lease)
                try await Task.sleep(for: .seconds(3_600))
                return 1
            }
        }
        _ = await begun.next()
        let candidate = Task { try await client.lead("services/scheduler", ttl: .seconds(15)) { _ in 2 } }
        await end(client, by: way)
        #expect(try await leader.value == nil)
        #expect(try await candidate.value == nil)
        #expect(client.isDraining)
        // The lease was released, so that the time need not advance.
        #expect(try await other.lead("services/scheduler", ttl: .seconds(15)) { _ in 3 } == 3)
        // A client that was stopped does not lead any more.
        #expect(try await client.lead("services/scheduler", ttl: .seconds(15)) { _ in 4 } == nil)
        await client.close()
        await other.close()
    }

    @Test(arguments: End.allCases) func sequencesEnd(end way: End) async throws {
        let client = cluster.client()
        let following = Signal<Void>()
        let follower = Task {
            for try await _ in client.observe("services/scheduler") { following.send() }
        }
        let watcher = Task { for try await _ in client.watch(prefix: "") {} }
        _ = await following.next()
        await end(client, by: way)
        try await follower.value
        try await watcher.value
        await client.close()
    }

    /// The address disappears first, and then the server finishes its requests.
    @Test(arguments: End.allCases) func registrationEndsBeforeItsBody(end way: End) async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let (registered, drained) = (Signal<Void>(), Signal<Void>())
        let server = Task {
            try await client.register("services/api", value: "10.0.0.1:80".utf8, ttl: .seconds(15)) { member in
                try await member.waitUntilRegistered()
                registered.send()
                _ = await drained.next()
                return Task.isCancelled
            }
        }
        _ = await registered.next()
        #expect(try await other.members(of: "services/api").count == 1)
        await end(client, by: way)
        #expect(try await other.members(of: "services/api").isEmpty)
        drained.send()
        #expect(try await server.value == false)
        await client.close()
        await other.close()
    }

    /// The body is not cancelled, so that only the end of the client can end its wait.
    @Test(arguments: End.allCases) func waitForTheFirstRegistrationEnds(end way: End) async throws {
        let client = cluster.client()
        cluster.isolate(client)
        let begun = Signal<Void>()
        let server = Task {
            try await client.register("services/api", value: [], ttl: .seconds(15)) { member in
                begun.send()
                await #expect(throws: CancellationError.self) { try await member.waitUntilRegistered() }
                return Task.isCancelled
            }
        }
        _ = await begun.next()
        let ending = Task { await end(client, by: way) }
        #expect(try await server.value == false)
        // An isolated client waits for answers before it stops.
        await cluster.advance(by: .seconds(1))
        await ending.value
    }

    @Test func drainingClientFinishesRequests() async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let held = try await other.acquire("services/busy", ttl: .seconds(15))
        let standby = Task { try await client.withLease("services/busy", ttl: .seconds(15), wait: .forever) { _ in } }
        while try await other.waiters(for: "services/busy").isEmpty { await Task.yield() }
        await client.drain()
        await #expect(throws: LeaseholdError.self) { try await standby.value }
        // A request that a server still handles can use leases.
        let answer = try await client.withLease("jobs/request", ttl: .seconds(15)) { lease in
            try await client.get(lease.name).isHeld
        }
        #expect(answer)
        _ = try await held.release()
        await client.close()
        await other.close()
    }

    @Test func stoppingClientReadsButDoesNotAcquire() async throws {
        let client = cluster.client()
        let begun = Signal<Void>()
        let working = Task {
            try await client.withLease("jobs/nightly", ttl: .seconds(15)) { lease in
                begun.send()
                while !Task.isCancelled { await Task.yield() }
                // Calls of the cancelled task would fail.
                let other = Task {
                    await #expect(throws: LeaseholdError.notDone(.stopped)) {
                        _ = try await client.acquire("jobs/weekly", ttl: .seconds(15))
                    }
                    return try await client.get(lease.name).isHeld
                }
                return try await other.value
            }
        }
        _ = await begun.next()
        await client.close()
        #expect(try await working.value)
        await #expect(throws: LeaseholdError.notDone(.stopped)) { _ = try await client.get("jobs/nightly") }
    }

    /// The lease expires long before its release times out. The watchdog would advance the time for a call that waits.
    @Test func stopWithoutClusterEndsWithTheLastLease() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("cases/stop", ttl: .seconds(3))
        cluster.isolate(client)
        let stopping = Task { await client.close(within: .seconds(3_600)) }
        while !client.isDraining { await Task.yield() }
        await cluster.advance(by: .seconds(4))
        let expiredBy = cluster.now
        await stopping.value
        #expect(cluster.now == expiredBy)
        #expect(!lease.isHeld)
    }

    @Test func cancelledCallsThrowCancellationErrors() async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let held = try await other.acquire("jobs/held", ttl: .seconds(15))
        cluster.isolate(client)
        let calls: [@Sendable () async throws -> Void] = [
            { _ = try await client.get("jobs/held") },
            { _ = try await client.acquire("jobs/held", ttl: .seconds(15), wait: .forever) },
            { try await client.withLease("jobs/held", ttl: .seconds(15), wait: .forever) { _ in } },
            { try await client.lead("jobs/held", ttl: .seconds(15)) { _ in } },
            {
                try await client.register("services/api", value: [], ttl: .seconds(15)) { member in
                    try await member.waitUntilRegistered()
                }
            },
        ]
        for call in calls {
            let task = Task { try await call() }
            await Task.yield()
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
        _ = try await held.release()
        cluster.reconnect(client)
        await client.close()
        await other.close()
    }

    @Test(arguments: End.allCases) func endWithoutClusterWaitsOneSecondForTheRegistration(end way: End) async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        try await client.register("services/api", value: [], ttl: .seconds(3)) { member in
            try await member.waitUntilRegistered()
            cluster.isolate(client)
            let start = cluster.now
            let ending = Task {
                await end(client, by: way)
                return cluster.now - start
            }
            _ = try #require(await events.first { $0.name == "lease_released" })
            await cluster.advance(by: .milliseconds(900))
            await cluster.advance(by: .milliseconds(100))
            #expect(await ending.value == .seconds(1))
        }
        await client.close(within: .zero)
        // One release was sent, so one has failed.
        _ = try #require(await events.first { $0.name == "release_failed" })
        #expect(events.all.count { $0.name == "release_failed" } == 1)
    }

    enum Scope: CaseIterable { case lease, leases, lead, partitions, registration, nested }

    /// Runs a call whose body sends a signal, and then works until it is cancelled.
    private func run(_ scope: Scope, on client: LeaseClient, _ begun: Signal<Void>) async throws {
        let ttl = Duration.seconds(3_600)
        @Sendable func work() async {
            begun.send()
            try? await Task.sleep(for: .seconds(3_600))
        }
        switch scope {
        case .lease: try await client.withLease("a", ttl: ttl) { _ in await work() }
        case .leases: try await client.withLeases(["a", "b", "c"], ttl: ttl) { _ in await work() }
        case .lead: try await client.lead("a", ttl: ttl) { _ in await work() }
        case .partitions:
            try await client.runPartitions(of: "a", count: 1, ttl: ttl) { partition in
                await work()
                try await partition.save([1])
            }
        case .registration:
            try await client.register("a", value: [], ttl: ttl) { member in
                try await member.waitUntilRegistered()
                await work()
            }
        case .nested: try await client.withLease("b", ttl: ttl) { _ in try await run(.lead, on: client, begun) }
        }
    }

    /// With a limit of one request, further releases wait for their turn.
    @Test(arguments: Scope.allCases.map { ($0, 100) } + [(.leases, 1)])
    func cancelledCallDoesNotWaitForItsTimeout(scope: Scope, requestLimit: Int) async throws {
        let client = cluster.client { ($0.requestTimeout, $0.maxConcurrentRequests) = (.seconds(3_600), requestLimit) }
        let begun = Signal<Void>()
        let hasEnded = Atomic(false)
        let call = Task {
            defer { hasEnded.store(true, ordering: .relaxed) }
            try await run(scope, on: client, begun)
        }
        _ = await begun.next()
        cluster.isolate(client)
        let start = cluster.now
        call.cancel()
        while !hasEnded.load(ordering: .relaxed) { await cluster.advance(by: .milliseconds(100)) }
        // The time advances while the cancelled tasks wait for a thread.
        #expect((Duration.seconds(1)..<Duration.seconds(1_000)).contains(cluster.now - start))
        await client.close(within: .zero)
    }

    @Test func cancelledCallAndStopShareOneSecond() async throws {
        let (client, begun) = (cluster.client(), Signal<Void>())
        let call = Task { try await run(.lease, on: client, begun) }
        _ = await begun.next()
        cluster.isolate(client)
        let (start, callCount) = (cluster.now, client.thread.callCount)
        call.cancel()
        while client.thread.callCount == callCount { await Task.yield() }
        // The client's thread must handle the release before the time advances.
        try await client.thread.pause(for: .zero)
        await cluster.advance(by: .seconds(1))
        _ = await call.result
        let stopping = Task { await client.close() }
        while !client.isDraining { await Task.yield() }
        try await client.thread.pause(for: .zero)
        await cluster.advance(by: .milliseconds(100))
        await stopping.value
        #expect(cluster.now - start == .milliseconds(1_100))
    }

    @Test func releaseOfACancelledCallContinuesInTheBackground() async throws {
        let (client, other, begun) = (cluster.client(), cluster.client(), Signal<Void>())
        let call = Task { try await run(.lease, on: client, begun) }
        _ = await begun.next()
        cluster.isolate(client)
        let callCount = client.thread.callCount
        call.cancel()
        while client.thread.callCount == callCount { await Task.yield() }
        try await client.thread.pause(for: .zero)
        await cluster.advance(by: .seconds(1))
        _ = await call.result
        cluster.reconnect(client)
        await cluster.advance(by: .seconds(5))
        #expect(try await other.get("a").isHeld == false)
        await client.close()
        await other.close()
    }

    @Test func stopLeavesADroppedLeaseToExpire() async throws {
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        _ = try await client.acquire("cases/dropped", ttl: .seconds(15))
        _ = try #require(await events.first { $0.name == "lease_dropped" })
        let start = cluster.now
        await client.close()
        #expect(cluster.now == start)
        #expect(try await other.get("cases/dropped").isHeld)
        #expect(await events.first { $0.metadata["reason"] != nil }?.metadata["reason"] == "dropped")
        await other.close()
    }

    @Test(arguments: End.allCases) func resultOfACancelledLeaderIsIgnored(end way: End) async throws {
        let client = cluster.client()
        let begun = Signal<Void>()
        let leader = Task {
            try await client.lead("services/scheduler", ttl: .seconds(15)) { _ in
                begun.send()
                try? await Task.sleep(for: .seconds(3_600))
                return 1
            }
        }
        _ = await begun.next()
        await end(client, by: way)
        #expect(try await leader.value == nil)
        await client.close()
    }

    @Test(.timeLimit(.minutes(5))) func stopAppliesTheLossPolicyToALeaderThatIgnoredTheDrain() async throws {
        let client = cluster.client()
        let (begun, overdue) = (Signal<Lease>(), Signal<LeaseLostError>())
        let policy = LossPolicy.notify(after: .zero) { loss in overdue.send(loss) }
        let leader = Task {
            try await client.lead("services/scheduler", grace: .seconds(3_600), onLoss: policy) { lease in
                begun.send(lease)
                // The cancellation of the body does not reach this task.
                #expect(await Task { await overdue.next() }.value?.reason == .stopped)
            }
        }
        let lease = try #require(await begun.next())
        await client.drain()
        await cluster.advance(by: .seconds(60))
        #expect(lease.isHeld)
        await client.close(within: .zero)
        #expect(try await leader.value == nil)
    }

    @Test(.timeLimit(.minutes(5))) func serverDrainsBeforeItsServicesStopAndClosesAfterThem() async throws {
        let cluster = InMemoryCluster()
        let (client, leads, stops) = (cluster.client(), Signal<Void>(), Signal<Bool>())
        try await client.serve(shutdownLimit: .seconds(3_600)) {
            _ = await leads.next()
        } stop: {
            stops.send(client.isDraining)
        } services: {
            try await client.runService {
                try await client.lead("leader") { lease in
                    leads.send()
                    try await lease.waitUntilStopping()
                }
            }
            #expect(await stops.next() == true)
            try await client.withLease("last-request") { _ in }
        }
        await #expect(throws: LeaseholdError.notDone(.stopped)) { try await client.withLease("late") { _ in } }
    }
}
