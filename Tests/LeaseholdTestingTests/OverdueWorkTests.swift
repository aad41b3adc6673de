import LeaseholdTesting
import Testing

@testable import Leasehold

/// Work that does not return in time after a stop keeps its lease.
@Suite(.timeLimit(.minutes(5))) struct OverdueWorkTests {
    let cluster = InMemoryCluster()
    let events = Events()
    private let begun = Signal<Lease>()
    private let mayReturn = Signal<Void>()

    enum Scope: CaseIterable { case lease, leases, lead, job, partitions }

    /// Starts work under `a/0` that ignores its cancellation.
    private func start(
        _ scope: Scope, on client: LeaseClient, grace: Duration = .zero, progressTimeout: Duration? = nil,
        onLoss: LossPolicy = .waitForBody
    ) async throws -> (call: Task<Void, any Error>, lease: Lease) {
        @Sendable func work(_ lease: Lease) async {
            begun.send(lease)
            await Task { await mayReturn.next() }.value
        }
        let call = Task {
            switch scope {
            case .lease:
                try await client.withLease("a/0", grace: grace, progressTimeout: progressTimeout, onLoss: onLoss, work)
            case .leases: try await client.withLeases(["a/0", "b"], grace: grace) { await work($0[0]) }
            case .lead: _ = try await client.lead("a/0", grace: grace, work)
            case .job: try await client.runJob("a/0", onceFor: "today", grace: grace, work)
            case .partitions: try await client.runPartitions(of: "a", count: 1, grace: grace, work)
            }
        }
        return (call, try #require(await begun.next()))
    }

    @Test(arguments: Scope.allCases, [Duration.zero, .seconds(2)])
    func leaseIsRenewedAfterTheCloseAndReleasedAtTheReturn(scope: Scope, grace: Duration) async throws {
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let (call, lease) = try await start(scope, on: client, grace: grace)
        await client.close()
        #expect(try await lease.waitUntilLost().reason == .hung)
        #expect(throws: LeaseLostError.self) { try lease.check() }
        await #expect(throws: LeaseholdError.notDone(.stopped)) { try await client.get("a/0") }
        await cluster.advance(by: .seconds(100))
        #expect(try await other.get("a/0").holders.map(\.token) == [lease.token])
        let warning = try #require(await events.first { $0.name == "body_overdue" && $0.description.contains("a/0") })
        #expect(warning.description.contains("progressTimeout"))
        mayReturn.send()
        _ = await call.result
        #expect(try await other.history(of: "a/0").map(\.reason) == [.released])
        await other.close()
    }

    @Test(arguments: [Duration.zero, .seconds(2)])
    func onlyTheFirstSaveOfOverdueWorkSucceeds(grace: Duration) async throws {
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let (call, lease) = try await start(.lease, on: client, grace: grace)
        await client.close()
        try await lease.save("finished".utf8)
        await #expect(throws: LeaseLostError.self) { try await lease.save("again".utf8) }
        #expect(throws: LeaseLostError.self) { try lease.check() }
        #expect(try await other.getRecord("a/0")?.contentString == "finished")
        mayReturn.send()
        _ = await call.result
        await other.close()
    }

    @Test func limitOfTheCloseEndsTheWaitButNotTheRenewals() async throws {
        let (client, other, losses) = (
            cluster.client(eventHandlers: [events]), cluster.client(), Signal<LeaseLostError>()
        )
        let (call, _) = try await start(.lease, on: client, grace: .seconds(3_600), onLoss: .notify { losses.send($0) })
        await client.close(within: .zero)
        #expect(await losses.next()?.reason == .stopped)
        await cluster.advance(by: .seconds(100))
        #expect(try await other.get("a/0").isHeld)
        mayReturn.send()
        let loss = await #expect(throws: LeaseLostError.self) { try await call.value }
        #expect(loss?.reason == .stopped)
        #expect(try await other.get("a/0").isHeld == false)
        await other.close()
    }

    @Test func progressTimeoutGivesUpAfterTheCloseAlthoughTheWorkKeepsChecking() async throws {
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let (call, lease) = try await start(.lease, on: client, progressTimeout: .seconds(60))
        await client.close(within: .zero)
        var wasHeld: [Bool] = []
        for _ in 0..<2 {
            #expect(throws: LeaseLostError.self) { try lease.check() }
            await cluster.advance(by: .seconds(40))
            wasHeld.append(try await other.get("a/0").isHeld)
        }
        #expect(wasHeld == [true, false])
        #expect(await events.first { $0.name == "lease_lost" }?.metadata["reason"] == "hung")
        mayReturn.send()
        _ = await call.result
        await other.close()
    }

    @Test func outageEndsTheRenewalsForGood() async throws {
        let (client, other) = (cluster.client(eventHandlers: [events]), cluster.client())
        let (call, _) = try await start(.lease, on: client)
        await client.close()
        cluster.isolate(client)
        await cluster.advance(by: .seconds(30))
        #expect(await events.first { $0.name == "lease_lost" }?.metadata["reason"] == "expired_locally")
        #expect(try await other.get("a/0").isHeld == false)
        mayReturn.send()
        let loss = await #expect(throws: LeaseLostError.self) { try await call.value }
        #expect(loss?.reason == .hung)
        await other.close()
    }
}
