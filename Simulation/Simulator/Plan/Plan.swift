import LeaseholdBase

/// The complete configuration of a run. Two runs of the same plan are identical.
///
/// A replay file is a plan as JSON. Shrinking a failure removes parts of its plan.
public struct Plan: Codable, Hashable, Sendable {
    /// The version of the JSON format.
    public static let format = 1
    /// The version in which this plan was written.
    public var format = Plan.format
    /// The source of all random choices.
    public var seed: UInt64
    /// The kinds of faults that the run is about.
    public var profile = Profile.quiet
    /// Number of nodes: one, three or five.
    public var nodes = 3
    /// Number of nodes that bootstrap the cluster, starting with the first. Nil means all. The others wait until they
    /// are added.
    public var founders: Int?
    /// Whether the other nodes have a `--cluster` list of all nodes and join by themselves.
    public var listsAll: Bool?
    /// Number of clients.
    public var clients = 4
    /// Duration of the fault phase in milliseconds of true time.
    public var faultDuration = 60_000
    /// The network without faults.
    public var network = NetworkPlan()
    /// The disks without faults.
    public var disk = DiskPlan()
    /// When nodes take snapshots and how fast. Nil means the defaults of production.
    public var snapshots: SnapshotPlan? = SnapshotPlan()
    /// The clocks without faults.
    public var clocks = ClockPlan()
    /// The processes without faults.
    public var process = ProcessPlan()
    /// The operations of clients.
    public var work = WorkPlan()
    /// Changes of replicated settings in order of time. They are reverted when the cluster is healed.
    public var changes: [SettingsChange] = []
    /// The command level that nodes understand after their first restart, as in an upgrade. They start with the level
    /// below. Nil means the newest level from the beginning.
    public var upgrade: Int?
    /// What clients watch. Nil means nothing.
    public var watching: WatchPlan?
    /// Clients that cannot reach every node by its address. Nil means none.
    public var access: AccessPlan?
    /// Verified identities. Nil means that all processes are anonymous.
    public var identities: IdentityPlan?
    /// The use of records. Nil means none.
    public var records: RecordPlan?
    /// Gateways and their clients. Nil means none.
    public var http: HTTPPlan?
    /// A principal that floods the nodes. Nil means none.
    public var flood: FloodPlan?
    /// Membership changes in order of time.
    public var members: [MemberChange]?
    /// Indices of the nodes that are healed at the end: a majority. The others stay broken.
    public var core: [Int] = []
    /// The rules that produced the faults, for information.
    public var rules: [FaultRule] = []
    /// The faults in order of their numbers.
    public var faults: [Fault] = []

    /// Creates a plan without faults, with three nodes and four clients.
    public init(seed: UInt64) {
        self.seed = seed
        core = Array(0..<nodes)
    }

    /// The random choices of this run.
    public var choices: SeededChoices { SeededChoices(seed: seed) }
}

/// The network without faults. Times are in microseconds.
public struct NetworkPlan: Codable, Hashable, Sendable {
    /// Minimum latency.
    public var latencyAtLeast = 50
    /// Maximum latency of most packets.
    public var latencyAtMost = 300
    /// Of 10,000 packets, how many are slower than that.
    public var tailPerTenThousand = 50
    /// Maximum latency of those.
    public var tail = 30_000
    /// Of 10,000 packets, how many arrive in two pieces.
    public var fragmentsPerTenThousand = 0
    /// Bytes that a node may queue for another node before it closes the connection. For clients the limit is 1/64 of
    /// this.
    public var queueBytes = 4 << 20
    /// Additional latency between nodes in each direction, as if they were in different regions.
    public var distance: Int?
    /// Size of the socket buffers of one direction of a connection, in bytes. Nil means 64 KiB.
    public var systemBytes: Int?

    /// Creates a fast and reliable network.
    public init() {}
}

