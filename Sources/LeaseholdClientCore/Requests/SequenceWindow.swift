import LeaseholdBase

/// Assigns numbers to commands, and tracks the lowest one that is not answered.
///
/// The cluster remembers the outcome of each command from that number on, and refuses older ones. The lowest unanswered
/// number therefore passes a command only when no attempt of it will be sent again (trap 24). The window is bounded,
/// because the cluster's memory is too.
struct SequenceWindow: Sendable {
    /// A ring: whether each number of the window is answered.
    private var isAnswered: [Bool]
    private(set) var lowestUnanswered = RequestSequence(1)
    private var next = RequestSequence(1)

    init(limit: Int) { isAnswered = [Bool](repeating: false, count: Swift.max(1, limit)) }

    var hasRoom: Bool { next - lowestUnanswered < UInt64(isAnswered.count) }

    /// Returns the next number, or nil if the window is full.
    mutating func allocate() -> RequestSequence? {
        guard hasRoom else { return nil }
        let sequence = next
        next = next.next
        return sequence
    }

    /// Records that no attempt of a command will be sent again.
    mutating func markAnswered(_ sequence: RequestSequence) {
        guard sequence >= lowestUnanswered, sequence < next else { return }
        isAnswered[slot(of: sequence)] = true
        while lowestUnanswered < next, isAnswered[slot(of: lowestUnanswered)] {
            isAnswered[slot(of: lowestUnanswered)] = false
            lowestUnanswered = lowestUnanswered.next
        }
    }

    private func slot(of sequence: RequestSequence) -> Int { Int(sequence.rawValue % UInt64(isAnswered.count)) }
}
