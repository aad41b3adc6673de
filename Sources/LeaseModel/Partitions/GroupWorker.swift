package import LeaseholdBase

/// Identifies a worker of a partition group. The worker draws it at random and keeps it when it registers again.
package struct WorkerID: Hashable, Sendable, BitwiseCopyable, CustomStringConvertible {
    /// Not zero.
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Stands for no worker in tables and encodings.
    package static var none: WorkerID { WorkerID(0) }

    package var description: String { "\(rawValue)" }
}

/// The worker that a claim belongs to. It is part of the worker's registration, and of each acquire of a partition.
package struct GroupWorker: Hashable, Sendable, BitwiseCopyable {
    package var id: WorkerID
    /// From 1 to ``Limits/partitionsPerGroup``. All claims of a group have the same count.
    package var partitionCount: UInt16

    package init(id: WorkerID, partitionCount: Int) {
        self.id = id
        self.partitionCount = UInt16(clamping: partitionCount)
    }

    /// Whether this worker may have a claim with these terms. A registration names the workers of a group, and has
    /// unlimited capacity. Any other claim names one of the partitions, and is exclusive.
    package func mayClaim(_ name: RawSpan, capacity: UInt32) -> Bool {
        guard id != .none, (1...Limits.partitionsPerGroup).contains(Int(partitionCount)) else { return false }
        switch GroupLeaseName(name)?.role {
        case .workers: return capacity == Limits.unlimited
        case .partition(let number): return capacity == 1 && number < partitionCount
        case nil: return false
        }
    }

    /// Appends ID 8, count 2.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: id.rawValue)
        bytes.append(uint16: partitionCount)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        id = WorkerID(try reader.uint64())
        partitionCount = try reader.uint16()
    }
}

/// The name of a lease of a partition group.
///
/// The workers of the group `orders` register in the service `orders/workers`, and its partitions are the leases
/// `orders/0`, `orders/1` and so on. So one rule or quota for the prefix `orders/` covers the group.
package struct GroupLeaseName: Hashable, Sendable {
    package enum Role: Hashable, Sendable {
        case workers
        case partition(Int)
    }

    /// The length of the group's name, which the lease's name begins with.
    package let groupByteCount: Int
    package let role: Role

    private static var workersSuffix: String { "workers" }
    /// The longest name of a group.
    package static var maxGroupBytes: Int { Limits.nameBytes - 1 - workersSuffix.utf8.count }

    /// The name of the service in which the workers of a group register.
    package static func workers(of group: String) -> String { "\(group)/\(workersSuffix)" }

    /// The name of the lease of a partition.
    package static func partition(_ number: Int, of group: String) -> String { "\(group)/\(number)" }

    /// Parses a name. Nil unless it has one of the two forms. A number has no leading zeros, so each partition has
    /// only one name.
    package init?(_ name: RawSpan) {
        var start = name.byteCount
        while start > 0, name[start - 1] != UInt8(ascii: "/") { start -= 1 }
        groupByteCount = start - 1
        guard groupByteCount > 0, groupByteCount <= Self.maxGroupBytes else { return nil }
        let suffix = name.extracting(start..<name.byteCount)
        if suffix.byteCount == Self.workersSuffix.utf8.count, suffix.hasPrefix(text: Self.workersSuffix) {
            role = .workers
            return
        }
        guard (1...4).contains(suffix.byteCount), suffix.byteCount == 1 || suffix[0] != UInt8(ascii: "0") else {
            return nil
        }
        var number = 0
        for offset in 0..<suffix.byteCount {
            let digit = suffix[offset] &- UInt8(ascii: "0")
            guard digit < 10 else { return nil }
            number = number * 10 + Int(digit)
        }
        role = .partition(number)
    }
}
