import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

/// Many requests at once, after a start and after a failover.
struct BurstTests {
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
    @Test func sendsAreSpreadOverSeveralTurns() throws {
        var harness = ClientHarness()
        try ask(600, valueBytes: 4_096, &harness)
        _ = harness.lead()
        let first = harness.requests.count
        #expect(first * 4_096 <= ClientLimits.sentBytesPerTurn && first > 200)
        harness.run(.milliseconds(1))
        #expect(harness.requests.count > first && harness.requests.count < 600)
        harness.run(.milliseconds(9))
        #expect(harness.requests.count == 600)
    }

    @Test func firstRetryAfterALeaderChangeIsFree() throws {
        var harness = ClientHarness()
        try ask(500, valueBytes: 0, &harness)
        let connection = harness.lead()
        var bytes: [UInt8] = []
        for request in harness.takeRequests() {
            FrameWriter.finish(at: harness.makeHeader(request, .unknown).begin(in: &bytes), in: &bytes)
        }
        harness.receive(connection, bytes)
        harness.run(.milliseconds(500))
        #expect(harness.takeRequests().count == 500)
    }

    @Test func trap57_firstRetryAfterADisconnectionIsFree() throws {
        var harness = ClientHarness()
        try ask(500, valueBytes: 0, &harness)
        let connection = harness.lead()
        #expect(harness.takeRequests().count == 500)
        harness.core.closed(connection, now: harness.now)
        harness.run(.milliseconds(50))
        let other = harness.lead()
        harness.run(.milliseconds(500))
        #expect(harness.takeRequests().count == 500, "though the budget holds a hundred retries")
        // The second retry uses the budget.
        harness.core.closed(other, now: harness.now)
        harness.run(.milliseconds(50))
        _ = harness.lead()
        harness.run(.milliseconds(500))
        #expect((100...110).contains(harness.takeRequests().count))
    }
}
