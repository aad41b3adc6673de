import Foundation
import Leasehold
import LeaseholdBase
import LeaseholdSystem
import Testing

/// `withLease`: the body, its cancellation, and the release.
struct ScopedTests {
    struct BodyFailed: Error, Equatable {}

    @Test func trap60_leaseIsReleasedAfterTheBodyReturned() async throws {
        let (client, other) = (try SharedNode.client(), try SharedNode.client())
        let token = try await client.withLease("scoped/after", ttl: .seconds(15)) { lease in
            let status = try await other.get("scoped/after")
            #expect(status.holders.map(\.token) == [lease.token])
            return lease.token
        }
        #expect(try await other.get("scoped/after").isHeld == false)
        #expect(try await other.acquire("scoped/after", ttl: .seconds(15)).token > token)
        await client.close()
        await other.close()
    }

    @Test func trap60_cancelledBodyKeepsItsLeaseUntilItReturns() async throws {
        let (client, other) = (try SharedNode.client(), try SharedNode.client())
        let (begun, cancelled, mayReturn) = (Gate(), Gate(), Gate())
        let task = Task {
            try await client.withLease("scoped/cancelled", ttl: .seconds(15), grace: .seconds(3_600)) { _ in
                await withTaskCancellationHandler {
                    begun.open()
                    await mayReturn.wait()
                } onCancel: {
                    cancelled.open()
                }
            }
        }
        await begun.wait()
        task.cancel()
        await cancelled.wait()
        #expect(try await other.get("scoped/cancelled").isHeld)
        mayReturn.open()
        try await task.value
        #expect(try await other.get("scoped/cancelled").isHeld == false)
        await client.close()
        await other.close()
    }

    @Test func errorOfTheBodyIsRethrownAfterTheRelease() async throws {
        let client = try SharedNode.client()
        await #expect(throws: BodyFailed()) {
            try await client.withLease("scoped/throws", ttl: .seconds(15)) { _ in throw BodyFailed() }
        }
        #expect(try await client.get("scoped/throws").isHeld == false)
        await client.close()
    }

    @Test func bodyDoesNotRunWithoutTheLease() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("scoped/held", ttl: .seconds(15))
        let hasRun = Gate()
        let error = await #expect(throws: LeaseholdError.self) {
            try await client.withLease("scoped/held", ttl: .seconds(15)) { _ in hasRun.open() }
        }
        #expect(error?.code == "held")
        #expect(!hasRun.wasOpened)
        #expect(lease.isHeld)
        await client.close()
    }

    @Test func bodyThatReleasesItsOwnLeaseIsCancelled() async throws {
        let client = try SharedNode.client()
        // On a busy machine, other tests can occupy all threads for longer than the default grace.
        let answer = try await client.withLease("scoped/early", ttl: .seconds(15), grace: .seconds(3_600)) { lease in
            try await lease.release()
            return Task.isCancelled ? "cancelled" : "running"
        }
        #expect(answer == "cancelled")
        await client.close()
    }

    @Test func lossCancelsTheBody() async throws {
        let node = try TestNode()
        let client = try LeaseClient(endpoints: [node.endpoint])
        let loss = await #expect(throws: LeaseLostError.self) {
            try await client.withLease("scoped/loss", ttl: .seconds(2)) { _ in
                await onOwnThread { node.stop() }
                try await Task.sleep(for: .seconds(3_600))
            }
        }
        #expect(loss?.reason == .expiredLocally)
        await client.close(within: .zero)
    }

    @Test func releaseByAnotherClientCancelsTheBody() async throws {
        let client = try SharedNode.client()
        let loss = await #expect(throws: LeaseLostError.self) {
            try await client.withLease("scoped/released-elsewhere", ttl: .seconds(6)) { lease in
                _ = try await OtherClient.release(lease)
                try await Task.sleep(for: .seconds(3_600))
            }
        }
        #expect(loss?.reason == .released)
        await client.close()
    }

    @Test func trap65_bodiesAreCancelledWhileEveryPoolThreadIsBlocked() async throws {
        await #expect(processExitsWith: .success) {
            let node = try TestNode()
            let client = try LeaseClient(endpoints: [node.endpoint])
            let begun = Monitor(0)
            let bodies = ProcessInfo.processInfo.activeProcessorCount
            _ = try SystemThread(name: "test-stopper") {
                _ = begun.wait { begun -> Bool? in begun == bodies ? true : nil }
                node.stop()
            }
            // The bodies block all threads of the pool.
            let losses = await withTaskGroup(of: Bool.self) { group in
                for number in 0..<bodies {
                    group.addTask {
                        do {
                            try await client.withLease("scoped/blocks/\(number)", ttl: .seconds(2)) { _ in
                                begun.withLockAndNotify { begun in begun += 1 }
                                while !Task.isCancelled { SystemClocks.sleep(.milliseconds(2)) }
                            }
                            return false
                        } catch { return error is LeaseLostError }
                    }
                }
                return await group.reduce(into: 0) { $0 += $1 ? 1 : 0 }
            }
            guard losses == bodies else { CurrentProcess.exit(1) }
        }
    }

    @Test func lossPolicyIsAppliedWhenTheBodyOutlivesItsGracePeriod() async throws {
        let (node, recorder) = (try TestNode(), EventRecorder())
        let client = try LeaseClient(endpoints: [node.endpoint], eventHandlers: [recorder])
        let dealtWith = Gate()
        let seen = Monitor<[LeaseLostError]>([])
        let policy = LossPolicy.notify(after: .milliseconds(50)) { loss in
            seen.withLock { seen in seen.append(loss) }
            dealtWith.open()
        }
        let loss = await #expect(throws: LeaseLostError.self) {
            try await client.withLease("scoped/overdue", ttl: .seconds(2), onLoss: policy) { _ in
                await onOwnThread { node.stop() }
                // The body ignores its cancellation.
                await dealtWith.wait()
            }
        }
        #expect(seen.withLock { seen in seen } == [loss].compactMap { $0 })
        if let loss {
            await recorder.wait { events in events.contains(.bodyStillRunning(loss)) }
        }
        await client.close(within: .zero)
    }

    @Test func lossPolicyActsAtTheLossAlthoughTheBodyReturns() async throws {
        let (node, notified) = (try TestNode(), Gate())
        let client = try LeaseClient(endpoints: [node.endpoint])
        await #expect(throws: LeaseLostError.self) {
            try await client.withLease("scoped/prompt", ttl: .seconds(2), onLoss: .notify { _ in notified.open() }) {
                _ in
                await onOwnThread { node.stop() }
                try? await Task.sleep(for: .seconds(600))
            }
        }
        await notified.wait()
        await client.close(within: .zero)
    }

    @Test func exitPolicyEndsTheProcess() async throws {
        await #expect(processExitsWith: .exitCode(79)) {
            let node = try TestNode()
            let client = try LeaseClient(endpoints: [node.endpoint])
            let policy = LossPolicy.exitProcess(after: .milliseconds(50))
            try await client.withLease("scoped/exit", ttl: .seconds(2), onLoss: policy) { _ in
                await onOwnThread {
                    node.stop()
                    SystemClocks.sleep(.seconds(600))
                }
            }
        }
    }
}
