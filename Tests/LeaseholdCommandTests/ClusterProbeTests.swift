import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdSystem
import LeaseholdWire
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

/// The sockets and the clock of a probe. `ProbeStateTests` and `ProbeVerdictTests` have its decisions.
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

    func testSilentNodesDoNotExceedTheTimeout() throws {
        let silent = try StatusNode { _ in nil }
        XCTAssertEqual(try ClusterProbe.statuses(from: [silent.endpoint], within: .milliseconds(1)), [])
        silent.stop()
    }
}
