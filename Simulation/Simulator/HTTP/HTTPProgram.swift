import LeaseholdBase

/// A program that competes for one lease over HTTP, with its own belief of holding it.
class HTTPProgram: HTTPProcess {
    let plan: HTTPPlan
    /// The index of the lease in the checks.
    private let lease: Int
    private var isHolding = false

    /// The TTL of the plan.
    var ttl: Nanoseconds { .seconds(Int64(plan.ttl)) }

    /// - Parameter promptness: How soon it gets a free lease while nothing fails. Nil if the plan is outside the
    ///   conditions under which it is promised to make progress.
    init(
        _ label: String, lease name: String, promptness: Nanoseconds?, beside host: SimulatedProcess,
        in scene: HTTPScene
    ) {
        (plan, lease) = (scene.plan, scene.checks.lease(named: name, promptness: promptness))
        super.init(label, beside: host, in: scene.world)
    }

    /// Works under the lease until a time on its clock.
    func hold(until time: MonotonicTime) {
        if !isHolding { world.statistics.httpTenures += 1 }
        isHolding = true
        let until = trueTime(of: time)
        world.http?.checks.recordHold(of: lease, by: label, until: until, &world.findings)
    }

    /// Stops the work, and abandons its requests and timers.
    func stopWork() {
        isHolding = false
        cancelAll()
        world.http?.checks.recordEnd(of: lease, by: label, at: world.now)
    }

    /// Stops the work, because the lease is lost without a fault of the program.
    func lose(_ reason: String) {
        world.http?.checks.checkLoss(of: lease, by: label, reason, &world.findings)
        stopWork()
    }

    /// Records that nobody can get the lease for some time, because of what this program has done or left undone.
    func block(for time: Nanoseconds) { world.http?.checks.recordBlock(of: lease, for: time, at: world.now) }

    /// Ends the process without any cleanup, and starts another one. Its claim stays for some time.
    func crash(blockingFor time: Nanoseconds) {
        world.markFault(of: self, "exits without cleanup")
        block(for: time)
        stopWork()
        stop()
        world.schedule(after: .milliseconds(100)) { [unowned self] in if world.http != nil { start() } }
    }

    /// Whether nothing has disturbed the cluster since a true time.
    func isCalm(since time: UInt64) -> Bool { world.http?.checks.isCalm(since: time) == true }

    /// The highest value of the lease's record whose write was acknowledged to any program.
    var savedValue: Int {
        get { world.http?.checks.savedValue(of: lease) ?? 0 }
        set { world.http?.checks.recordSave(newValue, of: lease) }
    }

    /// How long the next tenure lasts.
    func randomWorkTime() -> Nanoseconds { random.duration(in: .milliseconds(100)...(ttl * 5)) }
}
