import LeaseModel
import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft

/// A node in memory. It leads a cluster of itself and a learner. All connections end in the fuzzer.
struct NodeInMemory {
    /// The learner.
    static let other = NodeIdentity(node: MessageKind.member.id, incarnation: MessageKind.member.incarnation)
    static let slots = 6
    private static let own = DeclaredNode(peerAddress: "127.0.0.1:1", clientAddress: "127.0.0.1:2")

    private(set) var replica: Replica
    private(set) var disk = InMemoryDisk()
    private var time: UInt64 = 1_000_000_000
    private(set) var stopReason: StopReason?
    private var generations = [UInt32](repeating: 1, count: slots)
    private var isConnected = [Bool](repeating: false, count: slots)
    /// The incomplete frame at the end of what has arrived on each connection.
    private var unconsumed = [[UInt8]](repeating: [], count: slots)
    private var dials: [DialTarget] = []
    private var correlation: UInt64 = 0

    /// The state does not depend on anything from outside, so that every run of an input is the same.
    static let prepared: NodeInMemory = {
        var node = NodeInMemory(on: InMemoryDisk())
        node.replica.initializeAlone(now: node.now)
        while !(node.replica.isLeader && node.replica.appliedIndex >= LogIndex(5)) { node.wait(milliseconds: 10) }
        node.connect(0, on: .client, as: .anonymous)
        node.greet(0, isClient: true)
        node.addLearner()
        for command in commands { node.request(0, .command, command.bytes) }
        node.request(0, .snapshot, bytes { SnapshotRequest.begin(atLeast: LogIndex(1)).encode(into: &$0) })
        node.close(0)
        require(node.replica.raft.membership.member(other.node) != nil, "the learner was added")
        return node
    }()

    static let commands: [Command] = {
        func header(_ sequence: UInt64) -> RequestHeader {
            RequestHeader(request: RequestID.of(9, sequence), lowestUnanswered: RequestSequence(1), newestSeen: .zero)
        }
        return [
            Command(header(1), .acquire(Acquire(name: "jobs/a", holder: "h", ttl: .seconds(20), value: [1, 2]))),
            Command(header(2), .acquire(Acquire(name: "jobs/a", holder: "i", ttl: .seconds(20), wait: .forever))),
            Command(header(3), .update(Update(claim: ClaimReference(id: ClaimID(7), name: "jobs/a"), value: [9]))),
            Command(header(4), .quota(Quota(prefix: "jobs/", maxClaims: 9))),
            .renew([Renewal(claimID: ClaimID(7), name: "jobs/a")]),
        ]
    }()

    static var configuration: ReplicaConfiguration {
        var configuration = ReplicaConfiguration(Declaration(alone: own))
        configuration.hasSmallTokens = true
        // Small files and buffers are copied quickly.
        configuration.journalBytesMax = 4 << 20
        configuration.segmentBytes = 64 << 10
        configuration.eventLogBytes = 64 << 10
        configuration.watchFrameInterval = .zero
        return configuration
    }

    private init(on disk: InMemoryDisk) {
        guard let node = try? NodeInMemory(opening: disk) else { fatalError("an empty disk cannot be opened") }
        self = node
    }

    /// Opens a data directory.
    init(opening disk: InMemoryDisk) throws(JournalError) {
        self.disk = disk
        replica = try Replica.open(Self.configuration, disk: &self.disk, seed: 7, now: Self.reading(time))
    }

    private static func reading(_ time: UInt64) -> TimeReading {
        TimeReading(monotonic: MonotonicTime(time), wall: WallTime(time))
    }

    private var now: TimeReading { Self.reading(time) }
    private func id(_ slot: Int) -> ConnectionID { ConnectionID(slot: slot, generation: generations[slot]) }

    /// Declares the learner, and delivers its join request.
    private mutating func addLearner() {
        let learner = DeclaredNode(
            peerAddress: MessageKind.member.peerAddress, clientAddress: MessageKind.member.clientAddress)
        guard let list = NodeList([Self.own, learner]) else { fatalError("the list is invalid") }
        connect(1, on: .peer, as: .anonymous)
        replica.declare(list, now: now)
        var report = learnerReport
        (report.cluster, report.joinRequest, report.membership) = (.uninitialized, report.cluster, nil)
        (report.identity.incarnation, report.sequence) = (Incarnation(1), 0)
        receive(1, bytes { report.encodeFrame(into: &$0) })
        close(1)
    }

    /// What the learner says about itself.
    var learnerReport: NodeReport {
        var report = NodeReport(
            peerAddress: MessageKind.member.peerAddress, clientAddress: MessageKind.member.clientAddress,
            process: Self.other.incarnation, identity: Self.other)
        (report.cluster, report.membership) = (replica.raft.membership.clusterID, replica.raft.membership)
        (report.sequence, report.declared) = (1, [Self.own.peerAddress, report.peerAddress])
        report.levels = CommandLevels(supported: Settings.knownLevel, active: Settings.knownLevel)
        return report
    }

    // MARK: Events

    mutating func wait(milliseconds: Int) {
        time += UInt64(milliseconds) * 1_000_000
        runTurn()
    }

