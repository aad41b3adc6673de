import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft

/// A client with bad intentions. It has an identity of its own, and sends commands in the name of other clients or
/// about their claims and requests. None of them may have an effect on anyone else.
final class Intruder: SimulatedProcess {
    /// The identity that nodes have verified.
    static let identity = "client/intruder"
    /// The instance that it uses for its own requests.
    static let instance = ClientInstance(0xBAD)
    /// An unknown claim that it renews in the name of others. No other client names it.
    static let forgedClaim = ClaimID(1 << 45)

    private let choices: SeededChoices
    private var connection: ConnectionID?
    private var isDialing = false
    private var nextAttackAt = MonotonicTime.zero
    private var attackCount: UInt64 = 0
    private var hasStopped = false

    init(processIndex: Int, choices: SeededChoices, clock: SimulatedClock) {
        self.choices = choices
        super.init(processIndex: processIndex, label: "the intruder", clock: clock)
    }

    override var deadline: MonotonicTime { hasStopped ? .never : nextAttackAt }

    override func beginTurn(_ world: World) {
        let inputs = inbox
        inbox.removeAll(keepingCapacity: true)
        for input in inputs { handleInput(input, world) }
        let now = reading(at: world.now).monotonic
        guard !hasStopped, now >= nextAttackAt, let interval = world.plan.identities?.attackInterval else { return }
        // The cluster is healed after the fault phase, and must become idle.
        guard world.now < UInt64(max(0, world.plan.faultDuration)) * 1_000_000 else {
            hasStopped = true
            if let connection { world.close(from: processIndex, connection) }
            return
        }
        attackCount += 1
        var random = choices.randomSource(.work, processIndex << 8 | 0xFF, choiceKey, attackCount)
        nextAttackAt = now + .milliseconds(Int64(random.integer(in: 1...interval * 2)))
        guard let connection else {
            guard !isDialing else { return }
            isDialing = true
            let node = world.nodes[random.integer(in: 0...world.nodes.count - 1)]
            world.dial(from: self, tag: attackCount, address: node.listing.clientAddress)
            return
        }
        // Another node may lead by now.
        if random.chance(1, in: 20) {
            self.connection = nil
            return world.close(from: processIndex, connection)
        }
        if let command = attack(world, &random) { send(command, over: connection, world) }
    }

