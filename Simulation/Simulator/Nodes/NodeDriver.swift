import LeaseholdBase
import LeaseholdJournal

/// The progress of a node's turn: the state that the server's event loop keeps between two effects.
struct NodeDriver {
    /// Everything written to a connection in one turn.
    struct Packet {
        var connection: ConnectionID
        var bytes: [UInt8]
    }

    /// Index of the next effect.
    var nextEffect = 0
    /// The effect before which the process is preempted, or nil.
    var stallBefore: Int?
    /// The operations of each disk thread, with the bytes to write. The first one is in progress.
    var diskJobs: [[(effect: DiskEffect, bytes: [UInt8])]] = DiskEffect.Queue.allCases.map { _ in [] }
    /// Disk completions for the next turn.
    var completions: [(completion: DiskCompletion, read: [UInt8]?)] = []
    /// Packets to send, in the order of their first bytes.
    private(set) var packets: [Packet] = []
    /// The index of each connection's packet.
    private var packetIndices = ConnectionMap<Int>()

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
}
