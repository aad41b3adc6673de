import Leasehold
import LeaseholdTesting
import Testing

/// `runJob`: scheduled work that succeeds once for each occurrence.
struct RunJobTests {
    private struct JobFailed: Error, Equatable {}

    let cluster = InMemoryCluster()

    /// Returns the occurrence that the body has seen, or the run that caused a skip.
    private func run(_ client: LeaseClient, force: Bool = false) async throws -> String? {
        let period = JobPeriod.every(.seconds(60))
        switch try await client.runJob("reports/a", oncePer: period, force: force, wait: .forever, { $0.occurrence }) {
        case .ran(let value, _): return value
        case .skipped(let run): return "done by \(run.holder)"
        }
    }

    private func fail(_ client: LeaseClient, maxAttempts: Int? = nil) async throws {
        try await client.runJob("reports/b", onceFor: "Q4", maxAttempts: maxAttempts) { _ -> Void in throw JobFailed() }
    }

    @Test func lateRunDoesNotCancelTheNextOccurrence() async throws {
        let (first, second) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let earlier = try await run(first, force: true)
        while try await run(first, force: true) == earlier { await cluster.advance(by: .seconds(5)) }
        await cluster.advance(by: .seconds(45))
        let late = try await run(first)
        #expect(try await run(second) == "done by one")
        await cluster.advance(by: .seconds(15))
        let next = try await run(second)
        let done: [String] = try await first.jobs().jobs.flatMap(\.done)
        #expect(done == [next, late])
        await first.close()
        await second.close()
    }

    @Test func jobWithAScheduleIsMissedIfNobodyAsksForItsNextRun() async throws {
        let client = cluster.client(holder: "one")
        let result = try await client.runJob("reports/a", schedule: "* * * * *", zone: "UTC") { $0.occurrence }
        #expect(result == .ran(result.occurrence, occurrence: result.occurrence))
        await cluster.advance(by: .seconds(14 * 60))
        let job = try #require(await client.jobs().jobs.first)
        #expect(job.nextRunAt != nil && !job.isMissed)
        await cluster.advance(by: .seconds(150))
        #expect(try await client.jobs().jobs.map(\.isMissed) == [true])
        await client.close()
    }

    @Test func waitingKeepsTheOccurrence() async throws {
        let (first, second) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        var waiting: Task<String?, any Error>?
        let occurrence = try #require(await run(first, force: true))
        let result = try await first.runJob("reports/a", onceFor: occurrence) { _ in
            waiting = Task { try await run(second) }
            while try await first.waiters(for: "reports/a").isEmpty { await Task.yield() }
            await cluster.advance(by: .seconds(70))
            return 7
        }
        #expect(result == .ran(7, occurrence: occurrence))
        // The waiting client learns of the success when it renews its claim.
        await cluster.advance(by: .seconds(15))
        #expect(try await waiting?.value == "done by one")
        await first.close()
        await second.close()
    }

    @Test func failedBodyRunsAgainUntilItsAttemptsAreUsedUp() async throws {
        let client = cluster.client()
        for _ in 1...2 { await #expect(throws: JobFailed()) { try await fail(client, maxAttempts: 2) } }
        await #expect(throws: LeaseholdError.refused(.attemptsExhausted(occurrence: "Q4", attempts: 2))) {
            try await fail(client, maxAttempts: 2)
        }
        await #expect(throws: JobFailed()) { try await fail(client) }
        await client.close()
    }

    /// The body may have returned before its work was done.
    @Test func cancelledBodyDoesNotCountAsASuccess() async throws {
        let client = cluster.client()
        let begun = Signal<Void>()
        let task = Task {
            try await client.runJob("reports/b", onceFor: "Q4") { _ in
                begun.send()
                while !Task.isCancelled { await Task.yield() }
            }
        }
        _ = await begun.next()
        task.cancel()
        await #expect(throws: CancellationError.self) { _ = try await task.value }
        await #expect(throws: JobFailed()) { try await fail(client) }
        await client.close()
    }

    @Test func jobsOutliveTheirPeriodUntilTheyAreForgotten() async throws {
        let client = cluster.client(holder: "one")
        _ = try await run(client)
        await #expect(throws: JobFailed()) { try await fail(client) }
        await cluster.advance(by: .seconds(90))
        let overdue = try await client.jobs(prefix: "reports/").jobs.filter(\.isOverdue)
        #expect(overdue.map(\.name) == ["reports/a"] && overdue.first?.lastSuccess?.holder == "one")
        #expect(try await client.jobs(limit: 1).hasMore)
        let rest = try await client.jobs(after: "reports/a")
        #expect(rest.jobs.map(\.lastFailure?.reason) == [.released] && !rest.hasMore)
        #expect(try await client.administrator(named: "ann").forgetJob("reports/a"))
        #expect(try await client.jobs().jobs.map(\.name) == ["reports/b"])
        await client.close()
    }

    @Test(arguments: [(420, "UTC", 1), (60, "Mars/Olympus", 1), (60, "UTC", 0)])
    func invalidOptionsAreRefused(seconds: Int, zone: String, maxAttempts: Int) async {
        let (client, period) = (cluster.client(), JobPeriod.every(.seconds(seconds)))
        let error = await #expect(throws: LeaseholdError.self) {
            try await client.runJob("reports/a", oncePer: period, zone: zone, maxAttempts: maxAttempts) { _ in }
        }
        #expect(error?.code == "usage")
        await client.close()
    }
}
