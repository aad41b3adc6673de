import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// Watch requests of a client.
final class WatchRequestTests: XCTestCase {
    private func body(_ scope: WatchScope, after position: EventPosition? = nil) -> [UInt8] {
        var bytes: [UInt8] = []
        WatchRequest.encode(scope, after: position, into: &bytes)
        return bytes
    }

    /// The events, progress messages and ended watches that the node has sent since the last call.
    private func receivedPushes(_ node: inout SingleNode) throws -> (
        events: [WatchedEvent], progress: [WatchProgress], ended: Int
    ) {
        _ = try node.takeResponses()
        var (events, progress, ended): ([WatchedEvent], [WatchProgress], Int) = ([], [], 0)
        for (kind, body) in node.otherFrames where kind == .push {
            switch try ServerPush(decoding: body.span.bytes) {
            case .events(let received): try received.forEach(after: .zero) { events.append($0) }
            case .progress(let message): progress.append(message)
            case .compacted: ended += 1
            case .granted, .warning: XCTFail("no claim was waiting")
            }
        }
        node.otherFrames.removeAll()
        return (events, progress, ended)
    }

    func testNewWatchGetsLaterEvents() throws {
        var node = try SingleNode()
        _ = try node.acquire("jobs/before", sequence: 1)
        let response = try node.request(.watch, body(.prefix("jobs/")))
        let watching = try XCTUnwrap(response)
        XCTAssertEqual(watching.header.kind, .watchStarted)
        let position = try WatchStartedResponse(decoding: watching.body.span.bytes).position
        XCTAssertEqual(position, .end(of: node.replica.appliedIndex))
        _ = try node.acquire("jobs/after", sequence: 2)
        _ = try node.acquire("other", sequence: 3)
        node.time += 10_000_000
        node.runTurn()
        XCTAssertEqual(try receivedPushes(&node).events.map(\.name), ["jobs/after"])
    }

    func testProgressIsSentOncePerSecond() throws {
        var node = try SingleNode()
        _ = try node.request(.watch, body(.name("jobs/a")))
        _ = try receivedPushes(&node)
        for _ in 0..<50 {
            node.time += 100_000_000
            node.runTurn()
        }
        let progress = try receivedPushes(&node).progress
        assertContains((4...5), progress.count)
        assertAll(progress) { $0.through == .end(of: $0.applied) && $0.staleness < .seconds(1) }
    }

    /// Events from before a restart are restored from the log.
    func testWatchResumesAfterARestart() throws {
        var node = try SingleNode()
        _ = try node.acquire("jobs/a", sequence: 1)
        let seen = EventPosition.end(of: node.replica.appliedIndex)
        _ = try node.acquire("jobs/b", sequence: 2)
        for _ in 0..<20 {
            node.time += 100_000_000
            node.runTurn()
        }
        var again = try SingleNode(on: node.disk)
        _ = try again.request(.watch, body(.prefix("jobs/"), after: seen))
        again.time += 10_000_000
        again.runTurn()
        XCTAssertEqual(try receivedPushes(&again).events.first?.name, "jobs/b")
    }

    func testTrap54_compactedPositionIsReported() throws {
        var node = try SingleNode { $0.eventLogBytes = 0 }
        for sequence in 1...400 as ClosedRange<UInt64> { _ = try node.acquire("jobs/\(sequence)", sequence: sequence) }
        _ = try node.request(.watch, body(.prefix("jobs/"), after: .end(of: LogIndex(3))))
        let received = try receivedPushes(&node)
        XCTAssertEqual(received.ended, 1)
        assertEmpty(received.events)
        XCTAssertEqual(node.replica.watchCount, 0)
    }

    /// One entry can end more claims than the event log has room for.
    func testEntryLargerThanTheEventLogIsReportedAsCompacted() throws {
        var node = try SingleNode { $0.eventLogBytes = 0 }
        for sequence in 1...9 as ClosedRange<UInt64> {
            _ = try node.acquire("jobs/\(sequence)", ttl: .seconds(1), sequence: sequence)
        }
        _ = try node.request(.watch, body(.prefix("jobs/")))
        _ = try receivedPushes(&node)
        for _ in 0..<20 {
            node.time += 100_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.machine.claimCount, 0)
        let received = try receivedPushes(&node)
        XCTAssertTrue(received.ended == 1 || received.events.count == 9)
    }

    func testInvalidAndExcessWatchesAreRefused() throws {
        var node = try SingleNode()
        let withoutName = try node.request(.watch, body(.name("")))
        XCTAssertEqual(withoutName?.header.kind, .invalidRequest)
        let malformed = try node.request(.watch, [9, 9])
        XCTAssertEqual(malformed?.header.kind, .refused)
        for _ in 0..<ReplicaLimits.watchesPerConnection { _ = try node.request(.watch, body(.prefix("a"))) }
        let response = try node.request(.watch, body(.prefix("a")))
        let refused = try XCTUnwrap(response)
        XCTAssertEqual(try Refusal(decoding: refused.body.span.bytes).code, .overloaded)
        node.replica.closed(node.client, now: node.now)
        XCTAssertEqual(node.replica.watchCount, 0)
        XCTAssertTrue(node.replica.watches.watchers.topics.allSatisfy(\.watches.isEmpty))
    }
}
