import LeaseModel
import LeaseholdBase
import LeaseholdJournal
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// Requests that a follower forwards, and how the leader serves them.
final class ForwardingTests: XCTestCase {
    /// A frame that the node has sent.
    struct Sent {
        var connection: ConnectionID
        var kind: FrameKind
        var body: [UInt8]
    }

    /// A follower with a client. The test plays the leader.
    struct Scene {
        var follower: ScriptedFollower
        let link = ConnectionID(slot: 20, generation: 1)
        var sent: [Sent] = []

        init() throws {
            follower = try ScriptedFollower()
            connect(link)
            follower.sendHeartbeat()
        }

        /// Connects the follower to the leader.
        mutating func connect(_ link: ConnectionID) {
            follower.node.replica.dialed(.member(follower.leader.node), link, now: follower.node.now)
            let replica = follower.node.replica
            let hello = PeerHello(
                cluster: replica.cluster, sender: follower.leader, receiver: replica.identity,
                peerAddress: "127.0.0.1:3", clientAddress: "127.0.0.1:4", levels: replica.levels)
            give(link) { hello.encodeFrame(isResponse: true, into: &$0) }
            turn()
        }

        /// Answers the follower's probe, if it has sent one.
        mutating func answerProbe(mustStore: LogIndex = .zero) {
            let node = follower.node
            guard let probe = node.replica.peers[follower.leader.node]?.pendingProbe else { return }
            let report = PeerPing.Report(
                clock: node.now.monotonic, applied: node.replica.appliedIndex, mustStore: mustStore)
            give(link, PeerPing(correlation: probe.correlation, report: report).encodeFrame)
        }

        mutating func give(_ connection: ConnectionID, _ encode: (inout [UInt8]) -> Void) {
            var bytes: [UInt8] = []
            encode(&bytes)
            _ = follower.node.replica.received(connection, bytes.span.bytes, now: follower.node.now)
        }

        /// Ends the turn, and collects the frames that it has sent.
        mutating func turn() {
            follower.node.replica.endTurn(now: follower.node.now)
            sent += frames(of: follower.node.replica)
            follower.node.runTurn()
        }

        /// Sends a request of the client.
        mutating func ask(
            _ operation: RequestOperation = .members, _ body: [UInt8] = [], correlation: UInt64 = 5,
            remaining: Nanoseconds = .seconds(5), isForwardable: Bool = true
        ) {
            let header = ClientRequestHeader(
                correlation: CorrelationID(correlation), timeout: remaining, operation: operation)
            give(follower.node.client) {
                let start = header.begin(in: &$0, isForwardable: isForwardable)
                $0 += body
                FrameWriter.finish(at: start, in: &$0)
            }
            turn()
        }

        /// Answers the follower's request for a read index.
        mutating func answerReadIndex(_ index: LogIndex) throws {
            let question = try XCTUnwrap(try take().forwarded.first)
            let request = try ForwardedRequest(decoding: question.body.span.bytes)
            let (operation, correlation) = (request.operation, request.correlation)
            XCTAssertEqual(operation, .readIndex)
            give(link) {
                let start = ResponseHeader(correlation: correlation, logTime: .zero, kind: .readIndex).begin(in: &$0)
                ReadMetadata(index: index).encode(into: &$0)
                FrameWriter.finish(at: start, in: &$0)
            }
            turn()
        }

        /// The requests and responses that were sent since the last call.
        mutating func take() throws -> (forwarded: [Sent], responses: [ResponseHeader]) {
            let client = follower.node.client
            defer { sent.removeAll() }
            let responses = sent.filter { $0.connection == client && $0.kind == .response }
            return (
                sent.filter { $0.kind == .forwardedRequest },
                try responses.map { try ClientResponseView(decoding: $0.body.span.bytes).header }
            )
        }
    }

