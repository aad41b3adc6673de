import Leasehold
import LeaseholdTesting
import Testing

/// `withLease(_:oncePer:)`: scheduled work that succeeds once per period.
struct OncePerPeriodTests {
    private struct JobFailed: Error, Equatable {}

    let cluster = InMemoryCluster()

    private func run(_ client: LeaseClient, _ result: String) async throws -> String? {
        try await client.withLease("reports/daily", oncePer: .seconds(3_600), ttl: .seconds(15)) { _ in result }
    }

    @Test func bodyRunsOncePerPeriod() async throws {
        let (first, second) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        #expect(try await run(first, "a") == "a")
        #expect(try await run(second, "b") == nil)
        #expect(try await run(first, "c") == nil)
        await cluster.advance(by: .seconds(2_699))
        #expect(try await run(second, "d") == nil)
        await cluster.advance(by: .seconds(2))
        #expect(try await run(second, "e") == "e")
        await first.stop()
        await second.stop()
    }

    @Test func waitingClientGetsNilAfterAnotherClientSucceeded() async throws {
        let (first, second) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let waiting = try await first.withLease("reports/daily", oncePer: .seconds(3_600), ttl: .seconds(15)) { _ in
            let waiting = Task { try await run(second, "b") }
            while try await first.waiters(for: "reports/daily").isEmpty { await Task.yield() }
            return waiting
        }
        // The waiting client learns of the success when it renews its claim.
        await cluster.advance(by: .seconds(15))
        #expect(try await waiting?.value == .some(nil))
        await first.stop()
        await second.stop()
    }

    @Test func nextClientRunsTheBodyAfterAFailure() async throws {
        let (first, second) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        await #expect(throws: JobFailed()) {
            try await first.withLease("reports/daily", oncePer: .seconds(3_600), ttl: .seconds(15)) { _ -> String in
                throw JobFailed()
            }
        }
        #expect(try await run(second, "b") == "b")
        #expect(try await run(first, "c") == nil)
        await first.stop()
        await second.stop()
    }

    /// The body may have returned before its work was done.
    @Test func cancelledBodyDoesNotCountAsASuccess() async throws {
        let (first, second) = (cluster.client(holder: "one"), cluster.client(holder: "two"))
        let begun = Signal<Void>()
        let task = Task {
            try await first.withLease("reports/daily", oncePer: .seconds(3_600), ttl: .seconds(15)) { _ in
                begun.send()
                while !Task.isCancelled { await Task.yield() }
                return "incomplete"
            }
        }
        _ = await begun.next()
        task.cancel()
        #expect(try await task.value == "incomplete")
        #expect(try await run(second, "b") == "b")
        await first.stop()
        await second.stop()
    }

    @Test func forcedRunDoesNotUseUpThePeriod() async throws {
        let client = cluster.client()
        func force() async throws -> Bool? {
            try await client.withLease("reports/daily", oncePer: .seconds(3_600), force: true, ttl: .seconds(15)) { _ in
                true
            }
        }
        #expect(try await force() == true)
        #expect(try await run(client, "a") == "a")
        #expect(try await force() == true)
        #expect(try await run(client, "b") == nil)
        #expect(try await client.jobs().jobs.map(\.lastSuccess?.isForced) == [true])
        await client.stop()
    }

    @Test func jobsOutliveTheirPeriodUntilTheyAreForgotten() async throws {
        let client = cluster.client(holder: "one")
        try await client.withLease("reports/a", oncePer: .seconds(60), ttl: .seconds(15)) { _ in }
        await #expect(throws: JobFailed()) {
            try await client.withLease("reports/b", oncePer: .seconds(31 * 86_400), ttl: .seconds(15)) { _ -> Void in
                throw JobFailed()
            }
        }
        await cluster.advance(by: .seconds(90))
        let overdue = try await client.jobs(prefix: "reports/").jobs.filter(\.isOverdue)
        #expect(overdue.map(\.name) == ["reports/a"] && overdue.first?.lastSuccess?.holder == "one")
        #expect(try await client.jobs(limit: 1).hasMore)
        let rest = try await client.jobs(after: "reports/a")
        #expect(rest.jobs.map(\.lastFailure?.reason) == [.released] && !rest.hasMore)
        #expect(try await client.administrator(named: "ann").forgetJob("reports/a"))
        #expect(try await client.jobs().jobs.map(\.name) == ["reports/b"])
        await client.stop()
    }

    @Test func invalidPeriodIsRefused() async throws {
        let client = cluster.client()
        await #expect(throws: LeaseholdError.refused(.malformed)) {
            try await client.withLease("a", oncePer: .seconds(59), ttl: .seconds(15)) { _ in }
        }
        await client.stop()
    }
}
