import Leasehold
import LeaseholdSystem
import Testing

/// Cancelled calls, and the effects of their requests.
struct CancellationTests {
    @Test func cancelledTaskSendsNoRequest() async throws {
        let client = try SharedNode.client()
        let task = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            _ = try await client.acquire("cancel/before", ttl: .seconds(15))
        }
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(try await client.get("cancel/before").isHeld == false)
        await client.close()
    }

    /// The next call reuses the request slot of the cancelled one in the same turn.
    @Test func cancelledCallReturnsEvenIfItsRequestSlotIsReused() async throws {
        // No node listens at this address, so that only the cancellation ends a call.
        let client = try LeaseClient(endpoints: ["127.0.0.1:1"])
        var last: Task<LeaseStatus, any Error>?
        for round in 0..<200 {
            let next = Task { try await client.get("cancel/\(round)", timeout: .seconds(600)) }
            last?.cancel()
            if let last { await #expect(throws: CancellationError.self) { try await last.value } }
            last = next
            if round % 3 == 0 { await Task.yield() }
        }
        last?.cancel()
        await #expect(throws: CancellationError.self) { try await last?.value }
        await client.close()
    }

    /// The cancellation may arrive before the client's thread has started.
    @Test func firstCallCanBeCancelled() async throws {
        for _ in 0..<20 {
            let client = try LeaseClient(endpoints: ["127.0.0.1:1"])
            let task = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await client.get("cancel/first", timeout: .seconds(600))
            }
            await #expect(throws: CancellationError.self) { try await task.value }
            await client.close()
        }
    }

    @Test func trap66_cancelledAcquireIsUndone() async throws {
        let node = try TestNode()
        let (client, other) = (try LeaseClient(endpoints: [node.endpoint]), try LeaseClient(endpoints: [node.endpoint]))
        // Both clients are connected before the node stops answering.
        _ = try await client.get("cancel/undone")
        _ = try await other.get("cancel/undone")
        await node.setOutput(.delayed)
        let task = Task { _ = try await client.acquire("cancel/undone", ttl: .seconds(3_600), timeout: .seconds(600)) }
        // The lease is granted, and the answer is held back.
        await node.waitForDelayedOutput()
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        await node.setOutput(.sent)
        // Without the cancel, the lease would last for an hour.
        while try await other.get("cancel/undone").isHeld { await Task.yield() }
        _ = try await other.acquire("cancel/undone", ttl: .seconds(15))
        await client.close()
        await other.close()
    }

    @Test func trap66_unansweredAcquireIsUndone() async throws {
        let node = try TestNode()
        let client = try LeaseClient(endpoints: [node.endpoint])
        _ = try await client.get("cancel/late")
        await node.setOutput(.dropped)
        await #expect(throws: LeaseholdError.unknown(.timedOut)) {
            _ = try await client.acquire("cancel/late", ttl: .seconds(3_600), timeout: .milliseconds(100))
        }
        await node.setOutput(.sent)
        while try await client.get("cancel/late").isHeld { await Task.yield() }
        await client.close()
    }

    @Test func cancelledReleaseReturnsAtOnceAndStillTakesEffect() async throws {
        let node = try TestNode()
        let client = try LeaseClient(endpoints: [node.endpoint])
        let lease = try await client.acquire("cancel/release", ttl: .seconds(3_600))
        await node.setOutput(.delayed)
        let task = Task { try await lease.release(timeout: .seconds(600)) }
        await node.waitForDelayedOutput()
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(!lease.isHeld)
        await node.setOutput(.sent)
        while try await client.get("cancel/release").isHeld { await Task.yield() }
        await client.close()
    }

    @Test func releaseByACancelledTaskIsSent() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("cancel/release-by-cancelled", ttl: .seconds(3_600))
        let task = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            _ = try await lease.release()
        }
        _ = await task.result
        #expect(!lease.isHeld)
        while try await client.get("cancel/release-by-cancelled").isHeld { await Task.yield() }
        await client.close()
    }

    @Test func waitUntilLostCanBeCancelled() async throws {
        let client = try SharedNode.client()
        let lease = try await client.acquire("cancel/lost", ttl: .seconds(15))
        let task = Task { _ = try await lease.waitUntilLost() }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(lease.isHeld)
        await client.close()
    }
}
