internal import LeaseModel
internal import LeaseholdBase

/// Says which states a job must have, from its schedule and from what its machines have experienced.
///
/// It sees neither the log nor the periods and times in requests. Where the machines cannot know the order or the outcome
/// of their requests, it accepts either state. Times are true seconds.
final class ScheduleOracle {
    /// What the manual promises.
    private static let missedAfter = 15 * 60
    /// For latency, clock rates, and the interval of the leader's pulses.
    private static let slack = 20
    /// How long clients need to notice the end of an outage, and its abandoned claims to expire.
    private static let settlingTime = 2 * SchedulerMachine.ttl
    /// The Unix second at which the wall clocks of nodes begin.
    private static let startOfNodeClocks = 1_700_000_000

    let name: String
    let crontab: Crontab
    private let start: Int
    private let outages: [ClosedRange<Int>]
    /// In the order of their starts.
    private var runs: [SimulatedRun] = []
    private var occurrences: [Int: String] = [:]

    /// - Parameter start: The Unix second of true time zero.
    init(name: String, _ crontab: Crontab, start: Int, _ faults: [Fault]) {
        self.name = name
        self.crontab = crontab
        self.start = start
        outages = faults.map { $0.at / 1_000...($0.at + $0.lasts) / 1_000 + Self.slack }
    }

    var hasStarted: Bool { runs.contains { $0.grantedAt != nil } }

    /// Adds a run that starts now. Returns the fault if runs are not named after their scheduled times.
    func add(_ run: SimulatedRun, named occurrence: String) -> String? {
        runs.append(run)
        if let known = occurrences[run.firing] {
            return known == occurrence ? nil : "names one scheduled time both \(known) and \(occurrence)"
        }
        defer { occurrences[run.firing] = occurrence }
        return occurrences.values.contains(occurrence) ? "names two scheduled times \(occurrence)" : nil
    }

    /// Describes how the job that was just read contradicts its schedule, if it does.
    func fault(in view: JobView?, at now: Int, _ findings: inout Findings) -> String? {
        guard isSettled(at: now) else { return nil }
        guard let view else { return hasStarted ? "is not listed" : nil }
        let states: [(String, Property.Part, Bool, Bool?)] = [
            ("missed", .missedJobs, view.isMissed, isMissed(at: now)),
            ("overdue", .overdueJobs, view.isOverdue, isOverdue(at: now)),
            ("failing", .failingJobs, view.isFailing, isFailing(at: now)),
        ]
        findings.countEvaluation(of: .jobStatesFollowSchedules)
        for case (let state, let part, let shown, let expected?) in states {
            if expected { findings.countEvaluation(of: part) }
            if shown != expected { return shown ? "is \(state) without a cause" : "is not \(state), but should be" }
        }
        if view.isMissed, hasLostLatestRun == true { findings.countEvaluation(of: .lostRuns) }
        guard let due = nextRun, let latest = due.latest else { return nil }
        guard let shown = view.nextRun.map({ Int($0.dueAt.rawValue / 1_000_000_000) - Self.startOfNodeClocks }) else {
            return "shows no next run"
        }
        let isRight = (due.earliest - Self.slack...latest + Self.slack).contains(shown)
        return isRight ? nil : "shows its next run at \(shown) s instead of \(due.earliest) s"
    }

    /// Whether no request that changes the job can be in flight.
    private func isSettled(at now: Int) -> Bool {
        let isAfterOutage = outages.contains { ($0.lowerBound...$0.upperBound + Self.settlingTime).contains(now) }
        let events = runs.flatMap { run in [run.askedAt, run.grantedAt.map { $0 + run.workTime }, run.endedAt] }
        return !isAfterOutage && !events.contains { $0.map { abs(now - $0) <= 2 } == true }
    }

    /// Whether an outage may have ended the claim of a run that its machine still counts as active.
    private func isDisturbed(_ run: SimulatedRun, at now: Int) -> Bool {
        outages.contains { $0.overlaps(run.askedAt...now) }
    }

    /// Whether a time has certainly passed on the cluster's clock, or certainly not. That clock stops in an outage.
    private func hasPassed(earliest: Int, latest: Int?, countedSince: Int, at now: Int) -> Bool? {
        if now < earliest - Self.slack { return false }
        let lost = outages.filter { $0.upperBound >= countedSince && $0.lowerBound <= now }.map(\.count).reduce(0, +)
        return latest.map { now > $0 + lost + Self.slack } == true ? true : nil
    }

    // MARK: Missed

    /// The runs that may have asked last. A run that waits may repeat its request.
    private var latestRequests: [SimulatedRun] {
        let asking = runs.filter(\.kind.hasSchedule)
        guard let last = asking.last(where: \.wasAnswered) else { return [] }
        return asking.filter { ($0.answeredAt ?? .max) >= last.askedAt - 1 }
    }

    /// When the scheduler that has asked last fires again. `latest` is nil if a request may have come after that time.
    private var nextRun: (earliest: Int, latest: Int?)? {
        let candidates = latestRequests
        guard !candidates.isEmpty else { return nil }
        let times = candidates.map { crontab.firings[$0.firing + 1] - start - $0.machine.clockError }
        let isAnyLate = zip(candidates, times).contains { ($0.answeredAt ?? .max) >= $1 - Self.slack }
        return (times.min() ?? 0, isAnyLate ? nil : times.max())
    }

