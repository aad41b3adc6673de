import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// Why a run has ended, when a job is repaired, and how long it remembers its successes.
class JobRepairTests: XCTestCase {
    /// A subclass repeats the tests at level 2.
    class var level: UInt64 { Settings.knownLevel }
    private lazy var log = TestLog(level: Self.level)
    private let revocation = EndNote(by: "ops", note: "why")

    override func tearDown() { XCTAssertEqual(log.violations, []) }

    private var jobs: [JobView] {
        log.machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 1_000, maxBytes: .max).jobs
    }
    private var history: [TenureView] { log.machine.history(ofLeaseNamed: Array("job".utf8).span.bytes) }

    private func scheduled(_ occurrence: String) -> JobRequest { JobRequest(occurrence, period: .seconds(86_400)) }

    /// Returns the claim, or nil if the run is refused.
    @discardableResult private func start(_ job: JobRequest?, name: String = "job") -> ClaimReference? {
        let outcome = log.apply(.acquire(Acquire(name: name, holder: "h", ttl: .seconds(10), job: job)))
        guard case .acquired(let claim, _) = outcome else { return nil }
        return ClaimReference(id: claim, name: name)
    }

    @discardableResult private func run(_ job: JobRequest, succeeds: Bool = true) -> Bool {
        guard let claim = start(job) else { return false }
        log.apply(succeeds ? .complete(claim) : .release(claim))
        return true
    }

    func testHolderThatObeysARevocationIsRecordedAsRevoked() throws {
        let claim = try XCTUnwrap(start(scheduled("5")))
        log.forceEnd(claim.id.rawValue, .afterGrace(.zero))
        XCTAssertEqual(log.machine.lease(named: "job").holders.map(\.details?.revocation), [revocation])
        XCTAssertEqual(log.apply(.release(claim), reason: "SIGTERM"), .released(claim: claim.id, .released))
        try log.reload()
        let details = EndDetails(occurrence: "5", failureReason: "SIGTERM", revocation: revocation)
        XCTAssertEqual(history.map(\.reason), [.revoked])
        XCTAssertEqual(history.map(\.details), [details])
        XCTAssertEqual(jobs.map(\.lastFailure?.reason), [.revoked])
        XCTAssertEqual(jobs.map(\.lastFailure?.details), [details])
    }

    func testSuccessAfterARevocationKeepsBoth() throws {
        let claim = try XCTUnwrap(start(scheduled("5")))
        log.forceEnd(claim.id.rawValue, .afterGrace(.zero))
        log.apply(.complete(claim))
        XCTAssertEqual(history.map(\.result), [.succeeded])
        XCTAssertEqual(history.map(\.revocation), [revocation])
    }

    func testReasonBelongsOnlyToTheReleasedClaim() throws {
        start(nil, name: "job")
        log.now = .seconds(5)
        let claim = try XCTUnwrap(start(nil, name: "other"))
        log.now = .seconds(10)
        log.apply(.release(claim), reason: "ValueError")
        XCTAssertEqual(history.map(\.result), [nil])
        XCTAssertEqual(log.machine.history(ofLeaseNamed: Array("other".utf8).span.bytes).map(\.result), [.failed])
    }

    func testInvalidReasonIsIgnored() throws {
        for reason in [String(repeating: "x", count: Limits.failureReasonBytes + 1), "a\nb"] {
            let claim = try XCTUnwrap(start(nil))
            XCTAssertEqual(log.apply(.release(claim), reason: reason), .released(claim: claim.id, .released))
            XCTAssertEqual(history.first?.details, EndDetails())
        }
    }

    func testCatchUpRepairsOnlyItsOwnFailure() {
        run(scheduled("5"), succeeds: false)
        run(JobRequest("4"), succeeds: false)
        XCTAssertEqual(jobs.map(\.unrepaired), [["5", "4"]])
        run(JobRequest("4"))
        XCTAssertEqual(jobs.map(\.unrepaired), [["5"]])
        XCTAssertEqual(log.machine.jobCounts.all.failing, 1)
    }

    func testOccurrenceALaterScheduledRunOrAtLevel2AForcedRunRepairsAJob() {
        let forced = JobRequest("4", isForced: true)
        for repair in [scheduled("5"), JobRequest("5"), scheduled("6"), forced] {
            log = TestLog(level: Self.level)
            run(scheduled("5"), succeeds: false)
            run(repair)
            let isFailing = repair == forced && Self.level >= 3
            XCTAssertEqual(jobs.map(\.isFailing), [isFailing], "\(repair)")
            XCTAssertEqual(log.machine.jobCounts.all.failing, isFailing ? 1 : 0)
        }
    }

    func testScheduledRunRepairsOnlyByItsSuccessAndAtLevel2OnlyEarlierDates() {
        for day in ["2027-01-01", "2027-01-03"] { run(scheduled(day), succeeds: false) }
        XCTAssertEqual(jobs.map(\.unrepaired), [["2027-01-01", "2027-01-03"]])
        run(scheduled("2027-01-02"))
        XCTAssertEqual(jobs.map(\.unrepaired), [Self.level == 2 ? ["2027-01-03"] : []])
    }

    func testNewestScheduledFailureIsAlwaysListed() {
        for day in 1...9 { run(scheduled("\(day)"), succeeds: false) }
        run(JobRequest("0"), succeeds: false)
        XCTAssertEqual(jobs.map(\.unrepaired), [(2...9).map { "\($0)" }])
    }

    func testFailedRepetitionOfAFinishedOccurrenceNeedsNoRepair() {
        run(scheduled("5"))
        run(JobRequest("5", isForced: true), succeeds: false)
        XCTAssertEqual(jobs.map(\.isFailing), [false])
        XCTAssertEqual(jobs.map(\.lastFailure?.isForced), [true])
    }

    func testCatchUpDisplacesNoScheduledSuccessOfLevel1() {
        log = TestLog(level: 1)
        run(scheduled("today"))
        log.apply(.settings([SettingChange(.level, 2)]))
        for day in 1...9 { run(JobRequest("\(day)")) }
        XCTAssertEqual(jobs.first?.done.last, "today")
    }

    func testJobWithoutAPeriodIsJudgedByItsLastRun() {
        run(JobRequest("a"), succeeds: false)
        run(JobRequest("b"))
        XCTAssertEqual(jobs.map(\.isFailing), [false])
    }

    func testGaugeSparesOnlyTheFirstRetry() throws {
        run(scheduled("5"), succeeds: false)
        let retry = try XCTUnwrap(start(scheduled("5")))
        XCTAssertEqual(log.machine.jobCounts.all.failing, 0)
        log.apply(.release(retry))
        start(scheduled("5"))
        XCTAssertEqual(log.machine.jobCounts.all.failing, 1)
    }

    func testLongCatchUpForgetsOnlyItsOldestRunsAndKeepsTheWeight() throws {
        log.checksInvariants = false
        run(scheduled("today"))
        for day in 1...20 { run(JobRequest("day \(day)")) }
        let weight = log.machine.stateBytes
        for day in 21...408 { run(JobRequest("day \(day)")) }
        XCTAssertEqual(log.machine.stateBytes, weight)
        try log.reload()
        XCTAssertEqual(jobs.first?.done, (402...408).reversed().map { "day \($0)" } + ["today"])
        XCTAssertFalse((2...408).contains { run(JobRequest("day \($0)")) } || run(scheduled("today")))
        start(JobRequest("day 2"))
        XCTAssertEqual(log.output.outcome, .refused(.alreadyDone(Completion(ofOlder: "day 2"))))
        XCTAssertTrue(run(JobRequest("day 1")))
    }

    func testRaisingTheLevelKeepsJobsAndTheirWeight() {
        log = TestLog(level: 1)
        for day in 1...8 { run(JobRequest("\(day)")) }
        run(scheduled("9"), succeeds: false)
        log.apply(.settings([SettingChange(.tenures, 0)]))
        let (before, weight) = (jobs, log.machine.stateBytes)
        log.apply(.settings([SettingChange(.level, 2)]))
        XCTAssertEqual(jobs, before)
        XCTAssertEqual(log.machine.stateBytes, weight)
        run(JobRequest("0"))
        XCTAssertEqual(jobs.map(\.unrepaired), [["9"]])
        XCTAssertFalse(run(JobRequest("1")))
    }

    func testPageMergesFirstRunsWithStoredJobs() {
        run(scheduled("5"))
        for name in ["a", "job", "z"] { start(scheduled("6"), name: name) }
        log.pulse(after: .seconds(2))
        XCTAssertEqual(jobs.map(\.name), ["a", "job", "z"])
        XCTAssertEqual(jobs.map(\.running?.details.duration), [.seconds(2), .seconds(2), .seconds(2)])
        let page = log.machine.jobPage(prefix: RawSpan(), after: Array("a".utf8).span.bytes, limit: 1, maxBytes: .max)
        XCTAssertEqual(page.jobs.map(\.name), ["job"])
        XCTAssertTrue(page.hasMore)
    }
}

final class JobRepairAtLevel2Tests: JobRepairTests {
    override class var level: UInt64 { 2 }

    /// On Linux, SwiftPM finds the inherited tests only in a class that has one of its own.
    func testLevelIsAnEarlierOne() { XCTAssertLessThan(Self.level, Settings.knownLevel) }
}
