import Testing

@testable import Leasehold
@testable import LeaseholdTesting

/// Calls that wait for their turn, because their client has reached a limit.
@Suite(.timeLimit(.minutes(5))) struct LimitTests {
    /// Without a watchdog, a call that wrongly waits for a timeout never ends.
    let cluster = InMemoryCluster(startsWatchdog: false)

    /// Returns when the client has queued this number of calls since its start.
    private func waitForCalls(_ count: Int, of client: LeaseClient) async throws {
        while client.thread.callCount < count { try await Task.sleep(for: .milliseconds(1)) }
    }

    @Test func cancelledCallsLeaveTheQueue() async throws {
        let client = cluster.client { $0.maxLeases = 1 }
        let held = try await client.acquire("jobs/held", ttl: .seconds(15))
        let calls = (0..<2_000).map { number in
            Task { try await client.acquire("jobs/\(number)", ttl: .seconds(15)) }
        }
        try await waitForCalls(1 + calls.count, of: client)
        for call in calls.dropLast() { call.cancel() }
        for call in calls.dropLast() { await #expect(throws: CancellationError.self) { try await call.value } }
        try await held.release()
        #expect(try await calls.last?.value.name == "jobs/1999")
        await client.close()
    }

    @Test func drainEndsOnlyTheCallsThatWaitForever() async throws {
        let client = cluster.client { $0.maxLeases = 1 }
        let held = try await client.acquire("jobs/held", ttl: .seconds(15))
        let endless = Task { try await client.acquire("jobs/endless", ttl: .seconds(15), wait: .forever) }
        let request = Task { try await client.acquire("jobs/request", ttl: .seconds(15)) }
        try await waitForCalls(3, of: client)
        await client.drain()
        await #expect(throws: LeaseholdError.notDone(.stopped)) { try await endless.value }
        try await held.release()
        #expect(try await request.value.isHeld)
        await client.close()
    }

    @Test func stopEndsWaitingCalls() async throws {
        let client = cluster.client { $0.maxConcurrentRequests = 1 }
        cluster.isolate(client)
        // The first call takes the only request slot.
        var calls: [Task<LeaseStatus, any Error>] = []
        for count in 1...3 {
            calls.append(Task { try await client.get("jobs/any") })
            try await waitForCalls(count, of: client)
        }
        calls[1].cancel()
        let stopping = Task { await client.close() }
        await #expect(throws: CancellationError.self) { try await calls[1].value }
        await #expect(throws: LeaseholdError.notDone(.stopped)) { try await calls[2].value }
        await client.close(within: .zero)
        await stopping.value
    }

    @Test func acquireThatWaitsForeverOutlastsTheRequestTimeout() async throws {
        let client = cluster.client { $0.maxLeases = 1 }
        let held = try await client.acquire("jobs/held", ttl: .seconds(15))
        let endless = Task { try await client.acquire("jobs/endless", ttl: .seconds(15), wait: .forever) }
        let limited = Task { try await client.acquire("jobs/limited", ttl: .seconds(15)) }
        try await waitForCalls(3, of: client)
        await cluster.advance(by: .seconds(60))
        await #expect(throws: LeaseholdError.notDone(.clientLimitReached)) { try await limited.value }
        try await held.release()
        #expect(try await endless.value.isHeld)
        await client.close()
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
        await client.drain()
        #expect(try await other.members(of: "services/api").isEmpty)
        for member in members { member.cancel() }
        await client.close()
        await other.close()
    }
}
