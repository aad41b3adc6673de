internal import LeaseholdBase
internal import LeaseholdJournal

/// Clients that download the current snapshot as a backup: when each was last active, and the chunks that they wait
/// for.
///
/// Nothing else is stored for them, so a client that disappears blocks nothing.
struct SnapshotDownloads: Sendable {
    /// A chunk that a client waits for.
    struct ChunkRequest: Sendable {
        var requester: Requester
        var id: SnapshotID
        var offset: Int
        var count: Int
    }

    /// How many clients may download at the same time.
    static let maxClients = 2
    /// How long a client counts as active after its last request.
    static let clientTimeout: Nanoseconds = .seconds(10)
    static let maxQueuedChunks = 4

    private var clients: [(connection: ConnectionID, lastRequestAt: MonotonicTime)] = []
    private var queue: [ChunkRequest] = []
    /// The chunk that is being read.
    private(set) var reading: ChunkRequest?
    private var nextRead = MonotonicTime.zero

    /// The number of chunks that clients wait for.
    var count: Int { queue.count + (reading == nil ? 0 : 1) }

    /// Whether a client is downloading.
    func isActive(now: MonotonicTime) -> Bool { clients.contains { now - $0.lastRequestAt < Self.clientTimeout } }

    // MARK: Clients

    /// Records a request of a client.
    /// - Returns: False if too many others are downloading.
    mutating func admit(_ connection: ConnectionID, now: MonotonicTime) -> Bool {
        clients.removeAll { now - $0.lastRequestAt >= Self.clientTimeout || $0.connection == connection }
        guard clients.count < Self.maxClients else { return false }
        clients.append((connection, now))
        return true
    }

    /// Removes a client that has finished its download, or whose connection has ended.
    mutating func removeClient(_ connection: ConnectionID) {
        clients.removeAll { $0.connection == connection }
        queue.removeAll { $0.requester.connection == connection }
    }

    // MARK: Chunks

    /// Queues a chunk. It replaces the one that the same connection has waited for.
    /// - Returns: False if the queue is full.
    mutating func enqueue(_ request: ChunkRequest) -> Bool {
        queue.removeAll { $0.requester.connection == request.requester.connection }
        guard queue.count < Self.maxQueuedChunks else { return false }
        queue.append(request)
        return true
    }

    /// When the next chunk may be read, by the rate limit. Never while none is queued or one is being read.
    var deadline: MonotonicTime { reading == nil && !queue.isEmpty ? nextRead : .never }

    /// Removes the next chunk from the queue, if it is due, and records that it is being read.
    mutating func beginReading(now: MonotonicTime) -> ChunkRequest? {
        guard deadline <= now else { return nil }
        let request = queue.removeFirst()
        reading = request
        return request
    }

    /// Records that the chunk was read, or that it cannot be read.
    /// - Parameter next: When the rate limit allows the next chunk.
    /// - Returns: The request, if a chunk was being read.
    mutating func finishReading(next: MonotonicTime? = nil) -> ChunkRequest? {
        if let next { nextRead = next }
        return reading.take()
    }
}
