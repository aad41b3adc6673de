internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire

/// The most recent events that this node has applied, in their wire format and in bounded memory.
///
/// Events are numbered for the life of the process. They are kept in two pages. When the newer page is full, the older
/// one is cleared and takes its place. So between half of the memory and all of it is in use, nothing is moved, and
/// nothing is allocated once both pages have been full.
struct EventLog: Sendable {
    private struct Page: Sendable {
        /// The number of the first event.
        var first = 0
        var bytes: [UInt8] = []
        /// The offset of each event.
        var starts: [UInt32] = []

        var end: Int { first + starts.count }

        func range(of number: Int) -> Range<Int> {
            let index = number - first
            let upper = index + 1 < starts.count ? Int(starts[index + 1]) : bytes.count
            return Int(starts[index])..<upper
        }

        mutating func clear(startingAt number: Int) {
            first = number
            bytes.removeAll(keepingCapacity: true)
            starts.removeAll(keepingCapacity: true)
        }
    }

    private var older = Page()
    private var newer = Page()
    private let pageBytes: Int
    /// All events after this position are kept.
    private(set) var floor: EventPosition
    /// The index of the cluster's first entry. Zero if this node does not know it.
    var firstIndex = LogIndex.zero

    /// Creates an empty log that continues after `floor`.
    /// - Parameter bytes: The memory for events, at least as much as two events need.
    init(bytes: Int, floor: LogIndex = .zero) {
        pageBytes = max(bytes / 2, WatchedEvent.maxBytes)
        self.floor = .end(of: floor)
    }

    /// The number of the first event that is kept.
    var first: Int { older.first }
    /// The number of the next event.
    var end: Int { newer.end }
    var byteCount: Int { older.bytes.count + newer.bytes.count }

    /// The position from which a watch must resync, because the events after its own are not kept. Nil if they are.
    ///
    /// The indices 0 and 1 stand for the beginning of the log. Any other before the first entry is one of an earlier
    /// cluster, whose leases have ended without events.
    func resyncPosition(after position: EventPosition) -> EventPosition? {
        if position < floor { return floor }
        return position.index > LogIndex(1) && position.index < firstIndex ? .end(of: firstIndex) : nil
    }

    // MARK: Writing

    /// Adds all events of an entry.
    mutating func append(_ output: borrowing ApplyOutput, at stamp: EntryStamp) {
        for ordinal in output.events.indices { append(ordinal, of: output, at: stamp) }
    }

    /// Adds one event of an entry. The events of an entry are added in order.
    ///
    /// This may discard earlier events of the same entry: one entry can end more claims than the log has room for.
    mutating func append(_ ordinal: Int, of output: borrowing ApplyOutput, at stamp: EntryStamp) {
        let event = output.events[ordinal]
        let maxBytes = WatchedEvent.maxBytes(of: event, in: output)
        if newer.bytes.count + maxBytes > pageBytes, !newer.starts.isEmpty { rotatePages() }
        newer.starts.append(UInt32(newer.bytes.count))
        let position = EventPosition(index: stamp.index, ordinal: UInt32(ordinal))
        WatchedEvent.encode(event, of: output, at: position, wallTime: stamp.wallTime, into: &newer.bytes)
    }

    /// Discards everything, because a snapshot has replaced the state. The events that led to it are not known here.
    mutating func reset(after index: LogIndex) {
        // Skip one number, so that no watch that still needs a discarded event can continue.
        older.clear(startingAt: end + 1)
        newer.clear(startingAt: older.first)
        floor = .end(of: index)
    }

    private mutating func rotatePages() {
        if !older.starts.isEmpty { floor = position(of: older.end - 1) }
        swap(&older, &newer)
        newer.clear(startingAt: older.end)
    }

    // MARK: Reading

    /// The encoded event with a number, which must be kept.
    @_lifetime(borrow self)
    func event(_ number: Int) -> RawSpan {
        precondition(number >= first && number < end, "an event that is kept")
        if number < newer.first {
            let range = older.range(of: number)
            return unsafe older.bytes.span.bytes.extracting(range)
        }
        let range = newer.range(of: number)
        return unsafe newer.bytes.span.bytes.extracting(range)
    }

    /// The position of an event that is kept.
    func position(of number: Int) -> EventPosition { WatchedEvent.position(of: event(number)) }

    /// The position of a watch whose next event is `number`.
    func position(before number: Int) -> EventPosition { number > first ? position(of: number - 1) : floor }

    /// The number of the first event after a position, which must not be before ``floor``.
    /// - Complexity: O(log n).
    func firstNumber(after position: EventPosition) -> Int {
        var (low, high) = (first, end)
        while low < high {
            let middle = (low + high) / 2
            if self.position(of: middle) > position { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
