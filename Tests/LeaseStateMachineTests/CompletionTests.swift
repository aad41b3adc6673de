import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Work that needs to succeed only once per period, whichever client does it.
struct CompletionTests {
    private static let hour = Nanoseconds.seconds(3_600)

    private func done(_ claim: UInt64, token: UInt64? = nil, by holder: String) -> Completion {
        Completion(
            claimID: ClaimID(claim), token: FencingToken(token ?? claim), holder: holder, startedAt: .zero,
            endedAt: .zero
        )
    }

    @Test func successSatisfiesCurrentWaitersAndLaterAcquires() {
        var log = TestLog()
        #expect(log.acquireWithOptions("a", 1, oncePer: Self.hour) == granted(1))
        #expect(log.acquireWithOptions("a", 2, oncePer: Self.hour) == queued(2, at: 1))
        #expect(log.acquireWithOptions("a", 3, oncePer: Self.hour) == queued(3, at: 2))
        #expect(log.complete(1, 1) == .released(claim: ClaimID(1), .released))
        // One entry ends the claim and its waiters, so nobody is granted the lease in between.
        #expect(log.events == ["released a 1", "cancelled a 2", "cancelled a 3"])
        #expect(log.renew(2) == [.ended(.cancelled, note: .alreadyDone(done(1, by: "h1")))])
        #expect(log.acquireWithOptions("a", 4, oncePer: Self.hour) == .refused(.alreadyDone(done(1, by: "h1"))))
        #expect(log.machine.leaseCount == 0 && log.machine.history(of: "a").map(\.note) == [.succeeded])
        #expect(log.violations == [])
    }

