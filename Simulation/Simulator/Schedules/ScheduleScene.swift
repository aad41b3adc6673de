internal import DiskSimulator
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

extension Plan {
    /// Creates a plan of the profile `schedules`: more than an hour with crashes of the leader and of all nodes.
    init(scheduleSeed seed: UInt64, duration: Int?) {
        self.init(seed: seed)
        var random = choices.randomSource(.plan)
        profile = .schedules
        clients = 0
        hasSchedules = true
        // Most events of these long runs are heartbeats.
        process.heartbeat = 500
        process.electionTimeout = 2_500
        faultDuration = duration ?? 60_000 * random.integer(in: 60...90)
        var time = 0
        for number in 1...4 {
            time += 1_000 * random.integer(in: 60...2_400)
            let lasts = 1_000 * random.integer(in: 5...(random.chance(1, in: 3) ? 1_200 : 60))
            guard time + lasts < faultDuration else { break }
            let target: Fault.Target = random.chance(1, in: 2) ? .leader : .processIndices(core)
            faults.append(Fault(number: number, kind: .crash, at: time, lasts: lasts, target: target))
            time += lasts
        }
    }
}

/// Runs jobs from crontabs on several machines, and lets a ``ScheduleOracle`` judge what `job list` shows (property 57).
///
/// Schedulers stop for a while, machines have wrong clocks, and operators pause jobs, and retry, force and backfill runs.
/// Unless they are called Unix seconds, times are true seconds since the start.
final class ScheduleScene {
    private static let readInterval = 47

    private let world: World
    private var random: RandomSource
    /// The Unix second at which the run begins for a correct machine.
    private let start: Int
    private let zone: SimulatedZone
    private var machines: [SchedulerMachine] = []
    private var jobs: [ScheduleOracle] = []
    /// The runs that have yet to start, the next one last.
    private var plannedRuns: [SimulatedRun] = []
    private var plannedPauses: [(name: String, times: Range<Int>)] = []

    private var duration: Int { world.plan.faultDuration / 1_000 }

    init(_ world: World) {
        self.world = world
        random = world.choices.randomSource(.plan, 1)
        // In local time: before a weekend, before its end, and in the night in which clocks usually change.
        let friday = 1_799_366_400
        let local = friday + 3_600 * [23, 71, 49][random.integer(in: 0...2)] + 600 * random.integer(in: 0...4)
        let offset = [0, 3_600, -18_000, 19_800][random.integer(in: 0...3)]
        start = local - offset
        zone = SimulatedZone(
            oldOffset: offset, newOffset: offset + [0, 3_600, -3_600, -1_800][random.integer(in: 0...3)],
            changesAt: local - local % 3_600 + 3_600 - offset)
        for number in 1...3 {
            let isWrong = number == 3 && random.chance(1, in: 2)
            let error = isWrong ? [-3_600, -420, 300, 3_600, 86_400][random.integer(in: 0...4)] : 0
            machines.append(SchedulerMachine(label: "machine \(number)", clockError: error, world))
            world.addAndStart(machines[number - 1])
        }
        for number in 1...4 { planJob(named: "jobs/\(number)") }
        plannedRuns.sort { $0.askedAt > $1.askedAt }
    }

    func run() {
        for time in stride(from: Self.readInterval, through: duration, by: Self.readInterval) {
            while let run = plannedRuns.last, run.askedAt <= time {
                advance(to: run.askedAt)
                begin(plannedRuns.removeLast())
            }
            advance(to: time)
            for pause in plannedPauses where pause.times.lowerBound <= time {
                machines[0].pause(pause.name, for: pause.times.count, world)
            }
            plannedPauses.removeAll { $0.times.lowerBound <= time }
            judgeJobs()
            guard world.violations.isEmpty else { return }
        }
        world.checkHistory()
    }

    private func advance(to time: Int) {
        world.run(for: Nanoseconds(max(0, Int64(time) * 1_000_000_000 - Int64(world.now))))
    }

    // MARK: Runs

