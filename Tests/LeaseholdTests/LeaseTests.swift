import Foundation
import Leasehold
import LeaseholdBase
import LeaseholdSystem
import Testing

/// The renewal, the loss and the release of a lease.
struct LeaseTests {
    @Test func trap65_leasesAreRenewedWhileEveryPoolThreadIsBlocked() async throws {
        // A separate process, because the test blocks all threads of the pool.
        await #expect(processExitsWith: .success) {
            let (node, recorder) = (try TestNode(), EventRecorder())
            let client = try LeaseClient(endpoints: [node.endpoint], eventHandlers: [recorder])
            let lease = try await client.acquire("lease/blocked-pool", ttl: .seconds(1))
            // More tasks than the pool has threads block until the lease would have expired.
            let end = SystemClocks.monotonic + .milliseconds(1_500)
            await withTaskGroup { group in
                for _ in 0..<ProcessInfo.processInfo.activeProcessorCount * 2 {
                    group.addTask {
                        while SystemClocks.monotonic < end { SystemClocks.sleep(.milliseconds(5)) }
                    }
                }
            }
            try lease.check()
            let renewals = recorder.events.filter { if case .renewed = $0 { true } else { false } }
            let status = try await client.get("lease/blocked-pool")
            guard renewals.count >= 2, status.holders.map(\.token) == [lease.token] else { CurrentProcess.exit(1) }
        }
    }

    @Test func trap62_missedRenewalIsNoLoss() async throws {
        // A separate process, because other tests could delay this one until the lease has expired.
        await #expect(processExitsWith: .success) {
            let (node, recorder) = (try TestNode(), EventRecorder())
            let client = try LeaseClient(endpoints: [node.endpoint], eventHandlers: [recorder])
            let lease = try await client.acquire("lease/slow-call", ttl: .seconds(9))
            await node.setOutput(.dropped)
            await recorder.wait { events in events.contains { if case .atRisk = $0 { true } else { false } } }
            let wasHeld = lease.isHeld
            await node.setOutput(.sent)
            let missed = recorder.events.count
            await recorder.wait { events in
                events.dropFirst(missed).contains { if case .renewed = $0 { true } else { false } }
            }
            guard wasHeld, lease.isHeld, recorder.losses.isEmpty else { CurrentProcess.exit(1) }
            await client.close()
        }
    }

    @Test func allWaitersGetTheSameLossReason() async throws {
        let (node, recorder) = (try TestNode(), EventRecorder())
        let client = try LeaseClient(endpoints: [node.endpoint], eventHandlers: [recorder])
        let lease = try await client.acquire("lease/loss", ttl: .seconds(2))
        async let first = lease.waitUntilLost()
        async let second = lease.waitUntilLost()
        await onOwnThread { node.stop() }
        let losses = try await [first, second, lease.waitUntilLost()]
        #expect(Set(losses).count == 1 && losses[0].reason == .expiredLocally)
        #expect(losses[0].lastAttempt?.cause == "unreachable" && losses[0].lastAttempt?.node == node.endpoint)
        #expect(!lease.isHeld)
        #expect(lease.validFor == .zero)
        #expect(throws: losses[0]) { try lease.check() }
        await client.close(within: .zero)
        // The event handler runs on a thread of its own.
        await recorder.wait { events in events.contains { if case .lost = $0 { true } else { false } } }
        #expect(recorder.losses == [losses[0]])
        #expect(recorder.events.contains(.acquired(name: "lease/loss", token: lease.token)))
    }

    @Test func leaseEndedByTheClusterReportsTheReason() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("lease/ended-elsewhere", ttl: .seconds(3))
        // The command line does the same.
        #expect(try await OtherClient.release(lease) == true)
        #expect(try await lease.waitUntilLost().reason == .released)
        #expect(throws: LeaseLostError.of(lease, .released)) { try lease.check() }
        await client.close()
    }

    /// After the pause, the release may come before the client's thread has noticed the loss.
    @Test func pausedProcessReportsThePause() async throws {
        // A separate process, because the test pauses it.
        await #expect(processExitsWith: .success) {
            let (node, recorder) = (try TestNode(), EventRecorder())
            let client = try LeaseClient(endpoints: [node.endpoint], eventHandlers: [recorder])
            func isPause(_ reason: TenureEndReason?) -> Bool { if case .processPaused = reason { true } else { false } }
            for round in 1...5 {
                var loss: LeaseLostError?
                do {
                    try await client.withLease("lease/paused", ttl: .milliseconds(500)) { lease in
                        let pause = Process()
                        pause.executableURL = URL(filePath: "/bin/sh")
                        pause.arguments = [
                            "-c", "kill -STOP \(CurrentProcess.id); sleep 0.8; kill -CONT \(CurrentProcess.id)",
                        ]
                        try pause.run()
                        while true {
                            try lease.check()
                            await Task.yield()
                        }
                    }
                } catch let error as LeaseLostError { loss = error }
                await recorder.wait { events in events.count { $0.name.hasPrefix("lease_lost") } == round }
                guard isPause(loss?.reason), recorder.losses.last == loss, recorder.losses.count == round else {
                    _ = StandardStream.error.write("\(String(describing: loss)) \(recorder.losses)\n")
                    CurrentProcess.exit(1)
                }
            }
            await client.close()
        }
    }

    @Test func trap52_stalledWorkLosesItsLease() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire(
            "lease/hung", ttl: .seconds(60), progressTimeout: .milliseconds(300))
        let loss = try await lease.waitUntilLost()
        #expect(loss.reason == .hung)
        #expect(throws: loss) { try lease.check() }
        await client.close()
    }

    @Test func trap59_olderTenureDoesNotAffectANewerOne() async throws {
        let recorder = EventRecorder()
        let client = try SharedNode.client(eventHandler: recorder)
        let older = try await client.acquire("lease/tenures", ttl: .seconds(15))
        async let olderLoss = older.waitUntilLost()
        try await older.release()
        let newer = try await client.acquire("lease/tenures", ttl: .seconds(15))
        #expect(try await olderLoss == LeaseLostError.of(older, .released))
        #expect(newer.token > older.token)
        // Calls on the older lease do not affect the newer one.
        #expect(try await older.release() == .released)
        #expect(!older.isHeld)
        #expect(newer.isHeld)
        #expect(try await client.get("lease/tenures").holders.map(\.token) == [newer.token])
        #expect(recorder.losses == [LeaseLostError.of(older, .released)])
        await client.close()
    }

    @Test func concurrentReleasesAllReturn() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("lease/many-releases", ttl: .seconds(15))
        let reasons = try await withThrowingTaskGroup(of: TenureEndReason.self) { group in
            for _ in 0..<8 { group.addTask { try await lease.release() } }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        #expect(reasons == Array(repeating: .released, count: 8))
        #expect(!lease.isHeld)
        await client.close()
    }

    @Test func trap67_validityCountsFromTheSendTimeOfTheAcquire() async throws {
        let node = try TestNode()
        let client = try LeaseClient(endpoints: [node.endpoint])
        _ = try await client.get("lease/sent")
        await node.setOutput(.delayed)
        try node.sendDelayedOutput(after: .milliseconds(500))
        let began = SystemClocks.monotonic
        let lease = try await client.acquire("lease/sent", ttl: .seconds(30), timeout: .seconds(600))
        let (remaining, now) = (lease.validFor, SystemClocks.monotonic)
        let passed = Duration.nanoseconds(Int64(now.rawValue - began.rawValue))
        #expect(passed >= .milliseconds(500))
        #expect(remaining > .zero)
        #expect(remaining <= .seconds(30) - .milliseconds(500))
        await client.close()
    }

    @Test func leaseKeepsItsClientRunning() async throws {
        let recorder = EventRecorder()
        var client: LeaseClient? = try SharedNode.client(eventHandler: recorder)
        let lease = try #require(try await client?.acquire("lease/orphan", ttl: .seconds(6)))
        client = nil
        await recorder.wait { events in events.contains { if case .renewed = $0 { true } else { false } } }
        #expect(lease.isHeld)
        #expect(try await lease.release() == .released)
    }
}