/// The disks without faults. Times are in microseconds.
public struct DiskPlan: Codable, Hashable, Sendable {
    /// Minimum duration of a write or sync.
    public var timeAtLeast = 60
    /// Maximum duration.
    public var timeAtMost = 400
    /// Maximum size of a node's journal in bytes.
    public var journalBytes = 16 << 20
    /// Size of a journal segment in bytes. It is small, so that segments are replaced often.
    public var segmentBytes = 64 << 10
    /// Memory for log entries in bytes. Older entries are read from disk.
    public var logMemoryBytes = 256 << 10

    /// Creates fast and reliable disks.
    public init() {}

    /// Duration of a sync.
    var timeRange: ClosedRange<Nanoseconds> {
        .microseconds(Int64(timeAtLeast))...(.microseconds(Int64(max(timeAtLeast, timeAtMost))))
    }
}

/// When nodes take snapshots, and how fast they write and send them. Sizes are in bytes, times in milliseconds.
///
/// All values are small, so that a node that was away for some seconds needs a snapshot.
public struct SnapshotPlan: Codable, Hashable, Sendable {
    /// Log size that triggers the next snapshot.
    public var logBytes = 64 << 10
    /// Age that triggers the next snapshot, if there are newer entries.
    public var age = 30_000
    /// Size of the log to keep before a snapshot.
    public var tailBytes = 0
    /// Bytes of the state that are encoded per turn.
    public var shareBytes = 4 << 10
    /// Bytes that are written and synced per step.
    public var stepBytes = 8 << 10
    /// Bytes in each message to a peer.
    public var pieceBytes = 4 << 10
    /// Bytes per second to all peers.
    public var bytesPerSecond = 4 << 20

    /// Creates the default plan.
    public init() {}
}

/// The clocks without faults.
public struct ClockPlan: Codable, Hashable, Sendable {
    /// Maximum deviation of the clock rate in parts per million. Clients may rely on their leases up to ρ (10,000).
    public var ratePartsPerMillion = 100
    /// The maximum error of a node's wall clock at the start, in seconds. If set, the cluster takes its first index from
    /// the wall clock. Nil means that it begins at index 1.
    public var wallError: Int?

    /// Creates accurate clocks.
    public init() {}
}

/// The processes without faults.
public struct ProcessPlan: Codable, Hashable, Sendable {
    /// Maximum time in microseconds between an event and the turn that handles it.
    public var turnDelayAtMost = 20
    /// Of 10,000 turns, how many are interrupted between two effects.
    public var stumblePerTenThousand = 0
    /// Maximum duration of an interruption in milliseconds.
    public var stumble = 0
    /// Minimum election timeout in milliseconds.
    public var electionTimeout = 500
    /// Heartbeat interval in milliseconds.
    public var heartbeat = 50
    /// Indices of nodes with twice that election timeout, as if an operator were changing it node by node.
    public var patientNodes: [Int]?
    /// Maximum size of a leader's uncommitted entries in bytes.
    public var uncommittedBytes = 32 << 20

    /// Creates fast processes.
    public init() {}

    /// The election timeout of a node in milliseconds.
    func electionTimeout(of index: Int) -> Int {
        patientNodes?.contains(index) == true ? electionTimeout * 2 : electionTimeout
    }

    /// The longest election timeout of all nodes.
    var longestElectionTimeout: Int { patientNodes?.isEmpty ?? true ? electionTimeout : electionTimeout * 2 }
}

/// The operations of clients. Times are in milliseconds.
public struct WorkPlan: Codable, Hashable, Sendable {
    /// Number of lease names.
    public var names = 3
    /// Minimum TTL.
    public var ttlAtLeast = 500
    /// Maximum TTL.
    public var ttlAtMost = 3_000
    /// Minimum time that a lease is held.
    public var holdAtLeast = 10
    /// Maximum time that a lease is held.
    public var holdAtMost = 4_000
    /// Minimum time between two operations.
    public var restAtLeast = 1
    /// Maximum time between two operations.
    public var restAtMost = 400
    /// Queues, capacities and administrators. Nil means none.
    public var contention: ContentionPlan?

    /// Creates the default workload.
    public init() {}
}
