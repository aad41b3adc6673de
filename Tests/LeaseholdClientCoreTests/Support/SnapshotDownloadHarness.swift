import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import XCTest

/// A download from three simulated nodes.
struct SnapshotDownloadHarness {
    struct Node {
        var isUp = true
        var snapshot: (reference: SnapshotReference, bytes: [UInt8])?
        var applied = LogIndex(100)
        /// How many requests arrive before the node has created a snapshot.
        var requestsUntilSnapshot = 2
        /// The node refuses all requests with this code.
        var refusal: ErrorCode?
        /// The node answers no request, but keeps its connections.
        var isSilent = false
        /// How many requests for a snapshot the node got.
        var requestCount = 0
    }

    var client: ClientHarness
    var download: SnapshotDownload
    var nodes: [Node]
    var leader = 1
    /// The nodes that do not count, according to the leader.
    var unhealthy: [NodeID] = []
    /// The cluster of the nodes.
    var cluster = ClientHarness.cluster
    var bytes: [UInt8] = []
    var events: [SnapshotDownload.Event] = []
    var servers: [NodeID] = []
    /// Called before each chunk is sent.
    var beforeChunk: (inout SnapshotDownloadHarness) -> Void = { _ in }
    private var connections: [(connection: ConnectionID, node: Int)] = []
    private var seen = 0

    init(_ plan: SnapshotDownloadOptions = SnapshotDownloadOptions(chunkBytes: 100), nodes: Int = 3) {
        client = ClientHarness()
        download = SnapshotDownload(plan, now: client.now)
        self.nodes = [Node](repeating: Node(), count: nodes)
    }

    /// Returns the snapshot of an entry, which is identical on all nodes.
    static func snapshot(_ index: LogIndex) -> (reference: SnapshotReference, bytes: [UInt8]) {
        let bytes = (0..<950).map { UInt8(truncatingIfNeeded: $0 &* 7 &+ Int(index.rawValue)) }
        let reference = SnapshotReference(
            position: LogPosition(index: index, term: Term(1)), byteCount: bytes.count,
            checksum: UInt32(index.rawValue))
        return (reference, bytes)
    }

    /// Why the download failed.
    var failure: SnapshotDownloadError? {
        if case .failed(let failure) = events.last { failure } else { nil }
    }

    /// Stops a node and closes its connections.
    mutating func stop(_ node: Int) {
        nodes[node].isUp = false
        for open in connections where open.node == node { client.core.closed(open.connection, now: client.now) }
        connections.removeAll { $0.node == node }
    }

    /// Runs until the download has finished, or until the limit.
    mutating func run(_ limit: Nanoseconds = .seconds(2_000)) {
        let end = client.now + limit
        while !download.isFinished, client.now < end {
            download.step(&client.core, now: client.now)
            client.turn()
            let isBusy = dial() || answer()
            takeResults()
            if !isBusy, !download.isFinished, download.deadline > client.now {
                client.now = max(client.now + Nanoseconds(1), min(client.core.deadline, download.deadline))
            }
        }
    }

    private mutating func dial() -> Bool {
        let dials = client.dials
        client.dials.removeAll()
        for dial in dials {
            guard let node = ClientHarness.addresses.firstIndex(of: dial.address), node < nodes.count, nodes[node].isUp
            else {
                client.core.dialFailed(dial.id, now: client.now)
                continue
            }
            client.connections += 1
            let connection = ConnectionID(client.connections)
            connections.append((connection, node))
            client.core.connected(dial.id, connection, now: client.now)
            greet(connection, node)
        }
        for ping in client.takePings() { client.pong(ping, leader: UInt64(leader)) }
        return !dials.isEmpty
    }

