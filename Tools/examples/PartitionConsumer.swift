import Foundation
import Leasehold

/// Consumes six partitions together with its other instances. Each instance gets an even share.
///
/// The offset of a partition is its record, so the next owner continues where the last one has stopped.
struct PartitionConsumer {
    let client: LeaseClient
    let directory: String

    func run() async throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        try await client.runPartitions(of: "orders", count: 6, ttl: .seconds(2), grace: .seconds(10)) { partition in
            var offset = partition.record?.contentString.flatMap { Int($0) } ?? 0
            while !partition.isStopping {
                offset += try await consume(partition.number, from: offset, fencedBy: partition.token)
                try await partition.save("\(offset)".utf8)
            }
        }
    }

    /// Waits for the next message, and writes it to the file of its partition. Returns the number of messages.
    private func consume(_ partition: Int, from offset: Int, fencedBy token: Lease.Token) async throws -> Int {
        try await Task.sleep(for: .milliseconds(200))
        let line = "\(token) \(ProcessInfo.processInfo.processIdentifier) \(Date.now.timeIntervalSince1970) \(offset)"
        try FencedFile(path: "\(directory)/partition-\(partition)").append(line, fencedBy: token)
        return 1
    }
}
