internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// One run of a job, as its machine has experienced it. Times are true seconds.
final class SimulatedRun {
    enum Kind {
        /// Cron has started the run, or an operator has copied its command.
        case scheduled, retry
        case forced
        case backfill, forcedBackfill

        static let byHand: [Kind] = [.retry, .forced, .backfill, .forcedBackfill]

        var hasSchedule: Bool { self != .backfill && self != .forcedBackfill }
        var isForced: Bool { self == .forced || self == .forcedBackfill }
    }

    let kind: Kind
    unowned let job: ScheduleOracle
    /// The position of its scheduled time in ``Crontab/firings``.
    let firing: Int
    unowned let machine: SchedulerMachine
    let askedAt: Int
    let workTime: Int
    let succeeds: Bool
    /// After how many seconds the run gives up waiting, if that is before its default.
    var givesUpAfter: Int?

    /// When the acquire ended, with or without an answer.
    var answeredAt: Int?
    /// Whether the cluster has certainly seen the acquire.
    var wasAnswered = false
    var grantedAt: Int?
    var token = FencingToken(0)
    /// When the run stopped to wait or to work.
    var endedAt: Int?
    /// Whether the cluster may have recorded another end than the machine knows of.
    var isUncertain = false

    init(
        kind: Kind, job: ScheduleOracle, firing: Int, machine: SchedulerMachine, askedAt: Int, workTime: Int,
        succeeds: Bool
    ) {
        self.kind = kind
        self.job = job
        self.firing = firing
        self.machine = machine
        self.askedAt = askedAt
        self.workTime = workTime
        self.succeeds = succeeds
    }
}

/// A machine that does the runs of jobs, and can list the jobs.
final class SchedulerMachine: CoreProcess {
    private enum Step {
        case starting(ScheduledRun)
        case acquiring(RequestHandle)
        case working(ClaimID, until: MonotonicTime)
        case releasing(RequestHandle)
    }

    static let ttl = 60

    /// By how many seconds its wall clock, and so its scheduler, is ahead.
    let clockError: Int
    /// The answer to ``readJobs(_:)``.
    private(set) var jobs: [JobView]?
    private var runs: [(run: SimulatedRun, step: Step)] = []
    private var wantsJobs = false
    private var pauses: [PauseRequest] = []
    private var read: (handle: RequestHandle, invokedAt: UInt64)?

    init(label: String, clockError: Int, _ world: World) {
        self.clockError = clockError
        super.init(label: label, world)
    }

    override var deadline: MonotonicTime {
        runs.reduce(core.deadline) { earliest, entry in
            if case .working(_, let until) = entry.step { min(earliest, until) } else { earliest }
        }
    }

    func start(_ run: SimulatedRun, as derived: ScheduledRun, _ world: World) {
        runs.append((run, .starting(derived)))
        world.scheduleTurn(self)
    }

    func pause(_ name: String, for seconds: Int, _ world: World) {
        pauses.append(PauseRequest(prefix: name, duration: .seconds(Int64(seconds)), by: label, note: ""))
        world.scheduleTurn(self)
    }

    func readJobs(_ world: World) {
        jobs = nil
        wantsJobs = true
        world.scheduleTurn(self)
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        for request in exchange(&pauses, with: []) { _ = try core.submit(.pause(request), now: now) }
        if exchange(&wantsJobs, with: false) {
            let handle = try core.listJobs(
                prefix: "", after: "", limit: LeaseQuery.jobsPerPage, timeout: .seconds(1), now: now)
            read = (handle, world.now)
        }
        for (position, (run, step)) in runs.enumerated() {
            switch step {
            case .starting(let derived):
                let wait = run.givesUpAfter.map { Nanoseconds.seconds(Int64($0)) } ?? derived.defaultWait
                let acquire = Acquire(
                    name: run.job.name, holder: label, ttl: .seconds(Int64(Self.ttl)), wait: .upTo(wait),
                    job: derived.request)
                // In an outage, some runs keep trying beyond the time of their successors.
                let handle = try core.acquire(
                    acquire, isManaged: true, nextRunAt: derived.nextRunIn.map { now + $0 }, timeout: .seconds(300),
                    now: now)
                runs[position].step = .acquiring(handle)
            case .working(let claim, let until) where until <= now:
                let reference = ClaimReference(id: claim, name: run.job.name)
                runs[position].step = .releasing(try core.release(reference, hasSucceeded: run.succeeds, now: now))
            case .acquiring, .working, .releasing: break
            }
        }
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        guard case .completed(let handle, let result) = effect else { return }
        if let read, read.handle == handle, case .done(.jobs(let response)) = result {
            jobs = response.page.jobs
            world.leaseQueries.append(
                LeaseQuery(
                    client: processIndex, invokedAt: read.invokedAt, completedAt: world.now, name: "",
                    index: response.metadata.index, answer: .jobs(response.page)))
        }
        for (position, (run, step)) in runs.enumerated() {
            switch step {
            case .acquiring(handle):
                run.answeredAt = world.trueSecond
                switch result {
                case .done, .notDone(.declined(.paused)): run.wasAnswered = true
                case .notDone, .unknown: break
                }
                if case .done(.acquired(let acquired)) = result, case .holding(let token, _) = acquired.status {
                    run.token = token
                    run.grantedAt = world.trueSecond
                    runs[position].step = .working(acquired.claim, until: now + .seconds(Int64(run.workTime)))
                    continue
                }
                run.isUncertain = !run.wasAnswered
                run.endedAt = world.trueSecond
            case .releasing(handle):
                run.isUncertain = if case .done(.outcome(.released(_, .released))) = result { false } else { true }
                run.endedAt = world.trueSecond
            default: break
            }
        }
        runs.removeAll { $0.run.endedAt != nil }
    }
}