    mutating func connect(_ slot: Int, on listener: ListenerKind, as identity: Identity) {
        close(slot)
        isConnected[slot] = true
        replica.accepted(id(slot), on: listener, as: identity, now: now)
        runTurn()
    }

    /// Completes the oldest dial of the node for consensus, or for reports.
    mutating func acceptDial(_ slot: Int, isForReports: Bool) {
        let index = dials.firstIndex { if case .declared = $0 { isForReports } else { !isForReports } }
        guard let index else { return }
        let target = dials.remove(at: index)
        close(slot)
        isConnected[slot] = true
        replica.dialed(target, id(slot), now: now)
        runTurn()
    }

    mutating func close(_ slot: Int) {
        guard isConnected[slot] else { return }
        let connection = id(slot)
        forget(slot)
        replica.closed(connection, now: now)
        runTurn()
    }

    private mutating func forget(_ slot: Int) {
        isConnected[slot] = false
        generations[slot] += 1
        unconsumed[slot] = []
    }

    mutating func setBackpressure(_ slot: Int, _ hasBackpressure: Bool) {
        guard isConnected[slot] else { return }
        replica.setBackpressure(on: id(slot), hasBackpressure)
        runTurn()
    }

    /// Delivers bytes.
    mutating func receive(_ slot: Int, _ bytes: [UInt8]) {
        guard isConnected[slot] else { return }
        let arrived = unconsumed[slot] + bytes
        let consumed = replica.received(id(slot), arrived.span.bytes, now: now)
        require((0...arrived.count).contains(consumed), "a node consumes no more than what has arrived")
        unconsumed[slot] = Array(arrived[consumed...])
        require(unconsumed[slot].count < WireLimits.frameBytes, "a node waits for one frame at most")
        runTurn()
    }

    mutating func receive(_ slot: Int, _ kind: FrameKind, _ body: [UInt8]) {
        receive(
            slot,
            bytes {
                let start = FrameWriter.begin(kind, in: &$0)
                $0 += body
                FrameWriter.finish(at: start, in: &$0)
            })
    }

    /// Sends the handshake of a client, or that of the learner.
    mutating func greet(_ slot: Int, isClient: Bool, isResponse: Bool = false) {
        if isClient { return receive(slot, bytes { ClientHello(instance: ClientInstance(9)).encodeFrame(into: &$0) }) }
        let hello = PeerHello(
            cluster: replica.raft.membership.clusterID, sender: Self.other, receiver: identity,
            peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4",
            levels: CommandLevels(supported: Settings.knownLevel, active: Settings.knownLevel))
        receive(slot, bytes { hello.encodeFrame(isResponse: isResponse, into: &$0) })
    }

    private var identity: NodeIdentity {
        NodeIdentity(node: NodeID(1), incarnation: replica.journal.identity.incarnation)
    }

    /// Who sends and receives the messages of the learner.
    var envelope: [UInt8] {
        bytes {
            for identity in [Self.other, identity] {
                $0.append(uint64: identity.node.rawValue)
                $0.append(uint64: identity.incarnation.rawValue)
            }
            // The progress of the sender's directory.
            $0 += [UInt8](repeating: 0, count: PeerEnvelope.byteCount - $0.count)
        }
    }

    mutating func request(_ slot: Int, _ operation: RequestOperation, _ body: [UInt8], isForwardable: Bool = false) {
        correlation += 1
        let header = ClientRequestHeader(
            correlation: CorrelationID(correlation), timeout: .seconds(5), operation: operation)
        receive(
            slot,
            bytes {
                let start = header.begin(in: &$0, isForwardable: isForwardable)
                $0 += body
                FrameWriter.finish(at: start, in: &$0)
            })
    }

    // MARK: Turns

    /// Ends the turn, and performs its effects and those that follow.
    private mutating func runTurn() {
        guard stopReason == nil else { return }
        replica.endTurn(now: now)
        for _ in 0..<10_000 {
            var completions: [(DiskCompletion, read: [UInt8]?)] = []
            for effect in replica.effects {
                switch effect {
                case .close(let connection) where id(connection.slot) == connection: forget(connection.slot)
                case .dial(let node, _): dials.append(node)
                case .stop(let reason): stopReason = reason
                case .disk(let effect):
                    let journal = replica.journal
                    var data: [UInt8] = []
                    data.append(bytes: journal.bytes(of: effect))
                    let (completion, read) = disk.perform(effect, data.span.bytes)
                    if case .read = effect.operation {
                        completions.append((completion, read))
                    } else {
                        completions.append((completion, nil))
                    }
                default: break
                }
            }
            replica.clearEffects()
            guard !completions.isEmpty, stopReason == nil else { return checkInvariants() }
            for (completion, read) in completions {
                if let read {
                    replica.diskRead(completion, bytes: read.span.bytes, now: now)
                } else {
                    replica.diskCompleted(completion, now: now)
                }
            }
            replica.endTurn(now: now)
        }
        require(false, "a turn ends")
    }

    private func checkInvariants() {
        requireNone(replica.violations())
    }
}
