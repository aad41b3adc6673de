import LeaseholdBase
import LeaseholdWire
import Raft
import XCTest

@testable import LeaseholdReplica

final class PeerLinkTests: XCTestCase {
    private let connection = ConnectionID(slot: 1, generation: 1)

    private func openLink() -> PeerLink {
        var link = PeerLink(
            id: NodeID(2), address: "127.0.0.1:1", incarnation: Incarnation(3), driftPartsPerMillion: 10_000)
        link.completeHandshake(on: connection, now: MonotonicTime(0))
        return link
    }

    func testUnresponsiveLinkIsClosed() {
        var link = openLink()
        XCTAssertEqual(link.deadline, MonotonicTime(0))
        guard case .probe(connection) = link.nextAction(now: link.deadline) else {
            XCTFail("a used link was not probed")
            return
        }
        link.recordProbe(CorrelationID(1), now: link.deadline)
        let late = link.deadline
        guard case .wait = link.nextAction(now: late - Nanoseconds(1)), case .redial = link.nextAction(now: late) else {
            XCTFail("another connection must be dialed exactly when the response is late")
            return
        }
        link.beginReplacement(now: late)
        let end = link.pendingProbe.map { $0.at + .seconds(1) } ?? .never
        guard case .wait = link.nextAction(now: end - Nanoseconds(1)) else {
            XCTFail("the connection was closed too early")
            return
        }
        guard case .close(connection) = link.nextAction(now: end) else {
            XCTFail("an unresponsive connection was kept")
            return
        }
    }

    func testLinkStaysOpenWhileThePeerAcknowledgesData() {
        var (link, now) = (openLink(), MonotonicTime(0))
        link.recordProbe(CorrelationID(1), now: now)
        for _ in 0..<200 {
            now = now + .milliseconds(130)
            XCTAssertGreaterThan(link.deadline, now)
            link.recordAcknowledgement(now: now)
        }
        link.beginReplacement(now: link.deadline)
        guard case .close(connection) = link.nextAction(now: now + .seconds(2)) else {
            XCTFail("a connection was kept after the acknowledgements had ended")
            return
        }
        link.recordProbeRoundTrip(since: MonotonicTime(0), now: now)
        XCTAssertEqual(link.roundTrip, .zero, "the wait behind data is no distance")
    }

    func testBusyLinkWaitsForOneRetransmission() {
        for roundTrip in [Nanoseconds.milliseconds(1), .milliseconds(100), .milliseconds(400)] {
            var (link, now) = (openLink(), MonotonicTime(0))
            link.recordRoundTrip(roundTrip, now: now)
            link.recordForwarding(now: now)
            link.recordProbe(CorrelationID(1), now: now)
            XCTAssertGreaterThan(link.deadline, now + .milliseconds(200) + roundTrip * 2)

            now = now + .seconds(2)
            link.recordProbe(CorrelationID(2), now: now)
            XCTAssertEqual(link.deadline, now + max(.milliseconds(250), roundTrip * 2), "it is no longer busy")
        }
    }

    func testSlowDialStartsAnotherDial() {
        var link = PeerLink(
            id: NodeID(2), address: "a:1", incarnation: Incarnation(3), driftPartsPerMillion: 10_000)
        link.addresses.alternatives = ["b:1"]
        var (now, random) = (MonotonicTime(0), RandomSource(seed: 1))
        var dialed: [String] = []
        for _ in 0..<40 {
            if link.isDialDue(now: now) { dialed.append(link.beginDial(now: now)) }
            now = now + .milliseconds(50)
        }
        XCTAssertEqual(dialed.count, PeerLink.maxDials)
        XCTAssertEqual(dialed.prefix(3), ["a:1", "b:1", "a:1"])
        let isDown = link.recordDialFailure(now: now, random: &random)
        XCTAssertFalse(isDown, "other dials are in progress")
        let isUsed = link.recordDial(connection, at: "b:1", now: now)
        XCTAssertTrue(isUsed)
        XCTAssertTrue(link.uses(connection))
        let isOtherUsed = link.recordDial(ConnectionID(slot: 2, generation: 1), at: "a:1", now: now)
        XCTAssertFalse(isOtherUsed, "the first connection is used")
        link.completeHandshake(on: connection, now: now)
        XCTAssertEqual(link.addresses.connected, "b:1")
        _ = link.recordLoss(of: connection, now: now, random: &random)
        let next = link.beginDial(now: now + .seconds(1))
        XCTAssertEqual(next, "b:1", "the last good address comes first")
    }