    private func handleInput(_ input: ProcessInput, _ world: World) {
        switch input {
        case .dialed(_, let connection, _):
            (self.connection, isDialing) = (connection, false)
            var bytes: [UInt8] = []
            ClientHello(instance: Self.instance).encodeFrame(into: &bytes)
            world.send(from: processIndex, connection, bytes)
        case .dialFailed: isDialing = false
        case .received(let connection, let bytes):
            _ = world.read(processIndex, connection, bytes, unconsumed: 0)
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .closed(let connection): if connection == self.connection { self.connection = nil }
        case .accepted, .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    private func send(_ command: Command, over connection: ConnectionID, _ world: World) {
        var bytes: [UInt8] = []
        let header = ClientRequestHeader(
            correlation: CorrelationID(attackCount), timeout: .seconds(1), operation: .command)
        let start = header.begin(in: &bytes, isForwardable: true)
        command.encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
        if let victim = Identity(command.header.identity), victim != .anonymous, victim.description != Self.identity {
            bytes += channel(asserting: victim, with: bytes)
        }
        world.send(from: processIndex, connection, bytes)
    }

    /// Opens a channel in the name of another client, as only a member may, and sends a request in it.
    private func channel(asserting victim: Identity, with request: [UInt8]) -> [UInt8] {
        var (header, hello): ([UInt8], [UInt8]) = ([], [])
        ClientHello(instance: Self.instance, proof: .verifiedByMember(victim)).encodeFrame(into: &hello)
        ChannelHeader(.open, number: attackCount, byteCount: hello.count + request.count).encodeFrame(into: &header)
        return header + hello + request
    }

    /// Chooses a command about another client. Nil if that client has done nothing yet.
    private func attack(_ world: World, _ random: inout RandomSource) -> Command? {
        guard !world.clients.isEmpty, let identities = world.plan.identities else { return nil }
        let victim = world.clients[random.integer(in: 0...world.clients.count - 1)]
        guard let instance = victim.core?.instance else { return nil }
        let last = victim.recentAcquires.last?.request.sequence ?? RequestSequence(0)
        let next = RequestID(instance: instance, sequence: last + 1 + random.below(4))
        func header(_ request: RequestID? = nil, as identity: String = Intruder.identity) -> RequestHeader {
            let request =
                request ?? RequestID(instance: Self.instance, sequence: RequestSequence(attackCount))
            return RequestHeader(
                request: request, lowestUnanswered: request.sequence, newestSeen: LogTime(world.checks.claims.logTime),
                identity: identity)
        }
        let claims = world.checks.claims.activeClaims.filter { $0.tracked.identity != Self.identity }
        let claim = claims.isEmpty ? nil : claims[random.integer(in: 0...claims.count - 1)]
        let reference = claim.map { ClaimReference(id: $0.tracked.claim, name: $0.name) }
        let identity = identities.identity(ofClient: victim.number).description
        switch random.below(14) {
        case 0: return Command(header(as: identity), .cancel(Cancel(target: next, name: "")))
        case 9: return reference.map { Command(header(as: identity), .release($0)) }
        case 10: return .renew([Renewal(claimID: Self.forgedClaim, identity: identity)])
        case 11, 12:
            // One item of several is forged.
            let own = Renewal(claimID: ClaimID(1 << 50), identity: Self.identity)
            return .renew([own, Renewal(claimID: Self.forgedClaim, identity: identity), own])
        case 13:
            // The victim's next request gets the same ID.
            return Command(
                header(next), .acquire(Acquire(name: "intruder-\(attackCount % 4)", holder: "x", ttl: .seconds(2))))
        case 1: return Command(header(), .cancel(Cancel(target: next, name: "")))
        case 2:
            let far = RequestID(instance: instance, sequence: next.sequence + random.below(1_000))
            return Command(header(far), .release(ClaimReference(id: ClaimID(1 << 50))))
        case 6: return Command(header(), .settings([SettingChange(.ttlMaximum, 1_000_000_000)]))
        case 7:
            return reference.map {
                Command(header(), .forceEnd(ForcedEnd(claim: $0, mode: .now, by: "intruder")))
            }
        case 8: return Command(header(), .changeRights(.block(identities.identity(ofClient: 1).description)))
        case 3: return reference.map { Command(header(), .release($0)) }
        case 4: return reference.map { Command(header(), .update(Update(claim: $0, value: [6, 6, 6]))) }
        default: return reference.map { .renew([Renewal(claimID: $0.id, name: $0.name, identity: Self.identity)]) }
        }
    }
}

extension World {
    /// Adds and starts the intruder, if the plan has one.
    func addIntruder() {
        guard let identities = plan.identities, identities.attackInterval > 0 else { return }
        addAndStart(Intruder(processIndex: processes.count, choices: choices, clock: clock(of: processes.count)))
    }

    /// The identity that nodes verify when a process connects.
    func identity(of process: SimulatedProcess) -> Identity {
        guard let identities = plan.identities else { return .anonymous }
        let name: String
        switch process {
        case let node as SimulatedNode: return identities.identity(ofNodeAt: node.listing.peerAddress)
        case _ where process === probeClient: name = "admin/probe"
        case let client as SimulatedClient: return identities.identity(ofClient: client.number)
        case let gateway as SimulatedGateway: return gateway.node.map { identity(of: $0) } ?? .anonymous
        case is SimulatedRunner, is FormerHolder: name = "admin/runner"
        case is LibraryClient: name = "admin/library"
        case is HTTPProcess: name = "admin/http"
        case is CredentialClient: name = CredentialClient.certificate
        case is Flooder: name = plan.flood?.identity ?? ""
        default: name = Intruder.identity
        }
        return Identity(name) ?? .anonymous
    }
}

extension SimulatedNode {
    /// A term that no election ever reaches.
    static var forgedTerm: Term { Term(1 << 40) }

    /// Somebody else controls a removed node, and tries to disturb the nodes that know about its removal.
    func disturbMembers(_ world: World) {
        guard world.plan.identities != nil, turnCount % 8 == 0, let running else { return }
        for other in world.nodes where other !== self {
            guard let receiver = other.running?.inPlace({ $0.raft.isRemoved(id) ? $0.directory : nil }),
                let connection = running.inPlace({ $0.peerConnection(to: other.id) })
            else { continue }
            let sender = running.inPlace { $0.directory }
            let (last, forged) = (LogIndex(1 << 60), Self.forgedTerm)
            let bodies: [RaftMessage.Body] = [
                .requestVote(lastIndex: last, lastTerm: forged, transfer: true), .voteResponse(granted: false),
                .appendEntries(previousIndex: last, previousTerm: forged, commit: last, round: 1, entryCount: 0),
                .appendEntriesResponse(.accepted(match: last), round: 0), .timeoutNow,
            ]
            var bytes: [UInt8] = []
            RaftMessageCodec.encodeFrame(
                RaftMessage(term: forged, body: bodies[Int(turnCount / 8) % bodies.count]),
                PeerEnvelope(sender: sender, receiver: receiver), into: &bytes)
            // The term of every node is checked after each turn. Only this message can make that check fail.
            world.findings.countEvaluation(of: .removedNodesChangeNothing)
            world.send(from: processIndex, connection, bytes)
        }
    }
}
