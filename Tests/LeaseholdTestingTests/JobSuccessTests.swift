import LeaseholdTesting
import Testing

@testable import Leasehold

/// A job that succeeds during an outage.
@Suite(.timeLimit(.minutes(5))) struct JobSuccessTests {
    enum Stop: CaseIterable { case close, drain, cancellation }

    let cluster = InMemoryCluster()
    let events = Events()

    /// Returns when the job has succeeded, and its client has begun to record that.
    private func finishJobInOutage(of client: LeaseClient, ttl: Duration) async throws -> Task<
        JobResult<Int>, any Error
    > {
        let (begun, mayReturn) = (Signal<Void>(), Signal<Void>())
        let job = Task {
            try await client.runJob("a", onceFor: "1", ttl: ttl) { _ in
                begun.send()
                _ = await mayReturn.next()
                return 7
            }
        }
        _ = await begun.next()
        cluster.beginOutage()
        _ = try await client.startCall { mayReturn.send() }
        return job
    }

    private func warnings(of client: LeaseClient) async -> [String] {
        await client.flushEvents()
        return events.all.map(\.name).filter { $0.hasPrefix("success_") }
    }

    @Test(arguments: [false, true]) func successIsRecordedAfterTheRequestTimeout(isDraining: Bool) async throws {
        let client = cluster.client(eventHandlers: [events])
        if isDraining { await client.drain() }
        let job = try await finishJobInOutage(of: client, ttl: .seconds(60))
        await cluster.advance(by: .seconds(20))
        cluster.endOutage()
        await cluster.advance(by: .seconds(10))
        #expect(try await job.value == .ran(7, occurrence: "1"))
        #expect(await warnings(of: client) == ["success_delayed"])
        #expect(try await client.jobs().jobs.flatMap(\.done) == ["1"])
        await client.close()
    }

    @Test(arguments: [(60, 55, 60), (3_600, 299, 300)])
    func waitEndsWithTheValidityOrAfterFiveMinutes(ttl: Int, stillWaits: Int, hasEnded: Int) async throws {
        let client = cluster.client(eventHandlers: [events])
        let job = try await finishJobInOutage(of: client, ttl: .seconds(ttl))
        await cluster.advance(by: .seconds(stillWaits))
        #expect(await warnings(of: client) == ["success_delayed"])
        await cluster.advance(by: .seconds(hasEnded - stillWaits))
        let end = cluster.clock.now
        #expect(try await job.value == .ran(7, occurrence: "1"))
        #expect(cluster.clock.now == end)
        #expect(await warnings(of: client) == ["success_delayed", "success_not_recorded"])
        await client.close(within: .zero)
    }

    @Test(arguments: Stop.allCases) func stopEndsTheWaitWithinTwoSeconds(stop: Stop) async throws {
        let client = cluster.client(eventHandlers: [events])
        let job = try await finishJobInOutage(of: client, ttl: .seconds(3_600))
        switch stop {
        case .close: client.thread.stop(within: nil)
        case .drain: await client.drain()
        case .cancellation: job.cancel()
        }
        try await client.thread.pause(for: .zero)
        await cluster.advance(by: .seconds(2))
        let end = cluster.clock.now
        #expect(try await job.value == .ran(7, occurrence: "1"))
        #expect(cluster.clock.now == end)
        #expect(await warnings(of: client) == ["success_not_recorded"])
        await client.close(within: .zero)
    }
}
