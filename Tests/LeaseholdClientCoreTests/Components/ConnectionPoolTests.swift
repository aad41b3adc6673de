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
    private func connect(_ index: Int, in pool: inout ConnectionPool) {
        pool.dial(index, &context)
        let connection = ConnectionID(UInt64(index) + 1)
        pool.beginHandshake(index, over: connection, cluster: .uninitialized, &context)
        let welcome = ServerHello(
            cluster: ClusterID(high: 1, low: 1), node: NodeID(UInt64(index) + 1),
            logTime: .zero, leader: hint(nil, 0))
        pool.open(index, connection, welcome, now: context.now)
        pool.recordContact(with: index, now: context.now)
        XCTAssertNil(pool.brokenInvariant)
    }

    private func hint(_ node: UInt64?, _ term: UInt64) -> LeaderHint {
        LeaderHint(node: node.map { NodeID($0) }, clientAddress: node.map { "n\($0):\($0)" } ?? "", term: Term(term))
    }

    func testReportWithTheHigherTermWins() {
        var pool = pool()
        for index in 0..<3 { connect(index, in: &pool) }
        let first = pool.handleReport(hint(2, 5), from: 0, isPinned: { _ in false }, &context)
        XCTAssertEqual(first, .leaderChanged)
        XCTAssertEqual(pool.leader, 1)
        // The old leader does not know yet that its term has ended.
        let late = pool.handleReport(hint(3, 4), from: 2, isPinned: { _ in false }, &context)
        XCTAssertEqual(late, .unchanged)
        XCTAssertEqual(pool.leader, 1)
        let unknown = pool.handleReport(hint(nil, 5), from: 1, isPinned: { _ in false }, &context)
        XCTAssertEqual(unknown, .leaderUnknown)
        XCTAssertNil(pool.leader)
        XCTAssertNil(pool.brokenInvariant)
    }

    func testExpiredBreakerOfAnotherEndpointCausesNoTurn() {
        var pool = pool()
        for index in 0..<2 { connect(index, in: &pool) }
        pool.demand.demandNow(context.now)
        _ = pool.handleReport(hint(1, 5), from: 0, isPinned: { _ in false }, &context)
        for _ in 0..<CircuitBreaker.threshold { pool.recordFailure(of: 1, at: context.now, &context) }
        XCTAssertLessThan(pool.nextDeadline(hasReadyRequests: true, now: context.now), context.now + .seconds(1))
        XCTAssertEqual(pool.nextDeadline(hasReadyRequests: true, now: context.now + .seconds(10)), .never)
    }

    func testAdjacentBytesBecomeOneSend() {
        var pool = pool()
        connect(0, in: &pool)
        context.clearOutput()
        pool.finishSends()
        for byte in UInt8(1)...3 {
            let start = context.outgoing.count
            context.outgoing.append(byte)
            pool.queueSend(from: start, to: 0, &context)
        }
        guard context.effects.count == 1, case .send(_, 0..<3) = context.effects[0] else {
            XCTFail("\(context.effects)")
            return
        }
        // The driver has processed the effect. Later bytes need another one.
        pool.finishSends()
        context.outgoing.append(4)
        pool.queueSend(from: 3, to: 0, &context)
        XCTAssertEqual(context.effects.count, 2)
    }

    func testFullPoolReplacesOnlyUnusedDiscoveredEndpoints() {
        var pool = pool(["n1:1", "n2:1"])
        for number in 3...ClientLimits.endpoints {
            XCTAssertEqual(pool.endpoint(at: "n\(number):1", isPinned: { _ in false }), number - 1)
        }
        let replaced = pool.endpoint(at: "new:1", isPinned: { $0 == 2 })
        XCTAssertEqual(replaced, 3)
        XCTAssertEqual(pool.endpoints[3].address, "new:1")
        let none = pool.endpoint(at: "newer:1", isPinned: { _ in true })
        XCTAssertNil(none)
        XCTAssertEqual(pool.endpoints.count, ClientLimits.endpoints)
    }

    func testDialIsPostponedAfterADisconnection() {
        var pool = pool(["n1:1"])
        connect(0, in: &pool)
        pool.markDisconnected(0, at: context.now, shortestTTL: nil, &context)
        XCTAssertTrue(pool.endpoints[0].isIdle)
        XCTAssertGreaterThanOrEqual(pool.endpoints[0].nextDialAt, context.now)
        XCTAssertNil(pool.leader)
        XCTAssertNil(pool.brokenInvariant)
    }
}
