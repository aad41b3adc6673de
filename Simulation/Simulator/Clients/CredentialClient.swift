import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire

/// A client that identifies itself with new, known, revoked and unknown credentials, at every node in turn.
///
/// It reconnects as soon as a credential is created. After a revocation it continues to send commands, in case a node does
/// not know about it yet. Its commands show through which credential they were sent.
final class CredentialClient: SimulatedProcess {
    /// The identity of its credentials. It is never blocked.
    static let identity = "client/credential"
    /// The identity of its certificate, which the credentials replace.
    static let certificate = "client/certificate"
    /// The client instance for an unknown credential. The ID of a credential is added to it.
    private static let firstInstance: UInt64 = 0xBEA << 40

    /// A connection to a node, with the credential that the client has sent.
    private struct Session {
        var connection: ConnectionID
        var node: SimulatedNode
        /// Number of starts of the node.
        var nodeStartCount: Int
        /// Nil for an unknown credential.
        var credential: CredentialID?
        /// The last entry that was committed when the credential was sent.
        var committed: LogIndex
        /// Whether the node has accepted the credential.
        var isOpen = false
        var unread: [UInt8] = []
    }

    private let choices: SeededChoices
    private var random = RandomSource(seed: 0)
    private var session: Session?
    private var isDialing = false
    private var nextActionAt = MonotonicTime.zero
    private var actionCount: UInt64 = 0
    /// The delay of the next command through a revoked credential.
    private var lateDelay = firstLateDelay
    /// Whether a credential was created or revoked since the last action.
    private var hasCredentialChanged = false
    private var hasStopped = false

    private static let firstLateDelay = Nanoseconds.milliseconds(1)

    init(processIndex: Int, choices: SeededChoices, clock: SimulatedClock) {
        self.choices = choices
        super.init(processIndex: processIndex, label: "the client with credentials", clock: clock)
    }

    /// The client instance of commands through a credential.
    static func instance(for credential: CredentialID?) -> ClientInstance {
        ClientInstance(firstInstance + (credential?.rawValue ?? 0))
    }

    override var deadline: MonotonicTime { hasStopped ? .never : nextActionAt }

    /// A credential was created or revoked.
    func handleCredentialChange(_ world: World) {
        guard !hasStopped else { return }
        (hasCredentialChanged, nextActionAt, lateDelay) = (true, .zero, Self.firstLateDelay)
        world.scheduleTurn(self)
    }

    override func beginTurn(_ world: World) {
        let inputs = inbox
        inbox.removeAll(keepingCapacity: true)
        for input in inputs { handleInput(input, world) }
        let now = reading(at: world.now).monotonic
        guard !hasStopped, now >= nextActionAt else { return }
        // The cluster is healed after the fault phase, and must become idle.
        guard world.now < UInt64(max(0, world.plan.faultDuration)) * 1_000_000 else {
            hasStopped = true
            return disconnect(world)
        }
        actionCount += 1
        random = choices.randomSource(.work, processIndex << 8 | 0xFE, choiceKey, actionCount)
        nextActionAt = now + .milliseconds(Int64(random.integer(in: 1...1_000)))
        act(world, now)
        hasCredentialChanged = false
    }

    private func act(_ world: World, _ now: MonotonicTime) {
        if let session {
            let credential = session.credential.flatMap { world.checks.claims.credentials[$0] }
            if session.isOpen, credential?.revocation != nil, lateDelay < .seconds(1) {
                nextActionAt = now + lateDelay
                lateDelay = lateDelay * 2
                return sendCommand(session, world)
            }
            guard hasCredentialChanged || random.chance(1, in: 3) else {
                if session.isOpen { sendCommand(session, world) }
                return
            }
            disconnect(world)
        }
        guard !isDialing else { return }
        isDialing = true
        let node = world.nodes[random.integer(in: 0...world.nodes.count - 1)]
        world.dial(from: self, tag: actionCount, address: node.listing.clientAddress)
    }