    /// A node rejects a client that expects another cluster.
    private mutating func greet(_ connection: ConnectionID, _ node: Int) {
        client.turn()
        guard case .hello(let hello)? = client.frames.last(where: { $0.connection == connection })?.frame,
            hello.cluster != .uninitialized, hello.cluster != cluster
        else { return client.welcome(connection, node: UInt64(node + 1), leader: UInt64(leader), cluster: cluster) }
        var bytes: [UInt8] = []
        ConnectionErrorMessage(code: .wrongCluster, message: "of another").encodeFrame(into: &bytes)
        client.receive(connection, bytes)
    }

    private mutating func answer() -> Bool {
        let requests = client.takeRequests()
        for request in requests {
            guard let node = connections.first(where: { $0.connection == request.connection })?.node else { continue }
            answer(request, by: node)
        }
        return !requests.isEmpty
    }

    private mutating func answer(_ request: SentRequest, by node: Int) {
        var frame: [UInt8] = []
        switch request.operation {
        case .readIndex:
            var body: [UInt8] = []
            ReadMetadata(index: LogIndex(100)).encode(into: &body)
            client.makeHeader(request, .readIndex).encodeFrame(body: body.span.bytes, into: &frame)
        case .members:
            let members = (1...UInt64(nodes.count)).map {
                Member(
                    id: NodeID($0), peerAddress: "p\($0):1", clientAddress: ClientHarness.addresses[Int($0) - 1],
                    incarnation: Incarnation($0))
            }
            guard let membership = Membership(clusterID: cluster, members: members, voters: members.map(\.id))
            else { return }
            var list = MemberList(membership)
            list.unhealthy = unhealthy
            list.encodeFrame(client.makeHeader(request, .members), into: &frame)
        case .snapshot:
            guard let requestCount = try? SnapshotRequest(decoding: request.body.span.bytes) else {
                XCTFail("the request cannot be read")
                return
            }
            nodes[node].requestCount += 1
            guard !nodes[node].isSilent else { return }
            if case .chunk = requestCount {
                beforeChunk(&self)
                guard nodes[node].isUp else { return }
            }
            answer(requestCount, request, by: node, into: &frame)
        default: XCTFail("asks for \(request.operation)")
        }
        if !frame.isEmpty { client.receive(request.connection, frame) }
    }

    private mutating func answer(
        _ requestCount: SnapshotRequest, _ request: SentRequest, by node: Int, into frame: inout [UInt8]
    ) {
        func refuse(_ code: ErrorCode) {
            Refusal(code, retryAfter: .milliseconds(100)).encodeFrame(
                client.makeHeader(request, .refused), into: &frame)
        }
        if let refusal = nodes[node].refusal { return refuse(refusal) }
        let header = client.makeHeader(request, .snapshot)
        switch requestCount {
        case .begin(let index, _):
            guard nodes[node].applied >= index else { return refuse(.notReady) }
            if let snapshot = nodes[node].snapshot, snapshot.reference.index >= index {
                return SnapshotResponse.encodeFrame(begun: snapshot.reference, header, into: &frame)
            }
            nodes[node].requestsUntilSnapshot -= 1
            if nodes[node].requestsUntilSnapshot == 0 { nodes[node].snapshot = Self.snapshot(nodes[node].applied) }
            refuse(.inProgress)
        case .chunk(let reference, let offset, let count):
            guard let snapshot = nodes[node].snapshot, snapshot.reference == reference else {
                return refuse(.backupInterrupted)
            }
            let chunk = Array(snapshot.bytes[offset..<min(offset + count, snapshot.bytes.count)])
            SnapshotResponse.encodeFrame(chunk: chunk.span.bytes, at: offset, of: reference, header, into: &frame)
        }
    }

    private mutating func takeResults() {
        while seen < client.results.count {
            let (request, result) = client.results[seen]
            seen += 1
            take(download.handleCompletion(of: request, result, client.core, now: client.now))
        }
    }

    mutating func take(_ events: [SnapshotDownload.Event]) {
        for event in events {
            self.events.append(event)
            switch event {
            case .began(_, let node):
                bytes.removeAll()
                servers.append(node)
            case .bytes(let more): bytes += more
            case .complete, .failed: break
            }
        }
    }
}