    private func isMissed(at now: Int) -> Bool? {
        let active = runs.filter { $0.endedAt == nil }
        guard active.isEmpty else { return active.allSatisfy { isDisturbed($0, at: now) } ? nil : false }
        guard let due = nextRun else { return nil }
        // An outage does not delay this, because the wall clocks of the nodes are right.
        if let latest = due.latest, now > latest + Self.missedAfter + Self.slack { return true }
        let isLost = hasLostLatestRun
        return isLost == false && now >= due.earliest + Self.missedAfter - Self.slack ? nil : isLost
    }

    /// Whether no run has done the work of the time that was asked for last, although the job is not frequent.
    private var hasLostLatestRun: Bool? {
        let gaps = runs.filter(\.kind.hasSchedule).map(gap(after:))
        if gaps.allSatisfy({ $0 <= Self.missedAfter }) { return false }
        // A request that comes after its successor's time does not count, so any earlier one may be the latest.
        let candidates = nextRun?.latest == nil ? runs.filter(\.kind.hasSchedule) : latestRequests
        let results = candidates.map { hasResult(ofFiring: $0.firing) }
        if results.allSatisfy({ $0 == true }) { return false }
        return results.allSatisfy { $0 == false } && gaps.allSatisfy { $0 > Self.missedAfter } ? true : nil
    }

    /// Whether a run for a scheduled time has succeeded or failed.
    private func hasResult(ofFiring firing: Int) -> Bool? {
        let own = runs.filter { $0.firing == firing }
        let granted = own.filter { $0.grantedAt != nil }
        // Of forced runs, the cluster remembers only the last ones.
        let lastToken = runs.map(\.token).max()
        if granted.contains(where: { !$0.kind.isForced || $0.token == lastToken }) { return true }
        return granted.isEmpty && !own.contains(where: \.isUncertain) ? false : nil
    }

    // MARK: Overdue and failing

    /// The runs that have held the lease, in that order, from the last success that cron has started. Nil if the cluster
    /// may have recorded others.
    private func recentWork(at now: Int) -> [SimulatedRun]? {
        let granted = runs.filter { $0.grantedAt != nil }.sorted { $0.token < $1.token }
        let anchor = granted.lastIndex { $0.hasSucceeded && $0.kind.hasSchedule && !$0.kind.isForced }
        let since = anchor.map { granted[$0].askedAt - Self.settlingTime } ?? .min
        let isAnyUncertain = runs.contains { run in
            guard let end = run.endedAt else { return isDisturbed(run, at: now) }
            return run.isUncertain && end >= since
        }
        return isAnyUncertain ? nil : Array(granted[(anchor ?? 0)...])
    }

    private func gap(after run: SimulatedRun) -> Int { crontab.firings[run.firing + 1] - crontab.firings[run.firing] }

    private func isOverdue(at now: Int) -> Bool? {
        let isLate = hasLackedSuccess(at: now)
        guard isLate != true, let run = runs.first(where: { $0.grantedAt != nil && $0.endedAt == nil }),
            let grantedAt = run.grantedAt, run.kind.hasSchedule
        else { return isLate }
        guard !isDisturbed(run, at: now) else { return nil }
        let time = grantedAt + gap(after: run) * 5 / 4
        let hangs = hasPassed(earliest: time, latest: time, countedSince: grantedAt, at: now)
        return hangs == false ? isLate : hangs
    }

    private func hasLackedSuccess(at now: Int) -> Bool? {
        guard let work = recentWork(at: now), let first = work.first else { return nil }
        let success = work.last { $0.hasSucceeded && $0.kind.hasSchedule }
        guard let since = success?.endedAt ?? first.grantedAt else { return nil }
        // The gap after any of these runs may count, if an operator has forced a later one.
        let deciding = success === first ? [first] : runs.filter { $0.kind.hasSchedule }
        let gaps = deciding.map(gap(after:))
        guard let shortest = gaps.min(), let longest = gaps.max() else { return nil }
        return hasPassed(
            earliest: since + shortest * 5 / 4, latest: since + longest * 5 / 4, countedSince: since, at: now)
    }

    private func isFailing(at now: Int) -> Bool? {
        guard let work = recentWork(at: now)?.filter({ $0.endedAt != nil }) else { return nil }
        let open = work.indices.filter { position in
            let later = work[position...].filter(\.hasSucceeded)
            let firing = work[position].firing
            let isDone = runs.contains { $0.firing == firing && $0.hasSucceeded && !$0.kind.isForced }
            return !isDone && !later.contains { $0.kind.hasSchedule || $0.firing == firing }
        }
        if open.isEmpty { return false }
        // A forced backfill may have repaired another backfill, and a forced run may have repeated finished work.
        return open.contains { !work[$0].kind.isForced && work[$0].kind.hasSchedule } ? true : nil
    }
}

extension SimulatedRun {
    fileprivate var hasSucceeded: Bool { grantedAt != nil && endedAt != nil && succeeds && !isUncertain }
}
