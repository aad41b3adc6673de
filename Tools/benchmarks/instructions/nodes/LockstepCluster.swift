import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdTesting
import LeaseholdWire

/// Runs a step whose instructions callgrind counts. `Tools/benchmarks/instructions/count` finds the function by its name.
@inline(never) @_optimize(none)
func runCounted(_ step: () -> Void) { step() }

/// Three replicas that take turns on one thread. Their network is in memory, and their disks discard all writes.
struct LockstepCluster {
    /// One end of a connection.
    private struct Socket {
        /// Nil for a client.
        var node: Int?
        var input: [UInt8] = []
    }

    static let clientAddresses = (1...3).map { "127.0.0.1:740\($0)" }

    private(set) var replicas: [Replica] = []
    private let names: [String]
    /// The node whose replica runs inside ``runCounted(_:)``.
    var countedNode: Int?
    private var completions = [[DiskCompletion]](repeating: [], count: 3)
    /// By the slot of the connection. The slots 2n and 2n + 1 are connected.
    private var sockets: [Socket] = []
    private var time: UInt64 = 1_800_000_000_000_000_000

    var now: TimeReading { TimeReading(monotonic: MonotonicTime(time), wall: WallTime(time)) }

    /// The leader, once every node has applied its first entry.
    var leader: Int? {
        replicas.allSatisfy { $0.appliedIndex >= LogIndex(2) } ? replicas.firstIndex { $0.isLeader } : nil
    }

    init() throws {
        let nodes = (1...3).map {
            DeclaredNode(peerAddress: "127.0.0.1:750\($0)", clientAddress: Self.clientAddresses[$0 - 1])
        }
        guard let list = NodeList(nodes) else { preconditionFailure("the list is invalid") }
        names = list.names
        for (index, node) in nodes.enumerated() {
            var (disk, declaration) = (InMemoryDisk(), Declaration(own: node, list: list))
            declaration.initializationDelay = .zero
            replicas.append(
                try Replica.open(ReplicaConfiguration(declaration), disk: &disk, seed: UInt64(index + 1), now: now))
        }
        var request = InitializeRequest()
        while !replicas.allSatisfy(\.isInitialized) {
            let now = now
            if case .confirm(let ticket) = replicas[0].initialize(request, now: now) {
                request = InitializeRequest(ticket: ticket)
            }
            advance(by: .milliseconds(50))
        }
    }

    // MARK: Clients

    /// Connects a client to a node, and returns the client's socket.
    mutating func connect(to node: Int) -> Int { connect(from: nil, to: node, on: .client) }

    mutating func send(_ bytes: some Sequence<UInt8>, from socket: Int) { sockets[socket ^ 1].input += bytes }

    mutating func receive(at socket: Int) -> [UInt8] { exchange(&sockets[socket].input, with: []) }

    // MARK: Nodes

    /// Advances the time, and gives a turn to each node. Further turns follow until no node has input.
    mutating func advance(by duration: Nanoseconds) {
        time += UInt64(duration.rawValue)
        for node in replicas.indices { runTurn(of: node) }
        while let node = replicas.indices.first(where: hasInput) { runTurn(of: node) }
    }

    private func hasInput(_ node: Int) -> Bool {
        !completions[node].isEmpty || sockets.contains { $0.node == node && !$0.input.isEmpty }
    }

    private mutating func runTurn(of node: Int) {
        let (now, completed) = (now, exchange(&completions[node], with: []))
        let inputs = sockets.indices.filter { sockets[$0].node == node && !sockets[$0].input.isEmpty }
            .map { (connection: Self.connection($0), bytes: receive(at: $0)) }
        step(node) { replica in
            for completion in completed { replica.diskCompleted(completion, now: now) }
            for (connection, bytes) in inputs {
                let consumed = replica.received(connection, bytes.span.bytes, now: now)
                precondition(consumed == bytes.count, "a node has left input unread")
            }
            replica.endTurn(now: now)
        }
        // Effects can cause further ones.
        var performed = 0
        while performed < replicas[node].effects.count {
            perform(replicas[node].effects[performed], of: node)
            performed += 1
        }
        step(node) { $0.clearEffects() }
    }

    private mutating func step(_ node: Int, _ body: (inout Replica) -> Void) {
        guard node == countedNode else { return body(&replicas[node]) }
        runCounted { body(&replicas[node]) }
    }

    private mutating func perform(_ effect: ReplicaEffect, of node: Int) {
        switch effect {
        case .send(let connection, let range): send(replicas[node].outgoing[range], from: connection.slot)
        case .disk(let effect): completions[node].append(DiskCompletion(number: effect.number, result: .success))
        case .dial(let target, let address):
            guard let peer = names.firstIndex(where: { $0 == address }) else {
                preconditionFailure("unknown address \(address)")
            }
            let (socket, now) = (connect(from: node, to: peer, on: .peer), now)
            replicas[node].dialed(target, Self.connection(socket), now: now)
        // A founder refuses handshakes until it has the first entry.
        case .close(let connection):
            let now = now
            if let peer = sockets[connection.slot ^ 1].node {
                replicas[peer].closed(Self.connection(connection.slot ^ 1), now: now)
            }
        case .log, .recordSeenCluster: break
        default: preconditionFailure("the benchmark does not expect \(effect)")
        }
    }

    private mutating func connect(from dialer: Int?, to node: Int, on listener: ListenerKind) -> Int {
        sockets += [Socket(node: dialer), Socket(node: node)]
        replicas[node].accepted(Self.connection(sockets.count - 1), on: listener, as: .anonymous, now: now)
        return sockets.count - 2
    }

    private static func connection(_ socket: Int) -> ConnectionID { ConnectionID(slot: socket, generation: 1) }
}
