import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

struct CommandSemanticsTests {
    @Test func tokenOfAnAcquireIsItsIndex() {
        var log = TestLog()
        log.pulse(after: .seconds(3))
        #expect(log.acquire("jobs/a", ttl: .seconds(15)) == granted(2, for: .seconds(15)))
        #expect(log.events == ["granted jobs/a 2"])
        #expect(log.machine.leaseCount == 1 && log.machine.hasPendingDeadlines)
        #expect(log.machine.nextDue == .zero + .seconds(18))
        #expect(log.violations == [])
    }

    @Test func refusedAcquireReportsTheHolder() {
        var log = TestLog()
        log.acquire("a", 1, holder: "first")
        log.now = .seconds(4)
        #expect(log.acquire("a", 2) == held("a", 1, .seconds(6), holder: "first"))
        #expect(log.acquire("b", 2) == granted(3))
        #expect(log.violations == [])
    }

    @Test func claimsWithTheSameLabelAreSeparate() {
        var log = TestLog()
        log.acquire("a", 1, holder: "host:1")
        #expect(log.acquire("a", 1, holder: "host:1") == held("a", 1, .seconds(10), holder: "host:1"))
    }

    @Test func renewalExtendsFromTheLogTimeOfItsEntry() {
        var log = TestLog()
        log.acquire("a")
        log.acquire("b", ttl: .seconds(20))
        log.now = .seconds(9)
        #expect(
            log.renew(1, 2, 7) == [
                .holding(token: FencingToken(1), validFor: .seconds(10)),
                .holding(token: FencingToken(2), validFor: .seconds(20)), .unknown,
            ])
        #expect(log.output.outcome == .renewed && log.events == [])
        log.pulse(after: .milliseconds(9_999))
        #expect(log.machine.claimCount == 2)
        log.pulse(after: .milliseconds(1))
        #expect(log.events == ["expired a 1"])
        #expect(log.violations == [])
    }

    @Test func renewalMustNameTheRightLeaseAndIdentity() {
        var log = TestLog()
        log.acquire("a")
        let renewals = [
            Renewal(claimID: ClaimID(1), name: "a"), Renewal(claimID: ClaimID(1), name: "b"),
            Renewal(claimID: ClaimID(1), identity: "somebody"),
        ]
        log.apply(.renew(renewals))
        #expect(
            log.output.statuses == [.holding(token: FencingToken(1), validFor: .seconds(10)), .unknown, .unknown])
        log.release(1)
        log.apply(.renew(renewals))
        #expect(log.output.statuses == [.ended(.released), .unknown, .unknown])
    }

    @Test func releaseFreesTheLeaseImmediately() {
        var log = TestLog()
        log.acquire("a")
        #expect(log.release(1) == .released(claim: ClaimID(1), .released))
        #expect(log.events == ["released a 1"])
        #expect(!log.machine.hasPendingDeadlines && log.machine.nextDue == nil && log.machine.leaseCount == 0)
        #expect(log.acquire("a", 2) == granted(3))
        #expect(log.violations == [])
    }

    @Test func releaseOfAnEndedClaimReportsItsReason() {
        var log = TestLog()
        log.acquire("a")
        log.release(1)
        #expect(log.release(1) == .released(claim: ClaimID(1), .released))
        log.acquire("a")
        log.now = .seconds(10)
        #expect(log.release(4) == .released(claim: ClaimID(4), .expired))
        #expect(log.events == ["expired a 4"])
        #expect(log.release(99) == .refused(.claimUnknown))
        #expect(log.violations == [])
    }

    @Test func updateOnlyChangesTheValue() {
        var log = TestLog()
        log.acquire("a", value: [1])
        log.now = .seconds(1)
        let update = Update(claim: ClaimReference(id: ClaimID(1)), value: [2, 3])
        #expect(log.apply(Command(log.header(), .update(update))) == .updated(claim: ClaimID(1)))
        #expect(log.events == ["updated a 1"])
        let view = log.machine.lease(named: "a")
        #expect(view.holders.map(\.value) == [[2, 3]])
        #expect(view.holders.map(\.remaining) == [.seconds(9)] && view.holders.map(\.token) == [FencingToken(1)])
        log.now = .seconds(10)
        #expect(log.apply(Command(log.header(), .update(update))) == .refused(.ended(.expired)))
        let unknown = Update(claim: ClaimReference(id: ClaimID(77)), value: [])
        #expect(log.apply(Command(log.header(), .update(unknown))) == .refused(.claimUnknown))
        #expect(log.violations == [])
    }

    @Test func copyOfAProcessNeitherGetsNorCancelsTheClaimOfTheOther() {
        var log = TestLog()
        let header = log.header(1)
        func apply(_ operation: Command.Operation) -> Outcome? {
            log.apply(Command(operation.kind == .acquire ? header : log.header(2), operation))
        }
        var (own, copy) = (
            Acquire(name: "a", holder: "h", ttl: .seconds(10)), Acquire(name: "a", holder: "h", ttl: .seconds(10))
        )
        (own.nonce, copy.nonce) = (7, 8)
        #expect([own, copy, own].map { apply(.acquire($0)) } == [granted(1), .refused(.requestReused), granted(1)])
        let cancels = [copy, own].map { apply(.cancel(Cancel(target: header.request, name: "a", nonce: $0.nonce))) }
        #expect(cancels == [.cancelled(.nothing), .cancelled(.ended(claim: ClaimID(1)))])
    }
}
