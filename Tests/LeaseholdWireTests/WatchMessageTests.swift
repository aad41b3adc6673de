import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import TestSupport
import XCTest

final class WatchMessageTests: XCTestCase {
    /// The events of a few commands.
    private static func events() throws -> [(event: WatchedEvent, bytes: [UInt8])] {
        var machine = StateMachine()
        var output = ApplyOutput()
        var events: [(WatchedEvent, [UInt8])] = []
        func makeHeader(_ sequence: UInt64) -> RequestHeader {
            let request = RequestID(instance: ClientInstance(7), sequence: RequestSequence(sequence))
            return RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: .zero)
        }
        let acquire = Acquire(name: "jobs/a", holder: "host:1", ttl: .seconds(2), value: [1, 2, 0xFF])
        let claim = ClaimReference(id: ClaimID(1), name: "jobs/a")
        let commands: [Command] = [
            Command(makeHeader(1), .acquire(acquire)), Command(makeHeader(2), .update(Update(claim: claim, value: []))),
            Command(makeHeader(3), .release(claim)),
        ]
        for (number, command) in commands.enumerated() {
            var payload: [UInt8] = []
            command.encode(into: &payload)
            let stamp = EntryStamp(
                index: LogIndex(UInt64(number + 1)), logTime: LogTime(UInt64(number)), wallTime: WallTime(77))
            try machine.apply(payload.span.bytes, at: stamp, into: &output)
            for (ordinal, event) in output.events.enumerated() {
                var bytes: [UInt8] = []
                let position = EventPosition(index: stamp.index, ordinal: UInt32(ordinal))
                WatchedEvent.encode(event, of: output, at: position, wallTime: stamp.wallTime, into: &bytes)
                events.append((try WatchedEvent(decoding: bytes.span.bytes), bytes))
            }
        }
        return events
    }

    private func pushes() throws -> [[UInt8]] {
        var frame: [UInt8] = []
        let from = EventPosition.end(of: LogIndex(0))
        let start = WatchedEvents.beginFrame(topic: 9, after: from, in: &frame)
        for event in try Self.events() { frame += event.bytes }
        WatchedEvents.finishFrame(at: start, through: .end(of: LogIndex(3)), in: &frame)
        var frames = [frame]
        for make in [
            {
                WatchProgress(through: .end(of: LogIndex(4)), applied: LogIndex(5), staleness: .seconds(1))
                    .encodeFrame(into: &$0)
            },
            { ServerPush.encodeFrame(compacted: CorrelationID(6), floor: .end(of: LogIndex(7)), into: &$0) },
            {
                ServerPush.encodeFrame(
                    granted: GrantNotice(claim: ClaimID(8), token: FencingToken(9), ttl: .seconds(1)), into: &$0)
            },
        ] as [(inout [UInt8]) -> Void] {
            var frame: [UInt8] = []
            make(&frame)
            frames.append(frame)
        }
        return try frames.map { try body(of: $0, .push) }
    }

    func testEventsRoundTripInOrder() throws {
        let events = try Self.events().map(\.event)
        XCTAssertEqual(events.map(\.kind), [.granted, .updated, .ended(.released)])
        XCTAssertEqual(events.map(\.value), [[1, 2, 0xFF], [], []])
        assertAll(events) { $0.name == "jobs/a" && $0.holder == "host:1" && $0.wallTime == WallTime(77) }
        assertAll(events) { $0.claim == ClaimID(1) && $0.token == FencingToken(1) && $0.note == nil }
        XCTAssertEqual(events.map(\.position.index.rawValue), [1, 2, 3])
    }

    func testFrameReturnsTheEventsAfterAPosition() throws {
        let frame = try pushes()[0]
        guard case .events(let events) = try ServerPush(decoding: frame.span.bytes) else {
            XCTFail("the frame has no events")
            return
        }
        let (topic, from, through) = (events.topic, events.from, events.through)
        XCTAssertEqual(topic, 9)
        XCTAssertEqual(from, .end(of: .zero))
        XCTAssertEqual(through, .end(of: LogIndex(3)))
        var found: [WatchedEvent] = []
        try events.forEach(after: EventPosition(index: LogIndex(1), ordinal: 0)) { found.append($0) }
        let expected = try Self.events().map(\.event).suffix(2)
        XCTAssertEqual(found, Array(expected))
    }

    func testPushesRoundTrip() throws {
        for frame in try pushes().dropFirst() {
            switch try ServerPush(decoding: frame.span.bytes) {
            case .events: XCTFail("a push is taken for another")
            case .progress(let mark):
                let expected = WatchProgress(
                    through: .end(of: LogIndex(4)), applied: LogIndex(5), staleness: .seconds(1))
                XCTAssertEqual(mark, expected)
            case .compacted(let watch, let floor):
                XCTAssertEqual(watch, CorrelationID(6))
                XCTAssertEqual(floor, .end(of: LogIndex(7)))
            case .warning: XCTFail("no warning was sent")
            case .granted(let notice):
                XCTAssertEqual(notice.token, FencingToken(9))
                XCTAssertEqual(notice.claim, ClaimID(8))
            }
        }
        let later: [UInt8] = [99, 0, 0]
        assertThrows(ByteDecodingError.unsupported) { _ = try ServerPush(decoding: later.span.bytes) }
    }

    func testRequestsRoundTrip() throws {
        let position = EventPosition(index: LogIndex(5), ordinal: 3)
        var asked: [UInt8] = []
        WatchRequest.encode(.prefix("jobs/"), after: position, into: &asked)
        let request = try WatchRequest(decoding: asked.span.bytes)
        let (isPrefix, text, behind) = (request.isPrefix, request.text.withUnsafeBytes { Array($0) }, request.position)
        XCTAssertTrue(isPrefix)
        XCTAssertEqual(text, Array("jobs/".utf8))
        XCTAssertEqual(behind, position)
        var askedFromNow: [UInt8] = []
        WatchRequest.encode(.name("a"), after: nil, into: &askedFromNow)
        let fromNow = try WatchRequest(decoding: askedFromNow.span.bytes)
        let (isAlsoPrefix, start) = (fromNow.isPrefix, fromNow.position)
        XCTAssertFalse(isAlsoPrefix)
        XCTAssertNil(start)
        var ended: [UInt8] = []
        CancelWatchRequest(watch: CorrelationID(4)).encode(into: &ended)
        let end = try CancelWatchRequest(decoding: ended.span.bytes)
        XCTAssertEqual(end.watch, CorrelationID(4))
        var answered: [UInt8] = []
        WatchStartedResponse(topic: 3, position: position).encodeFrame(ClientMessageTests.header, into: &answered)
        let frame = try body(of: answered, .response)
        let view = try ClientResponseView(decoding: frame.span.bytes)
        let kind = view.header.kind
        let answer = try WatchStartedResponse(decoding: view.body)
        XCTAssertEqual(kind, .watchStarted)
        XCTAssertEqual(answer, WatchStartedResponse(topic: 3, position: position))
    }

    func testPositionRoundTripsAsText() {
        for position in [EventPosition(index: LogIndex(12), ordinal: 3), .end(of: LogIndex(7)), .zero] {
            XCTAssertEqual(EventPosition(position.description), position)
        }
        XCTAssertEqual(EventPosition.end(of: LogIndex(7)).description, "7")
        for text in ["", ".", "1.", "1.2.3", "-1", "1.x", "x", "1.4294967296"] { XCTAssertNil(EventPosition(text)) }
        let order = [EventPosition.zero, EventPosition(index: LogIndex(1), ordinal: 2), .end(of: LogIndex(1))]
        XCTAssertEqual(order, order.shuffled().sorted())
    }

    func testDamagedMessagesNeverTrap() throws {
        var tally = Mutation.run(seed: 61, corpus: try pushes()) { bytes in
            if case .events(let events) = try ServerPush(decoding: bytes) { try events.forEach(after: .zero) { _ in } }
        }
        XCTAssertGreaterThan(tally.accepted, 0)
        XCTAssertGreaterThan(tally.refused, 0)
        tally = Mutation.run(seed: 62, corpus: try Self.events().map(\.bytes)) { _ = try WatchedEvent(decoding: $0) }
        XCTAssertGreaterThan(tally.accepted, 0)
        XCTAssertGreaterThan(tally.refused, 0)
        var requests: [[UInt8]] = [[], []]
        WatchRequest.encode(.prefix("jobs/"), after: .zero, into: &requests[0])
        WatchRequest.encode(.name("jobs/a"), after: nil, into: &requests[1])
        tally = Mutation.run(seed: 63, corpus: requests) { _ = try WatchRequest(decoding: $0) }
        XCTAssertGreaterThan(tally.accepted, 0)
        XCTAssertGreaterThan(tally.refused, 0)
        XCTAssertTrue(Mutation.everyTruncationIsRefused(requests) { _ = try WatchRequest(decoding: $0) })
        let events = try Self.events().map(\.bytes)
        XCTAssertTrue(Mutation.everyTruncationIsRefused(events) { _ = try WatchedEvent(decoding: $0) })
    }
}
