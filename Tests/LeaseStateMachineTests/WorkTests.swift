import LeaseModel
import LeaseholdBase
import TestSupport
import XCTest

@testable import LeaseStateMachine

/// The work of entries on large leases, and its estimates.
final class WorkTests: XCTestCase {
    private struct Bench {
        var log = TestLog()

        init() {
            log = TestLog()
            log.checksInvariants = false
        }

        /// Applies a command, checks that its estimate covers its work, and returns the work.
        @discardableResult
        mutating func apply(line: UInt = #line, _ make: (RequestHeader) -> Command)
            -> Int
        {
            let bytes = make(log.header()).bytes
            let estimate = estimate(of: bytes)
            log.apply(bytes: bytes)
            XCTAssertLessThanOrEqual(log.machine.workOfLastEntry, estimate, line: line)
            return log.machine.workOfLastEntry
        }

        func estimate(of bytes: [UInt8], pending: PendingGrowth = PendingGrowth()) -> Int {
            guard let view = try? CommandView(bytes.span.bytes) else { return 0 }
            let (machine, time) = (log.machine, LogTime.zero + log.now)
            // Renewals share the cost of their entry.
            return (view.kind == .renew ? Work.entry : 0) + machine.estimatedWork(of: view, at: time, pending: pending)
                + bytes.count * Work.byte
                + machine.estimatedWork(ofAcknowledgementIn: view, after: nil, pending: pending)
                + machine.estimatedDueWork(at: time, limit: .max).total
        }

        /// Acquires a lease, and returns the claim.
        @discardableResult
        mutating func acquire(
            _ name: String, ttl: Int64 = 3_600, capacity: UInt32 = 1, lockDelay: Int64 = 0, budget: BudgetRule? = nil,
            job: JobRequest? = nil
        ) -> ClaimID {
            let acquire = Acquire(
                name: name, holder: "h", ttl: .seconds(ttl), capacity: capacity, wait: .forever,
                lockDelay: .seconds(lockDelay), budget: budget, job: job)
            apply { Command($0, .acquire(acquire)) }
            return ClaimID(log.index)
        }

        mutating func recordExpirations(after seconds: Int64) {
            log.pulse(after: .seconds(seconds))
            while let due = log.machine.nextDue, due <= log.machine.logTime { log.pulse() }
        }

        @discardableResult
        mutating func transfer(_ holder: ClaimID, to successor: ClaimID) -> Int {
            apply { Command($0, .transfer(LeaseTransfer(claim: ClaimReference(id: holder), successor: successor))) }
        }
    }

    private let never = BudgetRule(of: "service", .minAvailable(.count(100_000)))

    func testEstimateIncludesTheOutdatedKeysOfExpiredClaims() {
        var log = TestLog()
        // Keys are corrected only at the front of the heap, where this claim stays.
        log.acquire("first", ttl: .seconds(5))
        for number in 0..<5 { log.acquire("renewed/\(number)") }
        log.pulse(after: .seconds(1))
        log.renew(2, 3, 4, 5, 6)
        let estimate = log.machine.estimatedDueWork(at: log.machine.logTime + .seconds(20), limit: .max).total
        log.pulse(after: .seconds(20))
        XCTAssertEqual(log.machine.claimCount, 0)
        XCTAssertEqual(log.machine.workOfLastEntry, Work.entry + estimate - 120)
    }

    func testRefusedTransferDoesNotVisitTheLockDelaysOfItsService() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        for _ in 0..<2_000 { bench.acquire("service", ttl: 1, capacity: 100_000, lockDelay: 3_600) }
        let member = bench.acquire("service", capacity: 100_000)
        bench.acquire("drain", budget: BudgetRule(of: "service", .maxUnavailable(.count(100_000)), member: member))
        bench.apply { Command($0, .release(ClaimReference(id: member))) }
        let (holder, waiter) = (bench.acquire("x"), bench.acquire("x", budget: never))
        bench.recordExpirations(after: 2)
        XCTAssertLessThan(bench.transfer(holder, to: waiter), 2 * Work.entry)
        XCTAssertEqual(
            bench.log.output.outcome, .refused(.budgetExceeded(service: "service", available: 0, expected: 2_001)))
        XCTAssertEqual(bench.log.machine.violations(), [])
    }

