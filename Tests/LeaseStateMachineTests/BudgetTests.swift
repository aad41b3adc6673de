import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Leases that are granted only while enough members of a service are available.
struct BudgetTests {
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

    @Test func drainsShareTheBudgetOfAServiceAcrossLeases() {
        var log = service(5)
        #expect(log.drain("d/1", 1, .maxUnavailable(.count(1))) == granted(6))
        #expect(log.drain("d/2", 2, .maxUnavailable(.count(1)), wait: .none) == exceeded(4, of: 5))
        #expect(
            log.drain("d/2", 2, .maxUnavailable(.count(2)), wait: .none) == granted(8),
            "each drain only follows its own budget")
        log.release(6, 1)
        log.release(8, 2)
        #expect(log.drain("d/3", 3, .maxUnavailable(.count(1)), wait: .none) == granted(11))
        #expect(log.violations == [])
    }

    @Test func waitingDrainsAreGrantedOldestFirstWhenTheBudgetAllows() {
        var log = service(3)
        log.drain("d/1", 1, .maxUnavailable(.count(1)))
        #expect(log.drain("d/3", 3, .maxUnavailable(.count(1))) == queued(5, at: 1))
        #expect(log.drain("d/2", 2, .maxUnavailable(.count(1))) == queued(6, at: 1))
        #expect(log.machine.nextDue == .zero + .seconds(10), "a slot that nobody may have does not need an entry")
        log.release(4, 1)
        #expect(log.events == ["released d/1 4", "granted d/3 5"])
        log.release(5, 3)
        #expect(log.events == ["released d/3 5", "granted d/2 6"])
        #expect(log.violations == [])
    }

    @Test func serviceWithoutMembersPermitsNoDrain() {
        var log = TestLog()
        #expect(log.drain("d", 1, .maxUnavailable(.count(3)), wait: .none) == exceeded(0, of: 0))
        #expect(log.drain("d", 1, .maxUnavailable(.count(3))) == queued(2, at: 1))
        log.register(100)
        #expect(log.events == ["granted s 3", "granted d 2"])
        #expect(log.renew(2) == [holding(3)])
        #expect(log.violations == [])
    }

    @Test func failedMemberIsUnavailableUntilItIsReplaced() {
        var log = service(4, lockDelay: .seconds(100))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(100))
        log.drain("d", 1, .maxUnavailable(.count(1)), ttl: .seconds(500))
        log.release(6, 1)
        // An expired member counts as expired whether or not an entry has recorded it.
        log.now = .seconds(5)
        #expect(log.drain("d", 1, .maxUnavailable(.count(1)), wait: .none) == exceeded(4, of: 5))
        #expect(log.events == ["expired s 5"])
        log.drain("d", 1, .maxUnavailable(.count(1)), ttl: .seconds(500))
        log.register(201)
        #expect(log.events == ["granted s 10", "granted d 9"])
        #expect(log.violations == [])
    }

    /// Whether the state machine is loaded from a snapshot in between.
    @Test(arguments: [false, true]) func newMemberReplacesTheOneThatFailedFirst(isLoaded: Bool) throws {
        var log = TestLog()
        for (client, ttl) in [(101, 100), (102, 50), (103, 1_000)] as [(UInt64, Int64)] {
            log.register(client, ttl: .seconds(ttl), lockDelay: .seconds(60))
        }
        log.pulse(after: .seconds(50))
        log.pulse(after: .seconds(50))
        #expect(log.events == ["expired s 1"], "the second member expired first")
        if isLoaded { log.machine = try StateMachine(snapshot: log.machine.snapshotBytes()) }
        log.now = .seconds(105)
        log.register(104)
        // The second member is no longer expected at this time, but the first one still is.
        log.now = .seconds(111)
        #expect(log.drain("d", 1, .maxUnavailable(.count(1)), wait: .none) == exceeded(2, of: 3))
        #expect(log.violations == [])
    }

    @Test func returningMembersReplaceMissingOnesInTheOrderOfTheirFailures() {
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
            #expect(log.drain("d", 1, .minAvailable(.count(9)), wait: .none) == exceeded(2, of: expected))
        }
        log.register(13)
        #expect(log.drain("d", 1, .minAvailable(.count(9)), wait: .none) == exceeded(3, of: 3))
        #expect(log.violations == [])
    }

    @Test func failedMemberIsExpectedBackForItsLockDelay() {
        var log = service(4, lockDelay: .seconds(30))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(30))
        log.pulse(after: .seconds(5))
        #expect(
            log.drain("d", 1, .minAvailable(.percentage(80)), ttl: .seconds(99)) == queued(7, at: 1),
            "four of five members are available")
        log.pulse(after: .seconds(30))
        #expect(log.events == [], "80 % of four members permit no drain")
        // Members that release their claim are no longer expected: three of three are available.
        log.release(1, 100)
        #expect(log.drain("e", 2, .minAvailable(.count(2)), wait: .none) == granted(10))
        #expect(log.violations == [])
    }

    @Test(
        arguments: [
            (.maxUnavailable(.percentage(30)), 7, 2), (.maxUnavailable(.percentage(25)), 3, 0),
            (.maxUnavailable(.percentage(25)), 4, 1), (.maxUnavailable(.percentage(100)), 3, 3),
            (.minAvailable(.percentage(50)), 7, 3), (.minAvailable(.percentage(75)), 4, 1),
            (.minAvailable(.percentage(99)), 100, 1), (.minAvailable(.percentage(99)), 99, 0),
            (.maxUnavailable(.count(2)), 9, 2), (.minAvailable(.count(3)), 5, 2), (.minAvailable(.count(9)), 5, 0),
        ] as [(BudgetRule.Limit, UInt64, Int)])
    func percentagesAreRoundedToTheSafeSide(limit: BudgetRule.Limit, members: UInt64, drains: Int) {
        var log = service(members)
        var granted = 0
        for number in 0..<members {
            if case .acquired = log.drain("d/\(number)", number + 1, limit, wait: .none) { granted += 1 }
        }
        #expect(granted == drains)
        #expect(log.violations == [])
    }

    @Test func namedMemberIsCountedOnceAfterItHasLeft() {
        for isNamed in [true, false] {
            var log = service(5)
            log.drain("d/1", 1, .minAvailable(.count(3)), member: isNamed ? 1 : nil)
            log.release(1, 100)
            let second = log.drain("d/2", 2, .minAvailable(.count(3)), member: isNamed ? 2 : nil, wait: .none)
            // Without names, another member could be about to leave under the first drain.
            #expect(second == (isNamed ? granted(8) : exceeded(3, of: 4)))
            #expect(log.violations == [])
        }
    }

    @Test func returnedMemberIsStillCoveredByItsDrain() {
        var log = service(5)
        log.drain("d/1", 1, .maxUnavailable(.percentage(40)), member: 1)
        log.release(1, 100)
        log.register(100)
        // Five members are registered and expected, not six. The returned member may leave again.
        #expect(log.drain("d/2", 2, .minAvailable(.count(4)), wait: .none) == exceeded(4, of: 5))
        #expect(log.drain("d/2", 2, .maxUnavailable(.percentage(40)), wait: .none) == granted(10))
        #expect(log.drain("d/3", 3, .maxUnavailable(.percentage(50)), wait: .none) == exceeded(3, of: 5))
        #expect(log.violations == [])
    }

    @Test func memberThatFailsDuringItsDrainIsCountedOnce() {
        var log = service(4, lockDelay: .seconds(100))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(100))
        log.drain("d/1", 1, .maxUnavailable(.count(2)), member: 5, ttl: .seconds(500))
        log.pulse(after: .seconds(5))
        #expect(
            log.drain("d/2", 2, .maxUnavailable(.count(2)), member: 1, wait: .none, ttl: .seconds(500))
                == granted(8, for: .seconds(500)))
        log.release(6, 1)
        // No drain covers the missing member any more, and it has not returned.
        #expect(log.drain("d/3", 3, .maxUnavailable(.count(2)), wait: .none) == exceeded(3, of: 5))
        #expect(log.violations == [])
    }

    @Test func budgetCanOnlyNameACurrentMember() {
        var log = service(2)
        log.acquireWithOptions("other", 1)
        for member in [3, 77] as [UInt64] {
            #expect(log.drain("d", 1, .maxUnavailable(.count(1)), member: member) == .refused(.claimUnknown))
        }
        // The named member leaves while the drain waits. It may have returned under another claim, so the drain then
        // names none.
        log.drain("d/1", 1, .minAvailable(.count(1)), member: 1)
        #expect(log.drain("d/2", 2, .minAvailable(.count(1)), member: 2) == queued(7, at: 1))
        log.release(2, 101)
        log.register(101)
        log.register(102)
        #expect(log.events == ["granted s 10", "granted d/2 7"])
        #expect(log.drain("d/3", 3, .minAvailable(.count(1)), wait: .none) == exceeded(1, of: 3))
        #expect(log.violations == [])
    }

    @Test func waitersBehindABlockedDrainAreNotGrantedFirst() {
        var log = service(2)
        log.drain("d", 1, .minAvailable(.count(2)))
        #expect(
            log.acquireWithOptions("d", 2, wait: .none) == exceeded(2, of: 2),
            "the lease is free, but another claim waits for it")
        #expect(log.acquireWithOptions("d", 2) == queued(5, at: 2))
        log.release(3, 1)
        #expect(log.events == ["released d 3", "granted d 5"])
        #expect(log.violations == [])
    }

    @Test func entryGrantsALeaseOnceUnderABudget() {
        var log = service(3)
        for client in 1...3 as ClosedRange<UInt64> { log.drain("d", client, .minAvailable(.count(3)), capacity: 3) }
        log.register(200)
        #expect(log.events == ["granted s 7", "granted d 4"])
        // Six members are available, so two more may leave. But one entry grants a lease only once.
        log.register(201)
        log.drain("e", 9, .minAvailable(.count(3)))
        #expect(log.events == ["queued e 9"] && log.machine.nextDue == .zero + .seconds(10))
        log.release(4, 1)
        #expect(log.events == ["released d 4", "granted d 6"])
        #expect(log.violations == [])
    }

    @Test func transferRequiresRoomInTheBudget() {
        var log = service(4)
        log.drain("d", 1, .maxUnavailable(.count(2)))
        log.drain("d", 2, .maxUnavailable(.count(1)))
        #expect(
            log.transfer(5, to: 6, 1) == .transferred(to: ClaimID(6), token: FencingToken(7)),
            "the previous holder gives up its permission")
        log.drain("e", 3, .maxUnavailable(.count(2)))
        log.drain("d", 4, .maxUnavailable(.count(1)))
        #expect(log.transfer(6, to: 9, 2) == exceeded(2, of: 4))
        #expect(log.renew(6, 9) == [holding(7), .waiting(position: 1)])
        #expect(log.violations == [])
    }

    /// A second slot is free after the transfer. The new first waiter may receive it.
    @Test(arguments: [(to: 5, next: 6), (to: 6, next: 5)] as [(to: UInt64, next: UInt64)])
    func newFirstWaiterIsCheckedAfterATransfer(successor: UInt64, next: UInt64) {
        var log = service(3)
        log.drain("d", 1, .maxUnavailable(.count(1)), capacity: 2)
        log.drain("d", 2, .maxUnavailable(.count(1)), capacity: 2)
        log.acquireWithOptions("d", 3, capacity: 2)
        #expect(log.transfer(4, to: successor, 1) == .transferred(to: ClaimID(successor), token: FencingToken(7)))
        log.pulse()
        #expect(log.events == ["granted d \(next)"])
        #expect(log.violations == [])
    }

    @Test func invalidBudgetsAreRefused() {
        var log = service(3)
        let limits: [BudgetRule.Limit] = [
            .maxUnavailable(.count(0)), .maxUnavailable(.percentage(0)), .maxUnavailable(.percentage(101)),
            .minAvailable(.count(0)), .minAvailable(.percentage(0)), .minAvailable(.percentage(100)),
        ]
        for limit in limits {
            #expect(log.drain("d", 1, limit) == .refused(.budgetInvalid))
            #expect(BudgetRule(of: "s", limit).validationError(forLease: "d") == .budgetInvalid)
        }
        #expect(
            log.drain("s", 1, .maxUnavailable(.count(1))) == .refused(.budgetInvalid),
            "the lease would depend on itself")
        let nameless = Acquire(
            name: "d", holder: "h", ttl: .seconds(9), budget: BudgetRule(of: "", .maxUnavailable(.count(1))))
        #expect(log.apply(Command(log.header(1), .acquire(nameless))) == .refused(.nameInvalid))
        #expect(log.violations == [])
    }

    @Test func numberOfBudgetsPerServiceIsLimited() {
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
        #expect(log.drain("more", 5_000, .maxUnavailable(.count(1))) == .refused(.overloaded))
        log.release(3, 1)
        #expect(log.events == ["released d 3", "granted d 4"])
        #expect(log.violations == [])
    }

    @Test func snapshotPreservesBudgets() throws {
        var log = service(4, lockDelay: .seconds(100))
        log.register(200, ttl: .seconds(5), lockDelay: .seconds(100))
        log.drain("a", 1, .maxUnavailable(.count(2)), member: 1, ttl: .seconds(300))
        log.drain("b", 2, .maxUnavailable(.count(1)), ttl: .seconds(300))
        log.drain("z", 3, .minAvailable(.percentage(60)), member: 2, ttl: .seconds(300))
        log.release(1, 100)
        log.pulse(after: .seconds(5))
        var loaded = log
        loaded.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(loaded.machine.violations() == [] && loaded.machine.digest == log.machine.digest)
        #expect(loaded.machine.nextDue == log.machine.nextDue)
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
            #expect(loaded.machine.digest == log.machine.digest && loaded.events == log.events)
        }
        #expect(log.renew(7) == [holding(14, for: .seconds(300))])
        #expect(log.violations == [] && loaded.violations == [])
    }

    @Test func snapshotInProgressKeepsTheNamedMember() throws {
        var log = service(3)
        log.drain("d", 1, .maxUnavailable(.count(1)), member: 1)
        log.release(1, 100)
        let before = log.machine.snapshotBytes()
        log.machine.beginSnapshot()
        log.register(100)
        var bytes: [UInt8] = []
        while !log.machine.writeSnapshot(atMost: 1, into: &bytes) {}
        #expect(bytes == before)
        #expect(log.violations == [])
    }

    @Test func membersFromBeforeARestoreDoNotCountAsAvailable() throws {
        var log = service(3, ttl: .seconds(8))
        log.index = try log.machine.restore(at: .zero, quarantine: .zero).rawValue
        #expect(log.machine.violations() == [])
        for member in 100..<103 as Range<UInt64> { log.register(member) }
        let first = log.index
        #expect(log.drain("d", 1, .maxUnavailable(.count(1))) == queued(first + 1, at: 1))
        log.pulse(after: .seconds(8))
        #expect(log.events.last == "granted d \(first + 1)")
        #expect(log.violations == [])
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
