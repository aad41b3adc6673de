import LeaseholdBase
import LeaseholdReplica

/// Input that waits for a busy node. As with epoll, the connections of each priority take turns in the order in which they
/// became ready. New clients wait in the backlog of their listener, which takes turns like the connection of a newcomer.
struct ReadyConnections {
    enum Priority { case normal, holder, newcomer }

    /// The input that belongs to no connection, nothing for the listener, and then the input of each slot.
    private var inputs: [[ProcessInput]] = [[], []]
    /// Indices in `inputs` of what is ready, and of the clients that are not accepted yet.
    private var normal = Deque<Int>()
    private var holders = Deque<(index: Int, since: MonotonicTime)>()
    private var newcomers = Deque<Int>()
    private var backlog = Deque<(index: Int, since: MonotonicTime)>()
    private(set) var overload = OverloadDetector()

    private static let listenerIndex = 1

    var isEmpty: Bool { normal.isEmpty && holders.isEmpty && newcomers.isEmpty }
    var backlogCount: Int { backlog.count }

    mutating func append(_ input: ProcessInput, now: MonotonicTime, priority: (ConnectionID) -> Priority) {
        let index = input.connection.map { Self.listenerIndex + 1 + $0.slot } ?? 0
        while inputs.count <= index { inputs.append([]) }
        inputs[index].append(input)
        guard inputs[index].count == 1 else { return }
        if case .accepted(_, .client, _) = input {
            if backlog.isEmpty { newcomers.append(Self.listenerIndex) }
            return backlog.append((index, now))
        }
        switch input.connection.map(priority) ?? .normal {
        case .normal: normal.append(index)
        case .holder: holders.append((index, now))
        case .newcomer: newcomers.append(index)
        }
    }

    /// Removes the input of one turn, and returns it by connection.
    mutating func poll(_ plan: ProcessorPlan, now: MonotonicTime) -> [[ProcessInput]] {
        var polled: [Int] = []
        while let index = normal.popFirst() { polled.append(index) }
        let holderCount = min(plan.scaled(HolderPriority.holdersPerTurn), holders.count)
        let delayed = holderCount < holders.count ? holders.first : nil
        overload.recordTurn(
            holderCount: holderCount, renewals: delayed.map { (now - $0.since, now) }, otherRequests: nil)
        for _ in 0..<holderCount { if let holder = holders.popFirst() { polled.append(holder.index) } }
        let newcomerCount = plan.scaled(HolderPriority.newcomersPerTurn(besideHolders: holderCount * plan.clientWeight))
        for _ in 0..<min(newcomerCount, newcomers.count) {
            guard let index = newcomers.popFirst() else { break }
            guard index == Self.listenerIndex else {
                polled.append(index)
                continue
            }
            for _ in 0..<plan.scaled(HolderPriority.acceptsPerTurn(besideHolders: holderCount * plan.clientWeight)) {
                if let accepted = backlog.popFirst() { polled.append(accepted.index) }
            }
            guard let next = backlog.first else {
                overload.recordEmptyListenQueue()
                continue
            }
            overload.recordDelayedAccept((now - next.since, now))
            newcomers.append(index)
        }
        return polled.map { exchange(&inputs[$0], with: []) }
    }
}

extension ProcessInput {
    fileprivate var connection: ConnectionID? {
        switch self {
        case .accepted(let connection, _, _), .dialed(_, let connection, _), .received(let connection, _),
            .writable(let connection), .readingPaused(let connection, _), .closed(let connection):
            connection
        case .dialFailed, .listChanged, .stopRequested, .diskCompleted: nil
        }
    }
}
