import LeaseholdTesting
import Testing

@testable import Leasehold

/// The two signals, the grace, and work that hangs.
@Suite(.timeLimit(.minutes(5))) struct WorkTests {
    private struct Failure: Error {}

    let cluster = InMemoryCluster()
    private let hour = Duration.seconds(3_600)

    enum Scope: CaseIterable { case lease, leases, lead, partitions }

    @Test(arguments: Scope.allCases) func workWithAGraceFinishesUninterrupted(scope: Scope) async throws {
        let (client, other, begun) = (cluster.client(), cluster.client(), Signal<Void>())
        @Sendable func work(_ lease: Lease) async throws {
            #expect(!lease.isStopping)
            begun.send()
            try await lease.waitUntilStopping()
            await cluster.advance(by: .seconds(20))
            try lease.check()
            try await lease.save("\(Task.isCancelled)".utf8)
        }
        let call = Task {
            switch scope {
            case .lease: try await client.withLease("a/0", grace: hour, work)
            case .leases: try await client.withLeases(["a/0", "b"], grace: hour) { try await work($0[0]) }
            case .lead: _ = try await client.lead("a/0", grace: hour, work)
            case .partitions: try await client.runPartitions(of: "a", count: 1, grace: hour, work)
            }
        }
        _ = await begun.next()
        await client.close()
        try await call.value
        #expect(try await other.getRecord("a/0")?.contentString == "false")
        #expect(try await other.get("a/0").isHeld == false)
        await other.close()
    }

    @Test func workWithoutProgressLosesItsLeaseWhichThenExpires() async throws {
        let (client, other) = (cluster.client(), cluster.client())
        let loss = await #expect(throws: LeaseLostError.self) {
            try await client.withLease("a", ttl: .seconds(600), progressTimeout: .seconds(60)) { lease in
                for _ in 0..<2 {
                    await cluster.advance(by: .seconds(40))
                    try await lease.save([1])
                }
                await cluster.advance(by: .seconds(61))
                try? await Task.sleep(for: hour)
                #expect(lease.isStopping && !lease.isHeld)
                let wasHeld = try await Task { try await other.get("a").isHeld }.value
                await cluster.advance(by: .seconds(610))
                let isHeld = try await Task { try await other.get("a").isHeld }.value
                #expect(wasHeld && !isHeld)
                try await Task { _ = try await other.putRecord("end", [], replacing: 0) }.value
                throw Failure()
            }
        }
        #expect(loss?.reason == .hung)
        #expect(try await other.getRecord("end") != nil)
        await client.close()
        await other.close()
    }

    @Test func errorOfALeaderThatClosesItsClientIsAWarning() async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        try await client.lead("a", grace: hour, onError: .stop) { lease -> Void in
            #expect(!lease.isStopping)
            await client.close()
            try await lease.waitUntilStopping()
            #expect(lease.isHeld)
            throw Failure()
        }
        #expect(await events.first { $0.name == "body_failed" } != nil)
    }

    @Test func saveOutlastsTheRequestTimeout() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("a", ttl: hour)
        cluster.isolate(client)
        let save = try await client.startCall { try await lease.save([1]) }
        await cluster.advance(by: .seconds(20))
        cluster.reconnect(client)
        await cluster.advance(by: .seconds(20))
        let saved = try await save.value
        #expect(try await client.getRecord("a")?.version == saved)
        await client.close()
    }

    @Test func refusedTransferLeavesTheLeaseUnusableUntilItsRelease() async throws {
        let client = cluster.client()
        let isUsable = try await client.lead("a") { lease in
            await #expect(throws: LeaseholdError.refused(.notWaiting)) { try await lease.transfer(to: lease.claimID) }
            return lease.isHeld || !Task.isCancelled
        }
        #expect(isUsable == false)
        #expect(try await client.get("a").isHeld == false)
        await client.close()
    }
}
