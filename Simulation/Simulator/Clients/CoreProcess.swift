import DiskSimulator
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica

/// A process that connects the production client core to the network. It records no history.
class CoreProcess: SimulatedProcess {
    private struct Dial {
        let tag: UInt64
        let endpoint: DialID
        let resolved: ResolvedName?
        /// The number of the connection request in the network.
        let number: Int
        /// The connection, during its TLS handshake.
        var connection: ConnectionID?
    }

    var core: ClientCore
    private(set) var configuration: ClientConfiguration
    private var dials: [Dial] = []
    private var lastDialTag: UInt64 = 0
    /// Received bytes that are not consumed, for each connection that the core knows.
    private var unread = ConnectionMap<[UInt8]>()

    /// Creates the process that the world adds next.
    /// - Parameter endpoints: By default, the lone endpoint, or else all nodes.
    init(
        label: String, endpoints: [String]? = nil, loneEndpoint: LoneEndpoint? = nil, stopMargin: Nanoseconds = .zero,
        _ world: World
    ) {
        configuration = .command(
            endpoints: endpoints ?? loneEndpoint.map { [$0.address] } ?? world.nodes.map(\.listing.clientAddress),
            usesTLS: world.plan.usesTLS, stopMargin: stopMargin)
        configuration.hasUnambiguousNames = true
        let index = world.processes.count
        let clock = world.clock(of: index)
        core = Self.makeCore(index, key: 0, configuration, clock, world)
        super.init(processIndex: index, label: label, clock: clock)
        self.loneEndpoint = loneEndpoint
        prepareLookups(world)
    }

    private static func makeCore(
        _ index: Int, key: Int, _ configuration: ClientConfiguration, _ clock: SimulatedClock, _ world: World
    ) -> ClientCore {
        var seeds = world.choices.randomSource(.seed, index, key)
        return ClientCore(
            configuration: configuration, instance: ClientInstance(max(1, seeds.next())), seed: seeds.next(),
            now: clock.reading(at: world.now).monotonic)
    }

    private func prepareLookups(_ world: World) {
        rotation = AddressRotation(seed: core.instance.rawValue)
        core.surveyAddresses(configuration.endpoints.map { world.addresses(behind: $0, for: self) })
    }

    /// Ends the process without any cleanup.
    func terminate(_ world: World) {
        isUp = false
        world.record(.ended, processIndex) { "its process ends" }
        world.endedProcessCoverage.client |= core.marks.bits
        world.closeConnections(of: processIndex, notifiesPeers: true)
    }

    /// Replaces the process by one with a new core.
    func restart(_ world: World) {
        terminate(world)
        world.prepareStart(of: self)
        (core, dials, unread) = (
            Self.makeCore(processIndex, key: choiceKey, configuration, clock, world), [], ConnectionMap()
        )
        prepareLookups(world)
        world.scheduleTurn(self)
    }

    override func beginTurn(_ world: World) {
        let now = reading(at: world.now).monotonic
        for input in exchange(&inbox, with: []) { handleInput(input, now, world) }
        do { try submitRequests(now, world) } catch {
            world.violate(.moduleInvariants, by: label, "cannot submit a request: \(error)", "")
        }
        if core.needsNonce { core.setNonce(world.nonce) }
        core.endTurn(now: now)
        for effect in core.context.effects {
            perform(effect, world)
            handleEffect(effect, now, world)
        }
        world.observeTurn(of: core, by: label)
        core.clearEffects()
    }

    /// Called in each turn, after the input.
    func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {}

    /// Called for each effect of the core. Those that concern the network are already carried out.
    func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {}

    private func handleInput(_ input: ProcessInput, _ now: MonotonicTime, _ world: World) {
        switch input {
        case .dialed(let tag, let connection, _):
            guard let position = dials.firstIndex(where: { $0.tag == tag }) else {
                return world.close(from: processIndex, connection)
            }
            guard world.plan.usesTLS else { return finishDial(at: position, connection, now) }
            dials[position].connection = connection
            world.send(from: processIndex, connection, SimulatedHandshakes.hello)
        case .dialFailed(let tag, _):
            guard let position = dials.firstIndex(where: { $0.tag == tag }) else { return }
            core.dialFailed(dials.remove(at: position).endpoint, now: now)
        case .received(let connection, let arrived):
            guard let bytes = world.read(processIndex, connection, arrived, unconsumed: 0) else { return }
            if let position = dials.firstIndex(where: { $0.connection == connection }) {
                finishDial(at: position, connection, now)
            } else if let waiting = unread[connection].map({ $0 + bytes }) {
                let consumed = unsafe core.received(connection, waiting.span.bytes, now: now)
                unread[connection] = Array(waiting.dropFirst(consumed))
            }
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .closed(let connection):
            if let position = dials.firstIndex(where: { $0.connection == connection }) {
                core.dialFailed(dials.remove(at: position).endpoint, now: now)
            } else if unread[connection].take() != nil {
                core.closed(connection, now: now)
            }
        case .accepted, .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    private func finishDial(at position: Int, _ connection: ConnectionID, _ now: MonotonicTime) {
        unread[connection] = []
        let dial = dials.remove(at: position)
        core.connected(dial.endpoint, connection, resolved: dial.resolved, now: now)
    }

    private func perform(_ effect: ClientEffect, _ world: World) {
        switch effect {
        case .dial(let endpoint, let address):
            lastDialTag += 1
            let resolved = world.resolve(address, for: self, avoiding: core.occupiedAddresses)
            let number = world.dial(from: self, tag: lastDialTag, address: resolved?.reachedAddress ?? address)
            dials.append(Dial(tag: lastDialTag, endpoint: endpoint, resolved: resolved, number: number))
        case .cancelDial(let endpoint):
            guard let position = dials.firstIndex(where: { $0.endpoint == endpoint }) else { return }
            let dial = dials.remove(at: position)
            world.network.dials.remove(dial.number)
            if let connection = dial.connection { world.close(from: processIndex, connection) }
        case .send(let connection, let range):
            world.send(from: processIndex, connection, Array(core.context.outgoing[range]))
        case .close(let connection):
            unread[connection] = nil
            world.close(from: processIndex, connection)
        case .completed(_, let result): checkRollbackAlarm(result, world)
        case .leaseChanged, .watchUpdated, .clusterChanged: break
        }
    }
}

extension SimulatedProcess {
    /// No run may lose a committed entry (property 10), so every report of a rollback is false (13).
    func checkRollbackAlarm(_ result: RequestResult, _ world: World) {
        guard case .notDone(.rolledBack(let rollback)) = result else { return }
        world.violate(
            .tokensIncrease, by: label, "reports a rollback: token \(rollback.token) after \(rollback.earlierToken)",
            "the cluster has lost no committed entry")
    }
}
