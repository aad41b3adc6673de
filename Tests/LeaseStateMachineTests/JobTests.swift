import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// Forced runs, and what the cluster remembers about scheduled jobs.
class JobTests: XCTestCase {
    /// Subclasses repeat the tests at the earlier levels.
    class var level: UInt64 { Settings.knownLevel }
    private static let hour = Nanoseconds.seconds(3_600)
    private lazy var log = TestLog(settings: Settings(level: Self.level))
    private var occurrence = "1"
    private var maxAttempts: UInt16 = 0

    private var jobs: [JobView] {
        log.machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 1_000, maxBytes: .max).jobs
    }

    @discardableResult private func apply(_ operation: Command.Operation, as identity: String = "")
        -> Outcome?
    {
        var header = log.header()
        header.identity = identity
        return log.apply(Command(header, operation))
    }

    /// Acquires the lease of a job, and returns the claim. Nil if the acquire is refused.
    @discardableResult private func start(
        _ name: String, isForced: Bool = false, period: Nanoseconds = hour, as identity: String = ""
    ) -> ClaimReference? {
        let job = JobRequest(occurrence, period: period, maxAttempts: maxAttempts, isForced: isForced)
        let acquire = Acquire(name: name, holder: "h\(log.index + 1)", ttl: .seconds(10), wait: .forever, job: job)
        guard case .acquired(let claim, _) = apply(.acquire(acquire), as: identity) else { return nil }
        return ClaimReference(id: claim, name: name)
    }

    /// Runs a job with success. Returns false if the run is skipped.
    @discardableResult private func run(
        _ name: String, isForced: Bool = false, period: Nanoseconds = hour, as identity: String = ""
    ) -> Bool {
        guard let claim = start(name, isForced: isForced, period: period, as: identity) else { return false }
        return apply(.complete(claim), as: identity) == .released(claim: claim.id, .released)
    }

    /// Runs a job without success. Returns false if the run is refused.
    @discardableResult private func fail(_ name: String, isForced: Bool = false) -> Bool {
        guard let claim = start(name, isForced: isForced) else { return false }
        return apply(.release(claim)) == .released(claim: claim.id, .released)
    }

    private func limitJobs(to limit: UInt64) {
        var settings = Settings(level: Self.level)
        settings.jobs = limit
        log = TestLog(settings: settings)
    }

    func testForcedRunNeitherObeysNorCompletesItsOccurrence() {
        let runs = [run("a", isForced: true), run("a"), run("a")]
        XCTAssertEqual(runs, [true, true, false])
        log.pulse(after: .seconds(2_000))
        let hasRun = run("a", isForced: true, period: .seconds(86_400))
        XCTAssertTrue(hasRun)
        XCTAssertEqual(jobs[0].lastSuccess?.isForced, true)
        XCTAssertEqual(jobs[0].done, ["1"])
        XCTAssertEqual(jobs[0].period, Self.hour)
        XCTAssertEqual(jobs[0].overdueIn, .seconds(4_500))
        XCTAssertEqual(log.violations, [])
    }

    func testForcedRunWaitsForTheLeaseAndSatisfiesNoWaiter() throws {
        start("a", isForced: true)
        start("a")
        start("a", isForced: true)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        log.complete(1, 1)
        XCTAssertEqual(log.events, ["released a 1", "granted a 2"])
        log.complete(2, 1)
        XCTAssertEqual(log.events, ["released a 2", "granted a 3"])
        XCTAssertEqual(log.violations, [])
    }

    func testForcedRunNeitherObeysNorUsesTheAttempts() {
        maxAttempts = 1
        let runs = [fail("a", isForced: true), fail("a"), fail("a"), fail("a", isForced: true)]
        XCTAssertEqual(runs, [true, true, false, true])
    }

    func testForgottenOccurrenceRunsAgainAndFailuresEvictNoSuccess() {
        maxAttempts = 1
        for number in 1...18 {
            occurrence = "\(number)"
            if number <= 9 { run("a") } else { fail("a") }
        }
        XCTAssertEqual(jobs[0].done, ["9", "8", "7", "6", "5", "4", "3", "2"])
        // From level 2 on, a job remembers older successes by their hashes.
        for (number, isForgotten) in [(2, false), (1, Self.level == 1), (11, false), (10, true)] {
            occurrence = "\(number)"
            let hasRun = run("a")
            XCTAssertEqual(hasRun, isForgotten, "\(number)")
        }
    }

    func testRunWithoutAPeriodKeepsThePeriodOfItsJob() {
        limitJobs(to: 2)
        run("hourly")
        occurrence = "earlier"
        for name in ["hourly", "named"] { run(name, period: .zero) }
        log.pulse(after: .seconds(365 * 86_400))
        XCTAssertEqual(jobs.map(\.isOverdue), [true, false])
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 1)
        for name in ["b", "c"] { run(name, period: .zero) }
        XCTAssertEqual(jobs.map(\.name), ["b", "named"])
        log.pulse(after: .seconds(86_400))
        run("c")
        XCTAssertEqual(jobs.map(\.name), ["b", "c"])
        XCTAssertEqual(log.violations, [])
    }

    func testHolderThatEndsWithoutASuccessIsAFailure() {
        for name in ["expired", "released", "revoked"] { start(name) }
        log.release(2)
        log.forceEnd(3, .now)
        log.pulse(after: .seconds(10))
        XCTAssertEqual(jobs.map(\.lastFailure?.reason), [.expired, .released, .revoked])
        XCTAssertEqual(jobs.map(\.lastFailure?.tenure.holder), ["h1", "h2", "h3"])
        XCTAssertEqual(jobs.map(\.isFailing), [true, true, true])
        run("expired")
        XCTAssertEqual(jobs[0].lastFailure?.reason, .expired)
        XCTAssertFalse(jobs[0].isFailing)
        XCTAssertEqual(log.violations, [])
    }

    func testWaitersUnusedGrantsAndTransfersAreNoFailures() {
        for _ in 1...4 { start("a") }
        log.release(4)
        log.transfer(1, to: 2, 1)
        log.acquireWithOptions("a", 2, wait: .upTo(.seconds(1)), job: JobRequest("1"))
        log.pulse(after: .seconds(1))
        for sequence in [3, 2] as [UInt64] { apply(.cancel(Cancel(target: .of(1, sequence), name: "a"))) }
        XCTAssertEqual(log.machine.leaseCount, 0)
        XCTAssertEqual(jobs, [])
        XCTAssertEqual(log.violations, [])
    }

    func testJobIsOverdueAfterAPeriodAndAQuarterUntilItSucceedsOrIsForgotten() {
        for name in ["a", "b"] { run(name, period: .seconds(28 * 86_400)) }
        log.pulse(after: .seconds(35 * 86_400) - Nanoseconds(1))
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 0)
        log.pulse(after: Nanoseconds(1))
        occurrence = "2"
        fail("a")
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 2)
        XCTAssertEqual(jobs.map(\.isOverdue), [true, true])
        XCTAssertEqual(jobs.map(\.lastSuccess?.tenure.holder), ["h1", "h3"])
        run("a", isForced: true)
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 1)
        let outcomes = [apply(.forgetJob(name: "b")), apply(.forgetJob(name: "b"))]
        XCTAssertEqual(outcomes, [.jobForgotten(wasKnown: true), .jobForgotten(wasKnown: false)])
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 0)
        XCTAssertEqual(jobs.map(\.name), ["a"])
        XCTAssertEqual(log.violations, [])
    }

    func testFirstRunUsesUpItsPeriodOnlyFromLevel3On() {
        start("a")
        log.pulse(after: .seconds(5))
        XCTAssertEqual(jobs.map(\.overdueIn), [.seconds(Self.level >= 3 ? 4_495 : 4_500)])
    }

    func testNewJobEvictsOnlyAnOverdueJob() {
        limitJobs(to: 3)
        run("a")
        run("b", period: .seconds(120))
        run("c", period: .seconds(60))
        let runs = [run("d"), run("d"), run("c", period: .seconds(60))]
        XCTAssertEqual(runs, [false, false, false])
        XCTAssertEqual(jobs.map(\.name), ["a", "b", "c"])
        log.pulse(after: .seconds(60))
        run("d")
        XCTAssertEqual(jobs.map(\.name), ["a", "b", "c"], "c is due, but on schedule")
        log.pulse(after: .seconds(30))
        run("d")
        XCTAssertEqual(jobs.map(\.name), ["a", "b", "d"])
        XCTAssertEqual(log.violations, [])
    }

    func testFailedJobIsKeptForItsPeriod() {
        limitJobs(to: 1)
        run("a")
        log.pulse(after: Self.hour * 2)
        occurrence = "2"
        fail("a")
        start("b")
        XCTAssertEqual(log.output.outcome, .refused(.stateFull(.jobs)))
        XCTAssertEqual(jobs.map(\.isOverdue), [true])
    }

    func testIdentityWithAFullShareEvictsOnlyItsOwnJobs() throws {
        limitJobs(to: 8)
        apply(
            .changeRights(.setRules([RightsRule(identity: "*", right: .hold, prefix: "")], replacing: 0)),
            as: "admin/a")
        // One name is the beginning of the other.
        run("victim", as: "client/ab")
        for number in 0..<10 {
            log.pulse(after: Self.hour)
            run("job\(number)", as: "client/a")
            log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        }
        XCTAssertEqual(jobs.map(\.name), ["job8", "job9", "victim"])
        XCTAssertEqual(log.violations, [])
    }

    func testSnapshotAndRestoreKeepJobs() throws {
        for name in ["b", "é", "a"] {
            start(name)
            log.release(log.index)
            run(name, isForced: name == "b")
        }
        let (before, digest) = (jobs, log.machine.digest)
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes(chunkBytes: 64))
        XCTAssertEqual(jobs, before)
        XCTAssertEqual(log.machine.digest, digest)
        start("running")
        log.index = try log.machine.restore(at: .zero, quarantine: .zero).rawValue
        log.pulse(after: .seconds(10))
        XCTAssertEqual(jobs.map(\.lastSuccess), before.map(\.lastSuccess))
        XCTAssertEqual(jobs.map(\.lastFailure), before.map(\.lastFailure))
        XCTAssertEqual(jobs.map(\.done), [["1"], [], ["1"]])
        XCTAssertEqual(log.violations, [])
    }

    func testPageEndsAtItsSize() {
        for name in ["a", "b", "c"] { run(name) }
        let page = log.machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 1_000, maxBytes: 100)
        XCTAssertEqual(page.jobs.map(\.name), ["a", "b"])
        XCTAssertTrue(page.hasMore)
    }
}

final class JobAtLevel1Tests: JobTests {
    override class var level: UInt64 { 1 }

    /// On Linux, SwiftPM finds the inherited tests only in a class that has one of its own.
    func testLevelIsAnEarlierOne() { XCTAssertLessThan(Self.level, Settings.knownLevel) }
}

final class JobAtLevel2Tests: JobTests {
    override class var level: UInt64 { 2 }

    /// On Linux, SwiftPM finds the inherited tests only in a class that has one of its own.
    func testLevelIsAnEarlierOne() { XCTAssertLessThan(Self.level, Settings.knownLevel) }
}