    static func frames(of replica: Replica) -> [Sent] {
        var found: [Sent] = []
        for effect in replica.effects {
            guard case .send(let connection, let range) = effect else { continue }
            var rest = Array(replica.outgoing[range])
            while case .frame(let header, let body, let consumed) = FrameParser.next(in: rest.span.bytes) {
                found.append(Sent(connection: connection, kind: header.kind, body: Array(rest[body])))
                rest.removeFirst(consumed)
            }
        }
        return found
    }

    private func correlation(_ sent: Sent) throws -> CorrelationID {
        try ForwardedRequest(decoding: sent.body.span.bytes).correlation
    }

    func testResponseKeepsTheFieldsOfALaterVersion() throws {
        var scene = try Scene()
        scene.ask(.members, [], correlation: 5)
        let number = try correlation(try XCTUnwrap(try scene.take().forwarded.first))
        let optionalFields: [UInt8] = [3, 0, 7, 8, 9]
        scene.give(scene.link) {
            let start = ResponseHeader(correlation: number, logTime: .zero, kind: .unknown).begin(in: &$0)
            $0.replaceSubrange(($0.count - 2)..., with: optionalFields)
            FrameWriter.finish(at: start, in: &$0)
        }
        scene.turn()
        let response = try XCTUnwrap(scene.sent.first { $0.kind == .response })
        XCTAssertEqual(Array(response.body.suffix(optionalFields.count)), optionalFields)
    }

    func testResponseHasTheClientsCorrelationID() throws {
        var scene = try Scene()
        scene.ask(.members, [], correlation: 5)
        let (forwarded, early) = try scene.take()
        XCTAssertEqual(forwarded.map(\.connection), [scene.link])
        assertEmpty(early)
        let number = try correlation(try XCTUnwrap(forwarded.first))
        let header = ResponseHeader(correlation: number, logTime: LogTime(77), kind: .refused)
        scene.give(scene.link) { Refusal(.overloaded, retryAfter: .seconds(1)).encodeFrame(header, into: &$0) }
        scene.turn()
        let responses = try scene.take().responses
        XCTAssertEqual(responses, [ResponseHeader(correlation: CorrelationID(5), logTime: LogTime(77), kind: .refused)])
        XCTAssertEqual(scene.follower.node.replica.forwardedRequestCount, 0)
        // A duplicate response is dropped.
        scene.give(scene.link) { Refusal(.overloaded).encodeFrame(header, into: &$0) }
        scene.turn()
        assertEmpty(try scene.take().responses)
    }

    func testFollowerWithoutRoomSaysThatItHasRefused() throws {
        var scene = try Scene()
        for _ in 0..<ReplicaLimits.forwardedBytes / 4_096 { scene.ask(.members, [UInt8](repeating: 0, count: 4_096)) }
        let body = try XCTUnwrap(scene.sent.last { $0.kind == .response }).body
        let response = try ClientResponseView(decoding: body.span.bytes)
        let refusal = try Refusal(decoding: response.body)
        XCTAssertEqual(refusal.code, .overloaded)
        XCTAssertEqual(refusal.scope, .forwarder)
    }

    func testRequestWithoutForwardingNamesTheLeader() throws {
        var scene = try Scene()
        scene.ask(isForwardable: false)
        let (forwarded, responses) = try scene.take()
        assertEmpty(forwarded)
        XCTAssertEqual(responses.map(\.kind), [.notLeader])
    }

    func testAssignmentsAreForwardedWithRoomForAllPartitions() {
        forEachCase([WorkerID(1), nil]) { (worker: WorkerID?) in
            var scene = try Scene()
            var body: [UInt8] = []
            AssignmentRequest(group: "orders", worker: worker).encode(into: &body)
            for number: UInt64 in 1...10 { scene.ask(.assignment, body, correlation: number) }
            XCTAssertEqual(try scene.take().forwarded.count, 10)
            XCTAssertGreaterThan(scene.follower.node.replica.forwardedByteCount, 10 * 4_096 * (worker == nil ? 12 : 2))
        }
    }

