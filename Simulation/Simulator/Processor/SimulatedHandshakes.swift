import LeaseholdBase
import LeaseholdReplica
import LeaseholdSystem

/// The TLS handshakes of a node's clients, and the thread that runs their steps. The server's `HandshakeScheduler` and
/// `PendingHandshakes` make the decisions.
///
/// A client sends ``hello``, and the node answers it with the same after the first step. The client's next bytes
/// start the second step. The replica learns of the connection after that.
final class SimulatedHandshakes {
    /// Stands for the first message of each side.
    static let hello: [UInt8] = [0x16]
    /// The clients are spread over this many addresses of one network.
    private static let addressCount = 16

    private struct Handshake {
        let source: HandshakeSource
        let identity: Identity
        var hasBegun = false
        /// The step that waits or runs.
        var ticket: HandshakeScheduler.Ticket?
        /// What has arrived for the replica.
        var packets: [[UInt8]] = []
        var cost = Nanoseconds.zero
    }

    private unowned let processor: NodeProcessor
    private var scheduler: HandshakeScheduler
    private var pending = PendingHandshakes()
    private var handshakes = ConnectionMap<Handshake>()
    /// The connections of the steps that wait. Never iterated.
    private var steps: [HandshakeScheduler.Ticket: ConnectionID] = [:]
    private var lastTicket: HandshakeScheduler.Ticket = 0
    private var finishedSteps: [ConnectionID] = []
    /// Whether the thread runs a step.
    private(set) var isRunning = false
    /// Whether the thread waits for its budget.
    private var isPaused = false

    init(_ processor: NodeProcessor, _ world: World) {
        self.processor = processor
        scheduler = HandshakeScheduler(
            processors: Double(processor.plan.percent) / 100, now: processor.node.reading(at: world.now).monotonic)
    }

    var hasFinishedSteps: Bool { !finishedSteps.isEmpty }
    private var node: SimulatedNode { processor.node }

    // MARK: The event loop

    /// Handles the input of a connection whose handshake is not complete. Returns false for all other input.
    func intercept(_ input: ProcessInput, _ world: World) -> Bool {
        switch input {
        case .accepted(let connection, .client, let identity): accept(connection, as: identity, world)
        case .received(let connection, let bytes) where handshakes.contains(connection):
            receive(bytes, on: connection, world)
        case .closed(let connection) where handshakes.contains(connection): fail(connection)
        default: return false
        }
        return true
    }

    private func accept(_ connection: ConnectionID, as identity: Identity, _ world: World) {
        if pending.count >= processor.plan.scaled(ReplicaLimits.clientHandshakes),
            let victim = pending.victim(isWaitingForTurn: { handshakes[$0]?.ticket != nil })
        {
            close(victim, world)
        }
        let link = world.network.endpoint(of: node.processIndex, connection)?.link
        let host = link.map { world.network.links[$0].sides[0].process % Self.addressCount } ?? 0
        let address = NetworkSource(rawValue: 0xFFFF_FFFF_0A00_0001 + UInt64(host))
        handshakes[connection] = Handshake(
            source: HandshakeSource(address: address, port: 0, isKnown: true), identity: identity)
        pending.insert(connection, from: address, hasReserve: true)
        world.schedule(after: ConnectionTimeouts.dial) { [weak self, unowned world] in
            if self?.handshakes.contains(connection) == true { self?.close(connection, world) }
        }
    }

    private func receive(_ bytes: [UInt8], on connection: ConnectionID, _ world: World) {
        guard var handshake = handshakes[connection] else { return }
        if handshake.hasBegun {
            handshake.packets.append(bytes)
        } else {
            _ = world.read(node.processIndex, connection, bytes, unconsumed: 0)
        }
        if handshake.ticket == nil {
            lastTicket += 1
            (handshake.ticket, steps[lastTicket]) = (lastTicket, connection)
            scheduler.add(lastTicket, from: handshake.source, hasBegun: handshake.hasBegun)
        }
        handshakes[connection] = handshake
        runNextStep(world)
    }

    /// Continues the handshakes that the thread has worked on, and adds the input of those that are complete.
    func handleFinishedSteps(into inputs: inout [ProcessInput], _ world: World) {
        for connection in exchange(&finishedSteps, with: []) {
            guard var handshake = handshakes[connection] else { continue }
            if isClosedByClient(connection, world) {
                fail(connection)
            } else if handshake.hasBegun {
                handshakes[connection] = nil
                pending.remove(connection)
                inputs.append(.accepted(connection, .client, as: handshake.identity))
                inputs += handshake.packets.map { .received(connection, $0) }
            } else {
                (handshake.hasBegun, handshake.ticket) = (true, nil)
                handshakes[connection] = handshake
                node.driver.enqueue(Self.hello, for: connection)
            }
        }
    }

    private func isClosedByClient(_ connection: ConnectionID, _ world: World) -> Bool {
        world.network.endpoint(of: node.processIndex, connection) == nil
    }

    private func close(_ connection: ConnectionID, _ world: World) {
        fail(connection)
        processor.chargeClose(of: connection, world)
        world.close(from: node.processIndex, connection)
    }

    private func fail(_ connection: ConnectionID) {
        guard let handshake = handshakes[connection].take() else { return }
        pending.remove(connection)
        if let ticket = handshake.ticket, steps.removeValue(forKey: ticket) != nil {
            scheduler.remove(ticket, from: handshake.source)
        }
        if handshake.cost > .zero { scheduler.recordFailure(costing: handshake.cost, of: handshake.source) }
    }

    // MARK: The thread

    private func runNextStep(_ world: World) {
        while !isRunning, !isPaused {
            switch scheduler.next(now: node.reading(at: world.now).monotonic, processTime: processor.usedTime) {
            case .idle: return
            case .wait(let delay):
                isPaused = true
                world.schedule(after: max(min(delay, HandshakeThread.maxPause), .microseconds(1))) {
                    [weak self, unowned world] in
                    self?.isPaused = false
                    self?.runNextStep(world)
                }
            case .run(let ticket): if let connection = steps.removeValue(forKey: ticket) { runStep(connection, world) }
            }
        }
    }

    private func runStep(_ connection: ConnectionID, _ world: World) {
        guard let handshake = handshakes[connection] else { return }
        let cost = cost(ofStepOf: handshake, isAbandoned: isClosedByClient(connection, world), world)
        let duration = processor.duration(of: UInt64(cost.rawValue), isShared: node.busyUntil > world.now)
        isRunning = true
        world.schedule(after: Nanoseconds(Int64(duration))) { [weak self, unowned world] in
            guard let self else { return }
            isRunning = false
            processor.usedTime = processor.usedTime + cost
            scheduler.charge(cost, to: handshake.source, now: node.reading(at: world.now).monotonic)
            handshakes[connection]?.cost = handshake.cost + cost
            finishedSteps.append(connection)
            world.scheduleTurn(node)
            runNextStep(world)
        }
    }

    private func cost(ofStepOf handshake: Handshake, isAbandoned: Bool, _ world: World) -> Nanoseconds {
        guard world.hasFleetSettled else { return .zero }
        let cost =
            isAbandoned
            ? ProcessorCosts.abandonedHandshakeStep
            : handshake.hasBegun ? ProcessorCosts.secondHandshakeStep : ProcessorCosts.firstHandshakeStep
        return Nanoseconds(Int64(cost * processor.clientWeight))
    }
}
