import DiskSimulator
import LeaseholdBase

/// A lasting degradation of all nodes at once. It replaces the faults of a plan. Times are in milliseconds.
package struct SlowdownPlan: Codable, Hashable, Sendable {
    /// The most of each kind that the manual allows, if there is no other.
    static let envelope = SlowdownPlan(syncTime: 600, roundTrip: 400, turnDelay: 100, lossPerTenThousand: 500)

    /// What each sync takes in addition.
    package var syncTime = 0
    /// What each round trip between nodes takes in addition.
    package var roundTrip = 0
    /// The longest time for which a node waits for a processor before each turn.
    package var turnDelay = 0
    /// Lost packets on all paths. TCP sends them again.
    package var lossPerTenThousand = 0
    /// Whether the leader is killed halfway through.
    package var killsLeader = false
    /// Whether the cluster must work meanwhile (property 51). Otherwise it must only recover afterwards.
    package var isTolerated = true

    /// The degradation in words.
    var summary: String {
        let parts = [
            (syncTime, "ms more for a sync"), (roundTrip, "ms more for a round trip"),
            (turnDelay, "ms of waiting for a processor"), (lossPerTenThousand, "lost packets in 10,000"),
        ]
        return parts.filter { $0.0 > 0 }.map { "\($0) \($1)" }.joined(separator: ", ")
    }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("slowdown.syncTime", syncTime, 0...60_000),
            RangeCheck("slowdown.roundTrip", roundTrip, 0...60_000),
            RangeCheck("slowdown.turnDelay", turnDelay, 0...60_000),
            RangeCheck("slowdown.lossPerTenThousand", lossPerTenThousand, 0...10_000),
        ]
    }
}

extension Plan {
    /// Chooses one kind of degradation or several, whose shares of the envelope add up to one. A quarter of the plans
    /// exceed it, up to twelve times.
    mutating func drawSlowdown() {
        var random = choices.randomSource(.plan, 410)
        var weights = random.chance(1, in: 2) ? [0, 0, 0, 0] : (0..<4).map { _ in random.integer(in: 0...3) }
        weights[random.integer(in: 0...3)] += 1
        let factor = random.chance(3, in: 4) ? 1 : random.integer(in: 2...12)
        var plan = SlowdownPlan(killsLeader: nodes > 1 && random.chance(1, in: 2), isTolerated: factor == 1)
        for (kind, weight) in zip([\SlowdownPlan.syncTime, \.roundTrip, \.turnDelay, \.lossPerTenThousand], weights) {
            plan[keyPath: kind] = SlowdownPlan.envelope[keyPath: kind] * factor * weight / weights.reduce(0, +)
        }
        (slowdown, core) = (plan, Array(0..<nodes))
        // A leader with a wrong date must hand over, and that election would count as needless.
        clocks.wallError = clocks.wallError.map { min($0, 1) }
        // Each new segment costs two more syncs, which is rare in production.
        (disk.segmentBytes, network.tailPerTenThousand) = (256 << 10, 0)
    }
}
