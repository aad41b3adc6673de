/// A run that a person has written: some clients, and exactly these faults. Times are in milliseconds.
///
/// `Simulation/Scenarios/README.md` describes the file.
package struct Scenario: Codable, Hashable, Sendable {
    /// A program that always wants one exclusive lease.
    package struct Client: Codable, Hashable, Sendable {
        package var name: String
        package var lease = "job"
        package var ttl = 15_000
    }

    /// What can happen. The raw value is the key in the file.
    enum Kind: String, Codable, CaseIterable, Sendable {
        case partition
        case oneWayPartition = "one-way-partition"
        case lostPackets = "lost-packets"
        case delayedPackets = "delayed-packets"
        case crash, restart, pause
        case slowDisk = "slow-disk"
        case hungDisk = "hung-disk"
        case fullDisk = "full-disk"
        case lostDisk = "lost-disk"
        case wrongClock = "wrong-clock"

        var faultKind: FaultKind {
            switch self {
            case .partition: .split
            case .oneWayPartition: .oneWay
            case .lostPackets: .loss
            case .delayedPackets: .delay
            case .crash: .crash
            case .restart: .gracefulStop
            case .pause: .pause
            case .slowDisk: .slowDisk
            case .hungDisk: .stalledDisk
            case .fullDisk: .fullDisk
            case .lostDisk: .wipe
            case .wrongClock: .rate
            }
        }

        var isPartition: Bool { self == .partition || self == .oneWayPartition }

        var isOfNetwork: Bool { isPartition || self == .lostPackets || self == .delayedPackets }

        var stopsProcess: Bool { [.crash, .restart, .pause, .lostDisk].contains(self) }

        var appliesToClients: Bool { ![.restart, .slowDisk, .hungDisk, .fullDisk, .lostDisk].contains(self) }
    }

    /// Processes, by their index or by the role that they have when the fault begins.
    enum Target: Codable, Hashable, Sendable {
        case leader, follower, holder
        case processes([Int])

        var isGroup: Bool { if case .processes(let indices) = self { indices.count > 1 } else { false } }
    }

    struct Step: Codable, Hashable, Sendable {
        var kind: Kind
        var at: Int
        /// Nil if the fault outlasts the run.
        var until: Int?
        var targets: [Target]
        /// The other side of a network fault. Empty means all other processes.
        var others: [Target] = []
        /// In the unit of the ``FaultKind``.
        var strength = 0
    }

    /// By this time, the cluster has a leader, and each lease has its first holder.
    static let setupTime = 2_000
    static let maxDuration = 600_000

    /// The name of the file, without its folder and extension.
    package var name = ""
    package var about = ""
    package var nodes = 3
    package var clients = [Client(name: "client 1"), Client(name: "client 2")]
    package var duration = 0
    var steps: [Step] = []
}

extension Plan {
    /// Creates a plan in which nothing but the scenario goes wrong. The seed chooses latencies and timeouts.
    package init(_ scenario: Scenario, seed: UInt64) {
        self.init(seed: seed)
        self.scenario = scenario
        nodes = scenario.nodes
        core = Array(0..<nodes)
        clients = scenario.clients.count
        faultDuration = scenario.duration
        snapshots = nil
        network.tailPerTenThousand = 0
        // So the factor of a slow disk is its time in milliseconds.
        disk.timeAtLeast = 1_000
        disk.timeAtMost = 1_000
        disk.journalBytes = 8 << 30
        // A journal allocates its segments in advance. With small ones, a full disk matters within seconds.
        if scenario.steps.contains(where: { $0.kind == .fullDisk }) { disk.segmentBytes = 4_096 }
        faults = scenario.steps.enumerated().map { position, step in
            // An odd number makes a stalled disk hang in every call. The scene finds the targets.
            Fault(
                number: 2 * position + 1, kind: step.kind.faultKind, at: step.at,
                lasts: (step.until ?? scenario.duration + 1) - step.at, target: .processIndices([]),
                strength: step.strength)
        }
    }
}
