import CommandLineToolkit
import LeaseholdBase
import LeaseholdCommand
import LeaseholdSystem
import LeaseholdWire
import TestSupport
import XCTest

/// A node that answers handshakes and status requests on its own thread.
private final class StatusNode: Sendable {
    let endpoint: Endpoint
    private let thread: SystemThread
    private let wakeUp: WakeUp

    /// Creates a node that answers with this status, or never if it is nil.
    init(_ status: @escaping @Sendable (Endpoint) -> NodeStatus?) throws {
        let started = Monitor<Endpoint?>(nil)
        let wakeUp = try WakeUp()
        self.wakeUp = wakeUp
        thread = try SystemThread(name: "node") { try? Self.serve(status, started, wakeUp) }
        endpoint = started.wait { $0 }
    }

    func stop() {
        wakeUp.signal()
        thread.join()
    }

    private static func serve(
        _ status: (Endpoint) -> NodeStatus?, _ started: Monitor<Endpoint?>, _ wakeUp: WakeUp
    ) throws {
        var loop = try ConnectionLoop(maxConnections: 16)
        let listener = try Listener(at: .internet(host: "127.0.0.1", port: 0))
        let endpoint = listener.endpoint
        try loop.listen(listener, tag: 0)
        try loop.watch(wakeUp, tag: 1)
        started.withLockAndNotify { $0 = endpoint }
        let answer = status(endpoint)
        var events: [LoopEvent] = []
        while true {
            try loop.wait(until: SystemClocks.monotonic + .seconds(20), into: &events)
            if events.isEmpty { return }
            for event in events {
                if case .ready = event { return }
                guard case .received(let id) = event, let answer else { continue }
                let (reply, consumed) = try Self.reply(to: loop.input(of: id), answer)
                loop.consume(consumed, of: id)
                loop.send(reply, to: id)
            }
        }
    }

    private static func reply(to input: RawSpan, _ answer: NodeStatus) throws -> ([UInt8], consumed: Int) {
        var out: [UInt8] = []
        guard case .frame(let header, let body, let consumed) = FrameParser.next(in: input) else { return ([], 0) }
        if header.kind == .clientHello {
            ServerHello(cluster: answer.cluster, node: answer.identity.node, logTime: .zero, leader: .none)
                .encodeFrame(into: &out)
        } else {
            let request = try ClientRequestView(decoding: input.extracting(body))
            let header = ResponseHeader(correlation: request.correlation, logTime: .zero, kind: .status)
            let start = header.begin(in: &out)
            answer.encode(into: &out)
            FrameWriter.finish(at: start, in: &out)
        }
        return (out, consumed)
    }
}

final class ClusterProbeTests: XCTestCase {
    static let cluster = ClusterID(high: 1, low: 2)

    static func status(_ id: UInt64, at endpoint: Endpoint, knowing others: [(UInt64, Endpoint)] = []) -> NodeStatus {
        NodeStatus(
            cluster: cluster, identity: NodeIdentity(node: NodeID(id), incarnation: Incarnation(9)),
            role: .follower, term: Term(1), leader: nil, last: .zero, commit: .zero, applied: .zero, process: 1,
            clientAddress: endpoint.description, peerAddress: "", digestHigh: 0, digestLow: 0,
            members: ([(id, endpoint)] + others).map {
                MemberStatus(node: NodeID($0.0), isVoter: true, peerAddress: "", clientAddress: $0.1.description)
            })
    }

    func testMembersOfANodeAreAskedToo() throws {
        let second = try StatusNode { Self.status(2, at: $0) }
        let first = try StatusNode { Self.status(1, at: $0, knowing: [(2, second.endpoint)]) }
        let statuses = try ClusterProbe.statuses(from: [first.endpoint], within: .seconds(20))
        XCTAssertEqual(statuses.map(\.identity.node), [NodeID(1), NodeID(2)])
        first.stop()
        second.stop()
    }

    func testUnreachableNodesAreLeftOut() throws {
        let listener = try Listener(at: .internet(host: "127.0.0.1", port: 0))
        let gone = listener.endpoint
        _ = consume listener
        let node = try StatusNode { Self.status(3, at: $0, knowing: [(2, gone)]) }
        let statuses = try ClusterProbe.statuses(from: [gone, node.endpoint], within: .seconds(20))
        XCTAssertEqual(statuses.map(\.identity.node), [NodeID(3)])
        node.stop()
    }

