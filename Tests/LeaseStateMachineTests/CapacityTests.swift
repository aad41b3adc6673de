import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Claims of one lease with different capacities. In these tests, client n makes claim n.
final class CapacityTests: XCTestCase {
    private static let (reader, writer) = (Limits.shared, UInt32(1))

    /// A log in which claims with these capacities have asked for the lease "a" in turn.
    private func log(_ capacities: [UInt32]) -> TestLog {
        var log = TestLog()
        for capacity in capacities { log.acquireWithOptions("a", log.index + 1, capacity: capacity) }
        return log
    }

    private func holders(_ log: TestLog) -> [UInt64] { log.machine.lease(named: "a").holders.map(\.claimID.rawValue) }

    func testWaitingWriterHoldsBackLaterReaders() {
        var log = log([Self.reader, Self.reader, Self.writer, Self.reader, Self.reader])
        XCTAssertEqual(holders(log), [1, 2])
        XCTAssertEqual(
            log.acquireWithOptions("a", 6, capacity: Self.reader, wait: .none),
            held("a", 1, .seconds(10), holder: "h1", waiter: "h3"))
        log.release(1, 1)
        XCTAssertEqual(holders(log), [2])
        log.release(2, 2)
        log.pulse()
        XCTAssertEqual(holders(log), [3])
        log.release(3, 3)
        XCTAssertEqual(holders(log), [4], "each grant needs its own token")
        log.pulse()
        XCTAssertEqual(holders(log), [4, 5])
        XCTAssertEqual(log.violations, [])
    }

    func testReadersFollowWhenAWriterLeavesTheQueue() {
        var released = log([Self.reader, Self.writer, Self.reader])
        released.release(2, 2)
        XCTAssertEqual(holders(released), [1, 3])
        XCTAssertEqual(released.violations, [])

        var timedOut = log([Self.reader])
        timedOut.acquireWithOptions("a", 2, wait: .upTo(.seconds(1)))
        timedOut.acquireWithOptions("a", 3, capacity: Self.reader)
        timedOut.pulse(after: .seconds(1))
        XCTAssertEqual(holders(timedOut), [1, 3])
        XCTAssertEqual(timedOut.violations, [])
    }

    func testSemaphoreGrowsWhenItsLastSmallHolderHasLeft() {
        var log = log([2, 4, 4, 4, 4, 4])
        XCTAssertEqual(holders(log), [1, 2])
        XCTAssertEqual(log.machine.lease(named: "a").capacity, 2)
        log.release(1, 1)
        for _ in 0..<4 { log.pulse() }
        XCTAssertEqual(holders(log), [2, 3, 4, 5])
        XCTAssertEqual(log.machine.lease(named: "a").capacity, 4)
        XCTAssertEqual(log.violations, [])
    }

    func testSemaphoreShrinksWithoutEndingAHolder() {
        var log = log([3, 3, 3, 2, 3])
        log.release(1, 1)
        XCTAssertEqual(holders(log), [2, 3])
        log.release(2, 2)
        log.pulse()
        XCTAssertEqual(holders(log), [3, 4])
        XCTAssertEqual(log.machine.lease(named: "a").holders.map(\.capacity), [3, 2])
        XCTAssertEqual(log.violations, [])
    }

    func testLockDelayKeepsTheCapacityOfItsClaim() {
        let cases: [(ended: UInt32, waiting: UInt32)] = [
            (Self.writer, Self.reader), (Self.reader, Self.writer), (2, 1),
        ]
        forEachCase(cases) { ended, waiting in
            var log = TestLog()
            log.acquireWithOptions("a", 1, capacity: ended, lockDelay: .seconds(5))
            log.acquireWithOptions("a", 2, capacity: waiting, ttl: .seconds(60))
            log.pulse(after: .seconds(14))
            XCTAssertEqual(holders(log), [])
            log.pulse(after: .seconds(1))
            XCTAssertEqual(holders(log), [2])
            XCTAssertEqual(log.violations, [])
        }
    }

    func testNewReaderDoesNotEndTheLockDelayOfAnother() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, capacity: Self.reader, lockDelay: .seconds(5))
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.acquireWithOptions("a", 3, capacity: Self.reader), granted(3))
        log.release(3, 3)
        XCTAssertEqual(log.acquireWithOptions("a", 5), queued(5, at: 1))
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(15))
        XCTAssertEqual(log.violations, [])
    }

    func testMembersOfAServiceDoNotMixWithOtherClaims() {
        forEachCase([Self.writer, 5, Self.reader]) { (capacity: UInt32) in
            for (first, second) in [(Limits.unlimited, capacity), (capacity, Limits.unlimited)] {
                var log = log([first])
                XCTAssertEqual(log.acquireWithOptions("a", 2, capacity: second), .refused(.capacityMismatch))
            }
        }
    }

    func testTransferObeysTheCapacityOfItsRecipient() {
        var log = log([Self.reader, Self.reader, Self.writer])
        XCTAssertEqual(log.transfer(1, to: 3, 1), .refused(.transferBlocked))
        log.release(2, 2)
        XCTAssertEqual(log.transfer(1, to: 3, 1), .transferred(to: ClaimID(3), token: FencingToken(6)))
        XCTAssertEqual(log.violations, [])
    }

    func testTransferNeverOvertakesASmallerCapacity() {
        var log = log([Self.writer, Self.reader, Self.writer, Self.reader, Self.writer])
        XCTAssertEqual(log.transfer(1, to: 4, 1), .refused(.transferBlocked))
        XCTAssertEqual(log.transfer(1, to: 5, 1), .transferred(to: ClaimID(5), token: FencingToken(7)))
        XCTAssertEqual(log.violations, [])
    }

    func testTransferToAReaderAdmitsTheReadersBeforeIt() {
        var log = log([Self.writer, Self.reader, Self.reader])
        log.transfer(1, to: 3, 1)
        log.pulse()
        XCTAssertEqual(holders(log), [2, 3])
        XCTAssertEqual(log.violations, [])
    }

    func testOnlyAnExclusiveHolderWritesTheRecordWithoutItsVersion() {
        var log = log([Self.reader, Self.writer])
        func write(as claim: UInt64) -> Outcome? {
            log.apply(
                Command(
                    log.header(claim), .writeRecord(RecordWrite(name: "a", content: [1], claim: .keep(ClaimID(claim)))))
            )
        }
        XCTAssertEqual(write(as: 1), .refused(.versionRequired))
        log.release(1, 1)
        XCTAssertEqual(write(as: 2), .recordWritten(version: 5, claim: ClaimID(2), holding(4)))
    }

    func testCheckAndQueueReportTheCapacityOfEachClaim() {
        let (log, name) = (log([Self.reader, 2, 7]), Array("a".utf8))
        let validity = log.machine.validity(of: FencingToken(1), ofLeaseNamed: name.span.bytes)
        let queue = log.machine.queue(ofLeaseNamed: name.span.bytes)
        XCTAssertEqual(validity, .current(validFor: .seconds(10), capacity: Self.reader))
        XCTAssertEqual(queue.waiters.map(\.capacity), [7])
    }
}
