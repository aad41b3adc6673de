import LeaseholdTesting
import Testing

@testable import Leasehold

/// Work that sleeps when it is asked to stop.
@Suite(.timeLimit(.minutes(5))) struct IdleWorkTests {
    let cluster = InMemoryCluster()
    private let hour = Duration.seconds(3_600)

    @Test func sleepFollowsTheClockAndIsNoProgress() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("a", ttl: hour, progressTimeout: .seconds(100))
        let first = Task { try await lease.sleep(for: .seconds(60)) }
        try await cluster.clock.waitForSleepingTasks()
        await cluster.advance(by: .seconds(60))
        try await first.value

        let second = Task { try await lease.sleep(for: hour) }
        try await cluster.clock.waitForSleepingTasks()
        await cluster.advance(by: .seconds(41))
        let loss = await #expect(throws: LeaseLostError.self) { try await second.value }
        #expect(loss?.reason == .hung)
        await client.close()
    }

    @Test(arguments: [true, false]) func sleepingLeaderHandsOverAtOnce(hasGrace: Bool) async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let sleepError = Signal<Bool>()
        let leader = Task {
            try await client.lead("a", ttl: hour, grace: hasGrace ? hour : .zero) { lease in
                do { try await lease.sleep(for: hour * 2) } catch { sleepError.send(error is CancellationError) }
                sleepError.send(false)
            }
        }
        try await cluster.clock.waitForSleepingTasks()
        await client.close()
        _ = try await leader.value
        #expect(await sleepError.next() == !hasGrace)
        #expect(try await other.get("a").isHeld == false)
        await other.close()
    }

    @Test func drainDoesNotEndTheSleepOfABlock() async throws {
        let client = cluster.client()
        let start = cluster.clock.now
        try await client.withLease("a") { lease in
            await client.drain()
            try await cluster.withAdvancingTime { try await lease.sleep(for: .seconds(60)) }
        }
        #expect(start.duration(to: cluster.clock.now) >= .seconds(60))
        await client.close()
    }

    @Test func cancellationEndsASleep() async throws {
        let fake = FakeLease()
        let sleep = Task { try await fake.lease.sleep(for: hour) }
        sleep.cancel()
        await #expect(throws: CancellationError.self) { try await sleep.value }
    }

    @Test(arguments: WorkTests.Scope.allCases)
    func workThatObeysTheEndOfItsGraceHasNotHung(scope: WorkTests.Scope) async throws {
        let events = Events()
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let (begun, stopping, interrupted) = (Signal<Void>(), Signal<Void>(), Signal<Void>())
        @Sendable func work(_ lease: Lease) async throws {
            begun.send()
            try await lease.waitUntilStopping()
            stopping.send()
            try? await Task.sleep(for: hour)
            #expect(throws: LeaseLostError.self) { try lease.check() }
            try await lease.save([1])
            await #expect(throws: LeaseLostError.self) { try await lease.save([2]) }
            interrupted.send()
        }
        let (grace, onLoss) = (Duration.seconds(10), LossPolicy.notify { _ in Issue.record("no loss") })
        let call = Task {
            switch scope {
            case .lease: try await client.withLease("a/0", ttl: hour, grace: grace, onLoss: onLoss, work)
            case .leases:
                try await client.withLeases(["a/0", "b"], ttl: hour, grace: grace, onLoss: onLoss) {
                    try await work($0[0])
                }
            case .lead: _ = try await client.lead("a/0", ttl: hour, grace: grace, onLoss: onLoss, onError: .stop, work)
            case .partitions:
                try await client.runPartitions(
                    of: "a", count: 1, ttl: hour, grace: grace, onLoss: onLoss, onError: .stop, work)
            }
        }
        _ = await begun.next()
        async let closed: Void = client.close()
        _ = await stopping.next()
        await cluster.advance(by: grace + .milliseconds(900))
        _ = await interrupted.next()
        try await call.value
        await closed
        await client.flushEvents()
        #expect(events.all.allSatisfy { $0.level != .error && $0.level != .warning })
        #expect(try await other.get("a/0").isHeld == false)
        await other.close()
    }

    @Test func blockThatPassesOnTheErrorOfItsLastCheckIsCancelledAndNotLost() async throws {
        let client = cluster.client()
        await #expect(throws: CancellationError.self) {
            try await client.withLease("a", ttl: hour, grace: .seconds(10)) { lease in
                await client.close()
                try await lease.waitUntilStopping()
                await cluster.advance(by: .seconds(10))
                try lease.check()
            }
        }
    }

    @Test func endOfTheGraceEndsASaveInFlight() async throws {
        let client = cluster.client()
        let begun = Signal<Lease>()
        let call = Task {
            try await client.withLease("a", ttl: hour, grace: .seconds(10)) { lease in
                begun.send(lease)
                await Task { _ = try? await lease.waitUntilLost() }.value
            }
        }
        let lease = try #require(await begun.next())
        cluster.isolate(client)
        let save = try await client.startCall { try await lease.save([1]) }
        async let closed: Void = client.close()
        try await lease.waitUntilStopping()
        await cluster.advance(by: .seconds(10))
        await #expect(throws: LeaseLostError.self) { try await save.value }
        #expect(lease.tenure.isOpen, "the work has not hung yet")
        await cluster.advance(by: .seconds(1))
        await #expect(throws: LeaseLostError.self) { try await call.value }
        await closed
    }
}
