/// The kinds of faults. Their names are part of the replay format.
package enum FaultKind: String, Codable, CaseIterable, Hashable, Sendable {
    // MARK: Network

    // A network fault affects the paths between the target and `others` in both directions. If `others` is empty, it
    // affects the paths to all processes. When it blocks a path, faults with an even number lose packets and leave
    // half-open connections. Faults with an odd number delay packets until the path is open again, or close the
    // connection then.

    /// Loses packets: `strength` per 10,000.
    case loss
    /// Duplicates packets: `strength` per 10,000.
    case duplication
    /// Sends earlier packets of a connection again: `strength` per 10,000.
    case replay
    /// Reorders packets: `strength` per 10,000.
    case reordering
    /// Delays packets by up to `strength` milliseconds.
    case delay
    /// Flips bits below the checksums: in `strength` of 10,000 packets.
    case corruption
    /// Holds back all packets until the fault ends. A connection breaks when its queue is full.
    case clog
    /// Blocks the network between two groups.
    case split
    /// Blocks packets from the target to the others.
    case oneWay
    /// Blocks the network between two nodes that can both reach the rest (trap 9).
    case bridge
    /// Lets every node reach only its two neighbors in a ring. Each one sees a different majority.
    case ring
    /// A split that is switched on and off every `strength` milliseconds.
    case flapping
    /// Closes all connections of the target. Every second peer is not notified.
    case reset

    // MARK: Node processes

    /// Ends the process. The machine keeps all written data, and the process restarts when the fault ends.
    case crash
    /// Cuts the power. Unsynced data is kept, lost or torn. The machine does not answer until it restarts, and old
    /// connections are reset then.
    case powerLoss
    /// Cuts the power before, during or after the `strength`th disk operation from now that changes something, or when
    /// the fault ends.
    case powerLossAtWrite
    /// The operator stops the node and restarts it afterwards.
    case gracefulStop
    /// Stops the process with a signal. Its clock keeps running, and its machine accepts connections and data.
    case pause
    /// Suspends the machine and its steady clock. It does not answer, and packets to it arrive later.
    case suspension
    /// Delays each turn of the process by up to `strength` milliseconds.
    case slowness
    /// Cuts the power and empties the data directory. The node must refuse to start, and stays away.
    case wipe

    // MARK: Disks

    /// Makes all disk operations `strength` times slower.
    case slowDisk
    /// No sync completes until the fault ends. With an odd number, no other operation completes either.
    case stalledDisk
    /// The next write fails.
    case writeError
    /// The next sync fails, and the written data is marked clean (trap 42).
    case syncError
    /// The disk accepts only `strength` more bytes of new data.
    case fullDisk
    /// The next read fails.
    case readError
    /// Reads of a running node return fewer bytes than requested: `strength` per 10,000.
    case shortReads
    /// Flips bits of durable data. Most of these faults also restart the node, which must find them.
    case rot
    /// Writes data to the wrong place.
    case misdirectedWrite
    /// Loses a synced write at the next power loss, which most of these faults cause.
    case lostWrite

    // MARK: Clocks

    /// Changes the rate of the steady clock by `strength` parts per million.
    case rate
    /// Moves the wall clock by `strength` seconds permanently.
    case wallJump
    /// Moves the steady clock forward by `strength` milliseconds.
    case steadyJump

    // MARK: Clients

    /// Ends a client's process. With an odd number it is stopped gracefully and releases its leases first. A new client
    /// starts when the fault ends.
    case clientCrash
    /// Stops a client with a signal. Its clock keeps running.
    case clientPause
    /// Suspends a client's machine. Its clock does not count the time.
    case clientSuspension

    // MARK: More faults of node processes. The order of the cases is part of the random choices.

    /// Kills the process before, during or after the `strength`th disk operation from now that changes something, or
    /// when the fault ends. The machine keeps what was done.
    case crashAtWrite
    /// Restarts nodes with new IP addresses when the fault ends. Their names resolve to the old ones for ten more seconds.
    case relocation

    // MARK: Data directories

    /// Starts a second process on the locked directory of a running node. It recovers the journal and exits. The node
    /// must notice this and stop.
    case secondProcess
    /// Deletes the directory of a running node. The node must notice this and stop. It then returns empty.
    case deletedDirectory

    /// The strength with its unit, or an empty string if the kind has none.
    func describe(strength: Int) -> String {
        switch self {
        case .loss, .duplication, .replay, .reordering, .corruption: "\(strength) of 10,000 packets"
        case .shortReads: "\(strength) of 10,000 reads"
        case .delay: "up to \(strength) ms"
        case .slowness: "up to \(strength) ms per turn"
        case .flapping: "every \(strength) ms"
        case .powerLossAtWrite, .crashAtWrite: "at operation \(strength)"
        case .slowDisk: "\(strength) times"
        case .fullDisk: "\(strength) bytes left"
        case .rate: "\(strength) ppm"
        case .wallJump: "by \(strength) s"
        case .steadyJump: "by \(strength) ms"
        default: ""
        }
    }

    /// The group of similar kinds. The shrinker removes whole groups first.
    package var category: String {
        switch self {
        case .loss, .duplication, .replay, .reordering, .delay, .corruption: "packets"
        case .clog, .split, .oneWay, .bridge, .ring, .flapping, .reset: "partitions"
        case .crash, .powerLoss, .powerLossAtWrite, .crashAtWrite, .gracefulStop, .wipe, .relocation: "crashes"
        case .pause, .suspension, .slowness: "pauses"
        case .slowDisk, .stalledDisk, .writeError, .syncError, .readError, .fullDisk, .shortReads, .rot,
            .misdirectedWrite, .lostWrite, .secondProcess, .deletedDirectory:
            "disks"
        case .rate, .wallJump, .steadyJump: "clocks"
        case .clientCrash, .clientPause, .clientSuspension: "clients"
        }
    }

    /// Whether clients may wrongly rely on a lease. Mutual exclusion (property 11) and "no early expiration" (12) are
    /// not promised then, and only fencing tokens protect.
    package var violatesClockAssumptions: Bool {
        switch self {
        case .rate, .steadyJump, .clientSuspension: true
        default: false
        }
    }
}
