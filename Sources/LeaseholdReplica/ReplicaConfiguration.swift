internal import LeaseModel
package import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdWire
internal import Raft

/// A node with its ID and its addresses.
package struct ListedNode: Hashable, Sendable {
    package var id: NodeID
    /// The address for other nodes: `host:port`, `[v6]:port` or `unix:path`.
    package var peerAddress: String
    /// The address for clients, in the same forms.
    package var clientAddress: String

    /// Creates a node from its ID and addresses.
    package init(id: NodeID, peerAddress: String, clientAddress: String) {
        self.id = id
        self.peerAddress = peerAddress
        self.clientAddress = clientAddress
    }
}

/// The configuration of one node.
///
/// Limits that affect the outcome of commands are not here. They are replicated settings of the state machine.
package struct ReplicaConfiguration: Sendable {
    /// This node's ID. It is provisional until ``Replica/open(_:disk:seed:now:)`` has read it from the data directory.
    package internal(set) var id: NodeID
    package var declaration: Declaration
    /// Whether a new cluster begins at index 1, and not at an index from the wall clock. It then reuses the tokens of
    /// earlier clusters, so this is for development and tests.
    package var hasSmallTokens = false
    /// The process ID, shown in status responses.
    package var processID: Int32 = 0
    /// The version of the program, shown in status responses.
    package var version = ProgramVersion.unknown
    /// Client connections, at most ``ReplicaLimits/clientConnections``. Further ones are closed with
    /// `too_many_connections`.
    package var maxClientConnections = ReplicaLimits.clientConnections
    /// What has set that limit, for messages.
    package var clientLimitSource = "--max-clients"
    /// Client connections of one identity that is no administrator. Nil: three quarters of all.
    package var maxConnectionsPerIdentity: Int?
    /// The connections that a turn tells about a new leader, and the interrupted requests that it answers.
    package var failoverMessagesPerTurn = 64
    /// How often a leader sends heartbeats.
    package var heartbeat: Nanoseconds = .milliseconds(50)
    /// The shortest election timeout. The longest is twice as long.
    package var electionTimeout: Nanoseconds = .milliseconds(500)
    /// The most bytes of uncommitted entries that a leader accepts. Further commands are refused with `overloaded`.
    package var uncommittedBytes = 32 << 20
    /// The most memory that the log uses. Older entries are read from the journal.
    package var logMemoryBytes = 64 << 20
    /// The most disk space that the journal uses. When it is almost used up, new acquires are refused with `disk_low`.
    package var journalBytesMax: UInt64 = 8 << 30
    /// The size of a journal segment, in bytes. By default it follows from ``journalBytesMax``.
    package var segmentBytes: Int?
    /// When snapshots are taken.
    package var snapshots = SnapshotPolicy()
    /// How many bytes of a snapshot are encoded in one turn. Clients wait at most as long as that takes.
    package var snapshotBytesPerTurn = 64 << 10
    /// How many bytes of a snapshot are written and synced in one step. By default the journal decides.
    package var snapshotStepBytes: Int?
    /// How many bytes of a snapshot one message to a peer contains, at most ``WireLimits/snapshotChunkBytes``.
    package var snapshotChunkBytes = 64 << 10
    /// How many bytes of snapshots are sent in a second, to all receivers together.
    package var snapshotBytesPerSecond = 128 << 20
    /// How many bytes of log are kept before a snapshot, for followers that are a little behind. By default the journal
    /// decides.
    package var retainedTailBytes: Int?
    /// The memory for recent events. A watch that resumes after older events were discarded must resync.
    package var eventLogBytes = 16 << 20
    /// Where the audit file of the node ends. Nil if it has none.
    package var auditPosition: AuditPosition?
    /// How many unacknowledged bytes of events a client is sent.
    package var watchWindowBytes = 192 << 10
    /// The longest average time between two frames of events. They are sent faster if that takes half of the time.
    package var watchFrameInterval = ReplicaLimits.maxFrameInterval
    /// How much the node takes on.
    package var admissionLimits = AdmissionLimits()
    /// The highest command level that this node supports. Only tests of mixed versions change it.
    package var knownLevel = Settings.knownLevel
    /// How far the rate of each clock may differ from true time, in parts per million. Sent to clients.
    static let clockDriftPartsPerMillion: UInt32 = 10_000
    /// The safety margin that clients subtract from the validity of a lease. Sent to clients.
    static let validityMargin: Nanoseconds = .milliseconds(10)

    /// Creates a configuration with the default values.
    package init(_ declaration: Declaration) {
        id = declaration.provisionalID
        self.declaration = declaration
    }

    /// Takes a snapshot after every `bytes` of log, and sizes the journal's files accordingly.
    ///
    /// The log that is kept before a snapshot has a quarter of that, up to 64 MiB. So has a segment, up to its default.
    /// - Parameter bytes: At least 1 MiB.
    package mutating func takeSnapshots(afterLogBytes bytes: Int) {
        let quarter = min(64 << 20, max(bytes, 1 << 20) / 4)
        snapshots.logBytes = max(bytes, 1 << 20)
        segmentBytes = min(quarter, JournalConfiguration.defaultSegmentBytes)
        retainedTailBytes = quarter
        // The log may reach four times the size while a snapshot is sent.
        journalBytesMax = max(journalBytesMax, UInt64(snapshots.logBytes) * 8)
    }

    /// The log between two snapshots, in bytes, for a data directory of this size.
    ///
    /// The log uses about twice as much, and the snapshots need the rest.
    package static func snapshotLogBytes(fitting bytes: Int) -> Int { max(bytes / 4, 1 << 20) }

    /// Reduces the journal's files to fit a small volume, unless ``takeSnapshots(afterLogBytes:)`` has set their sizes.
    /// - Parameter bytes: The size of the volume.
    package mutating func fitDisk(bytes: Int) {
        let logBytes = Self.snapshotLogBytes(fitting: bytes)
        guard segmentBytes == nil, logBytes < snapshots.logBytes else { return }
        takeSnapshots(afterLogBytes: logBytes)
        journalBytesMax = UInt64(max(bytes, 1 << 20))
    }
}

extension ReplicaConfiguration {
    package mutating func setElectionTiming(_ timing: ElectionTiming) {
        heartbeat = timing.heartbeat
        electionTimeout = timing.electionTimeout
    }

    /// The part that consensus needs.
    func raftConfiguration(incarnation: Incarnation) -> RaftConfiguration {
        var raft = RaftConfiguration(id: id, incarnation: incarnation)
        raft.heartbeatInterval = heartbeat
        raft.electionTimeout = electionTimeout
        raft.maxUnsyncedBytes = max(uncommittedBytes, 16 << 10)
        raft.logMemoryBytes = logMemoryBytes
        raft.maxUncommittedBytes = uncommittedBytes
        return raft
    }

    /// The part that the journal needs.
    package var journalConfiguration: JournalConfiguration {
        var journal = JournalConfiguration(budgetBytes: Int(clamping: journalBytesMax))
        if let segmentBytes { journal.segmentBytes = segmentBytes }
        if let snapshotStepBytes { journal.snapshotStepBytes = snapshotStepBytes }
        if let retainedTailBytes { journal.retainedTailBytes = retainedTailBytes }
        return journal
    }
}
