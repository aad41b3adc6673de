import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import XCTest

@testable import LeaseholdReplica

/// Watches with simulated clients, which check every frame against a complete history.
struct WatchTestBench {
    /// A client's view of its watch.
    struct Client {
        var connection: ConnectionID
        var correlation: CorrelationID
        var scope: WatchScope
        var topic: UInt64
        var position: EventPosition
    }

    var watches: Watches
    var machine = StateMachine()
    var output = ApplyOutput()
    var time: UInt64 = 1_000_000_000
    var sequence: UInt64 = 0
    var clients: [Client] = []
    /// The received bytes of each connection, by slot, and whether its client reads.
    var arrived: [Int: UInt64] = [:]
    var isReading: [Int: Bool] = [:]
    var correlations: UInt64 = 0
    /// The complete history.
    var allEvents: [WatchedEvent] = []
    var frames = 0
    var receivedEvents = 0
    var endedWatches = 0
    var claims: [ClaimReference] = []

    var now: MonotonicTime { MonotonicTime(time) }

    init(bytes: Int, window: Int, scansPerTurn: Int = ReplicaLimits.watchScansPerTurn) {
        watches = Watches(
            log: EventLog(bytes: bytes),
            watchers: Watchers(
                window: window, frameInterval: .microseconds(200), hashSeed: 5, scansPerTurn: scansPerTurn))
    }

    /// Applies an acquire of a name, or a release of the oldest lease.
    mutating func applyRandomCommand(_ name: String? = nil) throws {
        sequence += 1
        let request = RequestID(instance: ClientInstance(3), sequence: RequestSequence(sequence))
        let header = RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: machine.logTime)
        let command: Command
        if let name {
            command = Command(header, .acquire(Acquire(name: name, holder: "h", ttl: .seconds(60))))
            claims.append(ClaimReference(id: ClaimID(sequence), name: name))
        } else {
            guard !claims.isEmpty else { return sequence -= 1 }
            command = Command(header, .release(claims.removeFirst()))
        }
        var payload: [UInt8] = []
        command.encode(into: &payload)
        let stamp = EntryStamp(index: LogIndex(sequence), logTime: LogTime(sequence), wallTime: .zero)
        try machine.apply(payload.span.bytes, at: stamp, into: &output)
        for ordinal in output.events.indices {
            var bytes: [UInt8] = []
            let position = EventPosition(index: stamp.index, ordinal: UInt32(ordinal))
            WatchedEvent.encode(output.events[ordinal], of: output, at: position, wallTime: .zero, into: &bytes)
            allEvents.append(try WatchedEvent(decoding: bytes.span.bytes))
        }
        watches.record(output, at: stamp)
    }

    /// Starts a watch.
    mutating func watch(_ scope: WatchScope, over slot: Int, after position: EventPosition? = nil) throws {
        correlations += 1
        let requester = Requester(
            connection: ConnectionID(slot: slot, generation: 1), correlation: CorrelationID(correlations))
        var body: [UInt8] = []
        WatchRequest.encode(scope, after: position, into: &body)
        let request = try WatchRequest(decoding: body.span.bytes)
        guard
            case .started(let topic, let position, _) = watches.start(
                request, for: requester, applied: machine.appliedIndex, now: now)
        else { return }
        clients.append(
            Client(
                connection: requester.connection, correlation: requester.correlation, scope: scope, topic: topic,
                position: position))
    }

    /// Ends a watch.
    mutating func cancel(_ index: Int) {
        let client = clients.remove(at: index)
        watches.cancel(client.correlation, of: client.connection)
    }

    /// Runs a turn of the node. Its frames arrive, and clients that read acknowledge them.
    mutating func turn(_ milliseconds: UInt64 = 1) throws {
        time += milliseconds * 1_000_000
        var output = TurnOutput()
        watches.deliver(applied: machine.appliedIndex, staleness: .zero, now: now, into: &output)
        XCTAssertEqual(watches.violations(), [])
        for effect in output.effects {
            guard case .send(let connection, let range) = effect else { continue }
            frames += 1
            try deliver(Array(output.bytes[range]), over: connection)
        }
        for (slot, bytes) in arrived where isReading[slot] ?? true {
            watches.acknowledge(bytes, by: ConnectionID(slot: slot, generation: 1))
        }
    }

    private mutating func deliver(_ frame: [UInt8], over connection: ConnectionID) throws {
        guard case .frame(_, let range, frame.count) = FrameParser.next(in: frame.span.bytes) else {
            XCTFail("the node sent an invalid frame")
            return
        }
        let body = Array(frame[range])
        switch try ServerPush(decoding: body.span.bytes) {
        case .granted, .warning: XCTFail("no claim was waiting")
        case .compacted(let correlation, let floor):
            endedWatches += 1
            arrived[connection.slot, default: 0] += UInt64(frame.count)
            let index = try XCTUnwrap(clients.firstIndex { $0.correlation == correlation })
            let client = clients.remove(at: index)
            XCTAssertLessThan(
                client.position, floor, "a watch ended at \(client.position), although events after \(floor) are kept")
        case .progress(let progress):
            for index in clients.indices where clients[index].connection == connection {
                move(index, to: progress.through, with: [])
            }
        case .events(let events):
            arrived[connection.slot, default: 0] += UInt64(frame.count)
            for index in clients.indices where clients[index].connection == connection {
                let position = clients[index].position
                guard clients[index].topic == events.topic, events.from <= position, position < events.through else {
                    continue
                }
                var found: [WatchedEvent] = []
                try events.forEach(after: position) { found.append($0) }
                receivedEvents += found.count
                move(index, to: events.through, with: found)
            }
        }
    }

    /// Moves a client to a position, and checks that it has received all events before it.
    private mutating func move(_ index: Int, to position: EventPosition, with found: [WatchedEvent]) {
        let client = clients[index]
        guard position > client.position else { return }
        let expected = allEvents.suffix(2_000).filter {
            $0.position > client.position && $0.position <= position && client.scope.covers($0.name)
        }
        if found != expected {
            XCTFail(
                "\(client.scope) at \(client.position) received \(found.count) events up to \(position) of \(expected.count)"
            )
        }
        clients[index].position = position
    }
}

extension WatchScope {
    func covers(_ name: String) -> Bool {
        switch self {
        case .name(let text): name == text
        case .prefix(let text): name.hasPrefix(text)
        case .record, .records: false
        }
    }
}
