import Leasehold
import LeaseholdSystem
import Testing

/// The start and the end of a client.
struct StopTests {
    /// Registers members, whose leases the client releases itself when it closes. Returns when all are registered.
    private func register(_ count: Int, under prefix: String, with client: LeaseClient) async -> [Task<Void, any Error>]
    {
        var calls: [Task<Void, any Error>] = []
        for number in 0..<count {
            let isRegistered = Gate()
            calls.append(
                Task {
                    try await client.register("\(prefix)\(number)", value: [UInt8](), ttl: .seconds(3_600)) { member in
                        try await member.waitUntilRegistered()
                        isRegistered.open()
                        try await Task.sleep(for: .seconds(3_600))
                    }
                })
            await isRegistered.wait()
        }
        return calls
    }

    @Test func trap60_stopLeavesAnAcquiredLeaseToItsWork() async throws {
        let recorder = EventRecorder()
        let (client, other) = (try SharedNode.client(eventHandler: recorder), try SharedNode.client())
        let lease = try await client.acquire("stop/held", ttl: .seconds(3_600))
        await client.close()
        await client.close()
        #expect(lease.isHeld && lease.isStopping)
        #expect(try await other.get("stop/held").isHeld)
        try await lease.save("last".utf8)
        #expect(try await lease.release() == .released)
        #expect(try await other.get("stop/held").isHeld == false)
        await other.close()
        await client.flushEvents()
        #expect(recorder.events.count { $0.name == "lease_left_at_close" } == 1)
        #expect(recorder.losses == [LeaseLostError.of(lease, .released)])
    }

    @Test func stopReleasesMoreLeasesThanTheRequestLimit() async throws {
        let recorder = EventRecorder()
        var configuration = LeaseClient.Configuration(endpoints: [try SharedNode.endpoint])
        configuration.maxConcurrentRequests = 3
        let client = try LeaseClient(configuration: configuration, eventHandlers: [recorder])
        let other = try SharedNode.client()
        let calls = await register(20, under: "stop/many/", with: client)
        defer { for call in calls { call.cancel() } }
        await client.close(within: .seconds(600))
        #expect(try await other.list(prefix: "stop/many/").leases.isEmpty)
        await other.close()
    }

    @Test func unsentReleasesAreReportedAsFailed() async throws {
        let (node, recorder) = (try TestNode(), EventRecorder())
        var configuration = LeaseClient.Configuration(endpoints: [node.endpoint])
        configuration.maxConcurrentRequests = 3
        let client = try LeaseClient(configuration: configuration, eventHandlers: [recorder])
        let calls = await register(8, under: "stop/unreleased/", with: client)
        defer { for call in calls { call.cancel() } }
        await node.setOutput(.dropped)
        await client.close(within: .milliseconds(50))
        @Sendable func failures(_ events: [LeaseClient.Event]) -> [(token: Lease.Token, error: LeaseholdError)] {
            events.compactMap { event in
                if case .releaseFailed(_, let token, let error) = event { return (token, error) }
                return nil
            }
        }
        await recorder.wait { events in failures(events).count >= 8 }
        let reported = failures(recorder.events)
        #expect(reported.count == 8 && Set(reported.map(\.token)).count == 8)
        // Three releases were sent, and the others were not.
        #expect(reported.count { $0.error == .notDone(.stopped) } >= 5)
        #expect(reported.allSatisfy { $0.error == .notDone(.stopped) || $0.error == .unknown(.stopped) })
        node.stop()
    }

    @Test func stoppedClientRejectsCalls() async throws {
        let client = try SharedNode.client()
        _ = try await client.get("stop/after")
        await client.close()
        await #expect(throws: LeaseholdError.notDone(.stopped)) { _ = try await client.get("stop/after") }
        await #expect(throws: LeaseholdError.notDone(.stopped)) {
            _ = try await client.acquire("stop/after", ttl: .seconds(15))
        }
    }

    @Test func unusedClientStopsAtOnce() async throws {
        let client = try LeaseClient(endpoints: ["127.0.0.1:1"])
        await client.close(within: .seconds(3_600))
        try await client.runIsOver()
    }

    @Test func runReturnsAfterStop() async throws {
        let client = try SharedNode.client()
        let (running, hasReturned) = (Task { try await client.run() }, Gate())
        let watching = Task {
            try await running.value
            hasReturned.open()
        }
        let lease = try await client.acquire("stop/run", ttl: .seconds(15))
        #expect(lease.isHeld)
        #expect(!hasReturned.wasOpened)
        await client.close()
        try await watching.value
        #expect(hasReturned.wasOpened)
    }

    @Test func cancellingRunReleasesLeases() async throws {
        let (client, other) = (try SharedNode.client(), try SharedNode.client())
        let running = Task { try await client.run() }
        let calls = await register(1, under: "stop/cancelled/", with: client)
        defer { for call in calls { call.cancel() } }
        running.cancel()
        await #expect(throws: CancellationError.self) { try await running.value }
        while try await other.get("stop/cancelled/0").isHeld { await Task.yield() }
        await other.close()
    }

    @Test func trap60_stopReleasesTheLeaseAfterTheBodyReturned() async throws {
        let (client, other) = (try SharedNode.client(), try SharedNode.client())
        let (begun, asked, mayReturn) = (Gate(), Gate(), Gate())
        let working = Task {
            try await client.withLease("stop/body", ttl: .seconds(15), grace: .seconds(3_600)) { lease in
                begun.open()
                try await lease.waitUntilStopping()
                asked.open()
                await mayReturn.wait()
                return lease.isHeld
            }
        }
        await begun.wait()
        let stopping = Task { await client.close(within: .seconds(3_600)) }
        await asked.wait()
        #expect(try await other.get("stop/body").isHeld)
        mayReturn.open()
        #expect(try await working.value)
        await stopping.value
        #expect(try await other.get("stop/body").isHeld == false)
        await other.close()
    }

    @Test func stopTimeoutLosesRemainingLeases() async throws {
        let client = try SharedNode.client()
        let (begun, mayReturn) = (Gate(), Gate())
        let working = Task {
            try await client.withLease("stop/left", ttl: .seconds(60)) { _ in
                begun.open()
                await mayReturn.wait()
            }
        }
        await begun.wait()
        await client.close(within: .milliseconds(50))
        mayReturn.open()
        let loss = await #expect(throws: LeaseLostError.self) { try await working.value }
        #expect(loss?.reason == .stopped)
    }

    @Test func stopCompletesCallsInFlight() async throws {
        let client = try LeaseClient(endpoints: ["unix:/tmp/leasehold-test-nobody.sock"])
        let calls = (0..<16).map { number in
            Task { () -> LeaseholdError? in
                do {
                    _ = try await client.acquire("stop/pending/\(number)", ttl: .seconds(15), timeout: .seconds(3_600))
                    return nil
                } catch { return error as? LeaseholdError }
            }
        }
        _ = try? await client.get("stop/pending", timeout: .milliseconds(20))
        await client.close(within: .seconds(3_600))
        for call in calls { #expect(await call.value == .notDone(.stopped)) }
    }
}

extension LeaseClient {
    /// Runs a client that has already ended.
    func runIsOver() async throws { try await run() }
}
