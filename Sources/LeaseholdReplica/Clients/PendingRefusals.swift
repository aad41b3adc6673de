internal import LeaseholdBase
internal import Raft

/// Refusals that are deferred, because this node may lag behind and lack a new credential, rule or unblock.
///
/// A client does not retry after such a refusal. So the node first applies everything that was committed when the
/// client asked. One read at a time serves all clients that asked before it, so that refusals cause little work. A
/// client that the state allows never waits.
struct PendingRefusals: Sendable {
    /// Why the state refuses a client.
    enum Cause: Sendable {
        /// The handshake has a credential with this hash.
        case unknownCredential(CredentialHash)
        /// The handshake identifies an identity that is blocked.
        case blocked(Identity)
        /// The rules do not allow this request to watch a name or prefix.
        case deniedWatch(CorrelationID, name: [UInt8], Admission.Ticket)
    }

    /// A client that waits for the result.
    struct Client: Sendable {
        var connection: ConnectionID
        var cause: Cause

        var isWatch: Bool { if case .deniedWatch = cause { true } else { false } }
    }

    /// The progress of a read.
    enum Check: Sendable {
        /// This node leads, and waits until a quorum has confirmed that.
        case confirming(ReadNumber)
        /// This node has asked the leader which entry it has applied.
        case asking(ForwardedRequests.Route, CorrelationID, until: MonotonicTime)
        /// This node waits until it has applied an entry.
        case applying(LogIndex, until: MonotonicTime)
    }

    /// How long the leader may take to answer.
    private static let answerTimeout: Nanoseconds = .seconds(2)

    /// Clients that the current read does not cover.
    private var waiting: [Client] = []
    /// Clients that it covers.
    private var covered: [Client] = []
    /// The current read. Nil if there is none.
    private(set) var check: Check?
    /// The number of watches that wait.
    private(set) var watchCount = 0
    private var askedCount: UInt64 = 0

    var isEmpty: Bool { waiting.isEmpty && covered.isEmpty }
    /// The number of handshakes that wait.
    var handshakeCount: Int { waiting.count + covered.count - watchCount }
    /// Whether the next read can begin.
    var needsCheck: Bool { check == nil && !waiting.isEmpty }

    mutating func add(_ client: Client) {
        waiting.append(client)
        if client.isWatch { watchCount += 1 }
    }

    /// Forgets the handshakes of connections that have ended.
    mutating func removeHandshakes(where hasEnded: (ConnectionID) -> Bool) {
        waiting.removeAll { !$0.isWatch && hasEnded($0.connection) }
        covered.removeAll { !$0.isWatch && hasEnded($0.connection) }
    }

    /// Begins a read as the leader. It covers all clients that wait.
    mutating func beginConfirming(_ number: ReadNumber) { begin(.confirming(number)) }

    /// Begins a read as a follower. Returns the number of the request to the leader. No request of a client has it.
    mutating func beginAsking(_ route: ForwardedRequests.Route, now: MonotonicTime) -> CorrelationID {
        askedCount += 1
        let correlation = CorrelationID(1 << 63 | askedCount)
        begin(.asking(route, correlation, until: now + Self.answerTimeout))
        return correlation
    }

    private mutating func begin(_ check: Check) {
        self.check = check
        (covered, waiting) = (waiting, [])
    }

    /// Records which entry this node has to apply. The check is abandoned after the handshake timeout.
    mutating func recordReadIndex(_ index: LogIndex, now: MonotonicTime) {
        check = .applying(index, until: now + ReplicaLimits.handshakeTimeout)
    }

    /// Ends the current read, and returns the clients that it has covered. Without a read, returns all.
    mutating func finish() -> [Client] {
        if check == nil { (covered, waiting) = (waiting, []) }
        watchCount -= covered.count(where: \.isWatch)
        defer { (check, covered) = (nil, []) }
        return covered
    }
}
