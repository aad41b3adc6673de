import LeaseholdBase
import XCTest

private func time(milliseconds: Int) -> MonotonicTime { .zero + .milliseconds(Int64(milliseconds)) }

final class OverloadDetectorTests: XCTestCase {
    /// A turn every 100 ms that leaves renewals for later. The delay is a function of the time, both in milliseconds.
    private func detector(until end: Int, delay: (Int) -> Int64) -> OverloadDetector {
        var detector = OverloadDetector()
        for now in stride(from: 0, through: end, by: 100) {
            detector.recordTurn(renewals: (.milliseconds(delay(now)), time(milliseconds: now)), otherRequests: nil)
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
    private let connection = ConnectionID(slot: 3, generation: 1)
    private let owners = (1...5).map { FairShare.Owner(number: $0) }

    func testConnectionKeepsItsPriorityWhileItCarriesRenewals() {
        var holders = HolderPriority()
        holders.recordRequest(isRenewal: true, of: owners[0], on: connection, now: .zero)
        holders.recordRequest(isRenewal: false, of: owners[0], on: connection, now: time(milliseconds: 19_999))
        XCTAssertTrue(holders.includes(connection))
        XCTAssertFalse(holders.includes(ConnectionID(slot: 3, generation: 2)))
        holders.recordRequest(isRenewal: false, of: owners[0], on: connection, now: time(milliseconds: 20_000))
        XCTAssertFalse(holders.includes(connection))
    }

    func testFloodOfOneIdentityLocksOutNoOther() {
        for (senders, admitted) in [(1, 4), (4, 0)] {
            var holders = HolderPriority()
            for count in 0..<100 {
                holders.recordRequest(isRenewal: count == 0, of: owners[count % senders], on: connection, now: .zero)
            }
            XCTAssertTrue(owners.allSatisfy(holders.admitsNewClaim))
            holders.isBehindWithRenewals = true
            XCTAssertFalse(holders.admitsNewClaim(of: owners[0]))
            XCTAssertEqual(owners.count(where: holders.admitsNewClaim), admitted)
        }
    }
}
