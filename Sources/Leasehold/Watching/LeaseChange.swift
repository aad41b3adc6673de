internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// An element of a watch.
@nonexhaustive public enum WatchEvent: Hashable, Sendable {
    /// A lease has changed.
    case changed(LeaseChange)
    /// The cluster has discarded older events that the watch needed: the reader was disconnected, or did not read, for
    /// too long. Read the leases again now. All changes after the position follow.
    case resyncRequired(after: WatchPosition)
}

/// A change of a lease.
public struct LeaseChange: Hashable, Sendable {
    /// What has changed.
    @nonexhaustive public enum Kind: Hashable, Sendable {
        /// A claim has joined the queue.
        case queued
        /// A claim has got the lease.
        case granted
        /// A holder has changed its value.
        case updated
        /// A claim no longer holds the lease, or has left the queue.
        case ended(TenureEndReason)
    }

    let event: WatchedEvent

    /// What has changed.
    public var kind: Kind {
        switch event.kind {
        case .queued: .queued
        case .granted: .granted
        // A watch of claims receives no events of records.
        case .updated, .record: .updated
        case .ended(let reason): .ended(TenureEndReason(LossReason(reason, event.note)))
        }
    }

    /// The name of the lease.
    public var name: String { event.name }
    /// The label of the holder, or of the waiting client.
    public var holder: String { event.holder }
    /// The fencing token of the tenure. Nil if the claim never held the lease.
    public var token: Lease.Token? { event.token.rawValue == 0 ? nil : Lease.Token(event.token) }
    /// Identifies the claim.
    public var claimID: Lease.ClaimID { Lease.ClaimID(event.claim) }
    /// The holder's value, after a grant or an update.
    public var value: [UInt8] { event.value }
    /// The value as a string, if it is valid UTF-8.
    public var valueString: String? { String(validating: event.value, as: UTF8.self) }
    /// The position of this change. A watch that starts after it misses nothing, also in another process.
    public var position: WatchPosition { WatchPosition(event.position) }
}

/// A position in the sequence of all changes in a cluster.
///
/// Its text can be stored and read again. A watch from there reports all later changes, or requires a resync.
public struct WatchPosition: Hashable, Comparable, Sendable, LosslessStringConvertible {
    let position: EventPosition

    init(_ position: EventPosition) { self.position = position }

    /// Reads the text of a position. Nil if it is invalid.
    public init?(_ description: String) {
        guard let position = EventPosition(description) else { return nil }
        self.position = position
    }

    /// The position after all changes that a read has seen.
    public init(_ read: ReadPoint) { position = .end(of: LogIndex(read.index)) }

    /// The log index of the change.
    public var index: UInt64 { position.index.rawValue }

    /// A text that can be stored.
    public var description: String { position.description }

    /// Whether the left position is earlier.
    public static func < (left: WatchPosition, right: WatchPosition) -> Bool { left.position < right.position }
}