    func testEndpointsOfDifferentClustersAreRefused() throws {
        let (here, there) = (ClusterID(high: 1, low: 2), ClusterID(high: 3, low: 4))
        let ports = (1...4).map { Endpoint.internet(host: "127.0.0.1", port: 7400 + $0) }
        try ClusterProbe.requireSingleCluster([(ports[0], here), (ports[1], .uninitialized), (ports[2], here)])
        let failure = assertThrows(CommandError.self) {
            try ClusterProbe.requireSingleCluster([
                (ports[0], here), (ports[1], there), (ports[2], here), (ports[3], .uninitialized),
            ])
        }
        XCTAssertEqual(failure?.code, .wrongCluster)
        XCTAssertEqual(
            failure?.message,
            "nothing was done: the endpoints belong to different clusters: 127.0.0.1:7401, 127.0.0.1:7403 to cluster "
                + "\(here); 127.0.0.1:7402 to cluster \(there); give those of one cluster")
    }

    func testNodesReportTheirCluster() throws {
        let node = try StatusNode { Self.status(1, at: $0) }
        let listener = try Listener(at: .internet(host: "127.0.0.1", port: 0))
        let gone = listener.endpoint
        _ = consume listener
        let found = try ClusterProbe.clusters(at: [gone, node.endpoint], within: .seconds(20))
        XCTAssertEqual(found.map(\.endpoint), [node.endpoint])
        XCTAssertEqual(found.map(\.cluster), [ClusterID(high: 1, low: 2)])
        node.stop()
    }

    /// Another cluster may have taken over a member's address, which the user has not given.
    func testOtherClustersAtMemberAddressesAreLeftOut() throws {
        let own = Self.status(1, at: .internet(host: "127.0.0.1", port: 7401))
        var other = Self.status(2, at: .internet(host: "127.0.0.1", port: 7402))
        other.cluster = ClusterID(high: 3, low: 4)
        let named = ClusterProbe.FoundNode(
            endpoint: .internet(host: "127.0.0.1", port: 7401), isNamed: true, status: own)
        var learnt = ClusterProbe.FoundNode(
            endpoint: .internet(host: "127.0.0.1", port: 7402), isNamed: false, status: other)
        XCTAssertEqual(try ClusterProbe.statusesOfSingleCluster([named, learnt]).map(\.identity.node), [NodeID(1)])
        learnt.isNamed = true
        assertThrows(CommandError.self) { _ = try ClusterProbe.statusesOfSingleCluster([named, learnt]) }
    }

    func testSilenceIsNoConfirmation() throws {
        let silent = try StatusNode { _ in nil }
        XCTAssertFalse(
            try ClusterProbe.waitUntilApplied(.zero, in: Self.cluster, at: [silent.endpoint], within: .milliseconds(1))
                .isComplete)
        silent.stop()
    }

    func testMemberThatIsDownIsNamedBesideThoseThatConfirm() throws {
        let listener = try Listener(at: .internet(host: "127.0.0.1", port: 0))
        let gone = listener.endpoint
        _ = consume listener
        let node = try StatusNode { Self.status(3, at: $0, knowing: [(2, gone)]) }
        let nodes = try ClusterProbe.waitUntilApplied(
            .zero, in: Self.cluster, at: [node.endpoint], within: .seconds(20))
        XCTAssertEqual(nodes.applied, [NodeID(3)])
        XCTAssertEqual(nodes.missing, [NodeID(2)])
        node.stop()
    }

    func testNodeOfAnotherClusterConfirmsNothing() throws {
        let node = try StatusNode { Self.status(1, at: $0) }
        let other = ClusterID(high: 9, low: 9)
        let nodes = try ClusterProbe.waitUntilApplied(.zero, in: other, at: [node.endpoint], within: .milliseconds(100))
        XCTAssertEqual(nodes.applied, [])
        node.stop()
    }

    func testSilentNodesDoNotExceedTheTimeout() throws {
        let silent = try StatusNode { _ in nil }
        XCTAssertEqual(try ClusterProbe.statuses(from: [silent.endpoint], within: .milliseconds(1)), [])
        silent.stop()
    }
}
