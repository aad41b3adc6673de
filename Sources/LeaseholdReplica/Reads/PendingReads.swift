internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What a read asks for.
enum ReadQuery: Sendable {
    /// One lease, with the last completion of its work.
    case get(name: [UInt8], after: ClaimID)
    /// A page of leases. With a reader, the page also has the identities of the holders, if it is an administrator.
    case list(prefix: [UInt8], after: [UInt8], limit: Int, identitiesFor: [UInt8]?)
    case token(FencingToken, name: [UInt8])
    /// The past holders of a lease.
    case history(name: [UInt8])
    case queue(name: [UInt8])
    /// One record, or a page of them.
    indirect case records(RecordsRequest)
    /// A page of scheduled jobs.
    case jobs(prefix: [UInt8], after: [UInt8], limit: Int)
    /// The replicated settings, and the quotas for names that this identity may read.
    case settings(reader: [UInt8])
    case members
    /// Who may do what.
    case rights
    /// Nothing. The request is denied once this node is known to be up to date.
    indirect case denial(LeaseError, isOfRead: Bool)
    /// The outcome of a command whose identity can change nothing.
    case outcomeWithoutEntry([UInt8])
    /// The credentials after this one.
    case credentials(after: CredentialID)
    /// The last applied entry.
    case readIndex
    /// Whether the caller of a gateway may use the cluster.
    indirect case caller(PresentedIdentity)
}

/// Linearizable reads on their way to a response.
///
/// A read passes three stages:
///
/// 1. It waits until a quorum confirms that this node still leads, and until its read index is applied.
/// 2. It waits for a turn that has room for its response. The urgent and the other reads of each identity have a queue
///    each. The queues take turns, and each sends about as many bytes (deficit round robin, without the deficit).
/// 3. If its connection is under backpressure, it is paused until the connection has sent what is queued.
struct PendingReads: Sendable {
    struct Read: Sendable {
        var number: ReadNumber
        var requester: Requester
        var query: ReadQuery
        var ticket: Admission.Ticket
        /// The identity of a client whose request was forwarded. Nil: that of the connection.
        var forwardedIdentity: [UInt8]?
    }

    /// The reads that wait for one connection or channel.
    private struct PausedReads {
        let connection: ConnectionID
        var reads: [Read] = []
        let since: MonotonicTime
    }

    /// A quorum has confirmed the reads up to a number. They may be answered once an index is applied.
    private struct Confirmation: BitwiseCopyable {
        var through: ReadNumber
        var index: LogIndex
    }

    /// Identifies a queue of confirmed reads.
    private struct Lane: Hashable, BitwiseCopyable {
        var owner: FairShare.Owner
        var isUrgent: Bool

        init(_ read: Read) { (owner, isUrgent) = (read.ticket.owner, read.ticket.isUrgent) }
    }

    /// Reads in the order of their arrival.
    private struct Queue {
        /// Those before ``answered`` are done.
        private var reads: [Read] = []
        private var answered = 0

        var isEmpty: Bool { reads.count == answered }
        var firstNumber: ReadNumber? { isEmpty ? nil : reads[answered].number }

        mutating func append(_ read: Read) { reads.append(read) }

        mutating func popFirst() -> Read? {
            guard !isEmpty else { return nil }
            let read = reads[answered]
            answered += 1
            if isEmpty || answered >= 4096 && answered * 2 >= reads.count {
                reads.removeFirst(answered)
                answered = 0
            }
            return read
        }
    }

    private var unconfirmed = Queue()
    private var confirmations = Deque<Confirmation>()
    /// The queues of confirmed reads. Never iterated.
    private var lanes: [Lane: Queue] = [:]
    /// The queues that are not empty, in the order of their turns.
    private var laneOrder = Deque<Lane>()
    /// The bytes that the first queue has sent in its turn.
    private var bytesOfFirstLane = 0
    private var paused: [PausedReads] = []
    /// Positions in ``paused``. Never iterated.
    private var pausedPositions: [ConnectionID: Int] = [:]
    /// The bytes of responses to reads in this turn, with a surcharge for large leases.
    private(set) var bytesThisTurn = 0
    private(set) var count = 0

