import LeaseholdBase

/// Assigns numbers to commands, and tracks the lowest one that is not answered.
///
/// The cluster remembers the outcome of each command from that number on, and refuses older ones. The lowest unanswered
/// number therefore passes a command only when no attempt of it will be sent again (trap 24). The window is bounded,
/// because the cluster's memory is too.
struct SequenceWindow: Sendable {
    private let limit: Int
    /// Whether each number from the lowest unanswered one on is answered. It grows on demand, because a gateway has
    /// thousands of clients with one command at a time.
    private var isAnswered = Deque<Bool>()
    private(set) var lowestUnanswered = RequestSequence(1)
    private var next = RequestSequence(1)

    init(limit: Int) { self.limit = Swift.max(1, limit) }

    var hasRoom: Bool { isAnswered.count < limit }

    /// Returns the next number, or nil if the window is full.
    mutating func allocate() -> RequestSequence? {
        guard hasRoom else { return nil }
        let sequence = next
        next = next.next
        isAnswered.append(false)
        return sequence
    }

    /// Records that no attempt of a command will be sent again.
    mutating func markAnswered(_ sequence: RequestSequence) {
        guard sequence >= lowestUnanswered, sequence < next else { return }
        isAnswered[Int(sequence - lowestUnanswered)] = true
        while isAnswered.first == true {
            isAnswered.removeFirst(1)
            lowestUnanswered = lowestUnanswered.next
        }
    }
}
