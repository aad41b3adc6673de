package import LeaseholdBase
package import LeaseholdWire

/// Downloads a snapshot from a running cluster. It contains everything that was acknowledged before the download began.
///
/// The download first asks the leader for the commit index. Any snapshot of that entry or a later one is new enough.
/// Then it asks a node for such a snapshot, preferably a follower, and downloads it in chunks. After a disconnection it
/// continues at the same node, or at another one that has the identical snapshot. If the node's snapshot was replaced,
/// the download starts again. If the client moves to another cluster, the download fails: log indices of one cluster
/// mean nothing in another.
///
/// ```swift
/// var download = SnapshotDownload(now: clock())
/// while true {
///     download.step(&core, now: clock())                // in every turn, and at download.deadline
///     // … for each completed request of the core:
///     for event in download.handleCompletion(of: request, result, core, now: clock()) {
///         switch event {
///         case .began(let reference, let node): // discard everything that was written before
///         case .bytes(let bytes):               // append the bytes
///         case .complete, .failed(let failure): // the download has ended
///         }
///     }
/// }
/// ```
package struct SnapshotDownload: Sendable {
    /// What the caller does with the downloaded bytes.
    package enum Event: Sendable, Equatable {
        /// The download of a snapshot begins. Discard all earlier bytes.
        case began(SnapshotReference, from: NodeID)
        /// The next bytes.
        case bytes([UInt8])
        /// All bytes have arrived.
        case complete
        case failed(SnapshotDownloadError)
    }

    /// The next request.
    enum Stage: Sendable, Equatable {
        /// Ask for the commit index.
        case index
        /// Ask for the members of the cluster.
        case members
        /// Ask a node for a snapshot.
        case begin
        /// Ask for the bytes at ``SnapshotDownload/offset``.
        case chunk
        case over
    }

    struct Server: Sendable, Equatable {
        var node: NodeID
        var address: String
    }

    let options: SnapshotDownloadOptions
    var stage = Stage.index
    var hasFailed = false
    /// The request in flight.
    package internal(set) var request: RequestHandle?
    /// The next request is not sent before this.
    var nextRequestAt: MonotonicTime
    /// The cluster that the index, the servers and the bytes belong to.
    var cluster = ClusterID.uninitialized
    /// The snapshot must contain this entry.
    package internal(set) var minimumIndex: LogIndex?
    /// The nodes to ask, in order.
    var servers: [Server] = []
    var serverIndex = 0
    /// The snapshot that is being downloaded.
    package internal(set) var reference: SnapshotReference?
    /// How many of its bytes have arrived.
    package internal(set) var offset = 0
    var lastProgressAt: MonotonicTime
    /// Since when the current server has been creating a snapshot.
    var waitingSince: MonotonicTime?
    /// How often the download has begun with a new snapshot.
    package internal(set) var restartCount = 0

    /// Creates a download that has not sent a request yet.
    package init(_ options: SnapshotDownloadOptions = SnapshotDownloadOptions(), now: MonotonicTime) {
        self.options = options
        nextRequestAt = now
        lastProgressAt = now
    }

    /// Whether the download is complete or has failed.
    package var isFinished: Bool { stage == .over }

    /// The node that serves the snapshot, or is asked for it.
    package var server: NodeID? { serverIndex < servers.count ? servers[serverIndex].node : nil }

    /// When ``step(_:now:)`` is due; never while a request is in flight.
    package var deadline: MonotonicTime { isFinished || request != nil ? .never : nextRequestAt }
}

package struct SnapshotDownloadOptions: Sendable, Hashable {
    /// The only node that may serve the snapshot; nil for any node.
    package var node: NodeID?
    /// The size of a chunk. A node may send less.
    package var chunkBytes: Int
    /// The timeout of each request.
    package var timeout: Nanoseconds
    /// The download fails after this time without progress. A node that reports that it is creating the snapshot counts
    /// as progress. If only one node may serve, it must begin within the timeout of one request.
    package var stallTimeout: Nanoseconds
    /// How long a node may take to create a snapshot, as long as it keeps answering that the creation is in progress. A
    /// node that does not answer gets only ``timeout``.
    package var creationTimeout: Nanoseconds
    /// How often the download may begin with a new snapshot, including the first time. It begins again whenever the
    /// snapshot is replaced.
    static let maxRestarts = 16
    package var retryDelay = Nanoseconds.milliseconds(200)
    /// How long a server that has become silent is retried before another one is asked.
    package var serverRetryTime: Nanoseconds

    /// Creates options. The download stalls after three timeouts.
    package init(
        node: NodeID? = nil, chunkBytes: Int = WireLimits.snapshotChunkBytes, timeout: Nanoseconds = .seconds(10),
        creationTimeout: Nanoseconds = .seconds(600)
    ) {
        self.node = node
        self.chunkBytes = max(1, min(chunkBytes, WireLimits.snapshotChunkBytes))
        self.timeout = timeout
        self.creationTimeout = creationTimeout
        stallTimeout = timeout * 3
        serverRetryTime = timeout
    }
}

/// Why a snapshot could not be downloaded.
package enum SnapshotDownloadError: Hashable, Sendable, Error {
    /// A request was not done, for this reason. Either a retry cannot help, or the retries have made no progress in
    /// time.
    case notDone(NotDone)
    /// The only node that may serve does not answer, while others do.
    case unresponsive(NodeID)
    /// The cluster has no such member.
    case unknownNode(NodeID)
    /// The node took too long to create a snapshot.
    case creationTimedOut(NodeID)
    /// The snapshot was replaced too often during the download.
    case tooManyRestarts(NodeID)
    /// The snapshots of all servers were unreadable, and this node was asked last. Or this node has offered a snapshot
    /// that is older than requested.
    case damaged(NodeID)
    /// The client has moved to another cluster.
    case clusterChanged(from: ClusterID, to: ClusterID)
}
