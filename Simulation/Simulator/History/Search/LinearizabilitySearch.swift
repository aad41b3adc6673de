/// An answered operation. It took effect at some time between `from` and `to`.
struct LeaseCall {
    /// Start of the operation.
    var from: UInt64
    /// End of the operation.
    var to: UInt64
    /// Its observed effect.
    var action: LeaseSpecification.Action
    /// Its number in the history.
    var number: Int
}

/// Searches for a valid order of operations: the algorithm of Wing and Gong (1993) with the improvements of Lowe
/// (2017).
///
/// A linked list contains the start and end of every call. Any call that starts before the first end in the list may
/// come next: it is tried and removed from the list. If no call is possible, the search undoes the last choice. It
/// remembers every combination of applied calls and state, so none is explored twice. Calls that do not change the
/// state are applied for good as soon as they are possible.
///
/// Usually few calls overlap, so the number of steps is close to the number of calls.
struct LinearizabilitySearch {
    /// The result of a search.
    enum Result: Hashable {
        /// There is a valid order.
        case linearizable
        /// There is none.
        case impossible(DeadEnd)
        /// The search took too many steps.
        case undecided
    }

    /// Where the longest valid order ends.
    struct DeadEnd: Hashable {
        /// The call that fits nowhere.
        var call: Int
        /// The last call before it, if any.
        var after: Int?
        /// The state after that call.
        var state: LeaseSpecification.State
    }

    /// Number of steps so far.
    private(set) var steps = 0

    private let calls: [LeaseCall]
    private let specification: LeaseSpecification
    private let maxSteps: Int

    /// Linked list of starts and ends. The position before the first is `head`.
    private var next: [Int]
    private var previous: [Int]
    private var isEnd: [Bool]
    private var callOfEvent: [Int]
    private var beginEvent: [Int]
    private var endEvent: [Int]
    private let head: Int

    private var isLinearized: [Bool]
    /// The first call that is not applied, and the last one that is.
    private var firstPending = 0
    private var lastLinearized = -1
    private var visited: Set<Configuration> = []
    private var state = LeaseSpecification.State()
    private var linearized: [Step] = []

    private struct Configuration: Hashable {
        var firstPending: Int
        /// Bit set of applied calls behind the first pending one.
        var near: UInt64
        var far: [UInt64]
        var state: LeaseSpecification.State
    }

    private struct Step {
        var call: Int
        var state: LeaseSpecification.State
        var lastLinearized: Int
        /// Whether the call did not change the state. Then there is no reason to try another in its place.
        var isFinal: Bool
    }

    /// Creates a search over the calls of one lease, in any order.
    init(_ unordered: [LeaseCall], _ specification: LeaseSpecification, maxSteps: Int) {
        calls = unordered.sorted { ($0.from, $0.number) < ($1.from, $1.number) }
        self.specification = specification
        self.maxSteps = maxSteps
        let count = calls.count
        var moments: [(time: UInt64, isEnd: Bool, call: Int)] = []
        moments.reserveCapacity(2 * count)
        for (index, call) in calls.enumerated() {
            moments.append((call.from, false, index))
            moments.append((call.to, true, index))
        }
        // Starts come before ends at the same time, because such calls overlap.
        moments.sort { ($0.time, $0.isEnd ? 1 : 0, $0.call) < ($1.time, $1.isEnd ? 1 : 0, $1.call) }
        head = 2 * count
        next = (0...2 * count).map { $0 + 1 }
        next[2 * count] = 0
        previous = (0...2 * count).map { $0 - 1 }
        previous[0] = 2 * count
        if count == 0 { next[head] = head }
        if count > 0 { next[2 * count - 1] = head }
        isEnd = moments.map(\.isEnd)
        callOfEvent = moments.map(\.call)
        beginEvent = [Int](repeating: 0, count: count)
        endEvent = [Int](repeating: 0, count: count)
        for (index, moment) in moments.enumerated() {
            if moment.isEnd { endEvent[moment.call] = index } else { beginEvent[moment.call] = index }
        }
        isLinearized = [Bool](repeating: false, count: count)
    }

    /// Runs the search.
    mutating func run() -> Result {
        var deepest = -1
        var deadEnd = DeadEnd(call: 0, state: state)
        linearizeReads()
        var index = next[head]
        var now = firstResponse()
        while next[head] != head {
            guard steps <= maxSteps else { return .undecided }
            if !isEnd[index] {
                let call = callOfEvent[index]
                steps += 1
                guard let after = specification.step(calls[call].action, from: state, now: now) else {
                    index = next[index]
                    continue
                }
                linearize(call, isFinal: false)
                state = after
                linearizeReads()
                if visited.insert(configuration()).inserted {
                    index = next[head]
                    now = firstResponse()
                    continue
                }
            } else if linearized.count > deepest {
                deepest = linearized.count
                deadEnd = DeadEnd(
                    call: calls[callOfEvent[index]].number, after: linearized.last.map { calls[$0.call].number },
                    state: state)
            }
            guard let last = backtrack() else { return .impossible(deadEnd) }
            index = next[beginEvent[last]]
            now = firstResponse()
        }
        return .linearizable
    }

    /// Applies every possible call that does not change the state. This never prevents a valid order.
    private mutating func linearizeReads() {
        var isDone = false
        while !isDone {
            isDone = true
            let now = firstResponse()
            var index = next[head]
            while index != head, !isEnd[index] {
                let call = callOfEvent[index]
                steps += 1
                if specification.step(calls[call].action, from: state, now: now) == state {
                    linearize(call, isFinal: true)
                    isDone = false
                }
                index = next[index]
            }
        }
    }

    /// Time of the first end in the list. The next call must take effect by then.
    private func firstResponse() -> UInt64 {
        var index = next[head]
        while index != head, !isEnd[index] { index = next[index] }
        return index == head ? .max : calls[callOfEvent[index]].to
    }

    private mutating func linearize(_ call: Int, isFinal: Bool) {
        linearized.append(Step(call: call, state: state, lastLinearized: lastLinearized, isFinal: isFinal))
        lift(call)
        isLinearized[call] = true
        lastLinearized = max(lastLinearized, call)
        while firstPending < isLinearized.count, isLinearized[firstPending] { firstPending += 1 }
    }

    /// Undoes the last call that changed the state and everything after it. Returns that call, or nil.
    private mutating func backtrack() -> Int? {
        while let last = linearized.popLast() {
            unlift(last.call)
            isLinearized[last.call] = false
            lastLinearized = last.lastLinearized
            firstPending = min(firstPending, last.call)
            state = last.state
            if !last.isFinal { return last.call }
        }
        return nil
    }

    private func configuration() -> Configuration {
        var memory = Configuration(firstPending: firstPending, near: 0, far: [], state: state)
        guard lastLinearized > firstPending else { return memory }
        for call in firstPending + 1...lastLinearized where isLinearized[call] {
            let bit = call - firstPending - 1
            if bit < 64 {
                memory.near |= 1 << UInt64(bit)
            } else {
                let word = bit / 64 - 1
                while memory.far.count <= word { memory.far.append(0) }
                memory.far[word] |= 1 << UInt64(bit % 64)
            }
        }
        return memory
    }

    private mutating func lift(_ call: Int) {
        for index in [beginEvent[call], endEvent[call]] {
            next[previous[index]] = next[index]
            previous[next[index]] = previous[index]
        }
    }

    private mutating func unlift(_ call: Int) {
        for index in [endEvent[call], beginEvent[call]] {
            next[previous[index]] = index
            previous[next[index]] = index
        }
    }
}
