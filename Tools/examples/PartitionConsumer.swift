import Foundation
import Leasehold
import Synchronization

/// Consumes six partitions together with its other instances. One instance at a time works on each partition.
///
/// Every instance waits for every partition, so that others continue the work of one that has died. A new instance gets
/// its share from those that have more. A partition moves between two messages, so that no message is processed twice.
struct PartitionConsumer {
    static let partitions = (0..<6).map { "examples/partition-\($0)" }

    let client: LeaseClient
    let directory: String
    let successors = Successors()

    func run() async throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        report("waits for partitions")
        try await withThrowingTaskGroup { group in
            for partition in Self.partitions { group.addTask { try await consume(partition) } }
            group.addTask { try await balance() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func consume(_ partition: String) async throws {
        let file = FencedFile(path: "\(directory)/\(partition.split(separator: "/").last ?? "")")
        try await client.lead(partition, ttl: .seconds(2)) { lease in
            report("consumes \(partition) with token \(lease.token)")
            while true {
                try lease.ensureHeld()
                let process = ProcessInfo.processInfo.processIdentifier
                try file.append("\(lease.token) \(process) \(Date.now.timeIntervalSince1970)", fencedBy: lease.token)
                if let successor = successors.take(partition) {
                    report("transfers \(partition)")
                    // If the successor has ended in the meantime, this instance continues.
                    _ = try? await lease.transfer(to: successor)
                }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    /// Checks every second whether another instance has too few partitions.
    private func balance() async throws {
        while true {
            try await Task.sleep(for: .seconds(1))
            // After an outage, the next check succeeds.
            do { try await chooseSuccessor() } catch let error as LeaseholdError where error.isTransient {}
        }
    }

    /// Selects one partition for the instance with the fewest, if that has at least two fewer than this one.
    private func chooseSuccessor() async throws {
        let leases = try await client.list(prefix: "examples/partition-").leases
        var counts: [String: Int] = [:]
        for lease in leases { counts[lease.holders.first?.label ?? "", default: 0] += 1 }
        let own = leases.filter { $0.holders.first?.label == client.holder }
        guard let partition = own.randomElement()?.name else { return }
        let waiters = try await client.waiters(for: partition)
        let successor = waiters.min { counts[$0.label, default: 0] < counts[$1.label, default: 0] }
        guard let successor, own.count - counts[successor.label, default: 0] >= 2 else { return }
        successors.set(successor.claimID, for: partition)
    }

    /// The claims that get partitions next.
    final class Successors: Sendable {
        private let claims = Mutex<[String: Lease.ClaimID]>([:])

        func set(_ claim: Lease.ClaimID, for partition: String) { claims.withLock { $0[partition] = claim } }
        func take(_ partition: String) -> Lease.ClaimID? { claims.withLock { $0.removeValue(forKey: partition) } }
    }
}
