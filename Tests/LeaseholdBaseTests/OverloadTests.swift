import LeaseholdBase
import XCTest

private func time(milliseconds: Int) -> MonotonicTime { .zero + .milliseconds(Int64(milliseconds)) }

final class OverloadDetectorTests: XCTestCase {
    /// A turn every 100 ms that leaves renewals for later. The delay is a function of the time, both in milliseconds.
    private func detector(until end: Int, delay: (Int) -> Int64) -> OverloadDetector {
        var detector = OverloadDetector()
        for now in stride(from: 0, through: end, by: 100) {
            detector.recordTurn(
                holderCount: 128, renewals: (.milliseconds(delay(now)), time(milliseconds: now)), otherRequests: nil)
        }
        return detector
    }

    func testBusyServerThatAnswersInTimeIsNotOverloaded() {
        XCTAssertFalse(detector(until: 20_000) { _ in 200 }.isBehindWithRenewals(now: time(milliseconds: 20_000)))
    }

    func testBurstAfterAPauseIsNoOverload() {
        XCTAssertFalse(detector(until: 400) { _ in 3_000 }.isBehindWithRenewals(now: time(milliseconds: 400)))
    }

    func testShortBacklogStopsNewClaimsForFiveSecondsAndIsNoProblem() {
        let detector = detector(until: 3_000) { _ in 300 }
        XCTAssertTrue(detector.isBehindWithRenewals(now: time(milliseconds: 7_999)))
        XCTAssertFalse(detector.isBehindWithRenewals(now: time(milliseconds: 8_000)))
        XCTAssertNil(detector.lastingOverload(now: time(milliseconds: 11_000)))
    }

    func testLastingBacklogIsReportedAlthoughSomeSamplesLookPrompt() {
        let detector = detector(until: 11_000) { $0 % 400 == 300 ? 0 : 300 }
        XCTAssertEqual(detector.lastingOverload(now: time(milliseconds: 11_000)), .renewals)
        XCTAssertNil(detector.lastingOverload(now: time(milliseconds: 21_000)))
    }

    func testListenQueueStaysShortUntilTheListenerKeepsUp() {
        var detector = OverloadDetector()
        detector.recordDelayedAccept((.seconds(2), .zero))
        XCTAssertEqual(detector.listenQueueLength(now: .zero), 4_096)
        detector.recordDelayedAccept((.seconds(3), .zero))
        detector.recordDelayedAccept((.zero, time(milliseconds: 9_000)))
        detector.recordEmptyListenQueue()
        detector.recordDelayedAccept((.zero, time(milliseconds: 18_000)))
        XCTAssertEqual(detector.listenQueueLength(now: time(milliseconds: 18_999)), 128)
        XCTAssertEqual(detector.listenQueueLength(now: time(milliseconds: 19_000)), 4_096)
    }

    func testUnservedHandshakesAreAProblemUnlessNearlyAllCallersAreStrangers() {
        for (handshakesPerCaller, expected) in [(2, OverloadDetector.Queue.handshakes), (20, nil)] {
            var detector = OverloadDetector()
            for count in 1...200 {
                detector.recordBegunHandshake()
                if count.isMultiple(of: handshakesPerCaller) { detector.recordIdentifiedCaller() }
                detector.recordUnservedHandshake(queuedAt: .zero, now: time(milliseconds: count * 100))
            }
            XCTAssertEqual(detector.lastingOverload(now: time(milliseconds: 20_000)), expected)
        }
    }
}

final class HolderPriorityTests: XCTestCase {
    /// A server that reads 128 connections of holders every 100 ms.
    private struct Server {
        private var holders = HolderPriority()
        private var overload = OverloadDetector()
        private var now = MonotonicTime.zero

        /// Runs turns in which each sender has a number of the reads. The other reads have no known sender.
        mutating func run(turns: Int = 100, _ reads: KeyValuePairs<String, Int>, isLate: Bool = true) {
            for _ in 0..<turns {
                now = now + .milliseconds(100)
                overload.recordTurn(holderCount: 128, renewals: isLate ? (.seconds(1), now) : nil, otherRequests: nil)
                holders.beginTurn(overload, now: now)
                for (slot, sender) in reads.enumerated() {
                    let connection = ConnectionID(slot: slot, generation: 1)
                    holders.recordRenewal(on: connection, sender: Identity("client/\(sender.key)"), now: now)
                    for _ in 0..<sender.value { holders.recordRead(on: connection) }
                }
            }
        }

        /// The identities whose new claims are refused.
        var refused: [String] {
            ["a", "b", "c"].filter { name in
                let identity = Array("client/\(name)".utf8)
                return !holders.load.admitsNewClaim(of: identity.span.bytes, now: now)
            }
        }
    }

    private func refused(_ reads: KeyValuePairs<String, Int>) -> [String] {
        var server = Server()
        server.run(reads)
        return server.refused
    }

    func testConnectionKeepsItsPriorityWhileItCarriesRenewals() {
        let connection = ConnectionID(slot: 3, generation: 1)
        var holders = HolderPriority()
        holders.recordRenewal(on: connection, sender: .anonymous, now: .zero)
        holders.expirePriority(of: connection, now: time(milliseconds: 19_999))
        XCTAssertTrue(holders.includes(connection))
        XCTAssertFalse(holders.includes(ConnectionID(slot: 3, generation: 2)))
        holders.expirePriority(of: connection, now: time(milliseconds: 20_000))
        XCTAssertFalse(holders.includes(connection))
    }

    func testFloodOfOneIdentityLocksOutNoOtherHoweverMuchOfItIsHidden() {
        for visible in 0...96 {
            XCTAssertEqual(refused(["a": visible, "b": 32]).filter { $0 != "a" }, [], "\(visible) visible reads")
        }
        XCTAssertEqual(refused(["a": 96, "b": 32]), ["a"])
    }

    func testRealOverloadRefusesNewClaims() {
        XCTAssertEqual(refused(["a": 128]), ["a"])
        XCTAssertEqual(refused(["a": 64, "b": 64]), ["a", "b", "c"])
        XCTAssertEqual(refused(["a": 32, "b": 32, "d": 32, "e": 32]), ["a", "b", "c"])
    }

    func testFloodDoesNotHideARealOverload() {
        XCTAssertEqual(refused(["a": 80, "b": 48]), ["a", "b", "c"])
        XCTAssertEqual(refused(["b": 48]), ["b"])
    }

    func testEndOfAFloodBlamesNoOther() {
        var server = Server()
        server.run(["a": 120, "b": 8])
        server.run(turns: 49, ["b": 100], isLate: false)
        XCTAssertEqual(server.refused, ["a"])
        server.run(turns: 1, ["b": 100], isLate: false)
        XCTAssertEqual(server.refused, [])
    }

    func testBlameFollowsTheLoad() {
        var server = Server()
        server.run(["a": 128])
        server.run(turns: 10, ["b": 128])
        XCTAssertEqual(server.refused, ["b"])
    }
}
