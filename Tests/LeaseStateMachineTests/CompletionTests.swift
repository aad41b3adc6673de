import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import TestSupport
import XCTest

/// Work that needs to succeed only once for each occurrence, whichever client does it.
class CompletionTests: XCTestCase {
    /// Subclasses repeat the tests at the earlier levels.
    class var level: UInt64 { Settings.knownLevel }
    private static let monday = JobRequest("monday")

    private func done(_ claim: UInt64, token: UInt64? = nil, by holder: String) -> Completion {
        Completion(
            of: "monday", claimID: ClaimID(claim), token: FencingToken(token ?? claim), holder: holder,
            startedAt: .zero,
            endedAt: .zero
        )
    }

    func testSuccessSatisfiesCurrentWaitersAndLaterAcquires() {
        var log = TestLog(settings: Settings(level: Self.level))
        XCTAssertEqual(log.acquireWithOptions("a", 1, job: Self.monday), granted(1))
        XCTAssertEqual(log.acquireWithOptions("a", 2, job: Self.monday), queued(2, at: 1))
        XCTAssertEqual(log.acquireWithOptions("a", 3, job: Self.monday), queued(3, at: 2))
        XCTAssertEqual(log.complete(1, 1), .released(claim: ClaimID(1), .released))
        // One entry ends the claim and its waiters, so nobody is granted the lease in between.
        XCTAssertEqual(log.events, ["released a 1", "cancelled a 2", "cancelled a 3"])
        XCTAssertEqual(log.renew(2), [.ended(.cancelled, note: .alreadyDone(done(1, by: "h1")))])
        XCTAssertEqual(log.acquireWithOptions("a", 4, job: Self.monday), .refused(.alreadyDone(done(1, by: "h1"))))
        XCTAssertEqual(log.machine.leaseCount, 0)
        XCTAssertEqual(log.machine.history(of: "a").map(\.note), [.succeeded])
        XCTAssertEqual(log.violations, [])
    }

    func testFailedWorkIsRepeatedByTheNextHolder() {
        var log = TestLog(settings: Settings(level: Self.level))
        log.acquireWithOptions("a", 1, job: Self.monday)
        log.acquireWithOptions("a", 2, ttl: .seconds(60), job: Self.monday)
        log.acquireWithOptions("a", 3, ttl: .seconds(60), job: Self.monday)
        log.release(1, 1)
        XCTAssertEqual(log.events, ["released a 1", "granted a 2"])
        log.pulse(after: .seconds(60))
        assertContains(log.events, "expired a 2")
        // Its work may have overlapped with that of the next holder.
        XCTAssertEqual(log.complete(2, 2), .released(claim: ClaimID(2), .expired))
        XCTAssertNil(log.machine.completion(of: "a"))
        XCTAssertNotNil(log.acquireWithOptions("a", 4, job: Self.monday))
        XCTAssertEqual(log.violations, [])
    }

    func testSuccessEndsOnlyTheWaitersOfItsOccurrence() {
        var log = TestLog(settings: Settings(level: Self.level))
        for day in ["monday", "tuesday", "monday", "tuesday"] { log.acquireWithOptions("a", 1, job: JobRequest(day)) }
        log.complete(1, 1)
        XCTAssertEqual(log.events, ["released a 1", "cancelled a 3", "granted a 2"])
        log.complete(2, 1)
        XCTAssertEqual(log.events, ["released a 2", "cancelled a 4"])
        log.pulse(after: .seconds(400 * 86_400))
        XCTAssertEqual(log.acquireWithOptions("a", 2, job: Self.monday), .refused(.alreadyDone(done(1, by: "h1"))))
        XCTAssertEqual(log.violations, [])
    }

    func testFailedAndExpiredRunsUseUpTheAttemptsOfTheirOccurrence() throws {
        var log = TestLog(settings: Settings(level: Self.level))
        let (limited, attempts) = (JobRequest("monday", maxAttempts: 2), FailedAttempts("monday", count: 2))
        for _ in 1...2 { log.acquireWithOptions("a", 1, job: limited) }
        for job in [limited, JobRequest("tuesday", maxAttempts: 1), limited, Self.monday] {
            log.acquireWithOptions("a", 1, ttl: .seconds(60), job: job)
        }
        log.release(1, 1)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        log.pulse(after: .seconds(10))
        XCTAssertEqual(log.events, ["expired a 2", "cancelled a 3", "granted a 4"])
        XCTAssertEqual(log.renew(3), [.ended(.cancelled, note: .attemptsExhausted(attempts))])
        XCTAssertEqual(log.acquireWithOptions("a", 2, job: limited), .refused(.attemptsExhausted(attempts)))
        XCTAssertEqual(log.transfer(4, to: 5, 1), .refused(.notWaiting))
        log.release(4, 1)
        XCTAssertEqual(log.events, ["released a 4", "granted a 6"])
        XCTAssertEqual(log.violations, [])
    }

