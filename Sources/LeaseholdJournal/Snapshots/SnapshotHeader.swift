package import LeaseholdBase

/// Describes the contents of a snapshot.
package struct SnapshotHeader: Hashable, Sendable {
    /// The consensus group. Currently always 0.
    package var group: UInt32
    /// The cluster.
    package var cluster: ClusterID
    /// The last entry that the snapshot covers.
    package var lastIndex: LogIndex
    /// The term of that entry.
    package var lastTerm: Term
    /// The log time of that entry.
    package var logTime: LogTime
    /// The wall-clock time of that entry, for display.
    package var wallTime: WallTime
    /// The index of the entry that created the membership.
    package var membershipIndex: LogIndex
    /// The membership at the last index, in the format of its entry. It is always committed (trap 29).
    package var membership: [UInt8]
    /// The payload of the cluster's first entry, for configured nodes that missed the bootstrap. Empty for a restored
    /// cluster.
    package var bootstrapEntry: [UInt8]

    /// Creates an instance from its fields.
    package init(
        group: UInt32 = 0, cluster: ClusterID, lastIndex: LogIndex, lastTerm: Term, logTime: LogTime,
        wallTime: WallTime, membershipIndex: LogIndex, membership: [UInt8], bootstrapEntry: [UInt8] = []
    ) {
        self.group = group
        self.cluster = cluster
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.logTime = logTime
        self.wallTime = wallTime
        self.membershipIndex = membershipIndex
        self.membership = membership
        self.bootstrapEntry = bootstrapEntry
    }

    /// Appends the header, the membership and the bootstrap entry.
    func encode(into bytes: inout [UInt8]) {
        let limit = SnapshotFileFormat.maxMembershipBytes
        precondition(membership.count <= limit && bootstrapEntry.count <= limit, "the membership is too long")
        let start = SnapshotFileFormat.beginPart(
            SnapshotFileFormat.headerMagic, count: SnapshotFileFormat.headerBytes, in: &bytes)
        bytes.append(uint32: group)
        bytes.append(uint64: cluster.high)
        bytes.append(uint64: cluster.low)
        bytes.append(uint64: lastIndex.rawValue)
        bytes.append(uint64: lastTerm.rawValue)
        bytes.append(uint64: logTime.rawValue)
        bytes.append(uint64: wallTime.rawValue)
        bytes.append(uint64: membershipIndex.rawValue)
        bytes.append(uint32: UInt32(membership.count))
        bytes.append(uint32: UInt32(bootstrapEntry.count))
        let checksum = unsafe CRC32C.checksum(bootstrapEntry.span.bytes, from: CRC32C.checksum(membership))
        bytes.append(uint32: checksum)
        SnapshotFileFormat.endPart(start, count: SnapshotFileFormat.headerBytes, in: &bytes)
        bytes.append(contentsOf: membership)
        bytes.append(contentsOf: bootstrapEntry)
    }
}

/// Identifies the contents of a snapshot file: files with the same ID are identical.
package struct SnapshotID: Hashable, Sendable, CustomStringConvertible {
    /// The last entry that the snapshot covers.
    package var lastIndex: LogIndex
    /// The term of that entry.
    package var lastTerm: Term
    /// The size of the file in bytes, including the trailer.
    package var byteCount: Int
    /// The checksum of everything before the trailer.
    package var checksum: UInt32

    /// Creates an instance from its fields.
    package init(lastIndex: LogIndex, lastTerm: Term, byteCount: Int, checksum: UInt32) {
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.byteCount = byteCount
        self.checksum = checksum
    }

    /// A description with index, term, size and checksum.
    package var description: String {
        "\(lastIndex) of term \(lastTerm), \(byteCount) bytes, checksum \(hexadecimal(UInt64(checksum), digits: 8))"
    }
}

/// A snapshot whose file is durable under its final name.
package struct DurableSnapshot: Hashable, Sendable {
    /// Describes the contents.
    package var header: SnapshotHeader
    /// The ID that all nodes share.
    package var id: SnapshotID

    /// Creates an instance from its fields.
    package init(header: SnapshotHeader, id: SnapshotID) {
        self.header = header
        self.id = id
    }

    /// The path of the file, relative to the data directory.
    var name: String { SnapshotName.permanent(id.lastIndex) }
}