    func testReplacementTakesOverOnceOpen() {
        var (link, now, random) = (openLink(), MonotonicTime(1_000_000_000), RandomSource(seed: 1))
        let (second, third) = (ConnectionID(slot: 2, generation: 1), ConnectionID(slot: 3, generation: 1))
        link.recordProbe(CorrelationID(1), now: now)
        link.beginReplacement(now: now)
        XCTAssertTrue(link.isDialDue(now: now))
        _ = link.beginDial(now: now)
        let isUsed = link.recordDial(second, at: "127.0.0.1:1", now: now)
        XCTAssertTrue(isUsed)
        XCTAssertEqual(link.openConnection, connection)
        let replaced = link.completeHandshake(on: second, now: now)
        XCTAssertEqual(replaced, connection)
        XCTAssertEqual(link.openConnection, second)
        XCTAssertEqual(link.connections, [second])
        // Losing the replacement does not affect the open connection.
        link.beginReplacement(now: now)
        _ = link.beginDial(now: now)
        _ = link.recordDial(third, at: "127.0.0.1:1", now: now)
        let isDown = link.recordLoss(of: third, now: now, random: &random)
        XCTAssertFalse(isDown)
        XCTAssertEqual(link.openConnection, second)
        now = now + .seconds(1)
        link.recordProbeResponse()
        XCTAssertFalse(link.isDialDue(now: now), "the open connection works")
    }

    func testIdleLinkIsProbedForClockReports() {
        var link = openLink()
        link.recordProbe(CorrelationID(1), now: MonotonicTime(0))
        link.recordProbeResponse()
        XCTAssertEqual(link.deadline, MonotonicTime(0) + ReplicaLimits.linkProbeInterval)
        guard case .probe(connection) = link.nextAction(now: link.deadline) else {
            XCTFail("a link with clock reports was not probed")
            return
        }
    }

    func testClosingAConnectionResetsTheClockComparison() {
        var link = openLink()
        let second: UInt64 = 1_000_000_000
        for turn in 0...3 as ClosedRange<UInt64> {
            let sent = turn * 2 * second
            link.clock.recordExchange(
                sentAt: MonotonicTime(sent), reading: MonotonicTime(turn * second), receivedAt: MonotonicTime(sent + 1))
        }
        XCTAssertEqual(link.clock.verdict, .behind)
        var random = RandomSource(seed: 1)
        link.recordOpenConnectionLoss(now: MonotonicTime(20 * second), random: &random)
        XCTAssertEqual(link.clock.verdict, .unknown)
    }

    func testRetiredConnectionIsUsedUntilAnotherIsOpen() {
        var (link, now) = (openLink(), MonotonicTime(1_000_000_000))
        let second = ConnectionID(slot: 2, generation: 1)
        link.retire(connection, now: now)
        link.recordProbeResponse()
        XCTAssertTrue(link.isDialDue(now: now))
        _ = link.beginDial(now: now)
        _ = link.recordDial(second, at: "127.0.0.1:1", now: now)
        XCTAssertEqual(link.openConnection, connection)
        let replaced = link.completeHandshake(on: second, now: now)
        XCTAssertEqual(replaced, connection)
        XCTAssertFalse(link.isDialDue(now: now))
    }
}
