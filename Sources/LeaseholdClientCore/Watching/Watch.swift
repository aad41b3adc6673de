package import LeaseModel
import LeaseholdBase
package import LeaseholdWire

/// Identifies a watch of one client.
package struct WatchHandle: Hashable, Sendable {
    /// The slot in the table of watches. It is reused, so that tables indexed by slot stay small.
    package let slot: UInt32
    let generation: UInt32
}

/// What a watch reports. After each start, no event is missing and none is repeated.
package enum WatchUpdate: Hashable, Sendable {
    /// All events after this position follow. To learn the current state, read it now: the answer includes at least
    /// everything up to this position.
    ///
    /// This is the first update of a watch without a position. It comes again, with `isResync`, if all nodes have
    /// discarded events that the watch needs. Then the state has to be read again.
    case begins(after: EventPosition, isResync: Bool)
    /// Events in order, as a range of ``ClientCore/watchedEvents``.
    case events(Range<Int>)
    /// The watch has ended, because no lease can have such a name.
    case refused(LeaseError)
}

/// What is watched, and how far events were reported.
struct Watch: Sendable {
    /// The state of the watch at the node that serves this client's watches.
    enum State: Equatable {
        /// The watch is requested at this time or later.
        case idle(until: MonotonicTime)
        case requested
        /// The node sends events under this topic.
        case served(topic: UInt64)
        /// The node has discarded the next events. The next step follows when it has answered for all watches.
        case compacted
    }

    let handle: WatchHandle
    let scope: WatchScope
    /// All events up to here were reported; nil before the start.
    var position: EventPosition?
    /// The position at the start, if it may never have existed.
    var unverifiedPosition: EventPosition?
    /// Everything that had happened by this time was reported.
    var confirmedAt = MonotonicTime.zero
    /// Events were missed, and the next start reports that.
    var needsResync = false
    var state = State.idle(until: .zero)
    var requestedAt = MonotonicTime.zero
    /// The correlation ID of the last request.
    var correlation: UInt64 = 0
    /// How many nodes in a row have discarded the next events.
    var compactedCount = 0

    /// Whether the watch can end without a message to the node.
    var isIdle: Bool {
        switch state {
        case .idle, .compacted: true
        case .requested, .served: false
        }
    }
}
