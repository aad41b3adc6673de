public import LeaseholdBase

/// What an entry's payload contains.
@frozen public enum EntryKind: UInt8, Sendable {
    /// Nothing: the first entry of a term, or a pulse that only carries time.
    case empty = 0
    /// A command for the state machine.
    case command = 1
    /// A ``Membership``. It takes effect when the entry is appended, before it is committed.
    case membership = 2
}

/// Everything in a log entry except its payload, in its encoded form.
///
///     0       1     2      4               8      16     24        32         40
///     | format| kind| zero | payload count | index| term | log time| wall time| payload …
///
/// The stored properties are these 40 bytes, so creating a header encodes it. The log keeps the bytes, and the journal
/// and the messages to peers get copies of them.
@frozen public struct EntryHeader: Hashable, BitwiseCopyable, Sendable {
    /// The format that this build writes.
    public static let format: UInt8 = 1

    /// The first eight bytes of the layout above.
    @usableFromInline let prefix: UInt64
    /// The entry's index in the log.
    public let index: LogIndex
    /// The term of the leader that created the entry.
    public let term: Term
    /// The leader's log clock when it appended the entry.
    public let logTime: LogTime
    /// The leader's wall clock when it appended the entry. Consensus does not use it.
    public let wallTime: WallTime

    /// Creates a header for a payload of at most `UInt32.max` bytes.
    @inlinable public init(
        index: LogIndex, term: Term, logTime: LogTime, wallTime: WallTime, kind: EntryKind, payloadCount: Int
    ) {
        prefix = UInt64(Self.format) | UInt64(kind.rawValue) << 8 | UInt64(UInt32(payloadCount)) << 32
        self.index = index
        self.term = term
        self.logTime = logTime
        self.wallTime = wallTime
    }

    /// What the payload contains.
    @inlinable public var kind: EntryKind {
        // Every header was created from a kind, or checked by the decoder.
        EntryKind(rawValue: UInt8(truncatingIfNeeded: prefix >> 8)) ?? .empty
    }

    /// The size of the payload in bytes.
    @inlinable public var payloadCount: Int { Int(prefix >> 32) }

    /// Whether this can be the first entry of a cluster. Only a ``BootstrapEntry`` may skip indices.
    package var canBeginLog: Bool {
        index == LogIndex(1) || kind == .membership && term == Term(1) && index > .zero && index <= .maxFirst
    }
}

#if _endian(big)
#error("Entry headers are stored in the byte order of the disk and wire formats, which is little-endian.")
#endif
