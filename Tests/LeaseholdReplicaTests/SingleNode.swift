import CAllocationCounter
import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdWire
import Raft

@testable import LeaseStateMachine
@testable import LeaseholdReplica

/// A cluster of one node. The test controls its clock and its disk, and acts as its client.
struct SingleNode {
    var replica: Replica
    var disk: SimulatedDisk
    var time: UInt64 = 1_000_000_000
    /// Bytes sent to the client that the test has not read.
    var received: [UInt8] = []
    /// The connection whose bytes are collected.
    var client = ConnectionID(slot: 0, generation: 1)
    /// The dials of the node.
    var dials: [(node: DialTarget, address: String)] = []
    /// The lines that the node has logged.
    var logged: [LogLine] = []
    /// Why the node has stopped, if it has.
    var stopReason: StopReason?
    /// Whether disk effects complete at once. Otherwise they never do.
    var isDiskWorking = true
    /// Which disk effects are delayed, and those that were.
    var delaysEffect: @Sendable (DiskEffect.Operation) -> Bool = { _ in false }
    var delayedEffects: [DiskEffect] = []

    /// How far the wall clock is ahead of ``time``.
    let wallOffset: UInt64

    var now: TimeReading { TimeReading(monotonic: MonotonicTime(time), wall: WallTime(time + wallOffset)) }

    static let own = DeclaredNode(peerAddress: "127.0.0.1:1", clientAddress: "127.0.0.1:2")
    /// The member that most tests add.
    static let second = Member(
        id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", incarnation: Incarnation(77))

    /// Starts a node, runs `leasehold init` unless `initializes` is false, waits until it leads, and connects a client.
    init(
        initializes: Bool = true, journalBytesMax: UInt64 = 4 << 20, on disk: SimulatedDisk = SimulatedDisk(),
        wallOffset: UInt64 = 0,
        _ configure: (inout ReplicaConfiguration) -> Void = { _ in }
    ) throws {
        self.disk = disk
        self.wallOffset = wallOffset
        var configuration = ReplicaConfiguration(Declaration(alone: Self.own))
        configuration.hasSmallTokens = true
        configuration.journalBytesMax = journalBytesMax
        configure(&configuration)
        replica = try Replica.open(
            configuration, disk: &self.disk, seed: 7,
            now: TimeReading(monotonic: MonotonicTime(1_000_000_000), wall: WallTime(1)))
        if initializes { replica.initializeAlone(now: now) }
        for _ in 0..<400 where !(replica.isLeader && replica.appliedIndex >= LogIndex(2)) {
            time += 10_000_000
            runTurn()
        }
        connectClient()
    }

    /// Connects the client.
    mutating func connectClient(as identity: Identity = .anonymous) {
        replica.accepted(client, on: .client, as: identity, now: now)
        var hello: [UInt8] = []
        ClientHello(instance: ClientInstance(9)).encodeFrame(into: &hello)
        receiveFromClient(hello)
        runTurn()
        received.removeAll()
    }

    /// Lets clients hold all leases, by a rule that takes no entry and no version.
    mutating func allowAllClients() {
        _ = replica.machine.rights.setRules([RightsRule(identity: "client/*", right: .hold, prefix: "")], version: 0)
    }

    /// Declares this node and these others.
    mutating func declare(_ others: [Member]) {
        let nodes = others.map { DeclaredNode(peerAddress: $0.peerAddress, clientAddress: $0.clientAddress) }
        guard let list = NodeList([replica.configuration.declaration.own] + nodes) else { return }
        replica.declare(list, now: now)
    }

    /// Declares an empty node, and delivers its join request. Returns whether the automation has added it.
    @discardableResult
    mutating func addLearner(_ member: Member = Self.second, supporting level: UInt64? = nil) -> Bool {
        // A changed list makes the automation decide in the next turn.
        declare([])
        declare([member])
        var report = NodeReport(
            peerAddress: member.peerAddress, clientAddress: member.clientAddress, process: member.incarnation,
            identity: NodeIdentity(node: NodeID(1), incarnation: Incarnation(1)))
        report.sequence = UInt64(logged.count + 1)
        report.joinRequest = replica.cluster
        report.levels.supported = level ?? replica.configuration.knownLevel
        var frame: [UInt8] = []
        report.encodeFrame(into: &frame)
        let connection = ConnectionID(slot: 6, generation: 9)
        replica.accepted(connection, on: .peer, as: .anonymous, now: now)
        _ = replica.received(connection, frame.span.bytes, now: now)
        replica.closed(connection, now: now)
        runTurn()
        return replica.raft.membership.member(member.id) == member
    }

    /// Completes a dial of this node, and closes its connection. The node admits a member's messages only after that.
    mutating func verify(_ member: Member) {
        let connection = ConnectionID(slot: 6, generation: 10)
        let hello = PeerHello(
            cluster: replica.cluster, sender: NodeIdentity(node: member.id, incarnation: member.incarnation),
            receiver: replica.identity, peerAddress: member.peerAddress, clientAddress: member.clientAddress,
            levels: replica.levels)
        var frame: [UInt8] = []
        hello.encodeFrame(isResponse: true, into: &frame)
        replica.dialed(.member(member.id), connection, now: now)
        _ = replica.received(connection, frame.span.bytes, now: now)
        replica.closed(connection, now: now)
        // The next dial begins at once, so that a test can complete it.
        if let link = replica.peers.index(of: member.id) {
            replica.peers[link].prioritizeAddress(member.peerAddress, now: now.monotonic)
        }
        runTurn()
    }

    /// Connects another node.
    mutating func connectPeer(
        _ sender: NodeIdentity, over connection: ConnectionID,
        at addresses: (peer: String, client: String) = ("127.0.0.1:3", "127.0.0.1:4"),
        as identity: Identity = .anonymous, levels: CommandLevels? = nil
    ) {
        let hello = PeerHello(
            cluster: replica.raft.membership.clusterID, sender: sender,
            receiver: NodeIdentity(node: NodeID(1), incarnation: replica.journal.identity.incarnation),
            peerAddress: addresses.peer, clientAddress: addresses.client,
            levels: levels ?? replica.levels)
        var frame: [UInt8] = []
        hello.encodeFrame(isResponse: false, into: &frame)
        replica.accepted(connection, on: .peer, as: identity, now: now)
        _ = replica.received(connection, frame.span.bytes, now: now)
    }

    /// Delivers bytes from the client.
    mutating func receiveFromClient(_ bytes: [UInt8]) { _ = replica.received(client, bytes.span.bytes, now: now) }

    /// Ends the turn, and performs its effects and those that follow.
    mutating func runTurn() {
        replica.endTurn(now: now)
        while true {
            var completions: [(DiskCompletion, [UInt8]?)] = []
            for effect in replica.effects {
                switch effect {
                case .send(let connection, let range):
                    if connection == client { received.append(contentsOf: replica.outgoing[range]) }
                case .stop(let reason): stopReason = reason
                case .log(let line): logged.append(line)
                case .dial(let node, let address): dials.append((node, address))
                case .disk(let effect) where delaysEffect(effect.operation): delayedEffects.append(effect)
                case .disk(let effect) where isDiskWorking:
                    var bytes: [UInt8] = []
                    let journal = replica.journal
                    bytes.append(bytes: journal.bytes(of: effect))
                    let (completion, read) = disk.perform(effect, bytes: bytes)
                    if case .read = effect.operation {
                        completions.append((completion, read))
                    } else {
                        completions.append((completion, nil))
                    }
                default: break
                }
            }
            replica.clearEffects()
            guard !completions.isEmpty else { return }
            for (completion, read) in completions {
                if let read {
                    replica.diskRead(completion, bytes: read.span.bytes, now: now)
                } else {
                    replica.diskCompleted(completion, now: now)
                }
            }
            replica.endTurn(now: now)
        }
    }

    /// The responses that have arrived since the last call.
    mutating func takeResponses() throws -> [Response] {
        var responses: [Response] = []
        var rest = received
        while case .frame(let header, let body, let consumed) = FrameParser.next(in: rest.span.bytes) {
            if header.kind == .response {
                let frame = Array(rest[body])
                let view = try ClientResponseView(decoding: frame.span.bytes)
                var copy: [UInt8] = []
                copy.append(bytes: view.body)
                responses.append(Response(header: view.header, body: copy, details: view.details.array))
            } else {
                otherFrames.append((header.kind, Array(rest[body])))
            }
            rest.removeFirst(consumed)
        }
        received = rest
        return responses
    }

    /// A response.
    struct Response {
        var header: ResponseHeader
        var body: [UInt8]
        var details: [UInt8] = []

        /// The outcome of the command, and the status of renewed claims.
        func outcome() throws -> (Outcome, [ClaimStatus]) {
            var statuses: [ClaimStatus] = []
            var reader = ByteReader(body.span.bytes)
            let outcome = try Outcome(decoding: &reader, statuses: &statuses)
            return (outcome, statuses)
        }
    }

    /// Frames that are not responses.
    var otherFrames: [(FrameKind, [UInt8])] = []

    /// Sends an acquire, and returns its response if it arrives at once.
    mutating func acquire(_ name: String, ttl: Nanoseconds = .seconds(10), sequence: UInt64) throws -> Response? {
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: replica.appliedLogTime)
        let command = Command(header, .acquire(Acquire(name: name, holder: "test:1", ttl: ttl)))
        receiveFromClient(frame(command, correlation: sequence))
        runTurn()
        return try takeResponses().first
    }

