import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire

/// The processor time of a running node.
///
/// The event loop is busy for what it does. Its packets leave when their part of the turn is over, and its next turn
/// starts after all of it. Input waits meanwhile.
final class NodeProcessor {
    let plan: ProcessorPlan
    unowned let node: SimulatedNode
    private var ready = ReadyConnections()
    /// The open connections of clients.
    private var clients = ConnectionMap<Void>()
    private var handshakes: SimulatedHandshakes?
    private var appliedIndex: LogIndex
    /// The processor time that both threads have used.
    var usedTime = Nanoseconds.zero
    private var turnBeganAt: UInt64 = 0
    private var listenQueueLength = OverloadDetector.longListenQueue

    init(_ plan: ProcessorPlan, of node: SimulatedNode, appliedIndex: LogIndex, _ world: World) {
        (self.plan, self.node, self.appliedIndex) = (plan, node, appliedIndex)
        if plan.usesTLS { handshakes = SimulatedHandshakes(self, world) }
    }

    /// Whether input waits for a later turn.
    var hasInput: Bool { !ready.isEmpty || handshakes?.hasFinishedSteps == true }

    /// Whether the kernel drops the connection requests of clients.
    var isBacklogFull: Bool { ready.backlogCount >= plan.scaled(listenQueueLength) }

    /// Replaces the input that has arrived with the input that the replica gets in this turn.
    func poll(_ inputs: inout [ProcessInput], _ world: World) {
        let now = node.reading(at: world.now).monotonic
        reportLongTurn(world)
        turnBeganAt = world.now
        for input in inputs { ready.append(input, now: now, priority: priority) }
        inputs.removeAll(keepingCapacity: true)
        handshakes?.handleFinishedSteps(into: &inputs, world)
        let polled = ready.poll(plan, now: now)
        node.running?.replica.holders.beginTurn(ready.overload, now: now)
        listenQueueLength = ready.overload.listenQueueLength(now: now)
        for arrived in polled {
            var hasRead = false
            for input in arrived {
                charge(for: input, hasRead: &hasRead, world)
                if handshakes?.intercept(input, world) != true { inputs.append(input) }
            }
        }
    }

    /// To the log clock, a long turn of the leader is a pause like any other.
    private func reportLongTurn(_ world: World) {
        let noticedAt = turnBeganAt + world.maxUnnoticedStall
        guard node.busyUntil > noticedAt, node.running?.inPlace({ $0.isLeader }) == true else { return }
        world.checks.recordBusyLeader(for: node.busyUntil - noticedAt)
    }

    private func priority(of connection: ConnectionID) -> ReadyConnections.Priority {
        guard clients.contains(connection) else { return .normal }
        return node.running?.inPlace { $0.holders.includes(connection) } == true ? .holder : .newcomer
    }

    // MARK: Costs

    private func charge(for input: ProcessInput, hasRead: inout Bool, _ world: World) {
        switch input {
        case .accepted(let connection, let kind, _):
            if kind == .client { clients[connection] = () }
            charge(ProcessorCosts.accept, for: connection, world)
        case .received(let connection, let bytes):
            if !exchange(&hasRead, with: true) { charge(ProcessorCosts.read + encryptionCost, for: connection, world) }
            chargeFrames(in: bytes, from: connection, world)
        case .closed(let connection): chargeClose(of: connection, world)
        case .dialed, .dialFailed, .listChanged, .writable, .readingPaused, .stopRequested, .diskCompleted: break
        }
    }

    private func chargeFrames(in bytes: [UInt8], from connection: ConnectionID, _ world: World) {
        var rest = unsafe bytes.span.bytes
        while case .frame(let header, _, let length) = FrameParser.next(in: rest) {
            let isForClient =
                clients.contains(connection) || header.kind == .forwardedRequest || header.kind == .response
            charge(ProcessorCosts.frame * (isForClient ? clientWeight : 1), world)
            rest = rest.extracting(length..<rest.byteCount)
        }
    }

    /// Charges the end of a turn, and the entries that were applied in it.
    func chargeTurn(appliedThrough index: LogIndex, _ world: World) {
        // A snapshot and the first index of a cluster skip any number of entries.
        let entries = min(
            index.rawValue - min(index, appliedIndex).rawValue,
            UInt64(ReplicaLimits.applyWorkPerTurn) / ProcessorCosts.entry)
        appliedIndex = index
        charge(ProcessorCosts.turn + entries * ProcessorCosts.entry, world)
    }

    func chargeWrite(to connection: ConnectionID, _ world: World) {
        charge(ProcessorCosts.write + encryptionCost, for: connection, world)
    }

    func chargeClose(of connection: ConnectionID, _ world: World) {
        charge(ProcessorCosts.close, for: connection, world)
        clients[connection] = nil
    }

    var clientWeight: UInt64 { UInt64(plan.clientWeight) }
    private var encryptionCost: UInt64 { plan.usesTLS ? ProcessorCosts.encryption : 0 }

    private func charge(_ cost: UInt64, for connection: ConnectionID, _ world: World) {
        charge(cost * (clients.contains(connection) ? clientWeight : 1), world)
    }

    private func charge(_ cost: UInt64, _ world: World) {
        guard world.hasFleetSettled else { return }
        usedTime = usedTime + Nanoseconds(Int64(cost))
        node.busyUntil = max(node.busyUntil, world.now) + duration(of: cost, isShared: handshakes?.isRunning == true)
    }

    /// How long one thread needs for some processor time.
    /// - Parameter isShared: Whether the other thread is running too.
    func duration(of cost: UInt64, isShared: Bool) -> UInt64 {
        max(cost, cost * (isShared ? 200 : 100) / UInt64(plan.percent))
    }
}
