import LeaseholdBase
import LeaseholdHTTP
import LeaseholdReplica

/// Checks what HTTP clients believe, in true time.
///
/// Two programs never believe at once that they hold one lease (property 11). If faults are rare, a holder keeps its
/// lease (38), and a lease that can be granted reaches a waiting program in time (39).
struct HTTPChecks {
    private struct Lease {
        let name: String
        /// How soon a waiting program gets the lease while nothing fails. Nil if its conditions are not met.
        let promptness: UInt64?
        var holder: (label: String, until: UInt64)?
        /// The cluster may refuse the lease until then, because of a deadline or a lock-delay.
        var blockedUntil = HTTPChecks.startTime
        /// When the lease was last held or given up.
        var changedAt = HTTPChecks.startTime
        /// The highest value of the record whose write was acknowledged.
        var savedValue = 0
    }

    /// How soon a waiting program gets a lease although a node fails.
    static let maxTakeover: UInt64 = 10_000_000_000
    /// The cluster has a leader by then.
    private static let startTime: UInt64 = 4_000_000_000
    /// A fault has no effect any more this long after its end.
    private static let recoveryTime: UInt64 = 6_000_000_000

    private let checksProgress: Bool
    private var leases: [Lease] = []
    private var disturbedUntil = startTime
    /// When the cluster last showed that it had a leader.
    private var leader = (seenAt: UInt64(0), committed: LogIndex.zero)

    init(_ plan: HTTPPlan) { checksProgress = plan.checksProgress }

    /// Records a fault that begins now.
    mutating func recordFault(until end: UInt64) { disturbedUntil = max(disturbedUntil, end + Self.recoveryTime) }

    /// Whether nothing has disturbed the cluster since a time.
    func isCalm(since time: UInt64) -> Bool { checksProgress && disturbedUntil <= time }

    /// Adds a lease, unless it is known, and returns its index.
    /// - Parameter promptness: How soon its programs get it while nothing fails. Nil: progress is not promised.
    mutating func lease(named name: String, promptness: Nanoseconds?) -> Int {
        if let index = leases.firstIndex(where: { $0.name == name }) { return index }
        leases.append(Lease(name: name, promptness: checksProgress ? promptness?.rawValue.magnitude : nil))
        return leases.count - 1
    }

    // MARK: Beliefs

    /// A program believes that it holds a lease, from now until a time.
    mutating func recordHold(of lease: Int, by label: String, until: UInt64, _ findings: inout Findings) {
        guard until > findings.now else { return }
        findings.countEvaluation(of: .exclusionOverHTTP)
        if let other = leases[lease].holder, other.label != label, other.until > findings.now {
            let end = other.until == .max ? "it learns of a loss" : seconds(other.until)
            findings.add(
                .mutualExclusion, by: label, "holds \(leases[lease].name)", "\(other.label) holds it until \(end)")
        }
        if leases[lease].promptness != nil { findings.countEvaluation(of: .httpClientsKeepTheirLeases) }
        leases[lease].holder = (label, until)
    }

    /// A program stops working under a lease, if it did.
    mutating func recordEnd(of lease: Int, by label: String, at now: UInt64) {
        guard let holder = leases[lease].holder, holder.label == label else { return }
        (leases[lease].holder, leases[lease].changedAt) = (nil, min(now, holder.until))
    }

    /// A holder has lost its lease, although it has done its part.
    func checkLoss(of lease: Int, by label: String, _ reason: String, _ findings: inout Findings) {
        guard leases[lease].promptness != nil else { return }
        findings.add(
            .httpClientsKeepTheirLeases, by: label, "loses \(leases[lease].name): \(reason)",
            "at most one node has failed per TTL")
    }

    /// A program has left a lease in a state in which it cannot be granted for some time, on the cluster's clock.
    mutating func recordBlock(of lease: Int, for time: Nanoseconds, at now: UInt64) {
        leases[lease].blockedUntil = max(leases[lease].blockedUntil, now + time.rawValue.magnitude / 50 * 51)
    }

    /// Checks that each lease is held, blocked, or has not been free for long.
    func checkWaiters(_ findings: inout Findings) {
        for lease in leases {
            guard let promptness = lease.promptness else { continue }
            let freeSince = max(lease.changedAt, lease.blockedUntil, lease.holder?.until ?? 0)
            let limit = isCalm(since: lease.changedAt) ? promptness : Self.maxTakeover
            findings.countEvaluation(of: .freeLeasesReachHTTPClients)
            guard freeSince < findings.now, findings.now - freeSince > limit else { continue }
            findings.add(
                .freeLeasesReachHTTPClients, by: "the cluster",
                "has not granted \(lease.name) within \(seconds(limit))",
                "it is free since \(seconds(freeSince)), and a program waits for it")
        }
    }

    // MARK: Records

    /// The highest value of a record whose write was acknowledged.
    func savedValue(of lease: Int) -> Int { leases[lease].savedValue }

    mutating func recordSave(_ value: Int, of lease: Int) {
        leases[lease].savedValue = max(leases[lease].savedValue, value)
    }

    // MARK: Gateways

    /// A separate gateway is ready only while there is a leader, and always while nothing fails (property 40).
    mutating func checkReadiness(of gateways: [SimulatedGateway], _ world: World) {
        let hasLeader = world.nodes.contains { $0.running?.inPlace { $0.isLeader } == true }
        if hasLeader || world.checks.committedIndex > leader.committed {
            leader = (world.now, world.checks.committedIndex)
        }
        for gateway in gateways {
            let isReady = gateway.gateway?.readinessError(now: gateway.reading(at: world.now).monotonic) == nil
            world.findings.countEvaluation(of: .gatewaysRespondWhenTheyShould)
            if isReady, world.now - leader.seenAt > 2_500_000_000 {
                world.violate(
                    .gatewaysRespondWhenTheyShould, by: gateway.label, "is ready",
                    "there is no leader since \(seconds(leader.seenAt))")
            } else if !isReady, isCalm(since: world.now) {
                world.violate(.gatewaysRespondWhenTheyShould, by: gateway.label, "is not ready", "nothing has failed")
            }
        }
    }
}
