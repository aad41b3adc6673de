import LeaseholdBase
import LeaseholdReplica

/// A connection between two processes. Side 0 dialed, side 1 accepted.
struct SimulatedLink {
    struct Side {
        var process: Int
        var startCount: Int
        var connection: ConnectionID
        /// Whether the process still uses the connection.
        var isOpen: Bool
        /// Decides when the process reads and writes.
        var flow: FlowControl
        /// Bytes that wait in the process because the socket buffers are full.
        var output: [UInt8] = []
        /// Whether a notification that the socket is writable is scheduled.
        var isWakeupScheduled = false
        /// Arrived bytes that the process has not read, and the input that it has deferred.
        var unreadBytes = 0
        var deferredInput: [UInt8] = []
        /// Arrival time of the latest packet toward this side, because connections preserve order.
        var lastArrival: UInt64 = 0
        /// Bytes in transit toward this side, including blocked ones.
        var bytesInFlight = 0
        /// A recent packet, and one from any time since the connection was opened, for the fault that repeats packets.
        var recentPacket: (bytes: [UInt8], sentAt: UInt64) = ([], 0)
        var earlierPacket: (bytes: [UInt8], sentAt: UInt64) = ([], 0)
        /// Packets in transit toward this side of a stream, in the order of sending. Whenever one arrives, the first is
        /// delivered.
        var streamPackets: [[UInt8]] = []
        /// Packets that cannot reach this side yet. The sender's socket buffer keeps them.
        var blockedPackets: [[UInt8]] = []
        /// Whether packets wait, and since when, and whether the end of the connection waits too.
        var isBlocked = false
        var blockedSince: UInt64 = 0
        var isCloseBlocked = false

        /// Removes all buffers of a closed side.
        mutating func discardBuffers() {
            output = []
            deferredInput = []
            streamPackets = []
            recentPacket.bytes = []
            earlierPacket.bytes = []
        }

        mutating func discardBlocked() {
            for bytes in blockedPackets { bytesInFlight -= bytes.count }
            blockedPackets = []
            (isBlocked, isCloseBlocked) = (false, false)
        }
    }
    /// Whether the connection only delays packets, as TCP does. Watching clients need such a connection, because they
    /// receive messages that they did not ask for. All other connections may also lose, repeat and reorder packets,
    /// which is stricter than reality.
    let isStream: Bool
    /// Whether it carries HTTP, which has no checksums and relies on those of TCP.
    var isHTTP = false
    var sides: [Side]
}

/// The combined effect of all active faults on one direction between two processes.
struct PathState: Hashable {
    /// Number of faults that block the path.
    var blocks = 0
    /// Number of those that lose packets. The others only delay them.
    var lossyBlocks = 0
    /// Lost packets per 10,000.
    var loss: UInt64 = 0
    /// True time at which the last fault that loses packets is planned to end.
    var lossEndsAt: UInt64 = 0
    var duplication: UInt64 = 0
    var replay: UInt64 = 0
    var reordering: UInt64 = 0
    var corruption: UInt64 = 0
    /// Maximum additional delay in nanoseconds.
    var delay: UInt64 = 0
    /// True time until which all packets wait.
    var cloggedUntil: UInt64 = 0
}

/// All connections, listeners and path states.
///
/// A packet contains everything that a process writes to a connection in one turn. Depending on the path, packets are
/// lost, repeated, delayed, corrupted or reordered. Packets of a stream are only delayed and corrupted.
struct SimulatedNetwork {
    var links: [SimulatedLink] = []
    /// Pending connection attempts.
    var dials = PendingDials()
    /// Directions with blocked packets, in the order in which they became blocked.
    var blockedDirections: [(link: Int, toward: Int)] = []
    /// Directions that have recently carried a damaged packet.
    var damagedDirections: [DamagedDirection] = []
    /// Which process listens at each address, and for which kind of connection.
    var listeners: [Listener] = []
    /// The connections of each process.
    private(set) var slots: [[Slot?]] = []
    /// The free slots of each process, ordered by their numbers. The lowest is used first.
    private var freeSlots: [EventQueue<Int>] = []
    private var generations: [[UInt32]] = []
    /// Number of packets and state of each path, at `from * stride + to`.
    private(set) var packetCounts: [UInt64] = []
    var paths: [PathState] = []
    private var stride = 0
    /// For each process, the one whose machine it runs on. All processes of a machine share its paths.
    private var machines: [Int] = []

