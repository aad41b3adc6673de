import LeaseholdBase

/// The clients of a ``FailoverPlan``, and what happens to them.
final class FailoverScene {
    let plan: FailoverPlan
    private(set) var clients: [HoldingClient] = []
    /// The figures of the current period.
    var figures: FailoverFigures
    /// The figures of the periods that are over.
    private(set) var finished: [FailoverFigures] = []
    /// Clients that have got their lease, whether they still hold it or not.
    var everGranted = 0
    private var earlierElections = 0

    /// How often a run reports its progress, in nanoseconds of true time.
    private static let progressInterval: UInt64 = 5_000_000_000

    init(_ plan: FailoverPlan) {
        self.plan = plan
        figures = FailoverFigures(fault: nil, clients: plan.clients)
    }

    /// Starts the clients, and runs the faults of the plan. Checks the figures before each fault, and at the end.
    func run(in world: World, progress: Run.Progress?) {
        addClient(to: world)
        let faults = world.plan.faults.filter { $0.at < world.plan.faultDuration }.sorted { $0.at < $1.at }
        for fault in faults {
            finishPeriod(before: fault.at, world, progress)
            guard world.violations.isEmpty else { return }
            figures = FailoverFigures(fault: fault, clients: plan.clients, holders: figures.holders)
            earlierElections = world.checks.electionCount
            for client in clients { client.dialCount = 0 }
        }
        finishPeriod(before: world.plan.faultDuration, world, progress)
        awaitGrants(world)
    }

    /// Clients without a lease cannot lose one, and would pass all other checks.
    func awaitGrants(_ world: World) {
        let isServed = world.run(for: RecoveryPhase.timeLimit) { everGranted == plan.clients }
        guard !isServed, world.violations.isEmpty else { return }
        world.violate(
            .livenessAfterHealing, by: "the cluster", "has granted \(everGranted) leases",
            "\(plan.clients) clients ask for one")
    }

    private func finishPeriod(before milliseconds: Int, _ world: World, _ progress: Run.Progress?) {
        let end = UInt64(milliseconds) * 1_000_000
        while world.now + 1 < end, world.violations.isEmpty {
            world.run(for: Nanoseconds(Int64(min(Self.progressInterval, end - 1 - world.now))))
            figures.elections = world.checks.electionCount - earlierElections
            progress?(world.now, figures)
        }
        finished.append(figures)
        figures.check(&world.findings)
        if world.violations.isEmpty { figures.checkRecovery(at: milliseconds, &world.findings) }
    }

    /// Adds a client, and schedules the next. All share one machine, because each pair of machines has a path.
    func addClient(to world: World) {
        let client = HoldingClient(clients.count, in: self, world)
        world.addAndStart(client, beside: clients.first)
        clients.append(client)
        guard clients.count < plan.clients else { return }
        world.schedule(after: .milliseconds(Int64(plan.startDuration)) / Int64(plan.clients)) {
            [unowned self, unowned world] in
            addClient(to: world)
        }
    }
}

extension World {
    /// Whether the time has passed in which the clients of a ``FailoverPlan`` start without cost.
    var hasFleetSettled: Bool { now / 1_000_000 >= plan.failover?.settledAt ?? 0 }
}
