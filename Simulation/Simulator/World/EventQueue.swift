/// Scheduled events, ordered by true time and then by insertion.
///
/// A 4-ary heap of times. Unlike in a `SlotHeap`, no event is removed early, so nothing records where an entry is.
struct EventQueue<Event> {
    private struct Entry: BitwiseCopyable {
        var time: UInt64
        /// Number of events that were scheduled before, to break ties.
        var number: UInt64
        /// Index in `events`.
        var slot: Int

        func precedes(_ other: Entry) -> Bool { time != other.time ? time < other.time : number < other.number }
    }

    private var heap: [Entry] = []
    private var events: [Event?] = []
    private var free: [Int] = []
    private var scheduledCount: UInt64 = 0

    var isEmpty: Bool { heap.isEmpty }
    /// The time of the next event.
    var nextTime: UInt64? { heap.first?.time }

    /// Schedules an event.
    mutating func schedule(_ event: Event, at time: UInt64) {
        let slot: Int
        if let reused = free.popLast() {
            slot = reused
            events[slot] = event
        } else {
            slot = events.count
            events.append(event)
        }
        let entry = Entry(time: time, number: scheduledCount, slot: slot)
        scheduledCount += 1
        heap.append(entry)
        var index = heap.count - 1
        while index > 0, entry.precedes(heap[(index - 1) / 4]) {
            heap[index] = heap[(index - 1) / 4]
            index = (index - 1) / 4
        }
        heap[index] = entry
    }

    /// Removes and returns the next event.
    mutating func next() -> (time: UInt64, event: Event)? {
        guard let first = heap.first, let last = heap.popLast() else { return nil }
        if !heap.isEmpty { replaceFirst(with: last) }
        free.append(first.slot)
        guard let event = events[first.slot].take() else { return nil }
        return (first.time, event)
    }

    private mutating func replaceFirst(with entry: Entry) {
        var index = 0
        while index * 4 + 1 < heap.count {
            let first = index * 4 + 1
            var (least, position) = (heap[first], first)
            for child in first + 1..<min(first + 4, heap.count) where heap[child].precedes(least) {
                (least, position) = (heap[child], child)
            }
            guard least.precedes(entry) else { break }
            heap[index] = least
            index = position
        }
        heap[index] = entry
    }
}
