import LeaseholdBase
import LeaseholdJournal

/// The progress of a node's turn: the state that the server's event loop keeps between two effects.
struct NodeDriver {
    /// Everything written to a connection in one turn.
    struct Packet {
        var connection: ConnectionID
        var bytes: [UInt8]
    }

    /// How often the replica has ended a turn since the loop has looked for input.
    var turnsSincePoll = 0
    /// Index of the next effect.
    var nextEffect = 0
    /// The effect before which the process is preempted, or nil.
    var stallBefore: Int?
    /// The disk operation that blocks the event loop.
    var blockingEffect: DiskEffect?
    /// Time that the event loop still owes for completed short operations.
    var pendingDelay: UInt64 = 0
    /// Start of the sync of the current batch, on the node's clock.
    var syncStartedAt = MonotonicTime.zero
    /// The sync that runs on a disk thread.
    var threadedSync: DiskEffectNumber?
    /// Disk completions to deliver after all effects.
    var completions: [(completion: DiskCompletion, read: [UInt8]?)] = []
    /// Packets to send.
    var packets: [Packet] = []
    /// Which effects run on a disk thread.
    var placement: DiskPlacement
    /// When each disk thread becomes free. A thread runs one operation at a time.
    var batchBusyUntil: UInt64
    var auxiliaryBusyUntil: UInt64

    init(electionTimeout: Nanoseconds = .milliseconds(500), now: UInt64 = 0) {
        placement = DiskPlacement(electionTimeout: electionTimeout)
        (batchBusyUntil, auxiliaryBusyUntil) = (now, now)
    }

    mutating func enqueue(_ bytes: [UInt8], for connection: ConnectionID) {
        if let position = packets.firstIndex(where: { $0.connection == connection }) {
            packets[position].bytes.append(contentsOf: bytes)
        } else {
            packets.append(Packet(connection: connection, bytes: bytes))
        }
    }

    mutating func dequeue(for connection: ConnectionID) -> [UInt8]? {
        guard let position = packets.firstIndex(where: { $0.connection == connection }) else { return nil }
        return packets.remove(at: position).bytes
    }

    /// The event loop waits once it owes this many nanoseconds.
    static let maxPendingDelay: UInt64 = 200_000
}
