import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import LeaseholdWire
import Testing

/// Watches of a client. The test plays the nodes.
struct WatchTests {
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
        let address = try #require(harness.dials.last?.address)
        let node = UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1)
        let accepted = harness.accept(address)
        let connection = try #require(accepted)
        harness.welcome(connection, node: node, leader: leader)
        let sent = harness.takeRequests().last { $0.operation == .watch }
        let request = try #require(sent)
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

    @Test(arguments: [true, false])
    func positionFromTheFutureMakesANodeLagOnlyIfItIsTrusted(isTrusted: Bool) throws {
        var harness = ClientHarness { $0.trustsWatchPositions = isTrusted }
        let watch = try harness.core.watch(.prefix("jobs/"), after: .end(of: LogIndex(999)), now: harness.now)
        harness.turn()
        let served = try serve(&harness, topic: 4)
        harness.run(.seconds(1))
        harness.receive(served.connection, mark(10))
        #expect((harness.core.confirmedAt(watch) == harness.now) != isTrusted)
    }

    @Test func watchIsConfirmedOnlyWhileItIsServedAndHasAllEvents() throws {
        var harness = ClientHarness()
        let served = try harness.core.watch(.prefix("jobs/"), now: harness.now)
        harness.turn()
        let connection = try serve(&harness, topic: 4).connection
        let refused = try harness.core.watch(.prefix("other/"), now: harness.now)
        harness.turn()
        harness.refuse(try #require(harness.takeRequests().last), Refusal(.overloaded, retryAfter: .seconds(5)))
        harness.receive(connection, mark(10))
        let confirmedAt = harness.now
        #expect(harness.core.confirmedAt(served) == confirmedAt && harness.core.confirmedAt(refused) == .zero)
        harness.run(.seconds(1))
        harness.receive(connection, mark(11, applied: 12))
        #expect(harness.core.confirmedAt(served) == confirmedAt)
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

    @Test func eventsBeyondTheLimitOfATurnWaitAndProgressDoesNotOvertakeThem() throws {
        var (harness, watches, connection) = try crowded()
        let receivedAt = harness.now
        harness.receive(connection, try Self.nextFrame() + mark(20))
        for _ in 0..<2 {
            #expect(reportedEvents(&harness) == [Self.event(11)])
            #expect(harness.core.position(of: watches[2]) == .end(of: LogIndex(10)))
            #expect(harness.core.deadline == harness.now + Nanoseconds(1))
            harness.now = harness.core.deadline
            harness.turn()
        }
        #expect(reportedEvents(&harness) == [Self.event(11)])
        #expect(harness.core.position(of: watches[2]) == .end(of: LogIndex(20)))
        #expect(harness.core.confirmedAt(watches[2]) == receivedAt)
    }

    @Test func answerThatWaitsBehindEventsIsNoSilenceOfTheNode() throws {
        var (harness, _, connection) = try crowded()
        let added = try harness.core.watch(.prefix("other/"), now: harness.now)
        harness.turn()
        let request = try #require(harness.takeRequests().last)
        var bytes = try Self.nextFrame()
        WatchStartedResponse(topic: 5, position: .end(of: LogIndex(11)))
            .encodeFrame(harness.makeHeader(request, .watchStarted), into: &bytes)
        harness.receive(connection, bytes)
        harness.now = harness.now + .seconds(4)
        harness.receive(connection, mark(20))
        harness.turn()
        #expect(reportedEvents(&harness).count == 3 && harness.core.position(of: added) == .end(of: LogIndex(20)))
    }

    @Test func nodeThatIgnoresItsWindowIsDisconnectedAndNoEventIsSkipped() throws {
        var (harness, watches, connection) = try crowded()
        var large: [UInt8] = []
        let start = WatchedEvents.beginFrame(topic: 5, after: .zero, in: &large)
        large += repeatElement(0, count: ClientLimits.watchBacklogBytes / 64)
        WatchedEvents.finishFrame(at: start, through: .zero, in: &large)
        var bytes = try Self.nextFrame() + mark(20)
        for _ in 0..<64 { bytes += large }
        harness.receive(connection, bytes)
        harness.turn()
        #expect(harness.closed == [connection] && reportedEvents(&harness).count == 1)
        #expect(harness.core.position(of: watches[2]) == .end(of: LogIndex(10)))
    }

    /// The direction toward the node may be stalled.
    @Test func progressOfAWatchDoesNotExcuseAnUnansweredRequest() throws {
        var harness = ClientHarness()
        _ = try harness.core.get(name: "a", now: harness.now)
        harness.turn()
        let connection = harness.lead()
        harness.run(.milliseconds(500))
        harness.receive(connection, mark(10))
        #expect(harness.core.knownLeader != nil)
        harness.run(.milliseconds(600))
        #expect(harness.core.knownLeader == nil && !harness.dials.isEmpty)
    }

    @Test func clientWithoutWorkOpensNoConnection() {
        var harness = ClientHarness()
        harness.run(.seconds(60))
        #expect(harness.dials.isEmpty && harness.core.deadline == .never)
    }

    @Test func watchContinuesAtAnotherNodeFromItsPosition() throws {
        var harness = ClientHarness()
        let watch = try harness.core.watch(.prefix("jobs/"), now: harness.now)
        harness.turn()
        let first = try serve(&harness, topic: 4)
        #expect(first.behind == nil)
        #expect(harness.watchUpdates.map(\.update) == [.begins(after: .end(of: LogIndex(10)), isResync: false)])
        harness.watchUpdates.removeAll()
        let (ten, twelve) = (EventPosition.end(of: LogIndex(10)), EventPosition(index: LogIndex(12), ordinal: 0))
        harness.receive(
            first.connection,
            try Self.frame([Self.event(11), Self.event(12)], topic: 4, from: ten, through: twelve))
        #expect(reportedEvents(&harness).map(\.position.index.rawValue) == [11, 12])
        harness.core.closed(first.connection, now: harness.now)
        harness.turn()
        let second = try serve(&harness, topic: 7)
        #expect(second.node != first.node && second.behind == twelve)
        // The frame begins before the position of the watch. Only later events are reported.
        let later = EventPosition(index: LogIndex(14), ordinal: 0)
        harness.receive(
            second.connection,
            try Self.frame([Self.event(12), Self.event(14)], topic: 7, from: ten, through: later))
        #expect(reportedEvents(&harness).map(\.position.index.rawValue) == [14])
        // Frames after a gap, and frames of another topic, are ignored.
        let end = EventPosition.end(of: LogIndex(20))
        harness.receive(
            second.connection,
            try Self.frame([Self.event(20)], topic: 7, from: .end(of: LogIndex(19)), through: end))
        harness.receive(second.connection, try Self.frame([Self.event(15)], topic: 8, from: later, through: end))
        #expect(reportedEvents(&harness).isEmpty && harness.core.position(of: watch) == later)
        harness.receive(second.connection, mark(17))
        #expect(harness.core.position(of: watch) == .end(of: LogIndex(17)))
    }

    @Test func watchesMoveAwayFromASilentOrIsolatedNode() throws {
        var harness = ClientHarness()
        _ = try harness.core.watch(.name("jobs/a"), now: harness.now)
        harness.turn()
        let first = try serve(&harness, topic: 1)
        harness.run(.seconds(4))
        let second = try serve(&harness, topic: 1)
        #expect(second.node != first.node)
        harness.receive(second.connection, mark(10, silence: .seconds(60)))
        #expect(harness.core.watchServer == nil)
        harness.turn()
        let third = try serve(&harness, topic: 1)
        #expect(third.node != second.node)
        for _ in 0..<20 {
            harness.run(.seconds(1))
            harness.receive(third.connection, mark(10))
        }
        #expect(harness.core.watchServer == NodeID(third.node))
    }

    @Test(arguments: [nil, 1, 2] as [UInt64?]) func discardedEventsRequireAResync(leader: UInt64?) throws {
        var harness = ClientHarness()
        let old = EventPosition.end(of: LogIndex(2))
        let watches = try ["jobs/a", "jobs/b"].map { try harness.core.watch(.name($0), after: old, now: harness.now) }
        harness.turn()
        var visited: Set<String> = []
        for _ in 0..<3 {
            let address = try #require(harness.dials.last?.address)
            let accepted = harness.accept(address)
            let connection = try #require(accepted)
            harness.welcome(
                connection, node: UInt64((ClientHarness.addresses.firstIndex(of: address) ?? 0) + 1), leader: leader)
            visited.insert(address)
            let sent = harness.takeRequests().filter { $0.operation == .watch }
            #expect(sent.count == 2)
            var bytes: [UInt8] = []
            for request in sent {
                WatchStartedResponse(topic: 0, position: old).encodeFrame(
                    harness.makeHeader(request, .watchStarted), into: &bytes)
                ServerPush.encodeFrame(compacted: request.correlation, floor: .end(of: LogIndex(50)), into: &bytes)
            }
            #expect(harness.watchUpdates.isEmpty)
            harness.receive(connection, bytes)
            harness.turn()
        }
        #expect(visited.count == 3, "each of them was sent")
        // The last node starts the watches with the current events.
        for sent in harness.takeRequests().filter({ $0.operation == .watch }) {
            #expect(try WatchRequest(decoding: sent.body.span.bytes).position == nil)
            var bytes: [UInt8] = []
            WatchStartedResponse(topic: 3, position: .end(of: LogIndex(60)))
                .encodeFrame(harness.makeHeader(sent, .watchStarted), into: &bytes)
            harness.receive(sent.connection, bytes)
        }
        #expect(harness.watchUpdates.map(\.watch) == watches)
        #expect(harness.watchUpdates.allSatisfy { $0.update == .begins(after: .end(of: LogIndex(60)), isResync: true) })
    }

    /// Watches of the same leases share frames, but the node tracks the position of each watch.
    @Test func trap54_watchAheadOfItsNodeNeedsNoResync() throws {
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
        let request = try #require(sent)
        #expect(try WatchRequest(decoding: request.body.span.bytes).position == thirty)
        #expect(harness.watchUpdates.isEmpty)
    }

    @Test func watchMovesToTheLeaderAfterTwoFailures() throws {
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
        #expect(harness.dials.count >= 3 && harness.core.watchServer == nil)
    }

    @Test func receivedWatchBytesAreAcknowledged() throws {
        var harness = ClientHarness()
        _ = try harness.core.watch(.prefix(""), now: harness.now)
        harness.turn()
        let served = try serve(&harness, topic: 1)
        let frame = try Self.frame(
            [Self.event(11)], topic: 1, from: .end(of: LogIndex(10)), through: .end(of: LogIndex(11)))
        harness.receive(served.connection, frame)
        #expect(harness.acknowledgedBytes.isEmpty)
        harness.receive(served.connection, mark(11))
        #expect(harness.acknowledgedBytes == [UInt64(frame.count)])
        harness.receive(served.connection, mark(12))
        #expect(harness.acknowledgedBytes.count == 1)
    }
}
