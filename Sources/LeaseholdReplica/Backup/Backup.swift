package import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
package import Raft

/// The state of a cluster as of one log entry, with the metadata that a backup file contains.
///
/// Backup files have the format of the snapshots that nodes store and send to each other.
package struct Backup: Sendable {
    package let header: SnapshotHeader
    /// The members as of that entry.
    package let membership: Membership
    /// The state as of that entry.
    package var machine: StateMachine { boxedMachine.value }
    let boxedMachine: Boxed<StateMachine>

    /// Creates a backup from parts that belong to the same entry.
    init(header: SnapshotHeader, membership: Membership, machine: consuming StateMachine) {
        self.header = header
        self.membership = membership
        boxedMachine = Boxed(machine)
    }

    /// How long no leases are granted yet, if the cluster itself was restored recently.
    package var quarantineRemaining: Nanoseconds { machine.quarantineRemaining }
}

/// Encodes a backup file in chunks.
///
///     var writer = BackupWriter(backup)
///     while true {
///         let id = writer.write(into: &bytes)
///         // … append the bytes to the file
///         if let id { break }
///     }
package struct BackupWriter: Sendable {
    private var machine: Boxed<StateMachine>
    private var file: SnapshotFileWriter

    /// The approximate size of a chunk.
    package static let chunkBytes = 256 << 10

    /// Begins to encode a backup.
    package init(_ backup: consuming Backup) {
        machine = backup.boxedMachine
        file = SnapshotFileWriter(backup.header)
        machine.value.beginSnapshot()
    }

    /// Appends the next chunk.
    /// - Returns: The snapshot ID of the file after the last chunk, otherwise `nil`. Do not call this again afterwards.
    package mutating func write(into bytes: inout [UInt8]) -> SnapshotID? {
        var content: [UInt8] = []
        let isComplete = machine.value.writeSnapshot(atMost: Self.chunkBytes, into: &content)
        unsafe file.append(content.span.bytes)
        let id = isComplete ? file.finish() : nil
        file.drainOutput(into: &bytes)
        return id
    }
}
