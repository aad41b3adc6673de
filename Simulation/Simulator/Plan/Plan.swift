package import DiskSimulator
import LeaseholdBase

/// The complete configuration of a run. Two runs of the same plan are identical.
///
/// A replay file is a plan as JSON. Shrinking a failure removes parts of its plan.
package struct Plan: Codable, Hashable, Sendable {
    /// The version of the JSON format.
    package static let format = 1
    /// The version in which this plan was written.
    package var format = Plan.format
    /// The source of all random choices.
    package var seed: UInt64
    /// The kinds of faults that the run is about.
    package var profile = Profile.quiet
    /// Number of machines that run a node.
    package var nodes = 3
    /// Number of clients.
    package var clients = 4
    /// Duration of the fault phase in milliseconds of true time.
    package var faultDuration = 60_000
    /// The network without faults.
    package var network = NetworkPlan()
    /// The disks without faults.
    package var disk = DiskPlan()
    /// When nodes take snapshots and how fast. Nil means the defaults of production.
    package var snapshots: SnapshotPlan? = SnapshotPlan()
    /// The clocks without faults.
    package var clocks = ClockPlan()
    /// The processes without faults.
    package var process = ProcessPlan()
    /// The operations of clients.
    package var work = WorkPlan()
    /// Changes of replicated settings in order of time. They are reverted when the cluster is healed.
    package var changes: [SettingsChange] = []
    /// The command level that nodes understand after their first restart, as in an upgrade. They start with the level
    /// below, and may return to it until an operator raises the level. Nil means the newest level from the beginning.
    package var upgrade: Int?
    /// What clients watch. Nil means nothing.
    package var watching: WatchPlan?
    /// Clients that cannot reach every node by its address. Nil means none.
    package var access: AccessPlan?
    /// Verified identities. Nil means that all processes are anonymous.
    package var identities: IdentityPlan?
    /// The use of records. Nil means none.
    package var records: RecordPlan?
    /// The partition group, if clients run workers.
    package var partitionGroup: PartitionPlan?
    /// Gateways and their clients. Nil means none.
    package var http: HTTPPlan?
    /// Commands under `leasehold run`. Nil means none.
    package var runners: RunnerPlan?
    /// Whether the run ends with a restore from a backup. All nodes must be healed.
    package var restores: Bool?
    /// Whether it ends with a cloned and a rolled-back disk instead. Needs the same.
    package var copiesDisks: Bool?
    /// An identity that floods the nodes. Nil means none.
    package var flood: FloodPlan?
    /// Many clients that hold one lease each. Nil means none.
    package var failover: FailoverPlan?
    /// A lasting degradation of all nodes. Nil means none.
    package var slowdown: SlowdownPlan?
    /// Faults that do not end, instead of a recovery. Nil means that the cluster is healed.
    package var lasting: LastingPlan?
    /// The mistakes of an operator, instead of the other clients and checks. Nil means none.
    package var mistakes: MistakePlan?
    /// Whether machines run jobs from crontabs, instead of the other clients.
    package var hasSchedules: Bool?
    /// The scenario whose clients and faults replace all others. Nil in a random run.
    package var scenario: Scenario?
    /// The processor time of nodes. Nil means that their work takes no time.
    package var processor: ProcessorPlan?
    /// The commands of operators that change members or the leader, in order of time.
    package var members: [MemberChange]?
    /// The lists in `--nodes`, and what happens to them. Nil means that every node always lists all nodes.
    package var declared: DeclaredPlan?
    /// Indices of the nodes that are healed at the end: a majority. The others stay broken.
    package var core: [Int] = []
    /// The rules that produced the faults, for information.
    package var rules: [FaultRule] = []
    /// The faults in order of their numbers.
    package var faults: [Fault] = []

    /// Creates a plan without faults, with three nodes and four clients.
    package init(seed: UInt64) {
        self.seed = seed
        core = Array(0..<nodes)
    }

    /// The value of ``declared``, or its default.
    var nodeLists: DeclaredPlan { declared ?? DeclaredPlan(list: Array(0..<nodes), nodes: nodes) }

    /// Whether a machine may get another node ID during the run, or none.
    var hasChangingVoters: Bool {
        declared?.isFixed == false || members?.contains { $0.kind != .transfer } == true
            || faults.contains { $0.kind == .wipe || $0.kind == .deletedDirectory }
    }

    /// Whether clients need TLS handshakes.
    var usesTLS: Bool { processor?.usesTLS == true }

    /// The random choices of this run.
    package var choices: SeededChoices { SeededChoices(seed: seed) }
}

