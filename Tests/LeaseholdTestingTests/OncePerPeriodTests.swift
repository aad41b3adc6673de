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

    @Test func invalidPeriodIsRefused() async throws {
        let client = cluster.client()
        await #expect(throws: LeaseholdError.refused(.malformed)) {
            try await client.withLease("a", oncePer: .seconds(59), ttl: .seconds(15)) { _ in }
        }
        await client.stop()
    }
}
