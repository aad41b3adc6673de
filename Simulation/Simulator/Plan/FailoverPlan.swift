import DiskSimulator
import LeaseholdBase

/// Many clients that hold one lease each, while the faults of the plan stop nodes. Times are in milliseconds.
package struct FailoverPlan: Codable, Hashable, Sendable {
    /// The most clients.
    package static let maxClients = 500_000
    /// How many real clients without TLS three nodes keep in calm, for each percent of a core. It was measured with
    /// clients that repeated a renewal after a second: they kept their leases at 5,600, and lost them at 6,000.
    static let capacityPerPercent = 5_600
    /// A longer pause of the nodes may cost leases.
    static let toleratedPause = 3_000
    /// This long after the end of a fault, all clients must hold their leases again.
    static let recoveryTime = 60_000

    /// Number of clients.
    package var clients: Int
    /// The TTL of their leases.
    package var ttl = 15_000

    /// The clients start evenly over this time: two renewal intervals, so that their renewals are spread evenly too.
    var startDuration: Int { ttl * 2 / 3 }
    /// By this time, all clients have their leases and connections. Until then, work costs no time: real clients
    /// start over minutes or days.
    var settledAt: Int { startDuration + 35_000 }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("failover.clients", clients, 1...Self.maxClients),
            RangeCheck("failover.ttl", ttl, 1_000...3_600_000),
        ]
    }
}

extension Plan {
    /// Creates a plan with many clients and the limits of production, and without faults.
    package init(seed: UInt64, nodes: Int, failoverClients: Int, _ processor: ProcessorPlan) {
        self.init(seed: seed)
        profile = .failover
        (self.nodes, core, clients) = (nodes, Array(0..<nodes), 0)
        (failover, self.processor) = (FailoverPlan(clients: failoverClients), processor)
        (network.queueBytes, network.systemBytes, network.tailPerTenThousand) = (32 << 20, 4 << 20, 0)
        (disk.journalBytes, disk.segmentBytes, disk.logMemoryBytes) = (8 << 30, 1 << 20, 64 << 20)
        snapshots = nil
    }

    /// Creates a plan of the profile `failover`: a few hundred clients that stand for thousands.
    init(failoverSeed seed: UInt64) {
        var random = SeededChoices(seed: seed).randomSource(.plan)
        let clients = random.integer(in: 100...200)
        if random.chance(1, in: 2) {
            self.init(atHalfOfTheCapacity: seed, &random)
            return
        }
        var processor = ProcessorPlan()
        processor.percent = 25 << random.integer(in: 0...1)
        processor.clientWeight = random.integer(in: 6_000...10_000) / clients
        processor.usesTLS = random.chance(3, in: 4)
        self.init(seed: seed, nodes: random.chance(1, in: 4) ? 5 : 3, failoverClients: clients, processor)
        // After a power loss, only TCP keepalive ends the spare connections to the node, and that is not simulated. So it
        // can only be the last fault.
        let first: FaultKind = random.chance(1, in: 3) ? .gracefulStop : .crash
        let last: FaultKind = random.chance(1, in: 2) ? .powerLoss : random.chance(1, in: 3) ? .gracefulStop : .crash
        killLeaders([first, last], every: 60_000, downtime: random.integer(in: 2_000...20_000))
        // Two TTLs show all losses.
        faultDuration -= 30_000
    }

    /// Creates a plan with half of the clients that three nodes can serve. First comes a fault that must cost no
    /// lease. Then all nodes pause for longer than the TTL, so that the whole fleet acquires again at once.
    private init(atHalfOfTheCapacity seed: UInt64, _ random: inout RandomSource) {
        var processor = ProcessorPlan()
        // A full turn then takes about 100 ms, the longest wait for a processor that the manual tolerates.
        processor.percent = 8
        processor.clientWeight = 64
        let clients = FailoverPlan.capacityPerPercent * processor.percent / 2 / processor.clientWeight
        let fleet = FailoverPlan(clients: clients)
        self.init(seed: seed, nodes: 3, failoverClients: clients, processor)
        let all = Fault.Target.processIndices([0, 1, 2])
        faultDuration = fleet.settledAt + fleet.ttl + random.integer(in: 0...5_000)
        switch random.integer(in: 0...2) {
        case 0: appendFault(.crash, of: .leader, lasting: 2_000, calm: 10_000)
        case 1: appendFault(.pause, of: all, lasting: FailoverPlan.toleratedPause, calm: 10_000)
        default:
            for node in 0..<3 { appendFault(.gracefulStop, of: .processIndices([node]), lasting: 2_000, calm: 10_000) }
        }
        faultDuration += fleet.ttl
        appendFault(.pause, of: all, lasting: fleet.ttl + 5_000, calm: FailoverPlan.recoveryTime)
    }

    /// Extends the run by a fault, and by a time without faults after it. Times are in milliseconds.
    private mutating func appendFault(_ kind: FaultKind, of target: Fault.Target, lasting: Int, calm: Int) {
        faults.append(Fault(number: faults.count + 1, kind: kind, at: faultDuration, lasts: lasting, target: target))
        faultDuration += lasting + calm
    }

    /// Stops the leader once for each kind of fault, after the clients have settled. The run ends an interval after the
    /// last one. Times are in milliseconds.
    package mutating func killLeaders(_ kinds: [FaultKind], every interval: Int, downtime: Int) {
        let first = (failover?.settledAt ?? 0) + Int(choices.below(5_000, .schedule))
        faults = kinds.enumerated().map { position, kind in
            Fault(number: position + 1, kind: kind, at: first + position * interval, lasts: downtime, target: .leader)
        }
        faultDuration = first + kinds.count * interval
    }

    /// Some checks take time in proportion to the number of leases. They run this many times less often.
    var samplingFactor: UInt64 { 1 + UInt64((failover?.clients ?? 0) / 100) }
}
