import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica

/// A client that acquires one lease and keeps it: the production core, configured as the SDK does.
///
/// It records no history, so that a run can have very many.
final class HoldingClient: SimulatedProcess {
    private struct Dial {
        let tag: UInt64
        let endpoint: EndpointID
        /// The number of the connection request in the network.
        let number: Int
        /// The connection, during its TLS handshake.
        var connection: ConnectionID?
    }

    private unowned let scene: FailoverScene
    private var core: ClientCore
    private var dials: [Dial] = []
    private var lastDialTag: UInt64 = 0
    /// Received bytes that are not consumed, for each connection that the core knows.
    private var unread = ConnectionMap<[UInt8]>()
    private var needsLease = true
    private var heldUntil = MonotonicTime.zero
    /// Dials since the scene has last reset this.
    var dialCount = 0

    init(processIndex: Int, in scene: FailoverScene, _ world: World) {
        self.scene = scene
        var configuration = ClientConfiguration(endpoints: world.nodes.map(\.listing.clientAddress))
        configuration.keepsSpareConnection = world.plan.usesTLS
        var seeds = world.choices.randomSource(.seed, processIndex)
        let clock = world.clock(of: processIndex)
        core = ClientCore(
            configuration: configuration, instance: ClientInstance(max(1, seeds.next())), seed: seeds.next(),
            now: clock.reading(at: world.now).monotonic)
        super.init(processIndex: processIndex, label: "client \(processIndex - world.nodes.count + 1)", clock: clock)
    }

    override var deadline: MonotonicTime { needsLease ? .zero : core.deadline }

    /// The coverage marks of the core.
    var marks: MarkSet<ClientMark> { core.marks }

    override func beginTurn(_ world: World) {
        let now = reading(at: world.now).monotonic
        for input in exchange(&inbox, with: []) { handleInput(input, now, world) }
        if exchange(&needsLease, with: false) {
            let acquire = Acquire(
                name: "holders/\(processIndex)", holder: label, ttl: .milliseconds(Int64(scene.plan.ttl)))
            do { _ = try core.acquire(acquire, isManaged: true, now: now) } catch {
                world.violate(0, by: label, "cannot submit its acquire: \(error)", "")
            }
        }
        core.endTurn(now: now)
        for effect in core.context.effects { perform(effect, now, world) }
        core.clearEffects()
    }

    private func handleInput(_ input: ProcessInput, _ now: MonotonicTime, _ world: World) {
        switch input {
        case .dialed(let tag, let connection, _):
            guard let position = dials.firstIndex(where: { $0.tag == tag }) else {
                return world.close(from: processIndex, connection)
            }
            guard world.plan.usesTLS else { return finishDial(at: position, connection, now) }
            dials[position].connection = connection
            world.send(from: processIndex, connection, SimulatedHandshakes.hello)
        case .dialFailed(let tag):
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
        case .accepted, .disk, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    private func finishDial(at position: Int, _ connection: ConnectionID, _ now: MonotonicTime) {
        unread[connection] = []
        core.connected(dials.remove(at: position).endpoint, connection, now: now)
    }

    private func perform(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        switch effect {
        case .dial(let endpoint, let address):
            lastDialTag += 1
            let number = world.dial(from: self, tag: lastDialTag, address: address)
            dials.append(Dial(tag: lastDialTag, endpoint: endpoint, number: number))
            dialCount += 1
            scene.figures.recordDial(ofClientWith: dialCount)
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
        case .completed(_, .done(.acquired(let claim))) where claim.lease != nil:
            heldUntil = claim.heldUntil
            world.statistics.tenures += 1
            scene.figures.holders += 1
        case .completed: needsLease = true
        case .leaseChanged(_, .held(let until)):
            if heldUntil > .zero, until > heldUntil { scene.figures.recordRenewal(margin: heldUntil - now) }
            heldUntil = until
        case .leaseChanged(_, .lost(let reason)):
            world.record(.client, processIndex) { "loses its lease: \(reason)" }
            scene.figures.holders -= 1
            scene.figures.losses += 1
        case .leaseChanged, .watchUpdated, .clusterChanged: break
        }
    }
}
