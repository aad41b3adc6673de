import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdTesting
import Testing

@testable import Leasehold

/// The calls of the SDK during a pause.
@Suite(.timeLimit(.minutes(5))) struct PauseTests {
    let cluster = InMemoryCluster()

    private func pause(_ prefix: String, seconds: Int64, with client: LeaseClient) async throws {
        let pause = PauseRequest(prefix: prefix, duration: .seconds(seconds), by: "ana", note: "upgrade")
        let request = CoreRequest<Void>(.administer) { core, timeout, now throws(SubmissionError) in
            try core.submit(.pause(pause), timeout: timeout, now: now)
        } answer: {
            if case .outcome(.pauseChanged) = $0 { () } else { nil }
        }
        try await client.thread.call(request, timeout: nil)
    }

    private func expectPause(_ call: () async throws -> Void) async {
        let error = await #expect(throws: LeaseholdError.self) { try await call() }
        guard case .refused(.paused(let pause)) = error else {
            Issue.record("not a pause: \(String(describing: error))")
            return
        }
        #expect(pause.by == "ana" && pause.note == "upgrade")
    }

    @Test func callThatDoesNotOutlastThePauseFailsWithIt() async throws {
        let client = cluster.client()
        try await pause("jobs/", seconds: 600, with: client)
        await expectPause { _ = try await client.acquire("jobs/a") }
        let job = try await client.startCall {
            _ = try await client.runJob("jobs/a", onceFor: "Q4", wait: .upTo(.seconds(30))) { _ in }
        }
        await cluster.advance(by: .seconds(28))
        #expect(try await client.waiters(for: "jobs/a").count == 1)
        await cluster.advance(by: .seconds(10))
        await expectPause { try await job.value }
        await client.close()
    }

    @Test func waitersContinueInOrderAfterThePause() async throws {
        let (first, second) = (cluster.client(holder: "first"), cluster.client(holder: "second"))
        try await pause("jobs/", seconds: 60, with: first)
        let leader = try await first.startCall { try await first.lead("jobs/a") { $0.token } }
        let block = try await second.startCall { try await second.withLease("jobs/a", wait: .forever) { $0.token } }
        await cluster.advance(by: .seconds(55))
        let waiters = try await first.waiters(for: "jobs/a")
        #expect(waiters.map(\.label) == ["first", "second"])
        #expect(try #require(waiters.first?.waited) >= .seconds(50))
        await cluster.advance(by: .seconds(8))
        #expect(try await #require(leader.value) < block.value)
        await first.close()
        await second.close()
    }

    @Test func memberRetriesAtAFixedPaceUntilThePauseEnds() async throws {
        let events = Events()
        let client = cluster.client(eventHandlers: [events])
        try await pause("services/", seconds: 120, with: client)
        try await cluster.withAdvancingTime {
            try await client.register("services/api", value: "address".utf8) { try await $0.waitUntilRegistered() }
        }
        await client.flushEvents()
        let delays = events.all.compactMap { event -> Duration? in
            if case .acquireFailed(_, .refused(.paused), let delay) = event { delay } else { nil }
        }
        #expect(!delays.isEmpty && delays.allSatisfy { $0 >= .seconds(1) && $0 <= .seconds(2) })
        await client.close()
    }

    @Test func readsShowOnlyThePausesOfEachLease() async throws {
        let client = cluster.client()
        let leases = [try await client.acquire("jobs/a"), try await client.acquire("other")]
        for name in ["jobs/b", "report"] { try await client.runJob(name, onceFor: "Q4") { _ in } }
        try await pause("jobs/", seconds: 60, with: client)
        #expect(try await client.get("jobs/a").pauses.map(\.note) == ["upgrade"])
        #expect(try await client.list().leases.map(\.pauses.count) == [1, 0])
        #expect(try await client.jobs().jobs.map(\.pauses.count) == [1, 0])
        for lease in leases { try await lease.release() }
        await client.close()
    }

    @Test func refusedTransferKeepsTheLease() async throws {
        let (holder, next) = (cluster.client(holder: "holder"), cluster.client())
        let lease = try await holder.acquire("jobs/a")
        let waiting = try await next.startCall { try await next.withLease("jobs/a", wait: .forever) { _ in } }
        while try await holder.waiters(for: "jobs/a").isEmpty { await Task.yield() }
        try await pause("jobs/", seconds: 600, with: holder)
        let successor = try #require(await holder.waiters(for: "jobs/a").first)
        await expectPause { try await lease.transfer(to: successor.claimID) }
        await cluster.advance(by: .seconds(60))
        #expect(lease.isHeld && !lease.isStopping)
        #expect(try await holder.get("jobs/a").holders.map(\.token) == [lease.token])
        waiting.cancel()
        try await lease.release()
        await holder.close()
        await next.close()
    }
}