    /// Sends a request, and returns its response if it arrives at once.
    mutating func request(_ operation: RequestOperation, _ body: [UInt8]) throws -> Response? {
        var bytes: [UInt8] = []
        let header = ClientRequestHeader(correlation: CorrelationID(77), timeout: .seconds(5), operation: operation)
        _ = header.encodeFrame(body: body.span.bytes, into: &bytes)
        receiveFromClient(bytes)
        runTurn()
        return try takeResponses().first
    }

    /// The frame of a command.
    func frame(_ command: Command, correlation: UInt64) -> [UInt8] {
        var body: [UInt8] = []
        command.encode(into: &body)
        var bytes: [UInt8] = []
        let header = ClientRequestHeader(
            correlation: CorrelationID(correlation), timeout: .seconds(5), operation: .command)
        _ = header.encodeFrame(body: body.span.bytes, into: &bytes)
        return bytes
    }
}

extension SingleNode {
    /// Performs the effects and those that follow, and counts the replica's allocations.
    mutating func performEffects(countsAllocations: Bool) -> UInt64 {
        var counted: UInt64 = 0
        while true {
            var completions: [DiskCompletion] = []
            for effect in replica.effects {
                if case .send(let connection, let range) = effect, connection == client {
                    received.append(contentsOf: replica.outgoing[range])
                }
                if case .disk(let effect) = effect {
                    var bytes: [UInt8] = []
                    if case .write(_, _, let range) = effect.operation {
                        bytes.append(bytes: replica.journal.batchBytes.extracting(range))
                    }
                    completions.append(disk.perform(effect, bytes: bytes).0)
                }
            }
            let before = allocations_of_this_thread()
            replica.clearEffects()
            for completion in completions { replica.diskCompleted(completion, now: now) }
            if !completions.isEmpty { replica.endTurn(now: now) }
            if countsAllocations { counted += allocations_of_this_thread() - before }
            if completions.isEmpty { return counted }
        }
    }
}
