import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// Many large reads at once.
final class ReadLimitTests: XCTestCase {
    /// A node with more leases than fit on a page. A page has a little more than 512 KiB.
    private func nodeWithManyLeases() throws -> SingleNode {
        var node = try SingleNode(journalBytesMax: 16 << 20)
        for sequence in 1...140 as ClosedRange<UInt64> {
            let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
            let header = RequestHeader(
                request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime)
            let value = [UInt8](repeating: 7, count: Limits.valueBytes)
            let acquire = Acquire(name: "jobs/\(sequence)", holder: "test:1", ttl: .seconds(600), value: value)
            node.receiveFromClient(node.frame(Command(header, .acquire(acquire)), correlation: sequence))
            node.runTurn()
        }
        let responses = try node.takeResponses()
        XCTAssertEqual(responses.count, 140)
        XCTAssertEqual(node.replica.machine.claimCount, 140)
        return node
    }

    /// Requests eight pages at once.
    private func requestPages(of node: inout SingleNode, isStale: Bool) {
        var body: [UInt8] = []
        ListRequest.encode(prefix: "", after: "", limit: 0, stale: isStale, into: &body)
        var frames: [UInt8] = []
        for correlation in 1...8 as ClosedRange<UInt64> {
            let header = ClientRequestHeader(
                correlation: CorrelationID(correlation), timeout: .seconds(5), operation: .list)
            _ = header.encodeFrame(body: body.span.bytes, into: &frames)
        }
        node.receiveFromClient(frames)
    }

    func testReadsBeyondTheTurnLimitAreDeferred() throws {
        var node = try nodeWithManyLeases()
        requestPages(of: &node, isStale: false)
        node.replica.endTurn(now: node.now)
        XCTAssertGreaterThanOrEqual(node.replica.reads.bytesThisTurn, ReplicaLimits.readBytesPerTurn)
        XCTAssertLessThan(node.replica.outgoing.count, ReplicaLimits.readBytesPerTurn + WireLimits.frameBytes)
        XCTAssertGreaterThan(node.replica.pendingReadCount, 0)
        XCTAssertLessThanOrEqual(node.replica.deadline, node.now.monotonic)
        assertContains(node.replica.marks, .readsDeferred)
        XCTAssertEqual(node.replica.violations(), [])
        for _ in 0..<4 { node.runTurn() }
        let responses = try node.takeResponses()
        XCTAssertEqual(responses.map(\.header.correlation.rawValue), [1, 2, 3, 4, 5, 6, 7, 8])
        assertAll(responses) { $0.header.kind == .page }
        XCTAssertEqual(node.replica.pendingReadCount, 0)
    }

    /// Checking a token examines every holder, although the response is short.
    func testReadsAreChargedPerClaim() throws {
        var node = try SingleNode(journalBytesMax: 16 << 20)
        for sequence in 1...200 as ClosedRange<UInt64> {
            let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
            let header = RequestHeader(
                request: request, lowestUnanswered: request.sequence, newestSeen: node.replica.appliedLogTime)
            let acquire = Acquire(name: "service", holder: "test:1", ttl: .seconds(600), capacity: Limits.unlimited)
            node.receiveFromClient(node.frame(Command(header, .acquire(acquire)), correlation: sequence))
            node.runTurn()
        }
        XCTAssertEqual(try node.takeResponses().count, 200)
        XCTAssertEqual(node.replica.machine.claimCount, 200)
        var body: [UInt8] = []
        TokenRequest.encode(name: "service", token: FencingToken(1), into: &body)
        var frames: [UInt8] = []
        for correlation in 1...1_000 as ClosedRange<UInt64> {
            let header = ClientRequestHeader(
                correlation: CorrelationID(correlation), timeout: .seconds(5), operation: .token)
            _ = header.encodeFrame(body: body.span.bytes, into: &frames)
        }
        node.receiveFromClient(frames)
        node.replica.endTurn(now: node.now)
        let maxResponses = ReplicaLimits.readBytesPerTurn / (200 * ReplicaLimits.readBytesPerClaim) + 1
        XCTAssertGreaterThanOrEqual(node.replica.pendingReadCount, 1_000 - maxResponses)
        XCTAssertLessThan(node.replica.pendingReadCount, 1_000)
        for _ in 0..<4 { node.runTurn() }
        XCTAssertEqual(try node.takeResponses().count, 1_000)
    }

