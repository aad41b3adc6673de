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
    /// Packets to send, in the order of their first bytes.
    private(set) var packets: [Packet] = []
    /// The index of each connection's packet.
    private var packetIndices = ConnectionMap<Int>()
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
        if let position = packetIndices[connection] {
            packets[position].bytes.append(contentsOf: bytes)
        } else {
            packetIndices[connection] = packets.count
            packets.append(Packet(connection: connection, bytes: bytes))
        }
    }

    /// Returns the bytes for a connection, and leaves its packet empty.
    mutating func dequeue(for connection: ConnectionID) -> [UInt8]? {
        packetIndices[connection].take().map { exchange(&packets[$0].bytes, with: []) }
    }

    mutating func removePackets() {
        for packet in packets { packetIndices[packet.connection] = nil }
        packets.removeAll(keepingCapacity: true)
    }

    /// The event loop waits once it owes this many nanoseconds.
    static let maxPendingDelay: UInt64 = 200_000
}
