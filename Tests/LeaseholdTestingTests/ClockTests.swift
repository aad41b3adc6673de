import Leasehold
import LeaseholdSystem
import Testing

@testable import LeaseholdTesting

/// The clock and the date of a cluster in memory.
struct ClockTests {
    let cluster = InMemoryCluster(startsWatchdog: false)

    @Test func sleepsFollowAdvanceEvenInAnOutage() async throws {
        let clock = cluster.clock
        cluster.beginOutage()
        let task = Task { try await clock.measure { for _ in 1...3 { try await clock.sleep(for: .seconds(10)) } } }
        for _ in 1...6 {
            try await clock.waitForSleepingTasks()
            await cluster.advance(by: .seconds(5))
        }
        #expect(try await task.value == .seconds(30))
    }

    @Test func advancingTimeSkipsALongSleep() async throws {
        let cluster = InMemoryCluster()
        let start = cluster.clock.now
        let sleep = Task { try await cluster.clock.sleep(for: .seconds(900)) }
        try await cluster.clock.waitForSleepingTasks()
        try await cluster.withAdvancingTime { try await sleep.value }
        #expect(start.duration(to: cluster.clock.now) >= .seconds(900))
        // Each step counts as two actions, and starts a thread. Steps of 100 ms would be 18,000 actions.
        #expect(cluster.state.withLock { $0.activity.actions } < 9_000)
    }

    @Test func sleepUntilNowReturnsAtOnce() async throws { try await cluster.clock.sleep(for: .zero) }

    @Test func cancellationEndsCurrentAndLaterSleeps() async throws {
        let clock = cluster.clock
        let task = Task {
            for _ in 1...2 { await #expect(throws: CancellationError.self) { try await clock.sleep(for: .seconds(1)) } }
        }
        try await clock.waitForSleepingTasks()
        task.cancel()
        await task.value
        #expect(cluster.state.withLock { $0.sleeps.count } == 0)
    }

    @Test func watchdogEndsAForgottenSleep() async throws { try await InMemoryCluster().clock.sleep(for: .seconds(5)) }

    @Test func loopThatSleepsAgainDoesNotDelayTheWatchdog() async throws {
        let clock = cluster.clock
        let loop = Task { while true { try await clock.sleep(for: .milliseconds(1)) } }
        defer { loop.cancel() }
        try await clock.waitForSleepingTasks()
        let before = cluster.state.withLock { state in
            while state.step(upTo: state.sleeps.nextDeadline) {}
            return state.activity
        }
        cluster.state.wakeSleepingTasks()
        try await clock.waitForSleepingTasks()
        #expect(cluster.state.withLock { $0.activity == before })
    }

    @Test(arguments: [2000, 2032]) func dateDecidesTheOccurrenceAndExpiresNoLease(year: Int) async throws {
        let client = cluster.client()
        func expectRun(on day: String) async throws {
            let result = try await client.runJob("report", oncePer: .day, at: "00:00", zone: "UTC") { _ in true }
            #expect(result == .ran(true, occurrence: day))
        }
        let lease = try await client.acquire("a", ttl: .seconds(15))
        #expect(lease.token.rawValue < 100)
        try await expectRun(on: "2026-01-01")
        cluster.setDate(year: year, month: 2, day: 28, hour: 23, minute: 50)
        try await expectRun(on: "\(year)-02-28")
        await cluster.advance(by: .seconds(600))
        try await expectRun(on: "\(year)-02-29")
        #expect(lease.isHeld)
        await client.close(within: .zero)
    }
}
