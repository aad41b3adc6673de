import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Leases that are granted only while enough members of a service are available.
final class BudgetTests: XCTestCase {
    /// A service `s` with this many members, whose claim IDs start at 1.
    private func service(_ members: UInt64, ttl: Nanoseconds = .seconds(600), lockDelay: Nanoseconds = .zero) -> TestLog
    {
        var log = TestLog()
        for member in 0..<members { log.register(100 + member, ttl: ttl, lockDelay: lockDelay) }
        return log
    }

    private func exceeded(_ available: UInt32, of expected: UInt32) -> Outcome {
        .refused(.budgetExceeded(service: "s", available: available, expected: expected))
    }

    func testDrainsShareTheBudgetOfAServiceAcrossLeases() {
        var log = service(5)
        XCTAssertEqual(log.drain("d/1", 1, .maxUnavailable(.count(1))), granted(6))
        XCTAssertEqual(log.drain("d/2", 2, .maxUnavailable(.count(1)), wait: .none), exceeded(4, of: 5))
        XCTAssertEqual(
            log.drain("d/2", 2, .maxUnavailable(.count(2)), wait: .none), granted(8),
            "each drain only follows its own budget")
        log.release(6, 1)
        log.release(8, 2)
        XCTAssertEqual(log.drain("d/3", 3, .maxUnavailable(.count(1)), wait: .none), granted(11))
        XCTAssertEqual(log.violations, [])
    }

