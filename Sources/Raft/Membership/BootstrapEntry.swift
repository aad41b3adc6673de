public import LeaseholdBase

/// A cluster's first entry, with term 1. Contains the random cluster ID and all members with their incarnations.
///
/// The node that creates it chooses its index. The payload repeats the index and the wall time, so that every other node
/// derives the same header from it. Without the optional fields, the index and the version are 1, and the wall time is
/// zero.
///
///     | membership | optional: 0 u8, index u64, wall time u64, application version u64 |
public struct BootstrapEntry: Hashable, Sendable {
    /// The entry's header.
    public var header: EntryHeader
    /// The entry's payload.
    public var payload: [UInt8]
    /// The membership.
    public var membership: Membership
    /// The version at which the application begins. Raft gives it no meaning.
    public var applicationVersion: UInt64
    /// The term that is persisted together with the entry (trap 6).
    public var hardState: HardState { HardState(term: header.term, votedFor: nil) }

    /// The size of the index, the wall time and the version in the payload.
    static let originByteCount = 24

    /// Creates the entry. Its log time is zero.
    /// - Parameters:
    ///   - membership: The initial members.
    ///   - index: The cluster's first index.
    ///   - wallTime: The time from which the index was taken. A restore compares the two.
    ///   - applicationVersion: The version at which the application begins.
    public init(
        _ membership: Membership, index: LogIndex = LogIndex(1), wallTime: WallTime = .zero,
        applicationVersion: UInt64 = 1
    ) {
        self.applicationVersion = applicationVersion
        self.membership = membership
        payload = membership.encoded()
        if index != LogIndex(1) || wallTime != .zero || applicationVersion != 1 {
            payload.append(0)
            payload.append(uint64: index.rawValue)
            payload.append(uint64: wallTime.rawValue)
            payload.append(uint64: applicationVersion)
        }
        header = EntryHeader(
            index: index, term: Term(1), logTime: .zero, wallTime: wallTime, kind: .membership,
            payloadCount: payload.count)
    }

    /// Creates the first entry of a new cluster, with an index from the wall clock.
    ///
    /// So the tokens of a reinstalled cluster are above those of the previous one (trap 45).
    /// - Throws: If the clock is obviously wrong.
    public init(
        initializing membership: Membership, at time: WallTime, applicationVersion: UInt64 = 1
    ) throws(BootstrapClockError) {
        guard !time.isUnset else { throw .unset }
        guard LogIndex(ticksAt: time) <= .maxFirst else { throw .tooFarAhead }
        self.init(membership, index: LogIndex(ticksAt: time), wallTime: time, applicationVersion: applicationVersion)
    }

    /// Decodes the entry from its payload.
    public init(payload: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(payload)
        let membership = try Membership(decoding: &reader)
        var (index, wallTime, version) = (LogIndex(1), WallTime.zero, UInt64(1))
        if reader.remaining > 0 {
            guard try reader.byte() == 0 else { throw .invalid }
            (index, wallTime) = (LogIndex(try reader.uint64()), WallTime(try reader.uint64()))
            version = try reader.uint64()
        }
        try reader.expectEnd()
        self.init(membership, index: index, wallTime: wallTime, applicationVersion: version)
        guard header.canBeginLog, version > 0 else { throw .invalid }
    }
}

/// Why a node cannot take the first index of a new cluster from its wall clock.
public enum BootstrapClockError: Error, Hashable, Sendable {
    /// The clock shows a time before 2020.
    case unset
    /// The index would be above 2⁵².
    case tooFarAhead
}

extension RaftRecovery {
    /// Replays a bootstrap entry that was just persisted.
    public mutating func recordBootstrap(_ entry: BootstrapEntry) throws(RecoveryError) {
        try recordHardState(term: entry.hardState.term, votedFor: entry.hardState.votedFor)
        unsafe try append(entry.header, payload: entry.payload.span.bytes)
    }
}
