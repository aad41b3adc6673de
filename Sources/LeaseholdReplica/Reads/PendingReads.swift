internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What a read asks for.
enum ReadQuery: Sendable {
    /// One lease, optionally with the last completion of its work and the version of its record.
    case get(name: [UInt8], after: ClaimID, wantsCompletion: Bool, wantsRecordVersion: Bool = false)
    /// A page of leases. With a reader, the page also has the principals of the holders, if it is an administrator.
    case list(prefix: [UInt8], after: [UInt8], limit: Int, principalsFor: [UInt8]?, wantsRecordVersions: Bool = false)
    /// The status of a fencing token.
    case token(FencingToken, name: [UInt8])
    /// The past holders of a lease, optionally with their principals.
    case history(name: [UInt8], wantsPrincipals: Bool)
    /// The queue of a lease.
    case queue(name: [UInt8])
    /// One record, or a page of them.
    indirect case records(RecordsRequest)
    /// The replicated settings, and the quotas for names that this principal may read.
    case settings(reader: [UInt8])
    /// The members of the cluster.
    case members
    /// Who may do what.
    case rights
    /// Nothing. The request is denied once this node is known to be up to date.
    indirect case denial(LeaseError)
    /// The bearer tokens after this one.
    case bearerTokens(after: BearerTokenID)
    /// The last applied entry.
    case readIndex
    /// Whether the caller of a gateway may use the cluster.
    indirect case caller(CallerIdentity)
}

/// Linearizable reads on their way to a response.
///
/// A read passes three stages, in the order in which reads arrived, except that urgent ones come first:
///
/// 1. It waits until a quorum confirms that this node still leads.
/// 2. It waits for a turn that has room for its response.
/// 3. If its connection is under backpressure, it is paused until the connection has sent what is queued.
struct PendingReads: Sendable {
    /// One read.
    struct Read: Sendable {
        var number: ReadNumber
        var requester: Requester
        var query: ReadQuery
        /// The principal of a client whose request was forwarded. Nil: that of the connection.
        var forwardedPrincipal: [UInt8]?
        /// Whether a renewal depends on it.
        var isUrgent = false
    }

    private struct PausedRead {
        var read: Read
        var since: MonotonicTime
    }

    /// Reads in the order of their arrival.
    private struct Queue {
        /// Those before ``answered`` are done.
        private var reads: [Read] = []
        private var answered = 0

        var count: Int { reads.count - answered }

        func isFirstConfirmed(through number: ReadNumber) -> Bool { count > 0 && reads[answered].number <= number }

        mutating func append(_ read: Read) { reads.append(read) }

        mutating func prepend(_ earlier: [Read]) { reads.insert(contentsOf: earlier, at: answered) }

        mutating func popFirst() -> Read? {
            guard count > 0 else { return nil }
            let read = reads[answered]
            answered += 1
            if count == 0 || answered >= 4096 && answered * 2 >= reads.count {
                reads.removeFirst(answered)
                answered = 0
            }
            return read
        }
    }

    /// The reads that are not paused.
    private var urgent = Queue()
    private var waiting = Queue()
    private var paused: [PausedRead] = []
    /// A quorum has confirmed the reads up to this number. Numbers are never reused, so it also holds for later reads.
    private var confirmedThrough = ReadNumber(0)
    /// The bytes of responses to reads in this turn, with a surcharge for large leases.
    private(set) var bytesThisTurn = 0

    /// The number of reads.
    var count: Int { urgent.count + waiting.count + paused.count }
    /// The number of paused reads.
    var pausedCount: Int { paused.count }

    /// Adds a read.
    mutating func add(_ read: Read) { if read.isUrgent { urgent.append(read) } else { waiting.append(read) } }

    // MARK: Confirmation

    /// Records that a quorum has confirmed the reads up to a number.
    mutating func confirm(through number: ReadNumber) { confirmedThrough = max(confirmedThrough, number) }

    /// Whether the next read is confirmed.
    var isNextConfirmed: Bool {
        urgent.isFirstConfirmed(through: confirmedThrough) || waiting.isFirstConfirmed(through: confirmedThrough)
    }

    /// Removes the next read if it is confirmed.
    mutating func nextConfirmed() -> Read? { isNextConfirmed ? next() : nil }

    /// Removes the next read, confirmed or not.
    mutating func next() -> Read? {
        urgent.isFirstConfirmed(through: confirmedThrough) ? urgent.popFirst() : waiting.popFirst() ?? urgent.popFirst()
    }

    // MARK: The size of a turn

    /// Whether this turn may send more responses to reads.
    var hasRoomThisTurn: Bool { bytesThisTurn < ReplicaLimits.readBytesPerTurn }

    /// Adds the bytes of a response to those of this turn.
    mutating func charge(_ bytes: Int) { bytesThisTurn += bytes }

    /// Begins another turn.
    mutating func beginTurn() { bytesThisTurn = 0 }

    // MARK: Backpressure

    /// Pauses a confirmed read until its connection has sent what is queued.
    mutating func pause(_ read: Read, now: MonotonicTime) { paused.append(PausedRead(read: read, since: now)) }

    /// Resumes the paused reads of some connections. They are the next ones.
    /// - Complexity: O(paused reads).
    mutating func resume(where matches: (ConnectionID) -> Bool) {
        let resumed = paused.filter { matches($0.read.requester.connection) }
        guard !resumed.isEmpty else { return }
        paused.removeAll { matches($0.read.requester.connection) }
        waiting.prepend(resumed.map(\.read))
    }

    /// The connection whose read has been paused for longest, if that began before a time.
    func connectionPaused(before time: MonotonicTime) -> ConnectionID? {
        paused.first.flatMap { $0.since < time ? $0.read.requester.connection : nil }
    }

    /// The invariants that do not hold after a turn. O(1).
    func violations(isLeader: Bool) -> [String] {
        var found: [String] = []
        if !isLeader, count > 0 { found.append("reads are pending at a node that does not lead") }
        if count > ReplicaLimits.pendingReads { found.append("\(count) reads are pending") }
        return found
    }
}