    var pausedCount: Int { paused.reduce(0) { $0 + $1.reads.count } }

    mutating func add(_ read: Read) {
        unconfirmed.append(read)
        count += 1
    }

    /// Removes all reads, confirmed or not.
    mutating func removeAll() -> [Read] {
        while let last = paused.last { resume(waitingFor: last.connection) }
        confirmations.removeAll()
        while let read = unconfirmed.popFirst() { enqueue(read) }
        var removed: [Read] = []
        while let read = nextConfirmed() { removed.append(read) }
        return removed
    }

    // MARK: Confirmation

    /// Records that a quorum has confirmed the reads up to a number, and which entry they must see.
    mutating func confirm(through number: ReadNumber, at index: LogIndex) {
        confirmations.append(Confirmation(through: number, index: index))
    }

    /// Lets the confirmed reads continue whose read index is applied.
    mutating func recordApplied(_ index: LogIndex) {
        while let confirmation = confirmations.first, confirmation.index <= index {
            confirmations.removeFirst(1)
            while let number = unconfirmed.firstNumber, number <= confirmation.through,
                let read = unconfirmed.popFirst()
            {
                enqueue(read)
            }
        }
    }

    private mutating func enqueue(_ read: Read) {
        let lane = Lane(read)
        guard lanes[lane]?.append(read) == nil else { return }
        lanes[lane, default: Queue()].append(read)
        laneOrder.append(lane)
    }

    /// Whether a read can be answered.
    var hasConfirmed: Bool { !laneOrder.isEmpty }

    /// Removes the next read that can be answered.
    mutating func nextConfirmed() -> Read? {
        if bytesOfFirstLane >= ReplicaLimits.readQuantumBytes {
            if let lane = laneOrder.popFirst() { laneOrder.append(lane) }
            bytesOfFirstLane = 0
        }
        guard let lane = laneOrder.first, let read = lanes[lane]?.popFirst() else { return nil }
        if lanes[lane]?.isEmpty == true {
            lanes[lane] = nil
            laneOrder.removeFirst(1)
            bytesOfFirstLane = .min
        }
        count -= 1
        return read
    }

    // MARK: The size of a turn

    /// Whether this turn may send more responses to reads.
    var hasRoomThisTurn: Bool { bytesThisTurn < ReplicaLimits.readBytesPerTurn }

    /// Adds the bytes of the response to the last read to those of this turn.
    mutating func charge(_ bytes: Int) {
        bytesThisTurn += bytes
        // The next queue does not pay for the last read of an empty one.
        bytesOfFirstLane = max(0, bytesOfFirstLane + bytes)
    }

    mutating func beginTurn() { bytesThisTurn = 0 }

    // MARK: Backpressure

    /// Pauses a confirmed read until a connection or channel has sent what is queued.
    mutating func pause(_ read: Read, waitingFor connection: ConnectionID, now: MonotonicTime) {
        let position = pausedPositions[connection] ?? paused.count
        if position == paused.count {
            paused.append(PausedReads(connection: connection, since: now))
            pausedPositions[connection] = position
        }
        paused[position].reads.append(read)
        count += 1
    }

    /// Resumes the reads that wait for a connection or channel.
    /// - Complexity: O(resumed reads).
    mutating func resume(waitingFor connection: ConnectionID) {
        guard let position = pausedPositions.removeValue(forKey: connection) else { return }
        paused.swapAt(position, paused.count - 1)
        for read in paused.removeLast().reads { enqueue(read) }
        if position < paused.count { pausedPositions[paused[position].connection] = position }
    }

    /// The connection or channel that reads have waited for longest, if that began before a time.
    /// - Complexity: O(connections with paused reads).
    func connectionPaused(before time: MonotonicTime) -> ConnectionID? {
        paused.min { $0.since < $1.since }.flatMap { $0.since < time ? $0.connection : nil }
    }

    /// The invariants that do not hold after a turn. O(1).
    func violations(isLeader: Bool) -> [String] {
        var found: [String] = []
        if !isLeader, count > 0 { found.append("reads are pending at a node that does not lead") }
        if count > ReplicaLimits.pendingReads { found.append("\(count) reads are pending") }
        return found
    }
}
