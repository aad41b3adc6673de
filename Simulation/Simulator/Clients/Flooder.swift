import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire

/// A client that asks for more than the nodes can take on. It keeps a connection to each, and reads no response.
///
/// A steady flood would take most of the time of a run. Instead, a burst reaches a node just before each packet that
/// may carry a request of another client. That is the worst timing for the others.
final class Flooder: SimulatedProcess {
    private static let instance = ClientInstance(0xF100D)

    private let plan: FloodPlan
    private let choices: SeededChoices
    /// The connection to each node. Nil while there is none.
    private var connections: [ConnectionID?]
    private var isDialing: [Bool]
    private var nextDial = MonotonicTime.zero
    private var burstCount: UInt64 = 0
    private var sequence = RequestSequence(0)

    init(processIndex: Int, plan: FloodPlan, _ world: World) {
        (self.plan, choices) = (plan, world.choices)
        connections = world.nodes.map { _ in nil }
        isDialing = world.nodes.map { _ in false }
        super.init(processIndex: processIndex, label: "the flooder", clock: world.clock(of: processIndex))
    }

    override var deadline: MonotonicTime { nextDial }

    override func beginTurn(_ world: World) {
        for input in exchange(&inbox, with: []) { handleInput(input, world) }
        let now = reading(at: world.now).monotonic
        guard now >= nextDial else { return }
        nextDial = now + .milliseconds(500)
        let time = Int(world.now / 1_000_000)
        if time >= min(plan.at + plan.lasts, world.plan.faultDuration) {
            if !isDialing.contains(true) { nextDial = .never }
            for case let connection? in connections { world.close(from: processIndex, connection) }
            connections = connections.map { _ in nil }
        } else if time >= plan.at - 1_500 {
            for node in connections.indices where connections[node] == nil && !isDialing[node] {
                isDialing[node] = true
                world.dial(from: self, tag: UInt64(node), address: world.nodes[node].listing.clientAddress)
            }
        }
    }

    private func handleInput(_ input: ProcessInput, _ world: World) {
        switch input {
        case .dialed(let node, let connection, _):
            (connections[Int(node)], isDialing[Int(node)]) = (connection, false)
            var bytes: [UInt8] = []
            ClientHello(instance: Self.instance).encodeFrame(into: &bytes)
            world.send(from: processIndex, connection, bytes)
        case .dialFailed(let node, _): isDialing[Int(node)] = false
        case .received(let connection, let bytes): _ = world.read(processIndex, connection, bytes, unconsumed: 0)
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .closed(let connection): connections = connections.map { $0 == connection ? nil : $0 }
        case .accepted, .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    // MARK: Bursts

    /// The frames of the next burst. Renewals share an entry and are cheap to simulate, so each burst has them.
    func burst(_ world: World) -> [UInt8] {
        burstCount += 1
        var random = choices.randomSource(.work, processIndex << 8 | 0xFE, choiceKey, burstCount)
        let claims = world.checks.claims.activeClaims.filter { $0.tracked.identity == plan.identity }
            .map { ClaimReference(id: $0.tracked.claim, name: $0.name) }
        let (hasReads, hasCommands) = (random.chance(1, in: 4), random.chance(1, in: 16))
        var frames: [UInt8] = []
        func add(_ operation: RequestOperation, _ encode: (inout [UInt8]) -> Void) {
            let header = ClientRequestHeader(correlation: CorrelationID(1), timeout: .seconds(1), operation: operation)
            let start = header.begin(in: &frames, isForwardable: true)
            encode(&frames)
            FrameWriter.finish(at: start, in: &frames)
        }
        for _ in 0..<2 * FloodPlan.poolSize {
            add(.command) { Command.renew([Renewal(claimID: ClaimID(1), identity: plan.identity)]).encode(into: &$0) }
        }
        for _ in 0..<FloodPlan.poolSize {
            if hasCommands { add(.command) { command(claims, world, &random).encode(into: &$0) } }
            guard hasReads else { continue }
            // The reads of the namespace of Kubernetes are urgent.
            for name in ["flood/0", "k8s/flood/0"] {
                add(.get) { GetRequest.encode(name: name, stale: false, into: &$0) }
            }
        }
        return frames
    }

    /// A command about a service, leases with its disruption budget, and the claims that the flooder has.
    private func command(_ claims: [ClaimReference], _ world: World, _ random: inout RandomSource) -> Command {
        sequence = sequence.next
        let header = RequestHeader(
            request: RequestID(instance: Self.instance, sequence: sequence),
            lowestUnanswered: RequestSequence(max(1, sequence.rawValue / 64 * 64)),
            newestSeen: LogTime(world.checks.claims.logTime), identity: plan.identity)
        let claim = claims.isEmpty ? ClaimReference(id: ClaimID(1)) : claims[random.integer(in: 0...claims.count - 1)]
        switch random.below(claims.count < 24 ? 6 : 3) {
        case 0: return Command(header, .release(claim))
        case 1:
            return Command(
                header, .update(Update(claim: claim, value: [UInt8](repeating: 7, count: random.integer(in: 0...40)))))
        case 2:
            let successor = claims.last { $0.name == claim.name }?.id ?? ClaimID(1)
            return Command(header, .transfer(LeaseTransfer(claim: claim, successor: successor)))
        case 3:
            return Command(
                header,
                .acquire(
                    Acquire(
                        name: "flood/service", holder: "x", ttl: .seconds(2), capacity: Limits.unlimited,
                        lockDelay: .seconds(1))))
        default:
            var acquire = Acquire(
                name: "flood/\(random.below(2))", holder: "x", ttl: .seconds(2), capacity: 3, wait: .forever)
            if random.chance(1, in: 2) { acquire.budget = BudgetRule(of: "flood/service", .maxUnavailable(.count(2))) }
            return Command(header, .acquire(acquire))
        }
    }
}

extension World {
    /// Adds and starts the flooder, if the plan has one.
    func addFlooder() {
        guard let flood = plan.flood, plan.identities != nil else { return }
        let process = Flooder(processIndex: processes.count, plan: flood, self)
        flooder = process
        checks.claims.powerlessIdentity = Array(flood.identity.utf8)
        addAndStart(process)
    }
}

extension SimulatedNode {
    /// Delivers a burst of the flooder, if it is connected and the flood is on.
    /// - Parameter packet: What the node is about to receive.
    func receiveFlood(before packet: [UInt8], _ now: TimeReading, _ world: World) {
        guard let flooder = world.flooder, world.plan.flood?.isOn(at: world.now) == true, !world.faultEngine.hasStopped,
            let connection = floodConnection, Self.hasRequest(packet),
            running?.inPlace({ $0.isClient(connection) }) == true
        else { return }
        let burst = flooder.burst(world)
        _ = unsafe running?.replica.received(connection, burst.span.bytes, now: now)
    }

    private static func hasRequest(_ packet: [UInt8]) -> Bool {
        var rest = unsafe packet.span.bytes
        while case .frame(let header, _, let length) = FrameParser.next(in: rest) {
            if header.kind == .request || header.kind == .forwardableRequest { return true }
            rest = rest.extracting(length..<rest.byteCount)
        }
        return false
    }
}
