import LeaseModel
import LeaseholdBase
import LeaseholdReplica

/// Runs a plan: first the fault phase, then recovery, then the final checks, and perhaps copies of disks or a restore.
package struct Run {
    /// The plan.
    package let plan: Plan

    /// The properties that are not checked. Tests use this to show that a check can fail.
    package var disabledProperties: Set<Property> = []

    /// Ends a run before an event that would trap.
    package struct Abort: Codable, Hashable, Sendable {
        /// Number of that event.
        package var event: UInt64
        /// The reason, as the rest of a sentence that starts with "the run".
        package var reason: String

        /// Creates an abort.
        package init(event: UInt64, reason: String) { (self.event, self.reason) = (event, reason) }
    }

    /// Where the run ends early, or nil.
    package var abort: Abort?

    /// Receives the true time in nanoseconds, and the figures since the last fault.
    package typealias Progress = (UInt64, FailoverFigures) -> Void
    /// Called every few simulated seconds of a ``FailoverPlan``.
    package var progress: Progress?

    /// Creates a run of a plan.
    package init(_ plan: Plan) { self.plan = plan }

    /// Runs the plan.
    ///
    /// - Parameter recorder: Receives all trace events. It does not influence the run.
    package func run(recorder: TraceRecorder? = nil) -> Report { runWithHistory(recorder: recorder).report }

    /// Runs the plan and also returns the history of the clients.
    package func runWithHistory(recorder: TraceRecorder? = nil) -> (report: Report, history: History) {
        let world = World(plan)
        world.recorder = recorder
        let others = Property.allCases.filter { $0 != .moduleInvariants && $0 != .mistakesGiveNoSecondHolder }
        world.findings = Findings(disabled: disabledProperties.union(plan.mistakes == nil ? [] : others))
        world.abort = abort
        // Its clients refer to it until the end.
        let mistakes = plan.mistakes.map { MistakeScene($0, world) }
        if let mistakes { mistakes.run() } else { world.startAll() }
        world.failover?.run(in: world, progress: progress)
        if let lasting = plan.lasting { LastingScene(world).run(lasting) }
        if plan.hasSchedules == true { ScheduleScene(world).run() }
        let scenario = plan.scenario.map { ScenarioScene($0, world) }
        scenario?.run()
        let hasScene = plan.lasting != nil || plan.hasSchedules == true || mistakes != nil || scenario != nil
        let hasPhases = world.failover == nil && !hasScene
        var report = report(of: world, stuck: hasPhases ? runPhases(in: world) : [])
        report.story = scenario?.story
        if mistakes?.isExcused == true { report.statistics.excusedMistakes = 1 }
        if mistakes?.hasCheckedService == true { report.statistics.servedMistakes = 1 }
        world.discardEvents()
        return (report, world.history)
    }

    /// Returns what did not happen after healing.
    private func runPhases(in world: World) -> [String] {
        for _ in 0..<plan.clients { world.addClient() }
        world.addIntruder()
        world.addCredentialClient()
        world.addHTTP()
        world.addFlooder()
        if let runners = plan.runners { for _ in 0..<2 { world.addRunner(runners) } }
        if let slowdown = plan.slowdown {
            SlowdownPhase(plan: slowdown, world: world).run()
        } else {
            world.run(for: .milliseconds(Int64(plan.faultDuration)))
        }
        if world.violations.isEmpty { world.stopRunners() }
        world.http?.stop()
        let backup = world.violations.isEmpty ? BackupCheck(world) : nil
        var recovery = RecoveryPhase(world: world)
        if world.violations.isEmpty { recovery.run() }
        if world.violations.isEmpty, recovery.livenessFailures.isEmpty { world.checks.checkAtEnd(of: world) }
        if world.violations.isEmpty { backup?.checkAtEnd(of: world) }
        if world.violations.isEmpty { ReinstallCheck.checkAtEnd(of: world) }
        if backup != nil { world.statistics.backups += 1 }
        if world.violations.isEmpty { world.checkHistory() }
        if !recovery.hasFailed, var copies = DiskCopyPhase(world) { return copies.run() }
        guard !recovery.hasFailed, var restore = RestorePhase(world) else { return recovery.livenessFailures }
        return restore.run()
    }

    private func report(of world: World, stuck: [String]) -> Report {
        var report = Report(plan: plan)
        report.violations = world.violations
        report.livenessFailures = stuck
        report.statistics = world.collectStatistics()
        report.failovers = world.failover?.finished ?? []
        report.hash = world.traceHash
        report.coverage = world.coverage
        report.nodeSummaries = world.nodes.map(\.summary)
        report.processLabels = world.processes.map(\.label)
        report.activeFaults = world.activeFaultDescriptions
        report.recentLogLines = Array(world.logLines.suffix(8))
        return report
    }
}
