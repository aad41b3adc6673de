import DiskSimulator
import LeaseholdBase

/// Clients that cannot reach every node by its address.
package struct AccessPlan: Codable, Hashable, Sendable {
    /// Number of clients that only know the address of a load balancer, which forwards each connection to the next
    /// node. They are the last ones, and never the first.
    package var balanced = 1
    /// Whether these clients can also reach the addresses that nodes announce.
    package var reachesNodes = false
    /// The name that these clients know instead of a load balancer.
    package var name: LoneEndpoint?

    /// Creates a plan with one client behind a load balancer.
    package init() {}

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] { [RangeCheck("access.balanced", balanced, 0...64)] }
}

extension Plan {
    /// One run in three has clients with only one address. It uses its own random source, so the rest of the plan does
    /// not change.
    mutating func drawAccess() {
        var random = choices.randomSource(.plan, 6)
        guard random.chance(1, in: 3), members == nil, clients > 1 else { return }
        var access = AccessPlan()
        access.balanced = random.integer(in: 1...max(1, clients / 2))
        access.reachesNodes = random.chance(1, in: 4)
        if random.chance(1, in: 2) { access.name = random.chance(1, in: 2) ? .name : .shuffledName }
        self.access = access
    }

    /// Every second run disconnects clients from the leader several times while the nodes stay connected. Either both
    /// directions are blocked, or only the leader's answers.
    func drawLeaderCuts() -> [Fault] {
        var random = choices.randomSource(.plan, 7)
        guard random.chance(1, in: 2), nodes > 1, clients > 0, profile != .disks else { return [] }
        var faults: [Fault] = []
        var at = random.integer(in: 500...5_000)
        while at < faultDuration {
            let lasts = random.integer(in: 200...(random.chance(1, in: 2) ? 3_000 : 20_000))
            let cut = (nodes..<nodes + clients).filter { _ in random.chance(2, in: 3) }
            if !cut.isEmpty {
                faults.append(
                    Fault(
                        number: 0, kind: random.chance(1, in: 3) ? .oneWay : .split, at: at, lasts: lasts,
                        target: .leader, others: cut))
            }
            at += lasts + random.integer(in: 500...15_000)
        }
        return faults
    }
}
