import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// An identity that floods the nodes for a while, and limits that few requests reach.
package struct FloodPlan: Codable, Hashable, Sendable {
    /// The number of requests that fill a pool.
    static let poolSize = 24

    /// When the flood begins, in milliseconds.
    package var at = 10_000
    /// How long it lasts, in milliseconds.
    package var lasts = 1_000
    /// Whether the identity is of another CA, and so has no rights unless a rule names it.
    package var isForeign = false
    /// The work after which a turn applies no further entry, in nanoseconds. Nil: that of production.
    package var applyWorkPerTurn: Int?

    /// Creates the default plan.
    package init() {}

    /// The identity of the flood.
    var identity: String { isForeign ? "spiffe://example.com/flooder" : "client/flooder" }

    /// Whether the flood is on at a true time in nanoseconds.
    func isOn(at time: UInt64) -> Bool { (at..<at + lasts).contains(Int(time / 1_000_000)) }

    /// Reduces the limits of a node for the fault phase. Clients that list leases through a follower need its ordinary
    /// pool, so that keeps its size.
    func reduce(_ limits: inout AdmissionLimits) {
        limits.minProposalWork = limits.urgent.proposalWork / Self.poolSize
        limits.ordinary.reads = min(limits.ordinary.reads, Self.poolSize)
        limits.urgent.reads = Self.poolSize
        limits.urgent.forwardedBytes = 2 * Self.poolSize * ReplicaLimits.forwardedResponseBytes
        limits.applyWorkPerTurn = applyWorkPerTurn ?? limits.applyWorkPerTurn
    }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("flood.at", at, 0...Plan.maxTime), RangeCheck("flood.lasts", lasts, 0...Plan.maxTime),
            RangeCheck("flood.applyWorkPerTurn", applyWorkPerTurn ?? 1, 1...1 << 40),
        ]
    }
}

extension Plan {
    /// Adds a flood to the plan of another profile. If the run checks progress, it lasts longer than a TTL.
    mutating func drawFlood() {
        var random = choices.randomSource(.plan, 33)
        var drawn = FloodPlan()
        drawn.at = random.integer(in: faultDuration / 10...faultDuration * 3 / 4)
        drawn.lasts = random.integer(in: 200...2_000)
        if let http, http.checksProgress { drawn.lasts += http.ttl * 1_000 }
        drawn.isForeign = random.chance(1, in: 4)
        drawn.applyWorkPerTurn = random.chance(1, in: 3) ? nil : 1_000 << random.integer(in: 0...5)
        flood = drawn
        guard identities == nil else { return }
        identities = IdentityPlan()
        identities?.attackInterval = 0
        drawNodeCertificates()
    }
}
