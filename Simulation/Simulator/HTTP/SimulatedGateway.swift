import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdReplica
import LeaseholdWire

/// The production ``GatewayCore``, in turns like those of its event loop.
///
/// The gateway of a node shares its fate: it starts, pauses and ends with it.
final class SimulatedGateway: SimulatedProcess, GatewayDriver {
    private struct Connection {
        let id: ConnectionID
        var isOfHTTPClient = false
        /// What the certificate of an HTTP client proves.
        var identity = Identity.anonymous
        /// The input that is not consumed.
        var input: [UInt8] = []
    }

    unowned let world: World
    /// The node in whose process it runs. Nil for a separate gateway.
    let node: SimulatedNode?
    /// Nil while the process does not run.
    private(set) var gateway: GatewayCore?
    private var clients = ClientMultiplexer(endpoints: [])
    /// Where the dials of a name that are in progress lead.
    private var resolvedNames: [(tag: UInt64, name: ResolvedName)] = []
    private var connections: [Connection] = []
    /// The blocking acquires without a response, each with the last true time at which the node was not cut off.
    private var blockingAcquires: [(id: ConnectionID, since: UInt64)] = []
    private var randomSource = RandomSource(seed: 0)

    /// The address at which it listens.
    var address: String { "gateway\(processIndex):7601" }

    /// Adds a gateway to the world, on the machine of a node or of a client.
    init(beside host: SimulatedProcess?, in world: World) {
        let index = world.processes.count
        (self.world, node) = (world, host as? SimulatedNode)
        super.init(
            processIndex: index, label: "the gateway of \(host?.label ?? "machine \(index)")",
            clock: world.clock(of: index))
        world.add(self, beside: host)
        world.network.listeners.append(.init(address: address, process: index, kind: .client, isHTTP: true))
    }

    override var isUnreachable: Bool { node?.isUnreachable ?? false }

    override var deadline: MonotonicTime {
        guard let gateway else { return .never }
        return min(gateway.deadline, clients.deadline)
    }

    func start() {
        guard !isUp else { return }
        world.prepareStart(of: self)
        pausedUntil = node?.pausedUntil ?? 0
        randomSource = world.choices.randomSource(.seed, processIndex, choiceKey)
        // A node's gateway lists its own node first, and keeps the list with which its process has started.
        let listed = node?.declared.list.map { world.nodes[$0] } ?? world.nodes
        let nodes = world.nodes.filter { $0 === node } + listed.filter { $0 !== node }
        let isEncrypted = node != nil && world.plan.identities != nil
        // Some separate gateways know only one address.
        let kind = Int(world.choices.below(8, .plan, processIndex, 93))
        loneEndpoint = node == nil && kind < LoneEndpoint.allCases.count ? LoneEndpoint.allCases[kind] : nil
        rotation = AddressRotation(seed: UInt64(choiceKey))
        resolvedNames = []
        var settings = GatewaySettings(
            endpoints: loneEndpoint.map { [$0.address] } ?? nodes.map(\.listing.clientAddress),
            policy: HTTPOriginPolicy(isEncrypted: isEncrypted, knownHosts: []),
            version: "")
        (settings.isInNode, settings.isDirect) = (node != nil, world.plan.http?.hasProxies == false)
        let client = settings.makeClient(
            instance: randomSource.next() >> 1 | 1, seed: randomSource.next(), now: reading(at: world.now).monotonic)
        clients = ClientMultiplexer(
            endpoints: settings.endpoints,
            watchedBytesPerTurn: processIndex % 3 == 0 ? 1 : HTTPLimits.watchedBytesPerTurn)
        clients.surveyAddresses = settings.endpoints.map { world.addresses(behind: $0, for: self) }
        gateway = GatewayCore(settings, client: client, driver: self)
        world.scheduleTurn(self)
    }

    func stop(notifiesPeers: Bool = true) {
        guard isUp else { return }
        for core in clients.cores { world.endedProcessCoverage.client |= core.marks.bits }
        (isUp, gateway, connections, blockingAcquires) = (false, nil, [], [])
        world.closeConnections(of: processIndex, notifiesPeers: notifiesPeers)
    }

    /// A node that is cut off must end its blocking acquires, so that their callers try another one (property 40).
    func checkBlockingAcquires() {
        let isCutOff = world.nodes.allSatisfy { other in
            other === node || world.isBlocked(from: processIndex, to: other.processIndex)
                || world.isBlocked(from: other.processIndex, to: processIndex)
        }
        blockingAcquires.removeAll { position(of: $0.id) == nil }
        if !isCutOff { blockingAcquires = blockingAcquires.map { ($0.id, world.now) } }
        guard let since = blockingAcquires.first?.since, world.now - since > 4_000_000_000 else { return }
        world.violate(
            .gatewaysRespondWhenTheyShould, by: label, "still holds a blocking acquire",
            "it is cut off since \(seconds(since))")
    }

    // MARK: Turns

    override func beginTurn(_ world: World) {
        guard var gateway = gateway.take() else { return }
        let now = reading(at: world.now).monotonic
        clients.beginTurn(now: now)
        if let node { clients.pin(to: node.running?.inPlace { $0.cluster } ?? .uninitialized) }
        let httpInputs = exchange(&inbox, with: []).filter { !handleInputOfClient($0, now) }
        clients.run(now: now, hasPolled: true) { world.nonce }
        performEffects()
        gateway.handleClientEvents(clients.events, used: clients.usedClients, now)
        for input in httpInputs {
            switch input {
            case .accepted(let id, _, _): gateway.accept(id, from: "", now)
            case .received(let id, _): gateway.receive(id, now)
            case .closed(let id):
                gateway.handleClose(of: id, unconsumed: position(of: id).map { connections[$0].input } ?? [], now)
                connections.removeAll { $0.id == id }
            default: break
            }
        }
        gateway.endTurn(now)
        self.gateway = gateway
        for client in clients.usedClients { world.observeTurn(of: clients.cores[client], by: label) }
    }