    func testOneEntryEndsALimitedNumberOfWaitersWithoutAttempts() {
        var settings = Settings(level: Self.level)
        settings.expirationsPerEntry = 2
        var log = TestLog(settings: settings)
        for _ in 1...4 { log.acquireWithOptions("a", 1, job: JobRequest("monday", maxAttempts: 1)) }
        log.release(1, 1)
        XCTAssertEqual(log.events, ["released a 1", "cancelled a 2", "cancelled a 3"])
        log.pulse(after: .zero)
        XCTAssertEqual(log.events, ["cancelled a 4"])
        XCTAssertEqual(log.machine.leaseCount, 0)
        XCTAssertEqual(log.violations, [])
    }

    func testAcquireWithoutAnOccurrenceIgnoresSuccesses() {
        var log = TestLog(settings: Settings(level: Self.level))
        log.acquireWithOptions("a", 1, job: Self.monday)
        log.acquireWithOptions("a", 2)
        log.complete(1, 1)
        XCTAssertEqual(log.events, ["released a 1", "granted a 2"])
        XCTAssertEqual(log.complete(2, 2), .released(claim: ClaimID(2), .released))
        XCTAssertEqual(log.machine.completion(of: "a"), done(1, by: "h1"))
        XCTAssertEqual(log.violations, [])
    }

    func testRetriedCompletionGetsTheFirstOutcome() {
        var log = TestLog(settings: Settings(level: Self.level))
        log.acquireWithOptions("a", 1, job: Self.monday)
        let command = Command(log.header(1), .complete(ClaimReference(id: ClaimID(1), name: "a")))
        let first = log.apply(command)
        let digest = log.machine.completion(of: "a")
        XCTAssertEqual(log.apply(command), first)
        XCTAssertEqual(log.machine.completion(of: "a"), digest)
        // A release after a failure is a different command, so it cannot reuse the request ID.
        guard case .complete(let claim) = command.operation else { return }
        XCTAssertEqual(log.apply(Command(command.header, .release(claim))), .refused(.requestReused))
        XCTAssertEqual(log.violations, [])
    }

    func testSnapshotPreservesOccurrencesAndSuccesses() throws {
        var log = TestLog(settings: Settings(level: Self.level))
        log.acquireWithOptions("a", 1, job: Self.monday)
        log.complete(1, 1)
        log.now = .seconds(5)
        log.acquireWithOptions("b", 2, job: JobRequest("1", period: .seconds(60)))
        log.acquireWithOptions("b", 3, job: JobRequest("1", period: .seconds(60)))
        let bytes = log.machine.snapshotBytes(chunkBytes: 64)
        let loaded = try StateMachine(snapshot: bytes)
        XCTAssertEqual(loaded.violations(), [])
        XCTAssertEqual(loaded.digest, log.machine.digest)
        XCTAssertEqual(loaded.snapshotBytes(chunkBytes: 64), bytes)
        log.machine = loaded
        log.complete(3, 2)
        XCTAssertEqual(log.events, ["released b 3", "cancelled b 4"])
        XCTAssertEqual(log.acquireWithOptions("a", 4, job: Self.monday), .refused(.alreadyDone(done(1, by: "h1"))))
        XCTAssertEqual(log.violations, [])
    }

    func testJobIsLimitedAndRequiresCapacityOne() {
        var log = TestLog(settings: Settings(level: Self.level))
        let (longest, year) = (String(repeating: "x", count: 64), Nanoseconds.seconds(366 * 86_400))
        let invalid = [
            JobRequest(""), JobRequest("\n"), JobRequest(longest + "x"), JobRequest("x", period: .seconds(59)),
            JobRequest("x", period: year + .seconds(1)),
        ]
        for job in invalid { XCTAssertEqual(log.acquireWithOptions("a", 1, job: job), .refused(.malformed)) }
        XCTAssertEqual(log.acquireWithOptions("a", 1, capacity: 2, job: Self.monday), .refused(.malformed))
        XCTAssertEqual(log.acquireWithOptions("a", 1, job: JobRequest(longest, period: year)), granted(7))
        XCTAssertEqual(log.violations, [])
    }
}

final class CompletionAtLevel1Tests: CompletionTests {
    override class var level: UInt64 { 1 }

    /// On Linux, SwiftPM finds the inherited tests only in a class that has one of its own.
    func testLevelIsAnEarlierOne() { XCTAssertLessThan(Self.level, Settings.knownLevel) }
}

final class CompletionAtLevel2Tests: CompletionTests {
    override class var level: UInt64 { 2 }

    /// On Linux, SwiftPM finds the inherited tests only in a class that has one of its own.
    func testLevelIsAnEarlierOne() { XCTAssertLessThan(Self.level, Settings.knownLevel) }
}

/// The quarantine after a restore.
final class QuarantineTests: XCTestCase {
    private func log() -> TestLog {
        var log = TestLog()
        log.pulse(after: .zero)
        return log
    }

