internal import LeaseholdBase
internal import LeaseholdPeerWire

/// What this node has seen of another member's data directory.
///
/// One process at a time represents the directory: the last one that has answered a dial of this node. Only its messages
/// count, and each of them raises ``batch``. So the evidence covers every vote and acknowledgement that this node has
/// counted. A process that has started with fewer batches may have forgotten one, and never takes over.
///
/// A process at a learned address may be a clone. Until it has answered at the member's name, it cannot exclude a process
/// that has as many batches.
///
/// A delayed message of an earlier process also shows fewer batches. That is harmless: a verdict applies to one process,
/// and the earlier process has ended.
struct DirectoryEvidence: Sendable {
    enum Verdict {
        /// The process represents the directory.
        case current
        /// The node has restarted, or this is a copy that is still up to date.
        case undecided
        case rolledBack
    }

    /// At this limit, the oldest refused process is forgotten.
    private static let maxRefused = 4

    let incarnation: Incarnation
    /// The process that represents the directory.
    private(set) var process: Incarnation
    /// Whether that process has answered at the name.
    private var isConfirmed = false
    /// The highest synced batch.
    private(set) var batch: UInt64
    /// Another process that claims the directory.
    private var rival: (process: Incarnation, seenAt: MonotonicTime)?
    /// Processes that are refused although they have started with enough batches.
    private var refused: [Incarnation] = []

    init(_ progress: DirectoryProgress, of incarnation: Incarnation) {
        (self.incarnation, process, batch) = (incarnation, progress.process, progress.syncedBatch)
    }

    /// Lets the process that has answered a dial represent the directory. Returns false if it was rolled back.
    /// - Parameter expected: The value of ``batch`` when the handshake was sent.
    mutating func recordHandshake(_ progress: DirectoryProgress, expected: UInt64, isAtName: Bool) -> Bool {
        // The snapshot of a virtual machine includes the process.
        if progress.process == process, progress.syncedBatch < expected {
            if isAtName { refuse(process) }
            return false
        }
        guard verdict(on: progress) != .rolledBack else { return false }
        if progress.process != process { (process, rival, isConfirmed) = (progress.process, nil, false) }
        if isAtName { isConfirmed = true }
        batch = max(batch, progress.syncedBatch)
        return true
    }

    /// Returns whether a message counts.
    mutating func recordMessage(_ progress: DirectoryProgress) -> Bool {
        guard verdict(on: progress) == .current else { return false }
        batch = max(batch, progress.syncedBatch)
        return true
    }

    /// Judges a process that has connected to this node. Any machine can do that, so it never takes over.
    mutating func recordRequest(_ progress: DirectoryProgress, now: MonotonicTime) -> Verdict {
        let verdict = verdict(on: progress)
        if verdict == .undecided, rival == nil { rival = (progress.process, now) }
        return verdict
    }

    /// Records the response to a request. If the current process outlives the start of a rival, the rival is a copy.
    /// - Returns: Whether two processes compete, and only a dial of the name can decide between them.
    mutating func recordResponse(_ progress: DirectoryProgress, requestedAt: MonotonicTime, isAtName: Bool) -> Bool {
        guard recordMessage(progress) else { return isAtName && !isConfirmed && verdict(on: progress) == .undecided }
        if isAtName { isConfirmed = true }
        guard let other = rival, requestedAt > other.seenAt else { return false }
        rival = nil
        if isConfirmed { refuse(other.process) }
        return !isConfirmed
    }

    func verdict(on progress: DirectoryProgress) -> Verdict {
        if refused.contains(progress.process) { return .rolledBack }
        if progress.process == process { return .current }
        return (isConfirmed ? progress.recoveredBatch : progress.syncedBatch) < batch ? .rolledBack : .undecided
    }

    private mutating func refuse(_ process: Incarnation) {
        if !refused.contains(process) { refused = refused.suffix(Self.maxRefused - 1) + [process] }
    }
}
