internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase

/// The limits of one node. At a limit, new work is refused and existing work continues.
package enum ReplicaLimits {
    // MARK: Connections

    /// The highest limit on client connections (``ReplicaConfiguration/maxClientConnections``).
    package static let clientConnections = 1_000_000
    /// The memory of one client connection with TLS and its buffers, in bytes.
    package static let connectionBytes = 48 << 10
    /// The last client connections are reserved for administrators and nodes, but at most half of all.
    package static func reservedConnections(of limit: Int) -> Int { min(64, limit / 2) }
    /// The connections of one identity: three quarters of those that are not reserved.
    package static func defaultShare(of limit: Int) -> Int { max((limit - reservedConnections(of: limit)) * 3 / 4, 1) }
    /// Connections to and from other nodes. Further ones are closed.
    package static let peerConnections = 128
    /// Handshakes with an unknown credential or a blocked identity that are being checked, and as many denied
    /// watches. Further ones are refused with `not_ready`.
    package static let pendingRefusals = 1_024
    /// Connections beyond the limit on clients that are accepted, so that the node can tell them why it refuses them.
    package static let refusedConnections = 128
    /// File descriptors reserved for other nodes, files, and connections that are being refused.
    package static let reservedDescriptors = 384 + refusedConnections

    /// How many client connections a process with this many file descriptors can hold.
    package static func clientConnections(descriptors: Int) -> Int {
        min(clientConnections, max(descriptors - reservedDescriptors, 64))
    }

    /// TLS handshakes of clients that may be in progress at the same time.
    package static let clientHandshakes = 1_024
    /// How many client connections fit into a quarter of this memory. The rest is for the log and the leases.
    package static func clientConnections(memoryBytes: Int) -> Int {
        min(clientConnections, max(memoryBytes / 4 / connectionBytes, 64))
    }

    /// The longest average time between two notices or frames of events, however busy the node is.
    package static let maxFrameInterval: Nanoseconds = .microseconds(200)

    /// How long a handshake may take.
    package static let handshakeTimeout: Nanoseconds = .seconds(5)
    /// How long a frame may take from its first byte to its last.
    package static let frameTimeout: Nanoseconds = .seconds(10)
    /// How often an open connection to another node is probed.
    package static let linkProbeInterval: Nanoseconds = .milliseconds(500)
    /// The delay after which a refused client may retry.
    package static let retryDelay: Nanoseconds = .milliseconds(100)

    // MARK: Channels

    /// Channels within client connections. The connections of one identity get at most three quarters. Further ones
    /// replace those of an identity with more than twice as many, or are refused with `too_many_connections`.
    package static let channels = 100_000
    /// The channels that one credential may identify within one connection. A gateway needs one. Further ones are
    /// refused with `too_many_connections`.
    package static let channelsPerCredential = 4
    /// Channels that were opened in this turn, or whose credential is being checked, shared in the same way. Further
    /// ones are refused with `too_many_connections`. They leave half of ``pendingRefusals`` to connections.
    package static let channelHandshakes = pendingRefusals / 2
    /// The bytes of a channel that its client has not acknowledged. Beyond this, its reads are paused, and its stale and
    /// forwarded reads are refused with `overloaded`.
    package static let channelWindowBytes = 256 << 10
    /// The output for the channels of one connection, in one turn or while it stays under backpressure. Beyond this, a
    /// channel that has had more than ``channelBurstBytes`` of it is closed.
    package static let carrierBurstBytes = 8 << 20
    /// The part of such a burst that each channel may have in any case.
    package static let channelBurstBytes = 16 << 10
    /// The output that may be queued on a connection with channels. A driver reports backpressure only after
    /// ``turnsPerPoll`` turns.
    package static let carrierOutputBytes = 2 * turnsPerPoll * carrierBurstBytes

    // MARK: Commands

    /// The estimated ``Work`` of unapplied entries, in nanoseconds: this much for urgent commands, and as much for all
    /// others. One identity gets at most three quarters of each. Further commands are refused with `overloaded`.
    ///
    /// A renewal waits behind all earlier entries, so this bounds its delay. It also bounds their bytes, to less than
    /// consensus accepts.
    package static let proposalWork = 64_000_000
    /// The most commands that ``proposalWork`` admits.
    package static let pendingCommands = 2 * proposalWork / Work.renewal
    /// If more work is due for expirations, each command is charged for the part that its entry will do.
    static let maxUnchargedDueWork = 30_000_000
    /// The ``Work`` after which a turn applies no further entry, in nanoseconds. Heartbeats and renewals then continue.
    package static let applyWorkPerTurn = 10_000_000
    /// The ``Work`` of checking one session or watch after a revocation or a change of rights.
    static let recheckWork = 200
    /// The bytes of entries that a node leaves to later turns. It applies further ones at once, to bound its memory.
    static let unappliedBytes = 64 << 20
    /// How often a driver ends a turn for the results of its effects before it looks for input again.
    package static let turnsPerPoll = 4
    /// The longest command, in bytes. A longer one is refused with `malformed`.
    ///
    /// This is the length of the longest renewal that respects the limits of names. Such a command still fits into one
    /// message to a peer, behind other entries. A command that did not fit would never be committed, nor would anything
    /// after it.
    package static let commandBytes = 64 + Limits.claimsPerRenewal * (12 + Limits.nameBytes + Limits.identityBytes)
    /// Routine renewals wait for others until the last entry with renewals is this old.
    package static let renewalInterval: Nanoseconds = .milliseconds(50)
    /// They stop waiting if no other arrives for this long. Their clients may send the next only after the answer.
    package static let renewalGap: Nanoseconds = .milliseconds(15)
    /// The size of an entry that combines several renewals, in bytes.
    package static let renewalEntryBytes = 256 << 10
    /// How often the log time is recorded while only jobs and records depend on it.
    ///
    /// A leader change loses at most this much log time, which is a third of what the shortest period tolerates.
    package static let completionPulseInterval: Nanoseconds = .seconds(5)

    // MARK: Reads

    /// Reads that wait for a quorum or for their turn. Half of them are reserved for the reads that belong to renewals.
    /// One identity gets at most three quarters of each half. Further ones are refused with `overloaded`.
    package static let pendingReads = 50_000
    /// What a read of a lease costs for each of its claims, in bytes of ``readBytesPerTurn``. Even a short response may
    /// require a scan of all claims.
    package static let readBytesPerClaim = 16
    /// What a read of the settings costs for each quota, in the same unit. Each is checked against the reader's rights.
    static let readBytesPerQuota = 256
    /// How many bytes of responses to linearizable reads one turn sends, exceeded by one response at most.
    ///
    /// Then confirmed reads wait for the next turn. All responses of a turn may be for one connection, so they must fit
    /// into its output buffer (`ConnectionLimits`) together with stale reads and earlier responses.
    package static let readBytesPerTurn = 1 << 20
    /// The bytes of responses after which the reads of the next identity get their turn.
    static let readQuantumBytes = 64 << 10
    /// The bytes of responses to stale reads in one turn. One identity gets three quarters, exceeded by one response at
    /// most. Further ones are refused with `overloaded`.
    package static let localReadBytesPerTurn = 3 << 19
    /// What a response with the status of the node costs, in bytes of ``localReadBytesPerTurn``.
    static let statusBytes = 2_048
    /// How long a read may be paused. Then its connection is closed.
    package static let pausedReadTimeout: Nanoseconds = .seconds(30)

    // MARK: Forwarding

    /// The bytes of forwarded requests and their responses. Consensus uses the same connection and must not wait.
    ///
    /// Half of them are reserved for urgent requests, such as renewals. One identity gets at most three quarters of
    /// each half. The leader counts forwarded requests like its own.
    package static let forwardedBytes = 2 << 20
    /// The estimated size of the smallest response, in bytes.
    package static let forwardedResponseBytes = 256
    /// The most requests that ``forwardedBytes`` admits.
    package static let forwardedRequests = forwardedBytes / forwardedResponseBytes
    /// The length at which a forwarded page of leases ends, in bytes.
    package static let forwardedPageBytes = 64 << 10
    /// A response that has reached this size gets no further record. Its client asks again.
    package static let recordBytesPerResponse = 64 << 10
    /// The bytes of records in the responses of one turn. One identity gets at most three quarters. Further grants are
    /// answered without their records, and their clients ask again.
    package static let recordBytesPerTurn = 2 << 20
    /// The watches of one identity that is not an administrator.
    package static let watchesPerIdentity = watches / 4
    /// How long a forwarded request waits for its response, even if its client would wait longer.
    package static let forwardingTimeout: Nanoseconds = .seconds(60)

    // MARK: Watches

    /// Watches of a node. Further ones are refused with `overloaded`.
    package static let watches = 20_000
    /// Requests that follow one waiting claim. A further one replaces the oldest, whose client then asks again.
    package static let subscribersPerClaim = 4
    /// New requests that wait for a change of a partition group, in one ``groupSubscriberLifetime``. One identity has
    /// a quarter. Further clients learn of a change when they ask again.
    package static let groupSubscribers = 32_768
    /// How long such a request is kept at least.
    package static let groupSubscriberLifetime: Nanoseconds = .milliseconds(2_500)
    /// What a read of an assignment costs beside its content, in bytes of local reads.
    package static let assignmentBytes = 256
    /// A node whose state may be older than this refuses to follow claims or groups, with `not_ready`.
    package static let maxFollowerStaleness: Nanoseconds = .seconds(1)
    /// Watches of one connection. Further ones are refused with `too_many_watches`.
    package static let watchesPerConnection = 1_000
    /// The delay after which a client may retry a refused watch.
    package static let watchRetryDelay: Nanoseconds = .seconds(1)
    /// How often a watching client receives the position up to which it has all events.
    package static let watchProgressInterval: Nanoseconds = .seconds(1)
    /// The bytes of events of one topic that one frame contains.
    package static let watchFrameBytes = 64 << 10
    /// Frames of events sent in one turn.
    static let watchSendsPerTurn = 32
    /// Events and watches examined in one turn for watches that catch up, and as many again for new events. A topic
    /// that was begun is finished, or as many of its events are examined.
    static let watchScansPerTurn = 8_192
    /// Progress messages sent in one turn.
    static let watchProgressPerTurn = 64

    // MARK: Periodic work

    /// How long a graceful stop waits for the journal.
    package static let journalCloseTimeout: Nanoseconds = .seconds(2)
    /// How often the node checks that its data directory is still there.
    static let directoryCheckInterval: Nanoseconds = .seconds(1)
    /// How long a leader keeps its leadership although its disk is low, and the time between two transfers for that
    /// reason. New leases are granted meanwhile.
    static let diskTransferInterval: Nanoseconds = .seconds(10)
}
