internal import LeaseholdBase
internal import LeaseholdJournal

/// The progress of a snapshot of this node's own state, and when the next one is due.
struct SnapshotCreation: Sendable {
    enum Stage: Sendable {
        /// No snapshot is being created.
        case idle
        /// The state is captured. Its last entry is not durable here yet, or the journal has another snapshot to finish
        /// first.
        case waiting(SnapshotHeader)
        /// The captured state is being written to the journal.
        case writing
    }

    var stage = Stage.idle
    /// When the last snapshot was begun, or when the node started.
    private(set) var startedAt: MonotonicTime
    /// The earliest time for the next snapshot.
    private(set) var nextStart = MonotonicTime.zero
    /// A snapshot whose bytes were found damaged. It is replaced as soon as there is log after it.
    var damagedSnapshot: SnapshotID?

    /// A snapshot of this entry or a later one was requested, until this time.
    private(set) var requested: (index: LogIndex, until: MonotonicTime)?
    /// The earliest time for a snapshot that is due only because it was requested.
    private var nextRequestedStart = MonotonicTime.zero
    /// When a snapshot was last requested for a newer entry, or the disk last completed a part of one.
    var progressedAt = MonotonicTime.zero

    /// The delay after which a client asks again for a requested snapshot. A small one is finished by then. For a large
    /// one, the client's own backoff grows.
    static let retryDelay: Nanoseconds = .milliseconds(2)
    /// How long a request counts if it is not repeated.
    private static let requestTimeout: Nanoseconds = .seconds(10)
    /// The average rate at which requested snapshots are written, in bytes per second.
    private static let requestedBytesPerSecond: Int64 = 8 << 20
    /// How long the next snapshot waits after one could not be written.
    private static let retryDelayAfterFailure: Nanoseconds = .seconds(5)

    init(startedAt now: MonotonicTime) { startedAt = now }

    /// Whether no snapshot is being created.
    var isIdle: Bool { if case .idle = stage { true } else { false } }

    // MARK: Requests

    /// Records that a client wants a snapshot of this entry or a later one.
    mutating func request(_ index: LogIndex, now: MonotonicTime) {
        if requested.map({ index > $0.index || now >= $0.until }) ?? true { progressedAt = now }
        requested = (max(index, requested?.index ?? .zero), now + Self.requestTimeout)
    }

    /// For how long a requested snapshot has not advanced. The pause after the previous one does not count.
    func timeWithoutProgress(at now: MonotonicTime) -> Nanoseconds {
        now - (isIdle ? max(progressedAt, nextRequestedStart) : progressedAt)
    }

    /// Whether a snapshot is due because a client wants a newer one than `last`. After a large snapshot the next one
    /// waits, so that the disk has time for other work.
    func isRequested(after last: LogIndex?, now: MonotonicTime) -> Bool {
        guard let requested, now < requested.until, now >= nextRequestedStart else { return false }
        return last.map { $0 < requested.index } ?? true
    }

    // MARK: Progress

    /// Records that a snapshot is begun.
    /// - Parameter bytes: The size of the snapshot before it.
    mutating func recordStart(afterSnapshotOf bytes: Int, now: MonotonicTime) {
        startedAt = now
        let (seconds, rest) = Int64(bytes).quotientAndRemainder(dividingBy: Self.requestedBytesPerSecond)
        nextRequestedStart =
            now + .seconds(1 + seconds) + Nanoseconds(rest * 1_000_000_000 / Self.requestedBytesPerSecond)
    }

    /// Records that a snapshot could not be written.
    mutating func recordFailure(now: MonotonicTime) { nextStart = now + Self.retryDelayAfterFailure }

    /// Begins no snapshot before this time.
    mutating func postpone(until time: MonotonicTime) { nextStart = max(nextStart, time) }
}