    @Test func failedWorkIsRepeatedByTheNextHolder() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, oncePer: Self.hour)
        log.acquireWithOptions("a", 2, ttl: .seconds(60), oncePer: Self.hour)
        log.acquireWithOptions("a", 3, ttl: .seconds(60), oncePer: Self.hour)
        log.release(1, 1)
        #expect(log.events == ["released a 1", "granted a 2"])
        log.pulse(after: .seconds(60))
        #expect(log.events.contains("expired a 2"))
        // Its work may have overlapped with that of the next holder.
        #expect(log.complete(2, 2) == .released(claim: ClaimID(2), .expired))
        #expect(log.machine.completion(of: "a") == nil)
        #expect(log.acquireWithOptions("a", 4, oncePer: Self.hour) != nil && log.violations == [])
    }

    @Test func successCountsForThreeQuartersOfThePeriod() {
        var log = TestLog()
        log.now = .seconds(100)
        log.acquireWithOptions("a", 1, ttl: .seconds(2_000), oncePer: Self.hour)
        log.pulse(after: .seconds(900))
        log.complete(1, 1)
        #expect(log.machine.completion(of: "a")?.remaining == .seconds(100 + 2_700 - 1_000))
        log.pulse(after: .seconds(1_800) - Nanoseconds(1))
        #expect(log.acquireWithOptions("a", 2, oncePer: Self.hour) == .refused(.alreadyDone(done(1, by: "h1"))))
        log.now = log.now + Nanoseconds(1)
        #expect(log.acquireWithOptions("a", 3, oncePer: Self.hour) == granted(log.index))
        log.release(log.index, 3)
        #expect(log.machine.completion(of: "a") == nil && log.violations == [])
    }

    /// A failed machine must not cost the run of the next period. The machine that took over acquired at the same time.
    @Test func failoverDoesNotSkipTheNextRun() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, ttl: .seconds(15), oncePer: .seconds(60))
        log.acquireWithOptions("a", 2, ttl: .seconds(80), oncePer: .seconds(60))
        log.pulse(after: .seconds(20))
        #expect(log.events.contains("granted a 2"))
        log.pulse(after: .seconds(10))
        log.complete(2, 2)
        log.pulse(after: .seconds(14))
        #expect(log.machine.completion(of: "a")?.remaining == .seconds(1))
        log.pulse(after: .seconds(16))
        #expect(log.acquireWithOptions("a", 4, oncePer: .seconds(60)) == granted(log.index) && log.violations == [])
    }

    /// A job takes longer than its period. Every period's run happens, though late, and waiting processes do not pile
    /// up.
    @Test func longRunOnlySatisfiesAcquiresOfItsOwnPeriod() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, ttl: .seconds(80_000), oncePer: Self.hour)
        log.now = .seconds(1)
        log.acquireWithOptions("a", 2, ttl: .seconds(80_000), oncePer: Self.hour)
        log.pulse(after: .seconds(3_600))
        log.acquireWithOptions("a", 3, ttl: .seconds(80_000), oncePer: Self.hour)
        log.acquireWithOptions("a", 4, ttl: .seconds(80_000), oncePer: Self.hour)
        log.pulse(after: .seconds(5_000))
        log.complete(1, 1)
        #expect(log.events == ["released a 1", "cancelled a 2", "granted a 4"])
        log.complete(4, 3)
        #expect(log.events == ["released a 4", "cancelled a 5"] && log.violations == [])
    }

    @Test func shorterOfTwoPeriodsApplies() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, oncePer: Self.hour)
        log.complete(1, 1)
        log.now = .seconds(46)
        #expect(log.acquireWithOptions("a", 2, wait: .none, oncePer: .seconds(60)) == granted(3))
        log.complete(3, 2)
        log.now = .seconds(92)
        #expect(log.acquireWithOptions("a", 3, wait: .none, oncePer: Self.hour) == granted(5))
        #expect(log.violations == [])
    }

    @Test func acquireWithoutAPeriodIgnoresSuccesses() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, oncePer: Self.hour)
        log.acquireWithOptions("a", 2)
        log.complete(1, 1)
        #expect(log.events == ["released a 1", "granted a 2"])
        #expect(log.complete(2, 2) == .released(claim: ClaimID(2), .released))
        #expect(log.machine.completion(of: "a")?.completion == done(1, by: "h1"))
        #expect(log.violations == [])
    }

    @Test func retriedCompletionGetsTheFirstOutcome() {
        var log = TestLog()
        log.acquireWithOptions("a", 1, oncePer: Self.hour)
        let command = Command(log.header(1), .complete(ClaimReference(id: ClaimID(1), name: "a")))
        let first = log.apply(command)
        let digest = log.machine.completion(of: "a")?.completion
        #expect(log.apply(command) == first && log.machine.completion(of: "a")?.completion == digest)
        // A release after a failure is a different command, so it cannot reuse the request ID.
        guard case .complete(let claim) = command.operation else { return }
        #expect(log.apply(Command(command.header, .release(claim))) == .refused(.requestReused) && log.violations == [])
    }

    @Test func snapshotPreservesPeriodsAndSuccesses() throws {
        var log = TestLog()
        log.acquireWithOptions("a", 1, oncePer: Self.hour)
        log.complete(1, 1)
        log.now = .seconds(5)
        log.acquireWithOptions("b", 2, oncePer: .seconds(60))
        log.acquireWithOptions("b", 3, oncePer: .seconds(60))
        let bytes = log.machine.snapshotBytes(chunkBytes: 64)
        var loaded = try StateMachine(snapshot: bytes)
        #expect(loaded.violations() == [] && loaded.digest == log.machine.digest)
        #expect(loaded.snapshotBytes(chunkBytes: 64) == bytes)
        log.machine = loaded
        log.complete(3, 2)
        #expect(log.events == ["released b 3", "cancelled b 4"])
        #expect(log.acquireWithOptions("a", 4, oncePer: Self.hour) == .refused(.alreadyDone(done(1, by: "h1"))))
        // It is unknown how much time has passed since the backup. Repeating work is better than skipping it.
        loaded = log.machine
        log.index = try log.machine.restore(at: .zero, quarantine: .zero).rawValue
        #expect(log.machine.completion(of: "a") == nil && log.machine.violations() == [])
        #expect(log.violations == [])
    }

    @Test func periodIsLimitedAndRequiresCapacityOne() {
        var log = TestLog()
        for (period, capacity) in [(59, 1), (31 * 86_400 + 1, 1), (60, 2)] as [(Int64, UInt32)] {
            #expect(
                log.acquireWithOptions("a", 1, capacity: capacity, oncePer: .seconds(period)) == .refused(.malformed))
        }
        #expect(log.acquireWithOptions("a", 1, oncePer: .seconds(31 * 86_400)) == granted(4) && log.violations == [])
    }
}

/// The quarantine after a restore.
struct QuarantineTests {
    private func log() -> TestLog {
        var log = TestLog()
        log.pulse(after: .zero)
        return log
    }

    @Test func longHoldTimeIsForgottenAfterTwoWindows() {
        var log = TestLog()
        log.acquire("old", ttl: .seconds(86_400))
        log.pulse(after: .seconds(31 * 86_400))
        log.acquire("new", 30, ttl: .seconds(20))
        #expect(log.machine.suggestedQuarantine == .seconds(86_400))
        log.pulse(after: .seconds(31 * 86_400))
        log.acquire("newer", 31, ttl: .seconds(7))
        #expect(log.machine.suggestedQuarantine == .seconds(20) && log.violations == [])
    }