    func testChangesOfAServiceAreChargedForItsBudgets() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        for number in 0..<300 { bench.acquire("drain/\(number)", budget: never) }
        let member = bench.acquire("service", capacity: Limits.unlimited)
        XCTAssertGreaterThan(bench.apply { Command($0, .release(ClaimReference(id: member))) }, 300 * Work.visit)
    }

    /// Each holder that fails belongs at the other end of the lock-delays than the one before it.
    func testLockDelaysBeginInConstantTimeInAnyOrder() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        let count: Int64 = 1_000
        for number in 0..<count {
            let ttl = 1 + (number < count / 2 ? 2 * number : 2 * (count - number) - 1)
            bench.acquire("service", ttl: ttl, capacity: 100_000, lockDelay: 80_000)
        }
        for _ in 0..<count {
            bench.log.pulse(after: .seconds(1))
            XCTAssertLessThan(bench.log.machine.workOfLastEntry, Work.entry + 2 * Work.claimChange)
        }
        XCTAssertEqual(bench.log.machine.claimCount, 0)
        XCTAssertEqual(bench.log.machine.violations(), [])
    }

    func testGrantsDoNotVisitTheHoldersThatTransfersHaveLetPass() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        let holders = (0..<400).map { _ in bench.acquire("pool", capacity: 400) }
        let waiters = (0..<600).map { _ in bench.acquire("pool", capacity: 400) }
        for (holder, successor) in zip(holders.suffix(200), waiters.suffix(200)) {
            bench.transfer(holder, to: successor)
        }
        let work = holders.prefix(200).map { holder in bench.apply { Command($0, .release(ClaimReference(id: holder))) }
        }
        assertAll(work.dropFirst()) { $0 < 2 * Work.entry + 2 * Work.claimChange }
        XCTAssertEqual(bench.log.machine.violations(), [])
    }

    func testGrantsDoNotVisitHoldersWithOtherCapacities() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        let holders = (0..<1_000).map { bench.acquire("pool", capacity: 1_000 + $0) }
        let waiters = (0..<1_000).map { bench.acquire("pool", capacity: 2_000 + $0) }
        // Only a transfer compares the capacities of the waiters.
        XCTAssertGreaterThan(
            bench.transfer(holders[999], to: bench.acquire("pool", capacity: 2_000)), 1_000 * Work.visit)
        // Each release lifts the smallest capacity.
        let work = holders.prefix(100).map { holder in bench.apply { Command($0, .release(ClaimReference(id: holder))) }
        }
        // The first entry that finds anything due scans the lease once, to learn its next expiration.
        assertAll(work.dropFirst(2)) { $0 < 2 * Work.entry + 3 * Work.claimChange }
        XCTAssertGreaterThanOrEqual(bench.log.machine.lease(named: "pool", after: waiters[0]).holders.count, 99)
        XCTAssertEqual(bench.log.machine.violations(), [])
    }

    func testCompletionIsChargedForTheWaitersThatItEnds() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        let claims = (0..<500).map { _ in bench.acquire("job", job: JobRequest("1")) }
        XCTAssertGreaterThan(
            bench.apply { Command($0, .complete(ClaimReference(id: claims[0]))) }, 500 * Work.claimChange)
    }

    func testLastAttemptIsChargedForTheWaitersThatItEnds() {
        var bench = Bench()
        let claims = (0..<100).map { _ in bench.acquire("job", job: JobRequest("1", maxAttempts: 1)) }
        XCTAssertGreaterThan(
            bench.apply { Command($0, .release(ClaimReference(id: claims[0]))) }, 100 * Work.claimChange)
    }

    func testSessionsAreChargedForTheirKeys() {
        var bench = Bench()
        let name = "consul-session/s"
        bench.apply {
            Command(
                $0, .writeRecord(RecordWrite(name: name, content: [], claim: .acquire(holder: "h", ttl: .seconds(60)))))
        }
        let session = ClaimReference(id: ClaimID(bench.log.index), name: name)
        for number in 0..<200 {
            let write = RecordWrite(
                name: "consul/\(number)", content: [],
                claim: .lock(session: session, lockDelay: .zero, deletesWithSession: true))
            bench.apply { Command($0, .writeRecord(write)) }
        }
        bench.log.now = .seconds(1)
        XCTAssertGreaterThan(bench.apply { _ in .renew([Renewal(claimID: session.id)]) }, 200 * Work.visit)
        XCTAssertGreaterThan(bench.apply { Command($0, .release(session)) }, 200 * Work.claimChange)
    }

    func testRenewalsAreChargedForTheRulesThatOneIdentityCanHave() {
        func workPerRenewal(rulesFor identities: [String]) -> Int {
            var bench = Bench()
            let renewals = (0..<100).map { Renewal(claimID: bench.acquire("lease/\($0)")) }
            let rules = identities.enumerated().map { RightsRule(identity: $1, right: .hold, prefix: "\($0)/") }
            // With version zero, the anonymous holder keeps its right.
            let isValid = bench.log.machine.rights.setRules(rules, version: 0)
            XCTAssertTrue(isValid)
            return bench.apply { _ in .renew(renewals) } / renewals.count
        }
        let oneRule = workPerRenewal(rulesFor: ["client/a"])
        XCTAssertGreaterThan(oneRule, workPerRenewal(rulesFor: []) + Work.visit)
        XCTAssertEqual(workPerRenewal(rulesFor: Array(repeating: "client/a", count: 64)), oneRule + 63 * Work.visit)
        XCTAssertEqual(workPerRenewal(rulesFor: (0..<64).map { "client/\($0)" }), oneRule + 6 * Work.visit)
        let patterns = (0..<64).map { "client/" + String(repeating: "a", count: $0) + "b*" }
        XCTAssertGreaterThan(
            workPerRenewal(rulesFor: patterns), 64 * 6 * Work.visit, "each length needs its own search")
    }

    func testAcknowledgementIsChargedForTheRequestsThatItVisits() {
        var bench = Bench()
        func release(_ sequence: UInt64, lowestUnanswered: UInt64) -> Command {
            let header = RequestHeader(
                request: .of(7, sequence), lowestUnanswered: RequestSequence(lowestUnanswered), newestSeen: .zero)
            return Command(header, .release(ClaimReference(id: ClaimID(1 << 40))))
        }
        for number in 0..<1_000 as Range<UInt64> { bench.apply { _ in release(900_000 + number, lowestUnanswered: 1) } }
        XCTAssertGreaterThan(bench.apply { _ in release(901_000, lowestUnanswered: 5_000) }, 1_000 * Work.visit)
    }

    /// A client can send the commands that make a state expensive together with those that use it.
    func testEstimatesIncludeWhatPendingEntriesAdd() throws {
        var bench = Bench()
        let budgeted = Command(
            bench.log.header(), .acquire(Acquire(name: "drain", holder: "h", ttl: .seconds(9), budget: never))
        ).bytes
        var pending = PendingGrowth()
        for _ in 0..<100 { pending.add(PendingGrowth(try CommandView(budgeted.span.bytes))) }
        let join = Acquire(name: "service", holder: "h", ttl: .seconds(9), capacity: Limits.unlimited)
        let estimate = bench.estimate(of: Command(bench.log.header(), .acquire(join)).bytes, pending: pending)
        for number in 0..<100 { bench.acquire("drain/\(number)", budget: never) }
        XCTAssertLessThanOrEqual(bench.apply { Command($0, .acquire(join)) }, estimate)
    }

    func testDueWorkIsSplitBetweenEntries() {
        var bench = Bench()
        for number in 0..<1_200 { bench.acquire("lease/\(number)", ttl: 1) }
        let time = LogTime.zero + .seconds(1)
        assertEqual(bench.log.machine.estimatedDueWork(at: .zero, limit: .max), (0, 0), by: ==)
        // The end of a claim, and the correction of its key in the heap.
        let cost = Work.claimChange + 120
        assertEqual(bench.log.machine.estimatedDueWork(at: time, limit: .max), (1_200 * cost, 500 * cost), by: ==)
        assertEqual(bench.log.machine.estimatedDueWork(at: time, limit: 10 * cost), (10 * cost, 500 * cost), by: ==)
    }

    func testWorkAtTheDefaultLimitsStaysWithinTheStatedBound() throws {
        try skipUnlessLongTestsRun()
        var bench = Bench()
        let count = Int(Settings.initial.claimsPerLease)
        let members = (0..<count).map { number in
            bench.acquire("service", ttl: number == 0 ? 3_600 : 1, capacity: Limits.unlimited, lockDelay: 3_600)
        }
        bench.recordExpirations(after: 2)
        for number in 0..<Limits.budgetsPerService / 10 { bench.acquire("drain/\(number)", budget: never) }
        bench.acquire("service", capacity: Limits.unlimited)
        // The work grows in proportion to the budgets, and the first new member sorts all missing ones.
        let sorting = bench.log.machine.workOfLastEntry
        let budgets = 10 * bench.apply { Command($0, .release(ClaimReference(id: members[0]))) }
        XCTAssertGreaterThan(sorting, count * Work.visit)
        XCTAssertLessThan(sorting + budgets, Work.maxRepeatable)
        let renewals = (256 << 10) * Work.byte + Limits.claimsPerRenewalEntry * Work.renewal
        XCTAssertLessThan(renewals + Limits.records * 4 * Work.visit, Work.maxRepeatable, "each record may be a key")
    }

    func testLongExtensionIsMalformed() {
        var log = TestLog()
        for (length, outcome) in [(16, Outcome.refused(.claimUnknown)), (17, .refused(.malformed))] {
            var bytes = Command(log.header(), .release(ClaimReference(id: ClaimID(99)))).bytes
            bytes[2] = UInt8(length)
            XCTAssertEqual(log.apply(bytes: bytes + [UInt8](repeating: 0, count: length)), outcome)
        }
    }
}