    func testLongHoldTimeIsForgottenAfterTwoWindows() {
        var log = TestLog()
        log.acquire("old", ttl: .seconds(86_400))
        log.pulse(after: .seconds(31 * 86_400))
        log.acquire("new", 30, ttl: .seconds(20))
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(86_400))
        log.pulse(after: .seconds(31 * 86_400))
        log.acquire("newer", 31, ttl: .seconds(7))
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(20))
        XCTAssertEqual(log.violations, [])
    }

    func testSuggestedQuarantineCoversTTLLockDelayAndGracePeriod() {
        var log = log()
        XCTAssertEqual(log.machine.suggestedQuarantine, .zero)
        log.acquireWithOptions("a", 1, ttl: .seconds(30))
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(30))
        log.acquireWithOptions("b", 2, ttl: .seconds(20), lockDelay: .seconds(40))
        log.release(log.index, 2)
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(60))
        log.forceEnd(2, .afterGrace(.seconds(90)))
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(90))
        XCTAssertEqual(log.violations, [])
    }

    /// A service that expects its members back for an hour has no resource that two clients could use at once.
    func testSuggestedQuarantineIgnoresLockDelaysOfUnlimitedLeases() throws {
        var log = log()
        log.acquireWithOptions("service", 1, capacity: Limits.unlimited, ttl: .seconds(10), lockDelay: .seconds(3_600))
        XCTAssertEqual(log.machine.suggestedQuarantine, .seconds(10))
        XCTAssertEqual(log.violations, [])
    }

    func testRivalHoldsTheQuarantineOrRestartsIt() {
        forEachCase([false, true]) { restarts in
            var log = log()
            log.index = try log.machine.restore(at: .zero, quarantine: .seconds(60)).rawValue
            log.pulse(after: .seconds(70))
            let hold = Command.Operation.holdQuarantine(restarts: restarts)
            XCTAssertEqual(log.apply(Command(log.header(3), hold)), .refused(.malformed), "only a leader proposes it")
            log.acquireWithOptions("a", 1)
            let holder = log.index
            log.acquireWithOptions("a", 2)
            log.apply(Command(log.header(.max - 1), hold))
            log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
            let refusal = Outcome.refused(.quarantined(remaining: .seconds(restarts ? 60 : 5)))
            XCTAssertEqual(log.acquireWithOptions("b", 2), refusal)
            XCTAssertEqual(log.apply(Command(log.header(3), .endQuarantine)), refusal)
            XCTAssertEqual(log.renew(holder), [holding(holder)])
            XCTAssertEqual(log.machine.waiterCount, 0)
            log.pulse(after: .seconds(5))
            log.apply(Command(log.header(3), .endQuarantine))
            XCTAssertEqual(log.acquireWithOptions("b", 2), granted(log.index))
            XCTAssertEqual(log.violations, [])
        }
    }

    func testOperatorCanEndTheQuarantine() throws {
        var log = log()
        log.acquireWithOptions("a", 1, ttl: .seconds(30))
        log.index = try log.machine.restore(at: .zero, quarantine: .seconds(60)).rawValue
        XCTAssertEqual(log.machine.quarantineRemaining, .seconds(60))
        XCTAssertEqual(log.acquireWithOptions("b", 2), .refused(.quarantined(remaining: .seconds(60))))
        log.now = .seconds(10)
        XCTAssertEqual(log.apply(Command(log.header(3), .endQuarantine)), .quarantineEnded(remaining: .seconds(50)))
        XCTAssertEqual(log.machine.quarantineRemaining, .zero)
        // The claims in the backup keep their slots until their deadlines.
        XCTAssertEqual(log.acquireWithOptions("a", 2, wait: .none), held("a", 2, .seconds(20), holder: "h1"))
        XCTAssertEqual(log.acquireWithOptions("b", 2), granted(log.index))
        XCTAssertEqual(log.apply(Command(log.header(3), .endQuarantine)), .quarantineEnded(remaining: .zero))
        XCTAssertEqual(log.violations, [])
    }

    /// The old cluster continues for a while after the backup, and then stops. The restored cluster grants nothing for
    /// the suggested time. It then grants no lease that a client of the old cluster still relies on, if no client
    /// requested a longer one after the backup.
    func testSuggestedQuarantinePreservesExclusion() throws {
        try skipUnlessLongTestsRun()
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
                    XCTAssertGreaterThanOrEqual(new.now - start, believed, "seed \(seed): \(name), \(end)")
                }
            }
            XCTAssertEqual(old.violations, [])
            XCTAssertEqual(new.violations, [])
        }
        XCTAssertGreaterThan(refusals, 0)
    }
}

extension StateMachine {
    fileprivate func completion(of name: String) -> Completion? {
        let bytes = Array(name.utf8)
        return completion(ofLeaseNamed: bytes.span.bytes)
    }

    fileprivate func history(of name: String) -> [TenureView] {
        let bytes = Array(name.utf8)
        return history(ofLeaseNamed: bytes.span.bytes)
    }
}