    @Test func suggestedQuarantineCoversTTLLockDelayAndGracePeriod() {
        var log = log()
        #expect(log.machine.suggestedQuarantine == .zero)
        log.acquireWithOptions("a", 1, ttl: .seconds(30))
        #expect(log.machine.suggestedQuarantine == .seconds(30))
        log.acquireWithOptions("b", 2, ttl: .seconds(20), lockDelay: .seconds(40))
        log.release(log.index, 2)
        #expect(log.machine.suggestedQuarantine == .seconds(60))
        log.forceEnd(2, .broken(grace: .seconds(90)))
        #expect(log.machine.suggestedQuarantine == .seconds(90) && log.violations == [])
    }

    /// A service that expects its members back for an hour has no resource that two clients could use at once.
    @Test func suggestedQuarantineIgnoresLockDelaysOfUnlimitedLeases() throws {
        var log = log()
        log.acquireWithOptions("service", 1, capacity: Limits.unlimited, ttl: .seconds(10), lockDelay: .seconds(3_600))
        #expect(log.machine.suggestedQuarantine == .seconds(10) && log.violations == [])
    }

    @Test func operatorCanEndTheQuarantine() throws {
        var log = log()
        log.acquireWithOptions("a", 1, ttl: .seconds(30))
        log.index = try log.machine.restore(at: .zero, quarantine: .seconds(60)).rawValue
        #expect(log.machine.quarantineRemaining == .seconds(60))
        #expect(log.acquireWithOptions("b", 2) == .refused(.quarantined(remaining: .seconds(60))))
        log.now = .seconds(10)
        #expect(log.apply(Command(log.header(3), .endQuarantine)) == .quarantineEnded(remaining: .seconds(50)))
        #expect(log.machine.quarantineRemaining == .zero)
        // The claims in the backup keep their slots until their deadlines.
        #expect(log.acquireWithOptions("a", 2, wait: .none) == held("a", 2, .seconds(20), holder: "h1"))
        #expect(log.acquireWithOptions("b", 2) == granted(log.index))
        #expect(log.apply(Command(log.header(3), .endQuarantine)) == .quarantineEnded(remaining: .zero))
        #expect(log.violations == [])
    }

    /// The old cluster continues for a while after the backup, and then stops. The restored cluster grants nothing for
    /// the suggested time. It then grants no lease that a client of the old cluster still relies on, if no client
    /// requested a longer one after the backup.
    @Test func suggestedQuarantinePreservesExclusion() throws {
        var refusals = 0
        for seed in 1...15 as ClosedRange<UInt64> {
            var random = RandomSource(seed: seed)
            var old = log()
            func turn(_ log: inout TestLog) {
                log.now = log.now + .milliseconds(Int64(random.below(3_000)))
                let name = "n\(random.below(3))"
                let (client, longest) = (1 + random.below(4), Int64(1 + random.below(30)))
                switch random.below(3) {
                case 0: log.renew(log.machine.lease(named: name).holders.first?.claimID.rawValue ?? 0)
                default: log.acquireWithOptions(name, client, wait: .none, ttl: .seconds(longest))
                }
            }
            // The longest lease was requested before the backup.
            old.acquireWithOptions("longest", 9, ttl: .seconds(31))
            for _ in 0..<20 { turn(&old) }
            var new = old
            let proposal = new.machine.suggestedQuarantine
            for _ in 0..<20 { turn(&old) }
            // Deadlines are in log time, which never runs faster than real time. Clients of the old cluster stop
            // relying on their leases by then.
            let end = old.machine.logTime
            new.index = try new.machine.restore(at: .zero, quarantine: proposal).rawValue
            let start = new.now
            for _ in 0..<60 {
                new.now = new.now + .milliseconds(700)
                for number in 0..<3 {
                    let name = "n\(number)"
                    guard case .acquired = new.acquireWithOptions(name, 20 + UInt64(number), wait: .none) else {
                        refusals += 1
                        continue
                    }
                    let believed = old.machine.lease(named: name).holders.map(\.remaining).max() ?? .zero
                    #expect(new.now - start >= believed, "seed \(seed): \(name), \(end)")
                }
            }
            #expect(old.violations == [] && new.violations == [])
        }
        #expect(refusals > 0)
    }
}

extension StateMachine {
    fileprivate func completion(of name: String) -> RecentCompletion? {
        let bytes = Array(name.utf8)
        return completion(ofLeaseNamed: bytes.span.bytes)
    }

    fileprivate func history(of name: String) -> [TenureView] {
        let bytes = Array(name.utf8)
        return history(ofLeaseNamed: bytes.span.bytes)
    }
}