    func testStaleReadsBeyondTheTurnLimitAreRefused() throws {
        var node = try nodeWithManyLeases()
        requestPages(of: &node, isStale: true)
        XCTAssertLessThan(node.replica.outgoing.count, ReplicaLimits.localReadBytesPerTurn + WireLimits.frameBytes)
        assertContains(node.replica.marks, .shareUsedUp)
        node.runTurn()
        let responses = try node.takeResponses()
        let refused = responses.filter { $0.header.kind == .refused }
        XCTAssertEqual(responses.count, 8)
        assertContains((1..<8), refused.count)
        for response in refused {
            let refusal = try response.refusal()
            XCTAssertEqual(refusal.code, .overloaded)
            XCTAssertGreaterThan(refusal.retryAfter, .zero)
        }
        requestPages(of: &node, isStale: true)
        node.runTurn()
        XCTAssertEqual(try node.takeResponses().first?.header.kind, .page, "the next turn has room again")
    }

    /// A client with a slow connection reads its responses, and must not be disconnected.
    func testReadsWaitForBackpressureToEnd() throws {
        var node = try nodeWithManyLeases()
        requestPages(of: &node, isStale: false)
        node.runTurn()
        let first = try node.takeResponses().count
        assertContains((1..<8), first)
        node.replica.setBackpressure(on: node.client, true)
        for _ in 0..<4 { node.runTurn() }
        assertEmpty(try node.takeResponses())
        XCTAssertEqual(node.replica.pendingReadCount, 8 - first)
        XCTAssertGreaterThan(node.replica.deadline, node.now.monotonic)
        assertContains(node.replica.marks, .readPaused)
        node.replica.setBackpressure(on: node.client, false)
        for _ in 0..<4 { node.runTurn() }
        XCTAssertEqual(try node.takeResponses().count, 8 - first)
        XCTAssertEqual(node.replica.pendingReadCount, 0)
    }

    func testAssignmentIsRefusedUnderBackpressure() {
        forEachCase([false, true]) { hasBackpressure in
            var node = try nodeWithManyLeases()
            var body: [UInt8] = []
            AssignmentRequest(group: "orders").encode(into: &body)
            node.replica.setBackpressure(on: node.client, hasBackpressure)
            XCTAssertEqual(try node.request(.assignment, body)?.header.kind, (hasBackpressure ? .refused : .assignment))
        }
    }

    func testSlowReaderIsDisconnected() throws {
        var node = try nodeWithManyLeases()
        node.replica.setBackpressure(on: node.client, true)
        requestPages(of: &node, isStale: false)
        node.runTurn()
        XCTAssertEqual(node.replica.pendingReadCount, 8)
        XCTAssertEqual(node.replica.clientConnectionCount, 1)
        for _ in 0..<35 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.replica.pendingReadCount, 0)
        XCTAssertEqual(node.replica.clientConnectionCount, 0)
    }

    func testClosedConnectionGetsNoResponse() throws {
        var node = try nodeWithManyLeases()
        requestPages(of: &node, isStale: false)
        XCTAssertEqual(node.replica.pendingReadCount, 8)
        node.replica.closed(node.client, now: node.now)
        node.replica.endTurn(now: node.now)
        XCTAssertEqual(node.replica.pendingReadCount, 0)
        XCTAssertEqual(node.replica.reads.bytesThisTurn, 0)
    }

    /// All responses of a turn may be for one connection, on top of earlier ones that it has not sent yet.
    func testTurnLimitFitsIntoAConnectionsOutput() {
        let limits = ConnectionLimits()
        // A page ends with the view that exceeds its size, and a view with the holder that exceeds its own.
        let response = (512 << 10) + Limits.viewBytes + 2 * Limits.valueBytes
        let (linearizable, stale) = (ReplicaLimits.readBytesPerTurn, ReplicaLimits.localReadBytesPerTurn * 3 / 4)
        XCTAssertLessThan(linearizable + stale + 2 * response + limits.outputHighWatermark, limits.maxOutputBytes)
    }
}
