import Leasehold
import Testing

/// Leases whose last reference is dropped without a release.
struct DroppedLeaseTests {
    @Test func leaseThatIsDroppedDuringATransferCountsAsDropped() async throws {
        let (node, recorder) = (try TestNode(), EventRecorder())
        let client = try LeaseClient(endpoints: [node.endpoint], eventHandlers: [recorder])
        let holder = Task {
            let lease = try await client.acquire("dropped/transfer", ttl: .seconds(3_600))
            await node.setOutput(.delayed)
            // No such claim waits, so the cluster refuses the transfer.
            async let _ = lease.transfer(to: Lease.ClaimID(rawValue: 1 << 40), timeout: .seconds(600))
            while lease.isHeld { await Task.yield() }
            // Leaving the scope cancels the call. Its request continues.
        }
        try await holder.value
        await recorder.wait { events in events.contains { $0.name == "lease_dropped" } }
        await node.setOutput(.sent)
        await client.close(within: .zero)
        node.stop()
    }
}