/// The network without faults. Times are in microseconds.
package struct NetworkPlan: Codable, Hashable, Sendable {
    /// Minimum latency.
    package var latencyAtLeast = 50
    /// Maximum latency of most packets.
    package var latencyAtMost = 300
    /// Of 10,000 packets, how many are slower than that.
    package var tailPerTenThousand = 50
    /// Maximum latency of those.
    package var tail = 30_000
    /// Of 10,000 packets, how many arrive in two pieces.
    package var fragmentsPerTenThousand = 0
    /// Bytes that a node may queue for another node before it closes the connection. For clients the limit is 1/64 of
    /// this.
    package var queueBytes = 4 << 20
    /// Additional latency between nodes in each direction, as if they were in different regions.
    package var distance: Int?
    /// Size of the socket buffers of one direction of a connection, in bytes. Nil means 64 KiB.
    package var systemBytes: Int?

    /// Creates a fast and reliable network.
    package init() {}
}

/// The disks without faults. Times are in microseconds.
package struct DiskPlan: Codable, Hashable, Sendable {
    /// Minimum duration of a write or sync.
    package var timeAtLeast = 60
    /// Maximum duration.
    package var timeAtMost = 400
    /// Maximum size of a node's journal in bytes.
    package var journalBytes = 16 << 20
    /// Size of a journal segment in bytes. It is small, so that segments are replaced often.
    package var segmentBytes = 64 << 10
    /// Memory for log entries in bytes. Older entries are read from disk.
    package var logMemoryBytes = 256 << 10

    /// Creates fast and reliable disks.
    package init() {}

    /// Duration of a sync.
    var timeRange: ClosedRange<Nanoseconds> {
        .microseconds(Int64(timeAtLeast))...(.microseconds(Int64(max(timeAtLeast, timeAtMost))))
    }
}

/// When nodes take snapshots, and how fast they write and send them. Sizes are in bytes, times in milliseconds.
///
/// All values are small, so that a node that was away for some seconds needs a snapshot.
package struct SnapshotPlan: Codable, Hashable, Sendable {
    /// Log size that triggers the next snapshot.
    package var logBytes = 64 << 10
    /// Age that triggers the next snapshot, if there are newer entries.
    package var age = 30_000
    /// Size of the log to keep before a snapshot.
    package var tailBytes = 0
    /// Bytes of the state that are encoded per turn.
    package var shareBytes = 4 << 10
    /// Bytes that are written and synced per step.
    package var stepBytes = 8 << 10
    /// Bytes in each message to a peer.
    package var chunkBytes = 4 << 10
    /// Bytes per second to all peers.
    package var bytesPerSecond = 4 << 20

    /// Creates the default plan.
    package init() {}
}

/// The clocks without faults.
package struct ClockPlan: Codable, Hashable, Sendable {
    /// Maximum deviation of the clock rate in parts per million. Clients may rely on their leases up to ρ (10,000).
    package var ratePartsPerMillion = 100
    /// The maximum error of a node's wall clock at the start, in seconds. If set, the cluster takes its first index from
    /// the wall clock. Nil means that it begins at index 1.
    package var wallError: Int?

    /// Creates accurate clocks.
    package init() {}
}

/// The processes without faults.
package struct ProcessPlan: Codable, Hashable, Sendable {
    /// Maximum time in microseconds between an event and the turn that handles it.
    package var turnDelayAtMost = 20
    /// Of 10,000 turns, how many are interrupted between two effects.
    package var stumblePerTenThousand = 0
    /// Maximum duration of an interruption in milliseconds.
    package var stumble = 0
    /// Minimum election timeout in milliseconds.
    package var electionTimeout = 500
    /// Heartbeat interval in milliseconds.
    package var heartbeat = 50
    /// Indices of nodes with twice that election timeout, as if an operator were changing it node by node.
    package var patientNodes: [Int]?
    /// Maximum size of a leader's uncommitted entries in bytes.
    package var uncommittedBytes = 32 << 20

    /// Creates fast processes.
    package init() {}

    /// The election timeout of a node in milliseconds.
    func electionTimeout(of index: Int) -> Int {
        patientNodes?.contains(index) == true ? electionTimeout * 2 : electionTimeout
    }

    /// The longest election timeout of all nodes.
    var longestElectionTimeout: Int { patientNodes?.isEmpty ?? true ? electionTimeout : electionTimeout * 2 }
}

/// The operations of clients. Times are in milliseconds.
package struct WorkPlan: Codable, Hashable, Sendable {
    /// Number of lease names.
    package var names = 3
    /// Minimum TTL.
    package var ttlAtLeast = 500
    /// Maximum TTL.
    package var ttlAtMost = 3_000
    /// Minimum time that a lease is held.
    package var holdAtLeast = 10
    /// Maximum time that a lease is held.
    package var holdAtMost = 4_000
    /// Minimum time between two operations.
    package var restAtLeast = 1
    /// Maximum time between two operations.
    package var restAtMost = 400
    /// Queues, capacities and administrators. Nil means none.
    package var contention: ContentionPlan?

    /// Creates the default workload.
    package init() {}
}