    func testOutdatedFollowerRedirectsAnAssignment() throws {
        var scene = try Scene()
        var body: [UInt8] = []
        AssignmentRequest(group: "orders").encode(into: &body)
        scene.follower.node.time += 2_000_000_000
        scene.ask(.assignment, body, isForwardable: false)
        XCTAssertEqual(try scene.take().responses.map(\.kind), [.notLeader])
    }

    func testLostLeaderConnectionMakesTheAttemptUnknown() throws {
        var scene = try Scene()
        scene.ask()
        XCTAssertEqual(try scene.take().forwarded.count, 1)
        scene.follower.node.replica.closed(scene.link, now: scene.follower.node.now)
        scene.turn()
        XCTAssertEqual(try scene.take().responses.map(\.kind), [.attemptOutcomeUnknown])
        XCTAssertEqual(scene.follower.node.replica.forwardedRequestCount, 0)
        XCTAssertEqual(scene.follower.node.replica.forwardedByteCount, 0)
    }

    func testForwardedRequestDelaysTheReplacementOfALossyLink() {
        forEachCase([true, false]) { isForwarding in
            var scene = try Scene()
            if isForwarding { scene.ask() }
            var link = try XCTUnwrap(scene.follower.node.replica.peers[scene.follower.leader.node])
            let now = scene.follower.node.now.monotonic
            // A late response makes the link lossy.
            link.beginReplacement(now: now)
            link.recordProbeResponse()
            link.recordProbe(CorrelationID(1), now: now)
            XCTAssertEqual(link.deadline > now + .milliseconds(200), isForwarding)
        }
    }

    func testLostRequestsAreAnsweredInSlices() throws {
        var scene = try Scene()
        for number: UInt64 in 1...150 { scene.ask(.command, correlation: number) }
        XCTAssertEqual(try scene.take().forwarded.count, 150)
        var (replica, now) = (scene.follower.node.replica, scene.follower.node.now)
        replica.closed(scene.link, now: now)
        for (count, isDone) in [(64, false), (64, false), (22, true)] {
            replica.endTurn(now: now)
            XCTAssertEqual(Self.frames(of: replica).count { $0.kind == .response }, count)
            XCTAssertTrue(isDone || replica.deadline <= now.monotonic)
            replica.clearEffects()
        }
    }

    func testStoppingNodeAnswersAllLostRequestsAtOnce() throws {
        var scene = try Scene()
        for number: UInt64 in 1...150 { scene.ask(.command, correlation: number) }
        scene.follower.node.replica.closed(scene.link, now: scene.follower.node.now)
        scene.follower.node.replica.stop(now: scene.follower.node.now)
        scene.turn()
        XCTAssertEqual(try scene.take().responses.count, 150)
    }

    func testLeaderChangeMakesTheAttemptUnknown() throws {
        var scene = try Scene()
        scene.ask()
        XCTAssertEqual(try scene.take().forwarded.count, 1)
        // Longer than an election timeout without the leader.
        scene.follower.node.time += 5_000_000_000
        scene.turn()
        scene.turn()
        XCTAssertEqual(try scene.take().responses.map(\.kind), [.attemptOutcomeUnknown])
    }

    /// A short timeout must not free the room for an answer that the leader sends anyway.
    func testForwardedRequestExpiresWithItsTimeoutButNotWithinASecond() {
        let cases: [(milliseconds: Int64, steps: Int)] = [(300, 10), (1_500, 15)]
        forEachCase(cases) { milliseconds, steps in
            var scene = try Scene()
            scene.ask(remaining: .milliseconds(milliseconds))
            XCTAssertEqual(try scene.take().forwarded.count, 1)
            for step in 0..<steps + 2 {
                if step < steps { XCTAssertEqual(scene.follower.node.replica.forwardedRequestCount, 1) }
                scene.answerProbe()
                scene.follower.node.time += 100_000_000
                scene.follower.sendHeartbeat(endsTurn: false)
                scene.turn()
            }
            XCTAssertEqual(try scene.take().responses.map(\.kind), [.attemptOutcomeUnknown])
            XCTAssertEqual(scene.follower.node.replica.forwardedRequestCount, 0)
        }
    }

