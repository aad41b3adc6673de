internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

/// How a member catches up with the log, as one leader has seen it in its own term.
struct CatchUpProgress: Sendable {
    /// For how long the member has not been fit to vote.
    private(set) var duration = Nanoseconds.zero
    /// For how long it has confirmed neither further entries nor further bytes of a snapshot.
    private(set) var timeWithoutProgress = Nanoseconds.zero
    private var matchIndex = LogIndex.zero
    private var transfer: OutgoingSnapshot?
    /// The last position in a snapshot that the member has confirmed. It outlasts a transfer that times out and is resumed.
    private var confirmed = (snapshot: LogIndex.zero, offset: 0)

    /// Whether parts of a snapshot are arriving. On a slow link, they delay the member's other answers.
    var isReceivingSnapshot: Bool { (transfer?.offset ?? 0) > 0 && timeWithoutProgress < OutgoingSnapshot.timeout }

    /// Records a sample.
    /// - Parameter step: The time since the last sample.
    mutating func record(_ peer: PeerProgress, _ transfer: OutgoingSnapshot?, step: Nanoseconds) {
        var hasProgressed = peer.isCaughtUp || peer.matchIndex > matchIndex
        if let transfer, transfer.offset > 0, (transfer.id.lastIndex, transfer.offset) != confirmed {
            confirmed = (transfer.id.lastIndex, transfer.offset)
            hasProgressed = true
        }
        duration = duration + step
        timeWithoutProgress = hasProgressed ? .zero : timeWithoutProgress + step
        matchIndex = peer.matchIndex
        self.transfer = transfer
    }

    /// Says how far the member is behind, such as "is 1200 entries behind".
    func describeLag(behind committed: LogIndex) -> String {
        if let transfer {
            return "has received \(transfer.offset >> 10) of \(transfer.id.byteCount >> 10) KiB of a snapshot"
        }
        // The indices of a cluster do not begin at zero.
        guard matchIndex > .zero else { return "has confirmed no entry" }
        let count = committed.rawValue - min(matchIndex, committed).rawValue
        return "is \(count) \(count == 1 ? "entry" : "entries") behind"
    }
}