    /// Reads an input. Returns false if it concerns an HTTP client, so that the gateway has to handle it.
    private func handleInputOfClient(_ input: ProcessInput, _ now: MonotonicTime) -> Bool {
        switch input {
        case .accepted(let id, _, let identity):
            connections.append(Connection(id: id, isOfHTTPClient: true, identity: identity))
            return false
        case .dialed(let tag, let id, _):
            connections.append(Connection(id: id))
            clients.dialEnded(tag: tag, with: id, resolved: takeResolvedName(tag), now: now)
        case .dialFailed(let tag, _): clients.dialEnded(tag: tag, with: nil, resolved: takeResolvedName(tag), now: now)
        case .received(let id, let arrived):
            guard let position = position(of: id),
                let bytes = world.read(processIndex, id, arrived, unconsumed: connections[position].input.count)
            else { break }
            connections[position].input += bytes
            guard !connections[position].isOfHTTPClient else { return false }
            let input = connections[position].input
            let consumed = unsafe clients.received(id, input.span.bytes, now: now)
            connections[position].input.removeFirst(consumed)
        case .closed(let id):
            guard let position = position(of: id) else { break }
            guard !connections[position].isOfHTTPClient else { return false }
            connections.remove(at: position)
            clients.closed(id, now: now)
        case .writable(let id): world.resumeWriting(processIndex, id)
        case .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
        return true
    }

    private func performEffects() {
        for effect in clients.effects {
            switch effect {
            case .dial(let tag, let address, let occupied, _, _):
                let resolved = world.resolve(address, for: self, avoiding: occupied)
                if let resolved { resolvedNames.append((tag, resolved)) }
                world.dial(from: self, tag: tag, address: resolved?.reachedAddress ?? address)
            case .cancelDial(let tag):
                _ = takeResolvedName(tag)
                world.abandonDial(of: self, tag: tag)
            case .send(let id, let range): world.send(from: processIndex, id, Array(clients.outgoing[range]))
            case .close(let id): close(id)
            }
        }
        clients.clearEffects()
    }

    private func takeResolvedName(_ tag: UInt64) -> ResolvedName? {
        resolvedNames.firstIndex { $0.tag == tag }.map { resolvedNames.remove(at: $0).name }
    }

    private func position(of id: ConnectionID) -> Int? { connections.firstIndex { $0.id == id } }

    // MARK: The driver

    subscript(client: Int) -> ClientCore {
        _read { yield clients.cores[client] }
        _modify { yield &clients.cores[client] }
    }

    func start(_ core: ClientCore, at client: Int, as proof: IdentityProof?) {
        clients.start(core, at: client, as: proof)
    }

    func scheduleTurn(of client: Int) { clients.scheduleTurn(of: client) }

    func parse(_ id: ConnectionID, by parser: inout HTTPRequestParser) -> HTTPRequestParser.Progress {
        guard let position = position(of: id) else { return .needsInput }
        let input = connections[position].input
        let (consumed, progress) = unsafe parser.parse(input.span.bytes)
        connections[position].input.removeFirst(consumed)
        if case .request(let request) = progress, request.body.reversed().starts(with: #""forever"}"#.utf8.reversed()) {
            blockingAcquires.append((id, world.now))
        }
        return progress
    }

    func hasInput(_ id: ConnectionID) -> Bool { position(of: id).map { !connections[$0].input.isEmpty } ?? false }

    func send(_ bytes: [UInt8], to id: ConnectionID) -> Bool {
        blockingAcquires.removeAll { $0.id == id }
        world.send(from: processIndex, id, bytes)
        return world.network.endpoint(of: processIndex, id) != nil
    }

    func queuedBytes(for id: ConnectionID) -> Int {
        world.network.endpoint(of: processIndex, id).map { world.network.links[$0.link].sides[$0.side].output.count }
            ?? 0
    }

    func close(_ id: ConnectionID) {
        connections.removeAll { $0.id == id }
        world.close(from: processIndex, id)
    }

    func abort(_ id: ConnectionID) { close(id) }

    var dialFailure: String? { nil }
    var wallTime: WallTime { reading(at: world.now).wall }
    /// Property 37 checks the readiness of nodes.
    var isNodeReady: Bool { true }
    func isPrivate(_ id: ConnectionID) -> Bool { false }
    func identity(of id: ConnectionID) -> Identity {
        position(of: id).map { connections[$0].identity } ?? .anonymous
    }
    func drawBits() -> UInt64 { randomSource.next() }
    func validity(of id: ConnectionID) -> CertificateValidity? { nil }

    func expiredIdentity(of id: ConnectionID) -> Identity? { nil }

    func report(_ trouble: ClientTrouble) {}

    func recordRequest(on id: ConnectionID) {}

    func setHolder(_ id: ConnectionID, _ isHolder: Bool) {}

    func hash(credential secret: [UInt8]) throws(HTTPError) -> CredentialHash {
        throw .unauthenticated("not simulated")
    }
    func processMetrics() -> MetricsPage { MetricsPage() }
    func reportRefusal(of address: String, _ reason: String) {}
}
