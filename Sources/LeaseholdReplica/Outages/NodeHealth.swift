internal import LeaseholdBase

/// What this node observes about its own condition, for clients and for the operator's log.
struct NodeHealth: Sendable {
    let startedAt: MonotonicTime
    /// How old this node's state may be.
    var staleness: StalenessTracker
    /// Until when this node is ready.
    var readiness = ReadinessTracker()
    var outages = OutageMonitor()
    var clients = ClientTroubles()
    var problemLog = ProblemLog()
    var diskSpace = DiskSpaceState()
    var integrity = StateIntegrity()
    var date = DateStatus()
    var commitStallLog = Throttle(interval: .seconds(10))
    /// The bytes that problems have added to the last status. The next one is admitted at that size.
    var statusTextBytes = 0
    /// The command level that was logged last.
    private var loggedLevel: UInt64
    /// A turn is taken every second at least, so this check needs no deadline.
    var directoryCheck = Throttle(interval: ReplicaLimits.directoryCheckInterval)

    /// - Parameter level: The current command level, which needs no log line.
    init(level: UInt64, startedAt now: MonotonicTime) {
        startedAt = now
        staleness = StalenessTracker(startedAt: now)
        loggedLevel = level
    }

    /// Whether the command level has changed since the last call.
    mutating func hasLevelChanged(to level: UInt64) -> Bool {
        guard level != loggedLevel else { return false }
        loggedLevel = level
        return true
    }
}
