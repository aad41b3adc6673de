import Leasehold
import LeaseholdSystem
import LeaseholdTesting

/// The application in a run of the search. Its bodies check that valid tenures never overlap.
final class SearchWorkload: Sendable {
    struct Observations {
        var overlaps: [String] = []
        /// Each body that has started.
        var bodies: [(lease: Lease, method: SearchPlan.Method)] = []
    }

    private struct BodyFailed: Error {}

    static let partitionCount = 3

    let observations = Monitor(Observations())
    private let clock: InMemoryCluster.Clock

    init(clock: InMemoryCluster.Clock) { self.clock = clock }

    func perform(_ call: SearchPlan.Call, on client: LeaseClient) async throws {
        switch call.method {
        case .withLease:
            let wait: LeaseWait = call.waitsForever ? .forever : .upTo(.seconds(3))
            try await client.withLease("lock", ttl: call.ttl, wait: wait, grace: call.grace) {
                try await work(call, under: $0)
            }
        case .lead:
            try await client.lead("leader", ttl: call.ttl, grace: call.grace) { try await work(call, under: $0) }
        case .runJob:
            let wait: JobWait = call.waitsForever ? .forever : .none
            try await client.runJob("job", onceFor: "\(call.occurrence)", ttl: call.ttl, wait: wait, grace: call.grace)
            {
                try await work(call, under: $0)
            }
        case .runPartitions:
            try await client.runPartitions(of: "group", count: Self.partitionCount, ttl: call.ttl, grace: call.grace) {
                try await self.work(call, under: $0)
            }
        }
    }

    private func work(_ call: SearchPlan.Call, under lease: Lease) async throws {
        recordTenure(lease, of: call.method)
        do {
            for step in 0..<call.stepCount where !lease.isStopping {
                try await clock.sleep(for: .seconds(1))
                try await lease.save([UInt8(step)])
            }
            if call.ending == .runsUntilStopped, !call.isFinite { try await lease.waitUntilStopping() }
        } catch {
            // An unstructured task does not inherit the cancellation.
            if call.isSlowToStop { try await Task { try await clock.sleep(for: .seconds(4)) }.value }
            throw error
        }
        if call.ending == .fails { throw BodyFailed() }
    }

    /// Once a token is granted, no lease of that name with a lower token may be valid. If a body starts late, this
    /// check can miss a short overlap, but it cannot raise a false alarm.
    private func recordTenure(_ lease: Lease, of method: SearchPlan.Method) {
        observations.withLock { observations in
            for (other, _) in observations.bodies where other.name == lease.name {
                let older = lease.token < other.token ? lease : other
                if older.isHeld { observations.overlaps.append("\(other) overlaps \(lease)") }
            }
            observations.bodies.append((lease, method))
        }
    }
}
