import Leasehold
import LeaseholdTesting
import Testing

/// What the reads say about work that runs, has failed, or was stopped.
@Suite(.timeLimit(.minutes(5))) struct FailureReasonTests {
    private struct DiskFull: Error, CustomStringConvertible {
        var description: String { "password=secret" }
    }

    let cluster = InMemoryCluster()

    /// Works until the task is cancelled.
    private static func work(_ begun: Signal<Void>) async throws {
        begun.send()
        try await Task.sleep(for: .seconds(3_600))
    }

    @Test func failedWorkIsReleasedWithTheTypeOfItsError() async throws {
        let client = cluster.client()
        await #expect(throws: DiskFull.self) { try await client.withLease("block") { _ -> Void in throw DiskFull() } }
        await #expect(throws: DiskFull.self) {
            try await client.withLeases(["a", "b"]) { _ -> Void in throw DiskFull() }
        }
        await #expect(throws: DiskFull.self) {
            try await client.lead("leader", onError: .stop) { _ -> Void in throw DiskFull() }
        }
        await #expect(throws: DiskFull.self) {
            try await client.runJob("job", onceFor: "Q4") { _ -> Void in throw DiskFull() }
        }
        await #expect(throws: DiskFull.self) {
            try await cluster.withAdvancingTime {
                try await client.runPartitions(of: "group", count: 1, onError: .stop) { _ in throw DiskFull() }
            }
        }
        for name in ["block", "a", "b", "leader", "job", "group/0"] {
            let tenure = try #require(await client.history(of: name).first)
            #expect(tenure.failureReason == "DiskFull", "\(name)")
            #expect(tenure.result == .failed)
        }
        let job = try #require(await client.jobs().jobs.first)
        #expect(job.lastFailure?.failureReason == "DiskFull")
        #expect(job.unrepaired == ["Q4"])
        await client.close()
    }

    @Test func successHasNoReason() async throws {
        let client = cluster.client()
        try await client.withLease("block") { _ in }
        try await client.runJob("job", onceFor: "Q4") { _ in }
        let block = try #require(await client.history(of: "block").first)
        #expect(block.result == nil && block.failureReason == nil && block.occurrence == nil)
        let run = try #require(await client.history(of: "job").first)
        #expect(run.result == .succeeded && run.failureReason == nil && run.occurrence == "Q4")
        await client.close()
    }

    @Test func closeFailsOnlyAJob() async throws {
        let (client, reader) = (cluster.client(), cluster.client())
        let (leads, runs) = (Signal<Void>(), Signal<Void>())
        let leader = Task { try await client.lead("leader") { _ in try await Self.work(leads) } }
        let job = Task { try await client.runJob("job", onceFor: "Q4") { _ in try await Self.work(runs) } }
        _ = await (leads.next(), runs.next())
        await client.close()
        _ = await (leader.result, job.result)
        #expect(try await reader.history(of: "leader").map(\.failureReason) == [nil])
        #expect(try await reader.history(of: "job").map(\.failureReason) == ["stopped: the client was closed"])
        await reader.close()
    }

    @Test func revocationReachesTheHolderAndAllReads() async throws {
        let (client, reader) = (cluster.client(holder: "worker"), cluster.client())
        let (begun, mayEnd) = (Signal<Void>(), Signal<Void>())
        let job = Task {
            try await client.runJob("job", onceFor: "Q4", ttl: .seconds(60)) { _ in
                begun.send()
                _ = await Task { await mayEnd.next() }.value
            }
        }
        await begun.next()
        await cluster.advance(by: .seconds(5))
        let claim = try #require(await reader.get("job").holders.first).claimID
        try await reader.administrator(named: "ana").revoke("job", claim: claim, note: "INC-12")
        let holder = try #require(await reader.list().leases.first?.holders.first)
        #expect(holder.occurrence == "Q4" && holder.revocation?.note == "INC-12")
        #expect(try #require(holder.duration) >= .seconds(5))
        let running = try #require(await reader.jobs().jobs.first?.running)
        #expect(running.holder == "worker" && running.grantedAt == holder.grantedAt)
        #expect(running.revocation == holder.revocation)

        await cluster.advance(by: .seconds(25))
        mayEnd.send()
        let revoked = TenureEndReason.revoked(by: "ana", note: "INC-12")
        let loss = await #expect(throws: LeaseLostError.self) { try await job.value }
        #expect(loss?.reason == revoked)
        let tenure = try #require(await reader.history(of: "job").first)
        #expect(tenure.reason == revoked && tenure.revocation == holder.revocation)
        let failure = try #require(await reader.jobs().jobs.first?.lastFailure)
        #expect(failure.reason == revoked && failure.revocation == holder.revocation)
        #expect(failure.failureReason == "stopped: the lease was revoked")
        await client.close()
        await reader.close()
    }

    @Test func occurrenceThatIsOnlyAHashIsSkipped() async throws {
        let client = cluster.client()
        for day in 0..<10 { try await client.runJob("job", onceFor: "day \(day)") { _ in } }
        let result = try await client.runJob("job", onceFor: "day 0") { _ in }
        guard case .skipped(let run) = result else {
            Issue.record("the job has run again")
            return
        }
        #expect(run.holder == "" && run.occurrence == "day 0")
        await client.close()
    }

    @Test func observerSeesNoChangeWhileADurationGrows() async throws {
        let client = cluster.client()
        let lease = try await client.acquire("a")
        var changes = client.observe("a").makeAsyncIterator()
        let first = try await changes.next()
        await cluster.advance(by: .seconds(20))
        var later = client.observe("a").makeAsyncIterator()
        #expect(try await later.next()?.holders == first?.holders)
        try await lease.release()
        #expect(try await changes.next()?.holders == [])
        await client.close()
    }
}
