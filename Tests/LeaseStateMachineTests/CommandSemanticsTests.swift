import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

final class CommandSemanticsTests: XCTestCase {
    func testTokenOfAnAcquireIsItsIndex() {
        var log = TestLog()
        log.pulse(after: .seconds(3))
        XCTAssertEqual(log.acquire("jobs/a", ttl: .seconds(15)), granted(2, for: .seconds(15)))
        XCTAssertEqual(log.events, ["granted jobs/a 2"])
        XCTAssertEqual(log.machine.leaseCount, 1)
        XCTAssertTrue(log.machine.hasPendingDeadlines)
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(18))
        XCTAssertEqual(log.violations, [])
    }

    func testRefusedAcquireReportsTheHolder() {
        var log = TestLog()
        log.acquire("a", 1, holder: "first")
        log.now = .seconds(4)
        XCTAssertEqual(log.acquire("a", 2), held("a", 1, .seconds(6), holder: "first"))
        XCTAssertEqual(log.acquire("b", 2), granted(3))
        XCTAssertEqual(log.violations, [])
    }

    func testClaimsWithTheSameLabelAreSeparate() {
        var log = TestLog()
        log.acquire("a", 1, holder: "host:1")
        XCTAssertEqual(log.acquire("a", 1, holder: "host:1"), held("a", 1, .seconds(10), holder: "host:1"))
    }

    func testRenewalExtendsFromTheLogTimeOfItsEntry() {
        var log = TestLog()
        log.acquire("a")
        log.acquire("b", ttl: .seconds(20))
        log.now = .seconds(9)
        XCTAssertEqual(
            log.renew(1, 2, 7),
            [
                .holding(token: FencingToken(1), validFor: .seconds(10)),
                .holding(token: FencingToken(2), validFor: .seconds(20)), .unknown,
            ])
        XCTAssertEqual(log.output.outcome, .renewed)
        XCTAssertEqual(log.events, [])
        log.pulse(after: .milliseconds(9_999))
        XCTAssertEqual(log.machine.claimCount, 2)
        log.pulse(after: .milliseconds(1))
        XCTAssertEqual(log.events, ["expired a 1"])
        XCTAssertEqual(log.violations, [])
    }

    func testRenewalMustNameTheRightLeaseAndIdentity() {
        var log = TestLog()
        log.acquire("a")
        let renewals = [
            Renewal(claimID: ClaimID(1), name: "a"), Renewal(claimID: ClaimID(1), name: "b"),
            Renewal(claimID: ClaimID(1), identity: "somebody"),
        ]
        log.apply(.renew(renewals))
        XCTAssertEqual(
            log.output.statuses, [.holding(token: FencingToken(1), validFor: .seconds(10)), .unknown, .unknown])
        log.release(1)
        log.apply(.renew(renewals))
        XCTAssertEqual(log.output.statuses, [.ended(.released), .unknown, .unknown])
    }

    func testReleaseFreesTheLeaseImmediately() {
        var log = TestLog()
        log.acquire("a")
        XCTAssertEqual(log.release(1), .released(claim: ClaimID(1), .released))
        XCTAssertEqual(log.events, ["released a 1"])
        XCTAssertFalse(log.machine.hasPendingDeadlines)
        XCTAssertNil(log.machine.nextDue)
        XCTAssertEqual(log.machine.leaseCount, 0)
        XCTAssertEqual(log.acquire("a", 2), granted(3))
        XCTAssertEqual(log.violations, [])
    }

    func testReleaseOfAnEndedClaimReportsItsReason() {
        var log = TestLog()
        log.acquire("a")
        log.release(1)
        XCTAssertEqual(log.release(1), .released(claim: ClaimID(1), .released))
        log.acquire("a")
        log.now = .seconds(10)
        XCTAssertEqual(log.release(4), .released(claim: ClaimID(4), .expired))
        XCTAssertEqual(log.events, ["expired a 4"])
        XCTAssertEqual(log.release(99), .refused(.claimUnknown))
        XCTAssertEqual(log.violations, [])
    }

    func testUpdateOnlyChangesTheValue() {
        var log = TestLog()
        log.acquire("a", value: [1])
        log.now = .seconds(1)
        let update = Update(claim: ClaimReference(id: ClaimID(1)), value: [2, 3])
        XCTAssertEqual(log.apply(Command(log.header(), .update(update))), .updated(claim: ClaimID(1)))
        XCTAssertEqual(log.events, ["updated a 1"])
        let view = log.machine.lease(named: "a")
        XCTAssertEqual(view.holders.map(\.value), [[2, 3]])
        XCTAssertEqual(view.holders.map(\.remaining), [.seconds(9)])
        XCTAssertEqual(view.holders.map(\.token), [FencingToken(1)])
        log.now = .seconds(10)
        XCTAssertEqual(log.apply(Command(log.header(), .update(update))), .refused(.ended(.expired)))
        let unknown = Update(claim: ClaimReference(id: ClaimID(77)), value: [])
        XCTAssertEqual(log.apply(Command(log.header(), .update(unknown))), .refused(.claimUnknown))
        XCTAssertEqual(log.violations, [])
    }

    func testCopyOfAProcessNeitherGetsNorCancelsTheClaimOfTheOther() {
        var log = TestLog()
        let header = log.header(1)
        func apply(_ operation: Command.Operation) -> Outcome? {
            log.apply(Command(operation.kind == .acquire ? header : log.header(2), operation))
        }
        var (own, copy) = (
            Acquire(name: "a", holder: "h", ttl: .seconds(10)), Acquire(name: "a", holder: "h", ttl: .seconds(10))
        )
        (own.nonce, copy.nonce) = (7, 8)
        XCTAssertEqual(
            [own, copy, own].map { apply(.acquire($0)) }, [granted(1), .refused(.requestReused), granted(1)])
        let cancels = [copy, own].map { apply(.cancel(Cancel(target: header.request, name: "a", nonce: $0.nonce))) }
        XCTAssertEqual(cancels, [.cancelled(.nothing), .cancelled(.ended(claim: ClaimID(1)))])
    }
}
