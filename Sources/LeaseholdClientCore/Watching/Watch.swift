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
    /// The watch has started, and reports all events after this position. To learn the current state, read it now. The
    /// answer to that read includes at least everything up to this position.
    ///
    /// This is the first update of a watch that was created without a position. It is also reported, with `isResync`
    /// set, if the watch has missed events: the nodes that were asked have discarded them, or the client has moved to
    /// another cluster. The caller must then read the state again.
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
        /// The watch has not been requested from the node. The client requests it at this time or later.
        case idle(until: MonotonicTime)
        case requested
        /// The node sends events under this topic.
        case served(topic: UInt64)
        /// The node has discarded the events that the watch needs next. Once the node has answered for all watches, the
        /// client either asks another node or resyncs this watch.
        case compacted
    }

    let handle: WatchHandle
    let scope: WatchScope
    /// All events up to here were reported; nil before the start.
    var position: EventPosition?
    /// The position at which the caller started the watch, if the client does not trust that this position exists. A
    /// node that is behind it does not count as lagging.
    var unverifiedPosition: EventPosition?
    /// The time up to which the watch is known to be complete: every event before it was reported.
    var confirmedAt = MonotonicTime.zero
    /// Whether events were missed. If so, the next `begins` update has `isResync` set.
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
