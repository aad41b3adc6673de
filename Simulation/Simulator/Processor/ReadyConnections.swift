import LeaseholdBase
import LeaseholdReplica

/// Input that waits for a busy node. As with epoll, connections take turns in the order in which they became ready. New
/// clients wait in the backlog of their listener, which takes turns like one connection. Each turn serves all peers.
struct ReadyConnections {
    /// The input that belongs to no connection, nothing for the listener, and then the input of each slot.
    private var inputs: [[ProcessInput]] = [[], []]
    /// Indices in `inputs` of the ready peers and the like, of the ready clients, and of those not accepted yet.
    private var others = Deque<Int>()
    private var order = Deque<Int>()
    private var backlog = Deque<Int>()

    private static let listenerIndex = 1

    var isEmpty: Bool { others.isEmpty && order.isEmpty }
    var backlogCount: Int { backlog.count }

    mutating func append(_ input: ProcessInput, isClient: (ConnectionID) -> Bool) {
        let index = input.connection.map { Self.listenerIndex + 1 + $0.slot } ?? 0
        while inputs.count <= index { inputs.append([]) }
        inputs[index].append(input)
        guard inputs[index].count == 1 else { return }
        guard case .accepted(_, .client, _) = input else {
            return input.connection.map(isClient) == true ? order.append(index) : others.append(index)
        }
        if backlog.isEmpty { order.append(Self.listenerIndex) }
        backlog.append(index)
    }

    /// Removes the input of one turn, and returns it by connection.
    mutating func poll(maxEvents: Int, maxAccepts: Int) -> [[ProcessInput]] {
        var polled: [Int] = []
        while let index = others.popFirst() { polled.append(index) }
        for _ in 0..<min(maxEvents, order.count) {
            guard let index = order.popFirst() else { break }
            guard index == Self.listenerIndex else {
                polled.append(index)
                continue
            }
            for _ in 0..<maxAccepts { if let accepted = backlog.popFirst() { polled.append(accepted) } }
            if !backlog.isEmpty { order.append(index) }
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