    func testWaitingDrainsAreGrantedOldestFirstWhenTheBudgetAllows() {
        var log = service(3)
        log.drain("d/1", 1, .maxUnavailable(.count(1)))
        XCTAssertEqual(log.drain("d/3", 3, .maxUnavailable(.count(1))), queued(5, at: 1))
        XCTAssertEqual(log.drain("d/2", 2, .maxUnavailable(.count(1))), queued(6, at: 1))
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(10), "a slot that nobody may have does not need an entry")
        log.release(4, 1)
        XCTAssertEqual(log.events, ["released d/1 4", "granted d/3 5"])
        log.release(5, 3)
        XCTAssertEqual(log.events, ["released d/3 5", "granted d/2 6"])
        XCTAssertEqual(log.violations, [])
    }

    func testServiceWithoutMembersPermitsNoDrain() {
        var log = TestLog()
        XCTAssertEqual(log.drain("d", 1, .maxUnavailable(.count(3)), wait: .none), exceeded(0, of: 0))
        XCTAssertEqual(log.drain("d", 1, .maxUnavailable(.count(3))), queued(2, at: 1))
        log.register(100)
        XCTAssertEqual(log.events, ["granted s 3", "granted d 2"])
        XCTAssertEqual(log.renew(2), [holding(3)])
        XCTAssertEqual(log.violations, [])
    }

    func testFailedMemberIsUnavailableUntilItIsReplaced() {
        var log = service(4, lockDelay: .seconds(100))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(100))
        log.drain("d", 1, .maxUnavailable(.count(1)), ttl: .seconds(500))
        log.release(6, 1)
        // An expired member counts as expired whether or not an entry has recorded it.
        log.now = .seconds(5)
        XCTAssertEqual(log.drain("d", 1, .maxUnavailable(.count(1)), wait: .none), exceeded(4, of: 5))
        XCTAssertEqual(log.events, ["expired s 5"])
        log.drain("d", 1, .maxUnavailable(.count(1)), ttl: .seconds(500))
        log.register(201)
        XCTAssertEqual(log.events, ["granted s 10", "granted d 9"])
        XCTAssertEqual(log.violations, [])
    }

    /// Whether the state machine is loaded from a snapshot in between.
    func testNewMemberReplacesTheOneThatFailedFirst() {
        forEachCase([false, true]) { isLoaded in
            var log = TestLog()
            for (client, ttl) in [(101, 100), (102, 50), (103, 1_000)] as [(UInt64, Int64)] {
                log.register(client, ttl: .seconds(ttl), lockDelay: .seconds(60))
            }
            log.pulse(after: .seconds(50))
            log.pulse(after: .seconds(50))
            XCTAssertEqual(log.events, ["expired s 1"], "the second member expired first")
            if isLoaded { log.machine = try StateMachine(snapshot: log.machine.snapshotBytes()) }
            log.now = .seconds(105)
            log.register(104)
            // The second member is no longer expected at this time, but the first one still is.
            log.now = .seconds(111)
            XCTAssertEqual(log.drain("d", 1, .maxUnavailable(.count(1)), wait: .none), exceeded(2, of: 3))
            XCTAssertEqual(log.violations, [])
        }
    }

    func testReturningMembersReplaceMissingOnesInTheOrderOfTheirFailures() {
        var log = TestLog()
        for member in 1...5 as ClosedRange<UInt64> {
            log.register(member, ttl: .seconds(Int64(60 - 10 * member)), lockDelay: .seconds(100))
        }
        log.now = .seconds(45)
        log.register(11)
        log.now = .seconds(51)
        log.register(12)
        // The members that failed after 30, 40 and 50 seconds are expected back for another 100 seconds.
        for (time, expected) in [(129, 5), (130, 4), (140, 3)] as [(Int64, UInt32)] {
            log.now = .seconds(time)
            XCTAssertEqual(log.drain("d", 1, .minAvailable(.count(9)), wait: .none), exceeded(2, of: expected))
        }
        log.register(13)
        XCTAssertEqual(log.drain("d", 1, .minAvailable(.count(9)), wait: .none), exceeded(3, of: 3))
        XCTAssertEqual(log.violations, [])
    }

    func testFailedMemberIsExpectedBackForItsLockDelay() {
        var log = service(4, lockDelay: .seconds(30))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(30))
        log.pulse(after: .seconds(5))
        XCTAssertEqual(
            log.drain("d", 1, .minAvailable(.percentage(80)), ttl: .seconds(99)), queued(7, at: 1),
            "four of five members are available")
        log.pulse(after: .seconds(30))
        XCTAssertEqual(log.events, [], "80 % of four members permit no drain")
        // Members that release their claim are no longer expected: three of three are available.
        log.release(1, 100)
        XCTAssertEqual(log.drain("e", 2, .minAvailable(.count(2)), wait: .none), granted(10))
        XCTAssertEqual(log.violations, [])
    }

    func testPercentagesAreRoundedToTheSafeSide() throws {
        try skipUnlessLongTestsRun()
        let cases: [(limit: BudgetRule.Limit, members: UInt64, drains: Int)] = [
            (.maxUnavailable(.percentage(30)), 7, 2), (.maxUnavailable(.percentage(25)), 3, 0),
            (.maxUnavailable(.percentage(25)), 4, 1), (.maxUnavailable(.percentage(100)), 3, 3),
            (.minAvailable(.percentage(50)), 7, 3), (.minAvailable(.percentage(75)), 4, 1),
            (.minAvailable(.percentage(99)), 100, 1), (.minAvailable(.percentage(99)), 99, 0),
            (.maxUnavailable(.count(2)), 9, 2), (.minAvailable(.count(3)), 5, 2), (.minAvailable(.count(9)), 5, 0),
        ]
        forEachCase(cases) { limit, members, drains in
            var log = service(members)
            var granted = 0
            for number in 0..<members {
                if case .acquired = log.drain("d/\(number)", number + 1, limit, wait: .none) { granted += 1 }
            }
            XCTAssertEqual(granted, drains)
            XCTAssertEqual(log.violations, [])
        }
    }

    func testNamedMemberIsCountedOnceAfterItHasLeft() {
        for isNamed in [true, false] {
            var log = service(5)
            log.drain("d/1", 1, .minAvailable(.count(3)), member: isNamed ? 1 : nil)
            log.release(1, 100)
            let second = log.drain("d/2", 2, .minAvailable(.count(3)), member: isNamed ? 2 : nil, wait: .none)
            // Without names, another member could be about to leave under the first drain.
            XCTAssertEqual(second, (isNamed ? granted(8) : exceeded(3, of: 4)))
            XCTAssertEqual(log.violations, [])
        }
    }

    func testReturnedMemberIsStillCoveredByItsDrain() {
        var log = service(5)
        log.drain("d/1", 1, .maxUnavailable(.percentage(40)), member: 1)
        log.release(1, 100)
        log.register(100)
        // Five members are registered and expected, not six. The returned member may leave again.
        XCTAssertEqual(log.drain("d/2", 2, .minAvailable(.count(4)), wait: .none), exceeded(4, of: 5))
        XCTAssertEqual(log.drain("d/2", 2, .maxUnavailable(.percentage(40)), wait: .none), granted(10))
        XCTAssertEqual(log.drain("d/3", 3, .maxUnavailable(.percentage(50)), wait: .none), exceeded(3, of: 5))
        XCTAssertEqual(log.violations, [])
    }

    func testMemberThatFailsDuringItsDrainIsCountedOnce() {
        var log = service(4, lockDelay: .seconds(100))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(100))
        log.drain("d/1", 1, .maxUnavailable(.count(2)), member: 5, ttl: .seconds(500))
        log.pulse(after: .seconds(5))
        XCTAssertEqual(
            log.drain("d/2", 2, .maxUnavailable(.count(2)), member: 1, wait: .none, ttl: .seconds(500)),
            granted(8, for: .seconds(500)))
        log.release(6, 1)
        // No drain covers the missing member any more, and it has not returned.
        XCTAssertEqual(log.drain("d/3", 3, .maxUnavailable(.count(2)), wait: .none), exceeded(3, of: 5))
        XCTAssertEqual(log.violations, [])
    }

    func testBudgetCanOnlyNameACurrentMember() {
        var log = service(2)
        log.acquireWithOptions("other", 1)
        for member in [3, 77] as [UInt64] {
            XCTAssertEqual(log.drain("d", 1, .maxUnavailable(.count(1)), member: member), .refused(.claimUnknown))
        }
        // The named member leaves while the drain waits. It may have returned under another claim, so the drain then
        // names none.
        log.drain("d/1", 1, .minAvailable(.count(1)), member: 1)
        XCTAssertEqual(log.drain("d/2", 2, .minAvailable(.count(1)), member: 2), queued(7, at: 1))
        log.release(2, 101)
        log.register(101)
        log.register(102)
        XCTAssertEqual(log.events, ["granted s 10", "granted d/2 7"])
        XCTAssertEqual(log.drain("d/3", 3, .minAvailable(.count(1)), wait: .none), exceeded(1, of: 3))
        XCTAssertEqual(log.violations, [])
    }

    func testWaitersBehindABlockedDrainAreNotGrantedFirst() {
        var log = service(2)
        log.drain("d", 1, .minAvailable(.count(2)))
        XCTAssertEqual(
            log.acquireWithOptions("d", 2, wait: .none), exceeded(2, of: 2),
            "the lease is free, but another claim waits for it")
        XCTAssertEqual(log.acquireWithOptions("d", 2), queued(5, at: 2))
        log.release(3, 1)
        XCTAssertEqual(log.events, ["released d 3", "granted d 5"])
        XCTAssertEqual(log.violations, [])
    }

    func testEntryGrantsALeaseOnceUnderABudget() {
        var log = service(3)
        for client in 1...3 as ClosedRange<UInt64> { log.drain("d", client, .minAvailable(.count(3)), capacity: 3) }
        log.register(200)
        XCTAssertEqual(log.events, ["granted s 7", "granted d 4"])
        // Six members are available, so two more may leave. But one entry grants a lease only once.
        log.register(201)
        log.drain("e", 9, .minAvailable(.count(3)))
        XCTAssertEqual(log.events, ["queued e 9"])
        XCTAssertEqual(log.machine.nextDue, .zero + .seconds(10))
        log.release(4, 1)
        XCTAssertEqual(log.events, ["released d 4", "granted d 6"])
        XCTAssertEqual(log.violations, [])
    }

    func testTransferRequiresRoomInTheBudget() {
        var log = service(4)
        log.drain("d", 1, .maxUnavailable(.count(2)))
        log.drain("d", 2, .maxUnavailable(.count(1)))
        XCTAssertEqual(
            log.transfer(5, to: 6, 1), .transferred(to: ClaimID(6), token: FencingToken(7)),
            "the previous holder gives up its permission")
        log.drain("e", 3, .maxUnavailable(.count(2)))
        log.drain("d", 4, .maxUnavailable(.count(1)))
        XCTAssertEqual(log.transfer(6, to: 9, 2), exceeded(2, of: 4))
        XCTAssertEqual(log.renew(6, 9), [holding(7), .waiting(position: 1)])
        XCTAssertEqual(log.violations, [])
    }

    /// A second slot is free after the transfer. The new first waiter may receive it.
    func testNewFirstWaiterIsCheckedAfterATransfer() {
        let cases: [(successor: UInt64, next: UInt64)] = [(5, 6), (6, 5)]
        forEachCase(cases) { successor, next in
            var log = service(3)
            log.drain("d", 1, .maxUnavailable(.count(1)), capacity: 2)
            log.drain("d", 2, .maxUnavailable(.count(1)), capacity: 2)
            log.acquireWithOptions("d", 3, capacity: 2)
            XCTAssertEqual(
                log.transfer(4, to: successor, 1), .transferred(to: ClaimID(successor), token: FencingToken(7)))
            log.pulse()
            XCTAssertEqual(log.events, ["granted d \(next)"])
            XCTAssertEqual(log.violations, [])
        }
    }

    func testInvalidBudgetsAreRefused() {
        var log = service(3)
        let limits: [BudgetRule.Limit] = [
            .maxUnavailable(.count(0)), .maxUnavailable(.percentage(0)), .maxUnavailable(.percentage(101)),
            .minAvailable(.count(0)), .minAvailable(.percentage(0)), .minAvailable(.percentage(100)),
        ]
        for limit in limits {
            XCTAssertEqual(log.drain("d", 1, limit), .refused(.budgetInvalid))
            XCTAssertEqual(BudgetRule(of: "s", limit).validationError(forLease: "d"), .budgetInvalid)
        }
        XCTAssertEqual(
            log.drain("s", 1, .maxUnavailable(.count(1))), .refused(.budgetInvalid), "the lease would depend on itself")
        let nameless = Acquire(
            name: "d", holder: "h", ttl: .seconds(9), budget: BudgetRule(of: "", .maxUnavailable(.count(1))))
        XCTAssertEqual(log.apply(Command(log.header(1), .acquire(nameless))), .refused(.nameInvalid))
        XCTAssertEqual(log.violations, [])
    }

    func testNumberOfBudgetsPerServiceIsLimited() throws {
        try skipUnlessLongTestsRun()
        var log = service(2)
        for client in 1...UInt64(Limits.budgetsPerService) {
            let command = Command(
                log.header(client),
                .acquire(
                    Acquire(
                        name: "d", holder: "h", ttl: .seconds(60), wait: .forever,
                        budget: BudgetRule(of: "s", .maxUnavailable(.count(1))))))
            log.index += 1
            try? log.machine.apply(command.bytes.span.bytes, at: log.stamp, into: &log.output)
        }
        XCTAssertEqual(log.drain("more", 5_000, .maxUnavailable(.count(1))), .refused(.overloaded))
        log.release(3, 1)
        XCTAssertEqual(log.events, ["released d 3", "granted d 4"])
        XCTAssertEqual(log.violations, [])
    }

    func testSnapshotPreservesBudgets() throws {
        var log = service(4, lockDelay: .seconds(100))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(100))
        log.drain("a", 1, .maxUnavailable(.count(2)), member: 1, ttl: .seconds(300))
        log.drain("b", 2, .maxUnavailable(.count(1)), ttl: .seconds(300))
        log.drain("z", 3, .minAvailable(.percentage(60)), member: 2, ttl: .seconds(300))
        log.release(1, 100)
        log.pulse(after: .seconds(5))
        var loaded = log
        loaded.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        XCTAssertEqual(loaded.machine.violations(), [])
        XCTAssertEqual(loaded.machine.digest, log.machine.digest)
        XCTAssertEqual(loaded.machine.nextDue, log.machine.nextDue)
        for step in 0..<4 {
            for copy in 0..<2 {
                var one = copy == 0 ? log : loaded
                switch step {
                case 0: one.register(201)
                case 1: one.release(6, 1)
                case 2: one.register(202)
                default: one.release(8, 3)
                }
                if copy == 0 { log = one } else { loaded = one }
            }
            XCTAssertEqual(loaded.machine.digest, log.machine.digest)
            XCTAssertEqual(loaded.events, log.events)
        }
        XCTAssertEqual(log.renew(7), [holding(14, for: .seconds(300))])
        XCTAssertEqual(log.violations, [])
        XCTAssertEqual(loaded.violations, [])
    }

    func testSnapshotInProgressKeepsTheNamedMember() throws {
        var log = service(3)
        log.drain("d", 1, .maxUnavailable(.count(1)), member: 1)
        log.release(1, 100)
        let before = log.machine.snapshotBytes()
        log.machine.beginSnapshot()
        log.register(100)
        var bytes: [UInt8] = []
        while !log.machine.writeSnapshot(atMost: 1, into: &bytes) {}
        XCTAssertEqual(bytes, before)
        XCTAssertEqual(log.violations, [])
    }

    func testMembersFromBeforeARestoreDoNotCountAsAvailable() throws {
        var log = service(3, ttl: .seconds(8))
        log.index = try log.machine.restore(at: .zero, quarantine: .zero).rawValue
        XCTAssertEqual(log.machine.violations(), [])
        for member in 100..<103 as Range<UInt64> { log.register(member) }
        let first = log.index
        XCTAssertEqual(log.drain("d", 1, .maxUnavailable(.count(1))), queued(first + 1, at: 1))
        log.pulse(after: .seconds(8))
        XCTAssertEqual(log.events.last, "granted d \(first + 1)")
        XCTAssertEqual(log.violations, [])
    }
}

extension TestLog {
    /// Registers a member of the service `s`.
    @discardableResult fileprivate mutating func register(
        _ client: UInt64, ttl: Nanoseconds = .seconds(600), lockDelay: Nanoseconds = .zero
    ) -> Outcome? {
        apply(
            Command(
                header(client),
                .acquire(
                    Acquire(name: "s", holder: "m\(client)", ttl: ttl, capacity: Limits.unlimited, lockDelay: lockDelay)
                )))
    }

    /// Acquires a lease with a disruption budget for the service `s`.
    @discardableResult fileprivate mutating func drain(
        _ name: String, _ client: UInt64, _ limit: BudgetRule.Limit, member: UInt64? = nil, capacity: UInt32 = 1,
        wait: Wait = .forever, ttl: Nanoseconds = .seconds(10)
    ) -> Outcome? {
        apply(
            Command(
                header(client),
                .acquire(
                    Acquire(
                        name: name, holder: "h\(client)", ttl: ttl, capacity: capacity, wait: wait,
                        budget: BudgetRule(of: "s", limit, member: member.map { ClaimID($0) })))))
    }
}