    private func planJob(named name: String) {
        let job = ScheduleOracle(name: name, Crontab(near: start, in: zone, &random), start: start, world.plan.faults)
        jobs.append(job)
        let stopsAt = random.integer(in: 0...duration)
        let stopped = stopsAt..<stopsAt + random.integer(in: 0...4_000)
        for machine in machines {
            // The scheduler of a machine with a wrong clock may outlive the others.
            let neverStops = machine.clockError != 0 && random.chance(1, in: 3)
            for (firing, unixSecond) in job.crontab.firings.enumerated() {
                let time = unixSecond - start - machine.clockError
                guard (10..<duration).contains(time), neverStops || !stopped.contains(time) else { continue }
                plan(.scheduled, of: job, firing: firing, on: machine, at: time + random.integer(in: -4...20))
            }
        }
        for _ in 0..<random.integer(in: 0...5) {
            let time = random.integer(in: 0...duration)
            // Shortly before a firing, a run could belong to either one.
            guard let next = job.crontab.firings.firstIndex(where: { $0 > start + time }), next > 3,
                job.crontab.firings[next] > start + time + 61
            else { continue }
            let kind = SimulatedRun.Kind.byHand[random.integer(in: 0...SimulatedRun.Kind.byHand.count - 1)]
            let lag = kind.hasSchedule ? 0 : random.integer(in: 0...2)
            plan(kind, of: job, firing: next - 1 - lag, on: machines[0], at: time)
        }
        if random.chance(1, in: 2) { planMaintenance(of: job) }
    }

    /// Pauses a job. In most of these windows, its machines are rebooted, so its waiting runs vanish.
    private func planMaintenance(of job: ScheduleOracle) {
        let begin = random.integer(in: 0...duration)
        let window = begin..<begin + random.integer(in: 300...1_800)
        plannedPauses.append((job.name, window))
        guard random.chance(2, in: 3) else { return }
        for run in plannedRuns where run.job === job && window.contains(run.askedAt) {
            run.givesUpAfter = random.integer(in: 1...60)
        }
    }

    private func plan(
        _ kind: SimulatedRun.Kind, of job: ScheduleOracle, firing: Int, on machine: SchedulerMachine, at time: Int
    ) {
        let hangs = random.chance(1, in: 40)
        plannedRuns.append(
            SimulatedRun(
                kind: kind, job: job, firing: firing, machine: machine, askedAt: time,
                workTime: random.integer(in: hangs ? 300...2_400 : 0...20), succeeds: random.chance(3, in: 4)))
    }

    /// Derives the request of a run with the clients' code.
    private func begin(_ run: SimulatedRun) {
        let job = run.job
        guard run.kind == .scheduled || job.hasStarted else { return }
        // An operator copies the name of a backfill from the run of that time.
        let unixSecond =
            run.kind.hasSchedule ? start + run.askedAt + run.machine.clockError : job.crontab.firings[run.firing]
        guard let rules = zone.rules,
            var derived = try? CronSchedule(job.crontab.expression)
                .run(at: WallTime(UInt64(unixSecond) * 1_000_000_000), in: rules)
        else { return violate(job, "has a schedule that is refused") }
        if let fault = job.add(run, named: derived.request.occurrence) { return violate(job, fault) }
        if !run.kind.hasSchedule { derived = ScheduledRun(derived.request.occurrence) }
        derived.request.terms.isForced = run.kind.isForced
        run.machine.start(run, as: derived, world)
    }

    // MARK: Reads

    private func judgeJobs() {
        let reader = machines[0]
        reader.readJobs(world)
        guard world.run(for: .seconds(1), until: { reader.jobs != nil }), let views = reader.jobs else { return }
        for job in jobs {
            let view = views.first { $0.name == job.name }
            if let fault = job.fault(in: view, at: world.trueSecond, &world.findings) { violate(job, fault) }
        }
    }

    private func violate(_ job: ScheduleOracle, _ fault: String) {
        world.violate(.jobStatesFollowSchedules, by: job.name, fault, "its schedule is '\(job.crontab.expression)'")
    }
}

extension World {
    var trueSecond: Int { Int(now / 1_000_000_000) }
}
