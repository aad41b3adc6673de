import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import XCTest

/// What level 3 adds to jobs: the next run, repairs in the order of requests, and backfills that hide nothing.
final class NextRunTests: XCTestCase {
    private static let day: Int64 = 86_400

    private var log = TestLog(level: Settings.knownLevel)

    override func tearDown() { XCTAssertEqual(log.violations, []) }

    private var jobs: [JobView] {
        log.machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 1_000, maxBytes: .max).jobs
    }

    private func scheduled(_ occurrence: String, days: Int64 = 1, isForced: Bool = false) -> JobRequest {
        JobRequest(occurrence, period: .seconds(days * Self.day), isForced: isForced)
    }

    /// Returns the claim, or nil if the run is refused.
    @discardableResult private func start(
        _ job: JobRequest?, nextIn seconds: Int64? = nil, name: String = "job", wait: Wait = .none
    ) -> ClaimReference? {
        var command = Command(
            log.header(), .acquire(Acquire(name: name, holder: "h", ttl: .seconds(3_600), wait: wait, job: job)))
        command.nextRunIn = seconds.map { .seconds($0) }
        guard case .acquired(let claim, _) = log.apply(command) else { return nil }
        return ClaimReference(id: claim, name: name)
    }

    @discardableResult private func run(_ job: JobRequest, nextIn seconds: Int64? = nil, succeeds: Bool = true) -> Bool
    {
        guard let claim = start(job, nextIn: seconds) else { return false }
        log.apply(succeeds ? .complete(claim) : .release(claim))
        return true
    }

    /// Returns the states of the first job at a time, and checks that the gauges and a snapshot agree with them.
    private func states(at seconds: Int64, line: UInt = #line) throws -> [String] {
        log.now = .seconds(seconds)
        log.apply(.forgetJob(name: "none"))
        let before = jobs
        try log.reload()
        XCTAssertEqual(jobs, before, line: line)
        XCTAssertEqual(log.machine.jobCounts.all.missed, jobs.count(where: \.isMissed), line: line)
        XCTAssertEqual(log.machine.jobCounts.all.overdue, jobs.count(where: \.isOverdue), line: line)
        let job = try XCTUnwrap(jobs.first, line: line)
        return [("missed", job.isMissed), ("overdue", job.isOverdue), ("failing", job.isFailing)].filter(\.1).map(\.0)
    }

    func testWeekendAlertsNobodyAndMondayIsMissedAfter15Minutes() throws {
        log.wallOffset = .seconds(1_000)
        run(scheduled("friday", days: 3), nextIn: 3 * Self.day)
        XCTAssertEqual(jobs.first?.nextRun?.dueAt, .zero + .seconds(1_000 + 3 * Self.day))
        XCTAssertEqual(try states(at: 3 * Self.day + 899), [])
        XCTAssertEqual(try states(at: 3 * Self.day + 900), ["missed"])
        run(JobRequest("thursday"))
        XCTAssertEqual(try states(at: 3 * Self.day + 901), ["missed"])
        run(scheduled("monday"), nextIn: Self.day)
        XCTAssertEqual(try states(at: 3 * Self.day + 902), [])
    }

    func testLatestRequestWinsEvenIfItIsSkipped() throws {
        run(scheduled("1"), nextIn: 100 * Self.day)
        XCTAssertFalse(run(scheduled("1"), nextIn: 60))
        XCTAssertEqual(try states(at: 960), ["missed"])
    }

    func testRunThatHasWaitedBeyondItsSuccessorKeepsTheSuccessorsTime() throws {
        run(scheduled("2"), nextIn: 3_600)
        run(scheduled("1"), nextIn: 0)
        XCTAssertEqual(try states(at: 4_499), [])
        XCTAssertEqual(try states(at: 4_500), ["missed"])
    }

    func testOnlyAnotherScheduledOccurrenceClearsTheNextRun() {
        run(scheduled("1"), nextIn: 60, succeeds: false)
        for job in [scheduled("1"), JobRequest("0"), scheduled("2", isForced: true)] { run(job) }
        XCTAssertNotNil(jobs.first?.nextRun)
        run(scheduled("2"))
        XCTAssertNil(jobs.first?.nextRun)
    }

    func testJobIsNotMissedWhileARunHoldsOrWaits() throws {
        let holder = try XCTUnwrap(start(scheduled("1"), nextIn: 60))
        XCTAssertEqual(try states(at: 1_000), [])
        log.apply(.complete(holder))
        start(nil)
        XCTAssertEqual(try states(at: 1_001), ["missed"])
        start(JobRequest("0"), wait: .upTo(.seconds(10)))
        XCTAssertEqual(try states(at: 1_002), [])
        XCTAssertEqual(try states(at: 1_012), ["missed"])
    }

    func testRunThatHasAskedButNeverStartedIsMissedUnlessItsJobIsFrequent() throws {
        for (minutes, expected) in [(15, []), (16, ["missed"])] as [(Int64, [String])] {
            log = TestLog(level: Settings.knownLevel)
            start(nil)
            start(JobRequest("1", period: .seconds(60 * minutes)), nextIn: 60 * minutes, wait: .upTo(.seconds(10)))
            XCTAssertEqual(try states(at: 9), [])
            XCTAssertEqual(try states(at: 11), expected)
        }
    }

    func testAnyResultOfTheLatestOccurrenceEndsItsMiss() throws {
        let repairs: [(JobRequest, succeeds: Bool, [String])] = [
            (scheduled("2"), true, []), (JobRequest("2"), true, []), (scheduled("2", isForced: true), true, []),
            (scheduled("2"), false, ["failing"]), (scheduled("2", isForced: true), false, ["failing"]),
            (JobRequest("0"), true, ["missed"]),
        ]
        for (request, succeeds, expected) in repairs {
            log = TestLog(level: Settings.knownLevel)
            // A job without a period is not exempt.
            run(JobRequest("1"))
            let lock = try XCTUnwrap(start(nil))
            XCTAssertNil(start(scheduled("2"), nextIn: Self.day))
            log.apply(.release(lock))
            XCTAssertEqual(try states(at: 1), ["missed"])
            run(request, succeeds: succeeds)
            XCTAssertEqual(try states(at: 2), expected, "\(request)")
        }
    }

    func testWallClockReportsARunThatWasDueInAnOutageAndHidesNone() throws {
        log.wallOffset = .seconds(Self.day)
        run(scheduled("1"), nextIn: 3_600)
        log.wallOffset = .seconds(Self.day + 4_489)
        XCTAssertEqual(try states(at: 10), [])
        XCTAssertEqual(try states(at: 11), ["missed"])
        log.wallOffset = .zero
        XCTAssertEqual(try states(at: 4_499), [])
        XCTAssertEqual(try states(at: 4_500), ["missed"])
    }

    func testOneCauseCountsForOneAlertAndAPauseOnlyForAHungRun() throws {
        func alerting() -> [Int] {
            let counts = log.machine.jobCounts.alerting
            return [counts.missed, counts.overdue, counts.failing]
        }
        let minute = JobRequest("1", period: .seconds(60))
        log.apply(.complete(try XCTUnwrap(start(minute, nextIn: 60, name: "job/missed"))))
        log.apply(.complete(try XCTUnwrap(start(minute, name: "job/overdue"))))
        log.apply(.release(try XCTUnwrap(start(minute, name: "job/failing"))))
        start(minute, name: "job/hung")
        _ = try states(at: 1_000)
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 4)
        XCTAssertEqual(alerting(), [1, 2, 1])
        log.apply(.pause(PauseRequest(prefix: "job/", duration: nil, by: "ana", note: "")))
        XCTAssertEqual(alerting(), [0, 1, 0])
        XCTAssertEqual(log.machine.jobCounts.all.overdue, 4)
    }

    func testRefusedFirstRequestCreatesNoJob() {
        start(nil)
        XCTAssertNil(start(scheduled("1"), nextIn: 60))
        XCTAssertEqual(jobs, [])
    }

    func testFirstRunThatHangsIsOverdueFromItsGrant() throws {
        for nextIn in [nil, Self.day] {
            log = TestLog(level: Settings.knownLevel)
            let lock = try XCTUnwrap(start(nil))
            let run = try XCTUnwrap(start(JobRequest("1", period: .seconds(60)), nextIn: nextIn, wait: .forever))
            log.now = .seconds(100)
            log.apply(.release(lock))
            XCTAssertEqual(try states(at: 174), [])
            XCTAssertEqual(try states(at: 175), ["overdue"])
            log.apply(.release(run))
            XCTAssertEqual(try states(at: 176), ["overdue", "failing"])
        }
    }

    func testRunThatHangsIsOverdueByItsOwnPeriod() throws {
        for earlier in [JobRequest("named"), scheduled("monthly", days: 31)] {
            log = TestLog(level: Settings.knownLevel)
            run(earlier)
            start(JobRequest("1", period: .seconds(60)), nextIn: 60)
            XCTAssertEqual(try states(at: 74), [])
            XCTAssertEqual(try states(at: 75), ["overdue"])
        }
    }

    func testJobThatIsNeverGrantedIsOverdueFromItsFirstRequest() throws {
        start(nil)
        start(JobRequest("1", period: .seconds(60)), nextIn: 60, wait: .upTo(.seconds(60)))
        XCTAssertEqual(try states(at: 74), [])
        XCTAssertEqual(try states(at: 75), ["overdue"])
    }

    func testScheduledSuccessRepairsWhateverTheNamesAre() {
        for name in ["2027-rerun", "2027-Q1"] { run(JobRequest(name), succeeds: false) }
        run(scheduled("2027-10-31T02:45+02:00"), succeeds: false)
        run(scheduled("2027-10-31T02:00+01:00"))
        XCTAssertEqual(jobs.map(\.unrepaired), [[]])
    }

    func testSuccessDoesNotRepairARunThatAskedAfterIt() throws {
        let lock = try XCTUnwrap(start(nil))
        let earlier = try XCTUnwrap(start(scheduled("b"), wait: .forever))
        let later = try XCTUnwrap(start(scheduled("a"), wait: .forever))
        log.apply(.transfer(LeaseTransfer(claim: lock, successor: later.id)))
        log.apply(.release(later))
        try log.reload()
        log.apply(.complete(earlier))
        XCTAssertEqual(jobs.map(\.done), [["b"]])
        XCTAssertEqual(jobs.map(\.unrepaired), [["a"]])
    }

    func testBackfillNeitherRepairsAScheduledRunNorRestartsTheClock() throws {
        run(scheduled("today"), succeeds: false)
        run(JobRequest("old"), succeeds: false)
        XCTAssertEqual(try states(at: 2 * Self.day), ["overdue", "failing"])
        run(JobRequest("older", isForced: true))
        XCTAssertEqual(jobs.map(\.unrepaired), [["today"]])
        run(JobRequest("today"))
        XCTAssertEqual(try states(at: 2 * Self.day), ["overdue"])
    }

    func testForcedSuccessOnFridayGetsTheWeekend() throws {
        run(scheduled("thursday"), nextIn: Self.day)
        run(scheduled("friday", days: 3), nextIn: 3 * Self.day, succeeds: false)
        run(scheduled("friday", days: 3, isForced: true), nextIn: 3 * Self.day)
        XCTAssertEqual(try states(at: 3 * Self.day), [])
    }

    func testJobIsKeptUntilADayAfterItsNextRun() {
        log.apply(.settings([SettingChange(.jobs, 1)]))
        run(scheduled("1"), nextIn: 10 * Self.day)
        log.now = .seconds(11 * Self.day - 1)
        XCTAssertNil(start(scheduled("1"), name: "new"))
        log.now = .seconds(11 * Self.day)
        XCTAssertNotNil(start(scheduled("1"), name: "new"))
    }

    func testLowerLevelsIgnoreTheNextRunAndTheRaiseKeepsAllJobs() throws {
        for level: UInt64 in [1, 2] {
            var digests: Set<Digest> = []
            for nextIn in [nil, Self.day] {
                log = TestLog(level: level)
                log.apply(.settings([SettingChange(.jobs, 1)]))
                run(scheduled("1"), nextIn: nextIn)
                run(scheduled("2"), nextIn: nextIn, succeeds: false)
                digests.insert(log.machine.digest)
            }
            XCTAssertEqual(digests.count, 1)
            let before = jobs
            XCTAssertEqual(log.apply(.settings([SettingChange(.level, 3)])), .settingsChanged)
            XCTAssertEqual(jobs, before)
            XCTAssertFalse(run(scheduled("1"), nextIn: 60))
            XCTAssertEqual(try states(at: 960), ["missed", "failing"])
            XCTAssertTrue(run(scheduled("3"), nextIn: Self.day))
            XCTAssertEqual(try states(at: 961), [])
        }
    }
}
