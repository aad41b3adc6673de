import LeaseholdBase
import LeaseholdWire
import XCTest

@testable import LeaseholdClientCore

final class ConnectionPoolTests: XCTestCase {
    private var context = ClientContext(seed: 1, now: MonotonicTime(1_000_000_000))

    private func pool(_ endpoints: [String] = ["n1:1", "n2:2", "n3:3"]) -> ConnectionPool {
        ConnectionPool(ClientConfiguration(endpoints: endpoints), instance: ClientInstance(1), &context.random)
    }

    /// Connects an endpoint to the node with the next number.
    private func connect(_ position: Int, in pool: inout ConnectionPool) {
        let index = EndpointIndex(position)
        pool.dial(index, &context)
        let connection = ConnectionID(UInt64(position) + 1)
        pool.beginHandshake(index, over: connection, cluster: .uninitialized, &context)
        let welcome = ServerHello(
            cluster: ClusterID(high: 1, low: 1), node: NodeID(UInt64(position) + 1),
            logTime: .zero, leader: hint(nil, 0))
        pool.open(index, connection, welcome, now: context.now)
        pool.recordFrame(from: index, now: context.now)
        XCTAssertNil(pool.brokenInvariant)
    }

    private func hint(_ node: UInt64?, _ term: UInt64) -> LeaderHint {
        LeaderHint(node: node.map { NodeID($0) }, clientAddress: node.map { "n\($0):\($0)" } ?? "", term: Term(term))
    }

    func testReportWithTheHigherTermWins() {
        var pool = pool()
        for index in 0..<3 { connect(index, in: &pool) }
        let first = pool.handleReport(hint(2, 5), from: EndpointIndex(0), isPinned: { _ in false }, &context)
        XCTAssertEqual(first, .leaderChanged)
        XCTAssertEqual(pool.leader, EndpointIndex(1))
        // The old leader does not know yet that its term has ended.
        let late = pool.handleReport(hint(3, 4), from: EndpointIndex(2), isPinned: { _ in false }, &context)
        XCTAssertEqual(late, .unchanged)
        XCTAssertEqual(pool.leader, EndpointIndex(1))
        let unknown = pool.handleReport(hint(nil, 5), from: EndpointIndex(1), isPinned: { _ in false }, &context)
        XCTAssertEqual(unknown, .leaderUnknown)
        XCTAssertNil(pool.leader)
        XCTAssertNil(pool.brokenInvariant)
    }

    func testExpiredBreakerOfAnotherEndpointCausesNoTurn() {
        var pool = pool()
        for index in 0..<2 { connect(index, in: &pool) }
        pool.demand.demandNow(context.now)
        _ = pool.handleReport(hint(1, 5), from: EndpointIndex(0), isPinned: { _ in false }, &context)
        for _ in 0..<CircuitBreaker.threshold {
            pool.recordLostRequest(at: EndpointIndex(1), time: context.now, &context.random)
        }
        let needs = ConnectionPool.Needs(hasReadyRequests: true)
        XCTAssertLessThan(pool.nextDeadline(for: needs, now: context.now), context.now + .seconds(1))
        XCTAssertEqual(pool.nextDeadline(for: needs, now: context.now + .seconds(10)), .never)
    }

    func testAdjacentBytesBecomeOneSend() {
        var pool = pool()
        connect(0, in: &pool)
        context.clearOutput()
        pool.finishSends()
        for byte in UInt8(1)...3 {
            let start = context.outgoing.count
            context.outgoing.append(byte)
            pool.queueSend(from: start, to: EndpointIndex(0), &context)
        }
        guard context.effects.count == 1, case .send(_, 0..<3) = context.effects[0] else {
            XCTFail("\(context.effects)")
            return
        }
        // The driver has processed the effect. Later bytes need another one.
        pool.finishSends()
        context.outgoing.append(4)
        pool.queueSend(from: 3, to: EndpointIndex(0), &context)
        XCTAssertEqual(context.effects.count, 2)
    }

    func testFullPoolReplacesOnlyUnusedDiscoveredEndpoints() {
        var pool = pool(["n1:1", "n2:1"])
        for number in 3...ClientLimits.endpoints {
            XCTAssertEqual(
                pool.findOrAddEndpoint(at: "n\(number):1", isPinned: { _ in false }), EndpointIndex(number - 1))
        }
        let replaced = pool.findOrAddEndpoint(at: "new:1", isPinned: { $0 == EndpointIndex(2) })
        XCTAssertEqual(replaced, EndpointIndex(3))
        XCTAssertEqual(pool.endpoints[3].address, "new:1")
        let none = pool.findOrAddEndpoint(at: "newer:1", isPinned: { _ in true })
        XCTAssertNil(none)
        XCTAssertEqual(pool.endpoints.count, ClientLimits.endpoints)
    }

    func testDialIsPostponedAfterADisconnection() {
        var pool = pool(["n1:1"])
        connect(0, in: &pool)
        pool.recordEnd(of: EndpointIndex(0), at: context.now, shortestTTL: nil, &context)
        XCTAssertTrue(pool.endpoints[0].isIdle)
        XCTAssertGreaterThanOrEqual(pool.endpoints[0].nextDialAt, context.now)
        XCTAssertNil(pool.leader)
        XCTAssertNil(pool.brokenInvariant)
    }
}
