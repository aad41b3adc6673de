import Leasehold
import LeaseholdSystem
import Testing

/// The start and the end of a client.
struct StopTests {
    @Test func stopReleasesAllLeases() async throws {
        let recorder = EventRecorder()
        let (client, other) = (try SharedNode.client(eventHandler: recorder), try SharedNode.client())
        let lease = try await client.acquire("stop/held", ttl: .seconds(3_600))
        await client.close()
        #expect(!lease.isHeld)
        #expect(try await lease.waitUntilLost().reason == .released)
        #expect(try await other.get("stop/held").isHeld == false)
        await client.close()
        await other.close()
        #expect(recorder.losses == [LeaseLostError.of(lease, .released)])
    }

    @Test func stopReleasesMoreLeasesThanTheRequestLimit() async throws {
        let recorder = EventRecorder()
        var configuration = LeaseClient.Configuration(endpoints: [try SharedNode.endpoint])
        configuration.maxConcurrentRequests = 3
        let client = try LeaseClient(configuration: configuration, eventHandlers: [recorder])
        let other = try SharedNode.client()
        var leases: [Lease] = []
        for number in 0..<20 { leases.append(try await client.acquire("stop/many/\(number)", ttl: .seconds(3_600))) }
        await client.close(within: .seconds(600))
        #expect(leases.allSatisfy { !$0.isHeld })
        #expect(try await other.list(prefix: "stop/many/").leases.isEmpty)
        await other.close()
    }

    @Test func unsentReleasesAreReportedAsFailed() async throws {
        let (node, recorder) = (try TestNode(), EventRecorder())
        var configuration = LeaseClient.Configuration(endpoints: [node.endpoint])
        configuration.maxConcurrentRequests = 3
        let client = try LeaseClient(configuration: configuration, eventHandlers: [recorder])
        var leases: [Lease] = []
        for number in 0..<8 {
            leases.append(try await client.acquire("stop/unreleased/\(number)", ttl: .seconds(3_600)))
        }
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
        #expect(reported.count == 8 && Set(reported.map(\.token)) == Set(leases.map(\.token)))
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
        let lease = try await client.acquire("stop/cancelled", ttl: .seconds(3_600))
        running.cancel()
        await #expect(throws: CancellationError.self) { try await running.value }
        #expect(!lease.isHeld)
        while try await other.get("stop/cancelled").isHeld { await Task.yield() }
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