    /// Half of the limit is reserved for renewals, releases and cancels.
    func testForwardingLimitReservesRoomForRenewals() throws {
        var scene = try Scene()
        var list: [UInt8] = []
        ListRequest.encode(prefix: "", after: "", limit: 1_000, stale: false, into: &list)
        for number in 1...20 as ClosedRange<UInt64> { scene.ask(.list, list, correlation: number) }
        let (forwarded, responses) = try scene.take()
        XCTAssertLessThan(forwarded.count, 20)
        XCTAssertEqual(forwarded.count + responses.count, 20)
        assertAll(responses) { $0.kind == .refused }
        var renewal: [UInt8] = []
        Command.renew([Renewal(claimID: ClaimID(3), name: "jobs/a")]).encode(into: &renewal)
        scene.ask(.command, renewal, correlation: 99)
        XCTAssertEqual(try scene.take().forwarded.count, 1)
    }

    /// Otherwise one attempt could reach several leaders.
    func testFollowerRefusesForwardedRequests() throws {
        var scene = try Scene()
        scene.give(scene.follower.connection) {
            _ = ForwardedRequest.encodeFrame(
                .members, body: RawSpan(), as: RawSpan(), correlation: CorrelationID(9), timeout: .seconds(5), into: &$0
            )
        }
        scene.turn()
        let response = try XCTUnwrap(scene.sent.first { $0.kind == .response })
        XCTAssertEqual(response.connection, scene.follower.connection)
        XCTAssertEqual(try ClientResponseView(decoding: response.body.span.bytes).header.kind, .notLeader)
        assertNone(scene.sent) { $0.kind == .forwardedRequest }
    }

    /// Delivers a request from a follower. Afterwards, `takeResponses` reads what the node sends to that follower.
    private func forward(_ operation: RequestOperation, _ body: [UInt8], to node: inout SingleNode) {
        let peer = ConnectionID(slot: 7, generation: 1)
        node.connectPeer(NodeIdentity(node: NodeID(2), incarnation: Incarnation(5)), over: peer)
        node.runTurn()
        var frame: [UInt8] = []
        _ = ForwardedRequest.encodeFrame(
            operation, body: body.span.bytes, as: RawSpan(), correlation: CorrelationID(9), timeout: .seconds(5),
            into: &frame)
        _ = node.replica.received(peer, frame.span.bytes, now: node.now)
        node.client = peer
        node.runTurn()
    }

    /// A follower passes on only one response, so a notice would be wasted.
    func testOnlyADirectReadOfAnAssignmentWaitsForANotice() throws {
        var node = try SingleNode()
        let client = node.client
        var body: [UInt8] = []
        AssignmentRequest(group: "orders").encode(into: &body)
        let first = try XCTUnwrap(try node.request(.assignment, body))
        let version = try AssignmentResponse(decoding: first.body.span.bytes).version
        body = []
        AssignmentRequest(group: "orders", knownVersion: version).encode(into: &body)
        forward(.assignment, body, to: &node)
        XCTAssertEqual(try node.takeResponses().map(\.header.kind), [.assignment])
        XCTAssertEqual(node.replica.watches.groupSubscribers.isEmpty, true)
        node.client = client
        _ = try node.request(.assignment, body)
        XCTAssertEqual(node.replica.watches.groupSubscribers.isEmpty, false)
    }

    func testLeaderServesForwardedCommands() throws {
        var node = try SingleNode()
        let request = RequestID(instance: ClientInstance(33), sequence: RequestSequence(1))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime)
        var command: [UInt8] = []
        Command(header, .acquire(Acquire(name: "jobs/a", holder: "far:1", ttl: .seconds(5)))).encode(into: &command)
        forward(.command, command, to: &node)
        let responses = try node.takeResponses()
        XCTAssertEqual(responses.map(\.header.correlation), [CorrelationID(9)])
        guard case .acquired(_, .holding)? = try responses.first?.outcome().0 else {
            XCTFail("\(responses)")
            return
        }
    }
}