    struct Listener {
        var address: String
        var process: Int
        var kind: ListenerKind
        var isHTTP = false
    }

    struct Slot {
        var generation: UInt32
        var link: Int
        var side: Int
    }

    /// Reserves space for processes.
    mutating func reserve(processes: Int) {
        guard processes > stride else { return }
        let (old, states, counts) = (stride, paths, packetCounts)
        stride = processes
        paths = [PathState](repeating: PathState(), count: processes * processes)
        packetCounts = [UInt64](repeating: 0, count: processes * processes)
        for from in 0..<old {
            for to in 0..<old {
                paths[from * stride + to] = states[from * old + to]
                packetCounts[from * stride + to] = counts[from * old + to]
            }
        }
    }

    /// Adds a process, on a machine of its own or on that of another process.
    mutating func addProcess(beside host: Int? = nil) {
        let machine = host.map { machines[$0] } ?? machines.count
        machines.append(machine)
        slots.append([])
        freeSlots.append(EventQueue())
        generations.append([])
        reserve(processes: machine + 1)
    }

    /// Index of a path.
    func path(from: Int, to: Int) -> Int { machine(of: from) * stride + machine(of: to) }

    /// Whether packets between two processes never leave their machine, so that no fault affects them.
    func isLocal(_ one: Int, _ other: Int) -> Bool { machine(of: one) == machine(of: other) }

    /// Paths are reserved for clients before they are added.
    private func machine(of process: Int) -> Int { process < machines.count ? machines[process] : process }

    /// Blocks a path. Packets are lost, or kept until the path is open again.
    mutating func block(_ path: Int, losesPackets isLosing: Bool) {
        paths[path].blocks += 1
        if isLosing { paths[path].lossyBlocks += 1 }
    }

    /// Counts a packet of the path and returns its number.
    mutating func nextPacketNumber(on path: Int) -> UInt64 {
        packetCounts[path] += 1
        return packetCounts[path]
    }

    /// Assigns a connection to a process.
    mutating func attach(process: Int, link: Int, side: Int) -> ConnectionID {
        let slot = freeSlots[process].next()?.event ?? slots[process].count
        if slot == slots[process].count {
            slots[process].append(nil)
            generations[process].append(0)
        }
        generations[process][slot] += 1
        let generation = generations[process][slot]
        slots[process][slot] = Slot(generation: generation, link: link, side: side)
        return ConnectionID(slot: slot, generation: generation)
    }

    /// The link and side of an open connection.
    func endpoint(of process: Int, _ connection: ConnectionID) -> (link: Int, side: Int)? {
        guard connection.slot < slots[process].count, let entry = slots[process][connection.slot],
            entry.generation == connection.generation
        else { return nil }
        return (entry.link, entry.side)
    }

    /// Closes a side of a link, and frees the link once both are closed.
    mutating func closeSide(_ link: Int, _ side: Int) {
        links[link].sides[side].isOpen = false
        guard !links[link].sides.contains(where: \.isOpen) else { return }
        for side in links[link].sides.indices { links[link].sides[side].discardBuffers() }
    }

    /// Removes a connection from its process.
    mutating func detach(_ process: Int, _ connection: ConnectionID) {
        guard endpoint(of: process, connection) != nil else { return }
        slots[process][connection.slot] = nil
        freeSlots[process].schedule(connection.slot, at: UInt64(connection.slot))
    }
}
