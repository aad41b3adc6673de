import Leasehold
import Testing

@testable import LeaseholdTesting

/// Calls that wait for their turn, because their client has reached a limit.
@MainActor @Suite(.timeLimit(.minutes(5))) struct LimitTests {
    let cluster = InMemoryCluster()

    /// Returns when all tasks that were started before have queued their calls. The main actor runs tasks in order, and
    /// a call runs on the actor of its caller until it waits.
    private func waitForCalls() async { await Task {}.value }

    @Test func cancelledCallsLeaveTheQueue() async throws {
        let client = cluster.client { $0.maxLeases = 1 }
        let held = try await client.acquire("jobs/held", ttl: .seconds(15))
        let calls = (0..<2_000).map { number in
            Task { try await client.acquire("jobs/\(number)", ttl: .seconds(15), timeout: .seconds(3_600)) }
        }
        await waitForCalls()
        let start = cluster.now
        for call in calls.dropLast() { call.cancel() }
        for call in calls.dropLast() { await #expect(throws: CancellationError.self) { try await call.value } }
        #expect(cluster.now == start)
        try await held.release()
        #expect(try await calls.last?.value.name == "jobs/1999")
        await client.stop()
    }

    @Test func drainEndsOnlyTheCallsThatWaitForever() async throws {
        let client = cluster.client { $0.maxLeases = 1 }
        let held = try await client.acquire("jobs/held", ttl: .seconds(15))
        let endless = Task { try await client.acquire("jobs/endless", ttl: .seconds(15), wait: .forever) }
        let request = Task { try await client.acquire("jobs/request", ttl: .seconds(15)) }
        await waitForCalls()
        await client.drain()
        await #expect(throws: LeaseholdError.notDone(.stopped)) { try await endless.value }
        try await held.release()
        #expect(try await request.value.isHeld)
        await client.stop()
    }

    @Test func stopEndsWaitingCalls() async throws {
        let client = cluster.client { $0.maxConcurrentRequests = 1 }
        cluster.isolate(client)
        let calls = (0..<3).map { _ in Task { try await client.get("jobs/any") } }
        await waitForCalls()
        let start = cluster.now
        calls[1].cancel()
        let stopping = Task { await client.stop() }
        await #expect(throws: CancellationError.self) { try await calls[1].value }
        await #expect(throws: LeaseholdError.notDone(.stopped)) { try await calls[2].value }
        #expect(cluster.now == start)
        await cluster.advance(by: .seconds(1))
        await stopping.value
    }

    @Test func acquireThatWaitsForeverOutlastsTheRequestTimeout() async throws {
        let client = cluster.client { $0.maxLeases = 1 }
        let held = try await client.acquire("jobs/held", ttl: .seconds(15))
        let endless = Task { try await client.acquire("jobs/endless", ttl: .seconds(15), wait: .forever) }
        let limited = Task { try await client.acquire("jobs/limited", ttl: .seconds(15)) }
        await waitForCalls()
        await cluster.advance(by: .seconds(60))
        await #expect(throws: LeaseholdError.notDone(.clientLimitReached)) { try await limited.value }
        try await held.release()
        #expect(try await endless.value.isHeld)
        await client.stop()
    }

    @Test func drainDeregistersMoreMembersThanTheRequestLimit() async throws {
        let (client, other) = (cluster.client { $0.maxConcurrentRequests = 1 }, cluster.client())
        let registered = Signal<Void>()
        var members: [Task<Void, any Error>] = []
        for _ in 0..<3 {
            members.append(
                Task {
                    try await client.register("services/api", value: [], ttl: .seconds(15)) { member in
                        try await member.waitUntilRegistered()
                        registered.send()
                        try await Task.sleep(for: .seconds(3_600))
                    }
                })
            _ = await registered.next()
        }
        let start = cluster.now
        await client.drain()
        #expect(try await other.members(of: "services/api").isEmpty)
        #expect(cluster.now == start)
        for member in members { member.cancel() }
        await client.stop()
        await other.stop()
    }
}
