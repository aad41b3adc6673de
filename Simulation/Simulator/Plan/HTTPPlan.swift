import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdReplica

/// The gateways of a run, and the programs that use them.
///
/// Each node serves HTTP, and so does a separate gateway on the machine of each of the first two clients. If the
/// plan has identities, the gateways of nodes act for the certificates of their callers.
package struct HTTPPlan: Codable, Hashable, Sendable {
    /// How the electors of Kubernetes differ from client-go.
    package enum ElectorStyle: String, Codable, CaseIterable, Hashable, Sendable {
        /// Not at all.
        case clientGo
        /// They release by deleting the Lease, as sherlock does.
        case deleting
        /// They renew with a patch of `renewTime` alone.
        case patching
    }

    /// The TTL that all programs ask for, in seconds.
    package var ttl = 5
    /// Whether the faults are so rare that no holder may lose its lease: one node at a time, and a TTL apart.
    package var checksProgress = false
    /// Whether a proxy is in front of each gateway. Otherwise the gateways have `--http-direct`.
    package var hasProxies = false
    /// The kind of electors.
    package var electors = ElectorStyle.clientGo
    /// Whether programs first send what the server must refuse: a write without a version, a session with a health
    /// check. If it is accepted, they rely on it.
    package var triesUnsafeRequests = false
    /// Whether a script polls with a new `Idempotency-Key` each time.
    package var usesManyKeys = false
    /// The limit on the watches of a node during the fault phase. Nil: that of production, as for the next two.
    package var watches: Int?
    /// The limit on forwarded requests that are not urgent, if they are small.
    package var forwardedRequests: Int?
    /// The limit on pending reads that are not urgent.
    package var pendingReads: Int?

    /// Creates the default plan.
    package init() {}

    /// Reduces the limits of a node for the fault phase.
    func reduce(_ limits: inout AdmissionLimits) {
        limits.watches = watches ?? limits.watches
        if let forwardedRequests {
            limits.ordinary.forwardedBytes = 2 * forwardedRequests * ReplicaLimits.forwardedResponseBytes
        }
        limits.ordinary.reads = pendingReads ?? limits.ordinary.reads
    }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("http.ttl", ttl, 5...15), RangeCheck("http.watches", watches ?? 0, 0...1_000),
            RangeCheck("http.forwardedRequests", forwardedRequests ?? 0, 0...1_000),
            RangeCheck("http.pendingReads", pendingReads ?? 0, 0...1_000),
        ]
    }
}

extension Plan {
    /// Adds gateways and their clients. Half of the runs of `http` check progress. All others keep their faults.
    mutating func drawHTTP() {
        var random = choices.randomSource(.plan, 7)
        var drawn = HTTPPlan()
        drawn.ttl = random.chance(1, in: 2) ? 5 : random.integer(in: 5...15)
        drawn.checksProgress = random.chance(1, in: 2) && profile == .http
        drawn.hasProxies = random.chance(1, in: 2)
        drawn.electors = random.chance(1, in: 2) ? .clientGo : random.chance(1, in: 2) ? .deleting : .patching
        drawn.triesUnsafeRequests = random.chance(1, in: 2)
        drawn.usesManyKeys = random.chance(1, in: 3) && drawn.checksProgress
        if random.chance(1, in: 4) { drawn.watches = random.integer(in: 0...3) }
        if random.chance(1, in: 6) { drawn.forwardedRequests = random.integer(in: 0...2) }
        if random.chance(1, in: 6) { drawn.pendingReads = random.integer(in: 0...2) }
        // A gateway behind a load balancer may reach only followers. If they forward no acquire, it cannot learn that the
        // table of keys is full.
        if drawn.forwardedRequests == 0 { drawn.usesManyKeys = false }
        http = drawn
        if random.chance(1, in: 3) {
            identities = IdentityPlan()
            identities?.attackInterval = 0
        }
        // Native clients only accompany the programs.
        (work.restAtLeast, work.restAtMost) = (200, 3_000)
        var watches = WatchPlan()
        (watches.watches, watches.eventBytes) = (1, random.chance(1, in: 2) ? 12 << 10 : 256 << 10)
        watching = watches
        if drawn.usesManyKeys {
            let limit = SettingsChange.Setting(key: SettingKey.keyedRequests.rawValue, value: 60)
            changes = [SettingsChange(at: 1_000, client: 0, settings: [limit])]
        }
        guard drawn.checksProgress else { return }
        (nodes, core, rules) = (3, [0, 1, 2], [])
        (network, disk, process) = (NetworkPlan(), DiskPlan(), ProcessPlan())
        faults = drawSingleFaults(ttl: drawn.ttl * 1_000, &random)
    }

    /// Faults of one node at a time, with a TTL between the end of one and the beginning of the next.
    private func drawSingleFaults(ttl: Int, _ random: inout RandomSource) -> [Fault] {
        var faults: [Fault] = []
        var at = random.integer(in: 5_000...20_000)
        while at < faultDuration {
            let kinds: [FaultKind] = [.crash, .powerLoss, .gracefulStop, .pause, .pause, .split, .split, .oneWay]
            var fault = Fault(
                number: faults.count + 1, kind: kinds[random.integer(in: 0...kinds.count - 1)], at: at,
                lasts: random.integer(in: 500...12_000), target: random.chance(1, in: 2) ? .leader : .follower(at % 2))
            let one = random.integer(in: 0...nodes - 1)
            let others = (0..<nodes).filter { $0 != one }
            if fault.kind.category == "partitions", random.chance(2, in: 3) {
                // Programs still reach the node.
                let isInbound = fault.kind == .oneWay && random.chance(1, in: 2)
                (fault.target, fault.others) =
                    isInbound ? (.processIndices(others), [one]) : (.processIndices([one]), others)
            }
            faults.append(fault)
            at += fault.lasts + ttl + random.integer(in: 0...2 * ttl)
        }
        return faults
    }
}
