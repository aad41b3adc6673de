import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

/// Watches of a client. The test plays the nodes.
final class WatchTests: XCTestCase {
    private static func event(_ index: UInt64, _ ordinal: UInt32 = 0, name: String = "jobs/a") -> WatchedEvent {
        WatchedEvent(
            kind: .granted, position: EventPosition(index: LogIndex(index), ordinal: ordinal), name: name,
            claim: ClaimID(index), token: FencingToken(index), holder: "h")
    }

    /// Encodes an event as a node does.
    private static func encoded(_ event: WatchedEvent) throws -> [UInt8] {
        var machine = StateMachine()
        var output = ApplyOutput()
        let request = RequestID(instance: ClientInstance(1), sequence: RequestSequence(1))
        var payload: [UInt8] = []
        Command(
            RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: .zero),
            .acquire(Acquire(name: event.name, holder: event.holder, ttl: .seconds(2)))
        ).encode(into: &payload)
        let stamp = EntryStamp(index: event.position.index, logTime: LogTime(1), wallTime: .zero)
        try machine.apply(payload.span.bytes, at: stamp, into: &output)
        var bytes: [UInt8] = []
        WatchedEvent.encode(output.events[0], of: output, at: event.position, wallTime: .zero, into: &bytes)
        return bytes
    }

    private static func frame(
        _ events: [WatchedEvent], topic: UInt64, from: EventPosition, through: EventPosition
    ) throws -> [UInt8] {
        var bytes: [UInt8] = []
        let start = WatchedEvents.beginFrame(topic: topic, after: from, in: &bytes)
        for event in events { bytes += try encoded(event) }
        WatchedEvents.finishFrame(at: start, through: through, in: &bytes)
        return bytes
    }

    /// Connects the node that was dialed last, and starts the watch there.
    private func serve(
        _ harness: inout ClientHarness, topic: UInt64, leader: UInt64? = 1
    ) throws -> (connection: ConnectionID, node: UInt64, behind: EventPosition?, watch: CorrelationID) {
        let address = try XCTUnwrap(harness.dials.last?.address)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        let accepted = harness.accept(address)
        let connection = try XCTUnwrap(accepted)
        harness.welcome(connection, node: node, leader: leader)
        let sent = harness.takeRequests().last { $0.operation == .watch }
        let request = try XCTUnwrap(sent)
        let position = try WatchRequest(decoding: request.body.span.bytes).position
        var answer: [UInt8] = []
        WatchStartedResponse(topic: topic, position: position ?? .end(of: LogIndex(10)))
            .encodeFrame(harness.makeHeader(request, .watchStarted), into: &answer)
        harness.receive(connection, answer)
        return (connection, node, position, request.correlation)
    }

    private func mark(
        _ index: UInt64, applied: UInt64? = nil, silence: Nanoseconds = .zero
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        WatchProgress(through: .end(of: LogIndex(index)), applied: LogIndex(applied ?? index), staleness: silence)
            .encodeFrame(into: &bytes)
        return bytes
    }

    private func reportedEvents(_ harness: inout ClientHarness) -> [WatchedEvent] {
        defer { harness.watchUpdates.removeAll() }
        return harness.watchUpdates.flatMap { entry -> [WatchedEvent] in
            guard case .events(let range) = entry.update else { return [] }
            return Array(entry.events[range])
        }
    }

    func testPositionFromTheFutureMakesANodeLagOnlyIfItIsTrusted() {
        forEachCase([true, false]) { isTrusted in
            var harness = ClientHarness { $0.trustsWatchPositions = isTrusted }
            let watch = try harness.core.watch(.prefix("jobs/"), after: .end(of: LogIndex(999)), now: harness.now)
            harness.turn()
            let served = try serve(&harness, topic: 4)
            harness.run(.seconds(1))
            harness.receive(served.connection, mark(10))
            XCTAssertNotEqual((harness.core.confirmedAt(watch) == harness.now), isTrusted)
        }
    }

    func testWatchIsConfirmedOnlyWhileItIsServedAndHasAllEvents() throws {
        var harness = ClientHarness()
        let served = try harness.core.watch(.prefix("jobs/"), now: harness.now)
        harness.turn()
        let connection = try serve(&harness, topic: 4).connection
        let refused = try harness.core.watch(.prefix("other/"), now: harness.now)
        harness.turn()
        harness.refuse(try XCTUnwrap(harness.takeRequests().last), Refusal(.overloaded, retryAfter: .seconds(5)))
        harness.receive(connection, mark(10))
        let confirmedAt = harness.now
        XCTAssertEqual(harness.core.confirmedAt(served), confirmedAt)
        XCTAssertEqual(harness.core.confirmedAt(refused), .zero)
        harness.run(.seconds(1))
        harness.receive(connection, mark(11, applied: 12))
        XCTAssertEqual(harness.core.confirmedAt(served), confirmedAt)
    }

    func testWatchLeavesAStaleNodeBehindABalancerAlthoughTheLeaderIsUnreachable() throws {
        var harness = ClientHarness(endpoints: ["balancer:7401"])
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        // The stale node gets the last lane. So the next endpoint to try is the address of the leader.
        for _ in 0..<2 {
            harness.core.dialFailed(harness.dials.removeLast().id, now: harness.now)
            harness.run(.milliseconds(10))
        }
        let accepted = harness.accept("balancer:7401")
        let stale = try XCTUnwrap(accepted)
        harness.dials.removeAll()
        harness.welcome(stale, node: 2, leader: 1)
        var balancerDials = 0
        for step in 1...1_000 {
            for ping in harness.takePings() { harness.pong(ping, leader: 1) }
            for request in harness.takeRequests() where request.operation == .watch {
                var answer: [UInt8] = []
                WatchStartedResponse(topic: 4, position: .end(of: LogIndex(10)))
                    .encodeFrame(harness.makeHeader(request, .watchStarted), into: &answer)
                harness.receive(stale, answer)
            }
            for dial in exchange(&harness.dials, with: []) {
                if dial.address == "balancer:7401" { balancerDials += 1 }
                harness.core.dialFailed(dial.id, now: harness.now)
            }
            if step % 100 == 0 { harness.receive(stale, mark(10, silence: .seconds(60))) }
            harness.run(.milliseconds(10))
        }
        XCTAssertGreaterThan(balancerDials, 0)
    }

    /// Starts three watches of one topic, in a client that serves only one of them in each turn.
    private func crowded() throws -> (ClientHarness, [WatchHandle], ConnectionID) {
        var harness = ClientHarness { $0.watchedBytesPerTurn = 1 }
        var watches = [try harness.core.watch(.prefix("jobs/"), now: harness.now)]
        harness.turn()
        let connection = try serve(&harness, topic: 4).connection
        for _ in 0..<2 { watches.append(try harness.core.watch(.prefix("jobs/"), now: harness.now)) }
        harness.turn()
        for request in harness.takeRequests() {
            var answer: [UInt8] = []
            WatchStartedResponse(topic: 4, position: .end(of: LogIndex(10)))
                .encodeFrame(harness.makeHeader(request, .watchStarted), into: &answer)
            harness.receive(connection, answer)
        }
        return (harness, watches, connection)
    }

    private static func nextFrame() throws -> [UInt8] {
        try frame([event(11)], topic: 4, from: .end(of: LogIndex(10)), through: .end(of: LogIndex(11)))
    }

    func testEventsBeyondTheLimitOfATurnWaitAndProgressDoesNotOvertakeThem() throws {
        var (harness, watches, connection) = try crowded()
        let receivedAt = harness.now
        harness.receive(connection, try Self.nextFrame() + mark(20))
        for _ in 0..<2 {
            XCTAssertEqual(reportedEvents(&harness), [Self.event(11)])
            XCTAssertEqual(harness.core.position(of: watches[2]), .end(of: LogIndex(10)))
            XCTAssertEqual(harness.core.deadline, harness.now + Nanoseconds(1))
            harness.now = harness.core.deadline
            harness.turn()
        }
        XCTAssertEqual(reportedEvents(&harness), [Self.event(11)])
        XCTAssertEqual(harness.core.position(of: watches[2]), .end(of: LogIndex(20)))
        XCTAssertEqual(harness.core.confirmedAt(watches[2]), receivedAt)
    }

    func testAnswerThatWaitsBehindEventsIsNoSilenceOfTheNode() throws {
        var (harness, _, connection) = try crowded()
        let added = try harness.core.watch(.prefix("other/"), now: harness.now)
        harness.turn()
        let request = try XCTUnwrap(harness.takeRequests().last)
        var bytes = try Self.nextFrame()
        WatchStartedResponse(topic: 5, position: .end(of: LogIndex(11)))
            .encodeFrame(harness.makeHeader(request, .watchStarted), into: &bytes)
        harness.receive(connection, bytes)
        harness.now = harness.now + .seconds(4)
        harness.receive(connection, mark(20))
        harness.turn()
        XCTAssertEqual(reportedEvents(&harness).count, 3)
        XCTAssertEqual(harness.core.position(of: added), .end(of: LogIndex(20)))
    }

    func testNodeThatIgnoresItsWindowIsDisconnectedAndNoEventIsSkipped() throws {
        var (harness, watches, connection) = try crowded()
        var large: [UInt8] = []
        let start = WatchedEvents.beginFrame(topic: 5, after: .zero, in: &large)
        large += repeatElement(0, count: ClientLimits.watchBacklogBytes / 64)
        WatchedEvents.finishFrame(at: start, through: .zero, in: &large)
        var bytes = try Self.nextFrame() + mark(20)
        for _ in 0..<64 { bytes += large }
        harness.receive(connection, bytes)
        harness.turn()
        XCTAssertEqual(harness.closed, [connection])
        XCTAssertEqual(reportedEvents(&harness).count, 1)
        XCTAssertEqual(harness.core.position(of: watches[2]), .end(of: LogIndex(10)))
    }

    /// The direction toward the node may be stalled.
    func testProgressOfAWatchDoesNotExcuseAnUnansweredRequest() throws {
        var harness = ClientHarness()
        _ = try harness.core.get(name: "a", now: harness.now)
        harness.turn()
        let connection = harness.lead()
        harness.run(.milliseconds(500))
        harness.receive(connection, mark(10))
        XCTAssertNotNil(harness.core.knownLeader)
        harness.run(.milliseconds(600))
        XCTAssertNil(harness.core.knownLeader)
        XCTAssertFalse(harness.dials.isEmpty)
    }

    func testClientWithoutWorkOpensNoConnection() {
        var harness = ClientHarness()
        harness.run(.seconds(60))
        assertEmpty(harness.dials)
        XCTAssertEqual(harness.core.deadline, .never)
    }

    func testWatchContinuesAtAnotherNodeFromItsPosition() throws {
        var harness = ClientHarness()
        let watch = try harness.core.watch(.prefix("jobs/"), now: harness.now)
        harness.turn()
        let first = try serve(&harness, topic: 4)
        XCTAssertNil(first.behind)
        XCTAssertEqual(harness.watchUpdates.map(\.update), [.begins(after: .end(of: LogIndex(10)), isResync: false)])
        harness.watchUpdates.removeAll()
        let (ten, twelve) = (EventPosition.end(of: LogIndex(10)), EventPosition(index: LogIndex(12), ordinal: 0))
        harness.receive(
            first.connection,
            try Self.frame([Self.event(11), Self.event(12)], topic: 4, from: ten, through: twelve))
        XCTAssertEqual(reportedEvents(&harness).map(\.position.index.rawValue), [11, 12])
        harness.core.closed(first.connection, now: harness.now)
        harness.turn()
        let second = try serve(&harness, topic: 7)
        XCTAssertNotEqual(second.node, first.node)
        XCTAssertEqual(second.behind, twelve)
        // The frame begins before the position of the watch. Only later events are reported.
        let later = EventPosition(index: LogIndex(14), ordinal: 0)
        harness.receive(
            second.connection,
            try Self.frame([Self.event(12), Self.event(14)], topic: 7, from: ten, through: later))
        XCTAssertEqual(reportedEvents(&harness).map(\.position.index.rawValue), [14])
        // Frames after a gap, and frames of another topic, are ignored.
        let end = EventPosition.end(of: LogIndex(20))
        harness.receive(
            second.connection,
            try Self.frame([Self.event(20)], topic: 7, from: .end(of: LogIndex(19)), through: end))
        harness.receive(second.connection, try Self.frame([Self.event(15)], topic: 8, from: later, through: end))
        assertEmpty(reportedEvents(&harness))
        XCTAssertEqual(harness.core.position(of: watch), later)
        harness.receive(second.connection, mark(17))
        XCTAssertEqual(harness.core.position(of: watch), .end(of: LogIndex(17)))
    }

    func testWatchesMoveAwayFromASilentOrIsolatedNode() throws {
        var harness = ClientHarness()
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        let first = try serve(&harness, topic: 1)
        harness.run(.seconds(4))
        let second = try serve(&harness, topic: 1)
        XCTAssertNotEqual(second.node, first.node)
        harness.receive(second.connection, mark(10, silence: .seconds(60)))
        XCTAssertNil(harness.core.watchServer)
        harness.turn()
        let third = try serve(&harness, topic: 1)
        XCTAssertNotEqual(third.node, second.node)
        for _ in 0..<20 {
            harness.run(.seconds(1))
            harness.receive(third.connection, mark(10))
        }
        XCTAssertEqual(harness.core.watchServer, NodeID(third.node))
    }

    func testDiscardedEventsRequireAResync() {
        forEachCase([nil, 1, 2] as [UInt64?]) { leader in
            var harness = ClientHarness()
            let old = EventPosition.end(of: LogIndex(2))
            let watches = try ["jobs/a", "jobs/b"].map {
                try harness.core.watch(.name($0), after: old, now: harness.now)
            }
            harness.turn()
            var visited: Set<String> = []
            for _ in 0..<3 {
                let address = try XCTUnwrap(harness.dials.last?.address)
                let accepted = harness.accept(address)
                let connection = try XCTUnwrap(accepted)
                harness.welcome(
                    connection, node: UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1), leader: leader
                )
                visited.insert(address)
                let sent = harness.takeRequests().filter { $0.operation == .watch }
                XCTAssertEqual(sent.count, 2)
                var bytes: [UInt8] = []
                for request in sent {
                    WatchStartedResponse(topic: 0, position: old).encodeFrame(
                        harness.makeHeader(request, .watchStarted), into: &bytes)
                    ServerPush.encodeFrame(compacted: request.correlation, floor: .end(of: LogIndex(50)), into: &bytes)
                }
                assertEmpty(harness.watchUpdates)
                harness.receive(connection, bytes)
                harness.turn()
            }
            XCTAssertEqual(visited.count, 3, "each of them was sent")
            // The last node starts the watches with the current events.
            for sent in harness.takeRequests().filter({ $0.operation == .watch }) {
                XCTAssertNil(try WatchRequest(decoding: sent.body.span.bytes).position)
                var bytes: [UInt8] = []
                WatchStartedResponse(topic: 3, position: .end(of: LogIndex(60)))
                    .encodeFrame(harness.makeHeader(sent, .watchStarted), into: &bytes)
                harness.receive(sent.connection, bytes)
            }
            XCTAssertEqual(harness.watchUpdates.map(\.watch), watches)
            assertAll(harness.watchUpdates) { $0.update == .begins(after: .end(of: LogIndex(60)), isResync: true) }
        }
    }

    /// Watches of the same leases share frames, but the node tracks the position of each watch.
    func testTrap54_watchAheadOfItsNodeNeedsNoResync() throws {
        var harness = ClientHarness()
        _ = try harness.core.watch(.prefix("jobs/"), now: harness.now)
        harness.turn()
        let served = try serve(&harness, topic: 4)
        let (ten, thirty) = (EventPosition.end(of: LogIndex(10)), EventPosition.end(of: LogIndex(30)))
        harness.receive(served.connection, try Self.frame([Self.event(12)], topic: 4, from: ten, through: thirty))
        harness.watchUpdates.removeAll()
        var bytes: [UInt8] = []
        ServerPush.encodeFrame(compacted: served.watch, floor: .end(of: LogIndex(20)), into: &bytes)
        harness.receive(served.connection, bytes)
        harness.run(.milliseconds(10))
        let sent = harness.takeRequests().last { $0.operation == .watch }
        let request = try XCTUnwrap(sent)
        XCTAssertEqual(try WatchRequest(decoding: request.body.span.bytes).position, thirty)
        assertEmpty(harness.watchUpdates)
    }

    func testWatchMovesToTheLeaderAfterTwoFailures() throws {
        // The first two nodes were removed from the cluster, and know no leader.
        var harness = ClientHarness(endpoints: ["n1:7401", "n2:7402", "n3:7403"])
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        for _ in 0..<2 {
            let served = try serve(&harness, topic: 1, leader: nil)
            harness.receive(served.connection, mark(10, silence: .seconds(60)))
            harness.turn()
        }
        harness.run(.seconds(1))
        XCTAssertGreaterThanOrEqual(harness.dials.count, 3)
        XCTAssertNil(harness.core.watchServer)
    }

    func testReceivedWatchBytesAreAcknowledged() throws {
        var harness = ClientHarness()
        _ = try harness.core.watch(.prefix(""), now: harness.now)
        harness.turn()
        let served = try serve(&harness, topic: 1)
        let frame = try Self.frame(
            [Self.event(11)], topic: 1, from: .end(of: LogIndex(10)), through: .end(of: LogIndex(11)))
        harness.receive(served.connection, frame)
        assertEmpty(harness.acknowledgedBytes)
        harness.receive(served.connection, mark(11))
        XCTAssertEqual(harness.acknowledgedBytes, [UInt64(frame.count)])
        harness.receive(served.connection, mark(12))
        XCTAssertEqual(harness.acknowledgedBytes.count, 1)
    }
}
