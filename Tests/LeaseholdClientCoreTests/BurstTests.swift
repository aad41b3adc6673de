import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Many requests at once, after a start and after a failover.
final class BurstTests: XCTestCase {
    private func ask(_ count: Int, valueBytes: Int, _ harness: inout ClientHarness) throws {
        for number in 0..<count {
            let value = [UInt8](repeating: 7, count: valueBytes)
            _ = try harness.core.acquire(
                Acquire(name: "jobs/\(number)", holder: "h", ttl: .seconds(15), value: value), isManaged: true,
                timeout: nil,
                now: harness.now)
        }
    }

    /// The driver closes a connection with too much queued output. So one turn must not send everything.
    func testSendsAreSpreadOverSeveralTurns() throws {
        var harness = ClientHarness()
        try ask(600, valueBytes: 4_096, &harness)
        _ = harness.lead()
        let first = harness.requests.count
        XCTAssertLessThanOrEqual(first * 4_096, ClientLimits.sentBytesPerTurn)
        XCTAssertGreaterThan(first, 200)
        harness.run(.milliseconds(1))
        XCTAssertGreaterThan(harness.requests.count, first)
        XCTAssertLessThan(harness.requests.count, 600)
        harness.run(.milliseconds(9))
        XCTAssertEqual(harness.requests.count, 600)
    }

    func testFirstRetryAfterALeaderChangeIsFree() throws {
        try skipUnlessLongTestsRun()
        var harness = ClientHarness()
        try ask(500, valueBytes: 0, &harness)
        let connection = harness.lead()
        var bytes: [UInt8] = []
        for request in harness.takeRequests() {
            FrameWriter.finish(at: harness.makeHeader(request, .unknown).begin(in: &bytes), in: &bytes)
        }
        harness.receive(connection, bytes)
        harness.run(.milliseconds(500))
        XCTAssertEqual(harness.takeRequests().count, 500)
    }

    func testTrap57_firstRetryAfterADisconnectionIsFree() throws {
        var harness = ClientHarness()
        try ask(500, valueBytes: 0, &harness)
        let connection = harness.lead()
        XCTAssertEqual(harness.takeRequests().count, 500)
        harness.core.closed(connection, now: harness.now)
        harness.run(.milliseconds(50))
        let other = harness.lead()
        harness.run(.milliseconds(500))
        XCTAssertEqual(harness.takeRequests().count, 500, "though the budget holds a hundred retries")
        // The second retry uses the budget.
        harness.core.closed(other, now: harness.now)
        harness.run(.milliseconds(50))
        _ = harness.lead()
        harness.run(.milliseconds(500))
        assertContains((100...110), harness.takeRequests().count)
    }
}