    private func disconnect(_ world: World) {
        if let session { world.close(from: processIndex, session.connection) }
        session = nil
    }

    // MARK: Messages

    private func handleInput(_ input: ProcessInput, _ world: World) {
        switch input {
        case .dialed(_, let connection, _):
            isDialing = false
            guard !hasStopped else { return world.close(from: processIndex, connection) }
            sendCredential(over: connection, world)
        case .dialFailed: isDialing = false
        case .received(let connection, let arrived):
            guard let bytes = world.read(processIndex, connection, arrived, unconsumed: 0),
                connection == session?.connection
            else { return }
            session?.unread.append(contentsOf: bytes)
            handleFrames(world)
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .closed(let connection): if connection == session?.connection { session = nil }
        case .accepted, .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    private func sendCredential(over connection: ConnectionID, _ world: World) {
        guard let (link, side) = world.network.endpoint(of: processIndex, connection) else { return }
        let node = world.nodes[world.network.links[link].sides[1 - side].process]
        let ledger = world.checks.claims.credentials
        let own = ledger.entries.filter { $0.identity == Self.identity }
        let credential: CredentialLedger.Entry?
        switch random.below(6) {
        case 0, 1: credential = nil
        case 2 where !own.isEmpty: credential = own[random.integer(in: 0...own.count - 1)]
        default: credential = ledger.newest(of: Self.identity)
        }
        session = Session(
            connection: connection, node: node, nodeStartCount: node.startCount, credential: credential?.id,
            committed: world.checks.committedIndex)
        let unknown = [UInt8](repeating: UInt8(truncatingIfNeeded: actionCount), count: CredentialHash.byteCount)
        var bytes: [UInt8] = []
        ClientHello(instance: Self.instance(for: credential?.id), proof: .credential(credential?.secret ?? unknown))
            .encodeFrame(into: &bytes)
        world.send(from: processIndex, connection, bytes)
    }

    /// Sends a command that only adds an entry to the log.
    private func sendCommand(_ session: Session, _ world: World) {
        var bytes: [UInt8] = []
        let header = ClientRequestHeader(
            correlation: CorrelationID(actionCount), timeout: .seconds(1), operation: .command)
        let start = header.begin(in: &bytes, isForwardable: true)
        let request = RequestID(
            instance: Self.instance(for: session.credential), sequence: RequestSequence(actionCount))
        let requestHeader = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: LogTime(world.checks.claims.logTime),
            identity: Self.identity)
        Command(requestHeader, .release(ClaimReference(id: ClaimID(1 << 50)))).encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
        world.send(from: processIndex, session.connection, bytes)
    }

    private func handleFrames(_ world: World) {
        while let received = session?.unread {
            switch unsafe FrameParser.next(in: received.span.bytes) {
            case .incomplete: return
            case .invalid: return disconnect(world)
            case .frame(let header, let body, let length):
                session?.unread.removeFirst(length)
                if header.kind == .serverHello { session?.isOpen = true }
                if header.kind == .connectionError,
                    let error = unsafe try? ConnectionErrorMessage(decoding: received.span.bytes.extracting(body))
                {
                    handleRefusal(error, world)
                }
            }
        }
    }

    private func handleRefusal(_ error: ConnectionErrorMessage, _ world: World) {
        guard let session, error.code == .authentication else { return }
        let isSameProcess = session.node.startCount == session.nodeStartCount
        world.checks.claims.credentials.checkRefusal(
            of: session.credential, by: session.node.label,
            applied: isSameProcess ? session.node.running?.inPlace { $0.appliedIndex } : nil,
            committed: session.committed, wall: session.node.highestWallTime, &world.findings)
    }
}

extension World {
    /// Adds and starts the client with credentials, if the plan has them.
    func addCredentialClient() {
        guard plan.identities?.credentialInterval != nil else { return }
        let client = CredentialClient(
            processIndex: processes.count, choices: choices, clock: clock(of: processes.count))
        credentialClient = client
        addAndStart(client)
    }
}
