internal import LeaseholdBase

/// Calls that wait for their turn, because the client has reached its limit on requests or leases.
///
/// There are three queues, so that no call waits for something that it does not need: releases make room for others,
/// and only acquires need room for a lease. Each queue is served in order.
struct WaitingCalls {
    enum Queue: Int, CaseIterable {
        case releases, others, acquires
    }

    struct Entry {
        let call: any RequestCall
        let continuation: CheckedContinuation<CallResult, Never>
        /// When the call fails if it is still waiting.
        let deadline: MonotonicTime
    }

    /// Entries that have left a queue are removed from its array later, many at once.
    private var queues = [(entries: [Entry?], first: Int)](repeating: ([], 0), count: Queue.allCases.count)
    private(set) var count = 0
    /// No call fails before this.
    private(set) var nextDeadline = MonotonicTime.never

    var isEmpty: Bool { count == 0 }

    func isEmpty(_ queue: Queue) -> Bool { queues[queue.rawValue].entries.count == queues[queue.rawValue].first }

    mutating func append(_ entry: Entry) {
        queues[entry.call.traits.queue.rawValue].entries.append(entry)
        count += 1
        nextDeadline = min(nextDeadline, entry.deadline)
    }

    /// Removes calls from the beginning of a queue while the body returns true.
    mutating func removeFirst(of queue: Queue, while body: (Entry) -> Bool) {
        let index = queue.rawValue
        while queues[index].first < queues[index].entries.count {
            if let entry = queues[index].entries[queues[index].first] {
                guard body(entry) else { break }
                count -= 1
                queues[index].entries[queues[index].first] = nil
            }
            queues[index].first += 1
        }
        // An old deadline would end every wait of the client's thread at once.
        if isEmpty { nextDeadline = .never }
        // The entries of a long queue are moved rarely.
        guard queues[index].first * 2 >= queues[index].entries.count else { return }
        queues[index].entries.removeFirst(queues[index].first)
        queues[index].first = 0
    }

    /// Removes all calls that match.
    /// - Complexity: O(waiting calls)
    mutating func remove(where isRemoved: (Entry) -> Bool) -> [Entry] {
        var removed: [Entry] = []
        nextDeadline = .never
        for queue in queues.indices {
            queues[queue].entries.removeAll { entry in
                guard let entry else { return true }
                guard isRemoved(entry) else {
                    nextDeadline = min(nextDeadline, entry.deadline)
                    return false
                }
                removed.append(entry)
                return true
            }
            queues[queue].first = 0
        }
        count -= removed.count
        return removed
    }
}
