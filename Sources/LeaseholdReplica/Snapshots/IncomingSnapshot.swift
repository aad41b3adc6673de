internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

/// A snapshot from a leader, loaded as far as it has arrived.
///
/// It is loaded beside the current state, which it replaces only when it is complete, durable and valid.
struct IncomingSnapshot: Sendable {
    /// Why the bytes do not contain a state.
    struct LoadError: Error {
        var code: String
        var description: String

        /// Whether the snapshot was written by a later version of this program, and is not damaged.
        var isUnsupported: Bool { code == "not_supported" }
    }

    let id: SnapshotID
    /// The node that has sent the last chunk. It may have lost its leadership when everything has arrived.
    var sender: NodeID
    /// How many bytes of the file were loaded.
    private(set) var loadedBytes = 0
    private var header: SnapshotHeader?
    private var reader = SnapshotFileReader(name: "a snapshot that is received")
    private var loader: Boxed<SnapshotLoader>

    init(_ id: SnapshotID, from sender: NodeID, hashSeed: UInt64, knownLevel: UInt64) {
        self.id = id
        self.sender = sender
        loader = Boxed(SnapshotLoader(hashSeed: hashSeed, knownLevel: knownLevel))
    }

    /// Loads the next bytes of the file.
    mutating func load(_ bytes: RawSpan) throws(LoadError) {
        loadedBytes += bytes.byteCount
        reader.feed(bytes)
        do {
            while let item = try reader.next() {
                switch item {
                case .header(let found): header = found
                case .content: try loader.value.load(reader.content)
                case .trailer: break
                }
            }
        } catch let error as JournalError {
            throw LoadError(code: error.code, description: error.description)
        } catch let error as SnapshotError {
            throw LoadError(code: error.code, description: error.description)
        } catch {
            throw LoadError(code: "internal", description: "\(error)")
        }
    }

    /// The complete state and its metadata, after checking that they belong together.
    consuming func finish() throws(LoadError) -> (state: ReceivedState, metadata: SnapshotMetadata) {
        guard let header, let metadata = SnapshotMetadata(header) else {
            throw LoadError(code: "corrupt", description: "its header has no valid membership")
        }
        let position = loader.value.position
        guard position?.index == header.lastIndex, position?.logTime == header.logTime else {
            throw LoadError(code: "corrupt", description: "its header and its state are of different entries")
        }
        do throws(SnapshotError) {
            return (ReceivedState(machine: try loader.value.finish(), bootstrapEntry: header.bootstrapEntry), metadata)
        } catch {
            throw LoadError(code: error.code, description: error.description)
        }
    }
}

/// A complete state from a leader. Consensus decides whether it replaces the current one.
struct ReceivedState: Sendable {
    var machine: StateMachine
    /// The payload of the cluster's first entry, empty if the snapshot has none.
    var bootstrapEntry: [UInt8]
}

/// The snapshot that this node receives, from its first chunk until consensus has installed or refused it.
struct IncomingSnapshotState: Sendable {
    /// How long a snapshot is kept without another chunk.
    private static let timeout: Nanoseconds = .seconds(30)

    private var loading: IncomingSnapshot?
    /// A snapshot whose bytes are intact, but contain no valid state. It is not accepted again.
    private(set) var unloadable: SnapshotID?
    /// A complete state that consensus has not installed or refused yet.
    private var received: Boxed<ReceivedState>?
    private var lastChunkAt = MonotonicTime.zero

    /// Whether there is a complete state that consensus has not installed or refused yet.
    var hasReceived: Bool { received != nil }
    var loadedBytes: Int { loading?.loadedBytes ?? 0 }
    /// When the snapshot is abandoned without another chunk.
    var deadline: MonotonicTime { lastChunkAt + Self.timeout }

    mutating func recordChunk(now: MonotonicTime) { lastChunkAt = now }

    /// Begins to load a snapshot, unless it is already being loaded.
    /// - Returns: Whether it is a new one.
    mutating func begin(
        _ id: SnapshotID, from sender: NodeID, random: inout RandomSource, knownLevel: UInt64
    ) -> Bool {
        guard loading?.id != id else {
            loading?.sender = sender
            return false
        }
        loading = IncomingSnapshot(id, from: sender, hashSeed: random.next(), knownLevel: knownLevel)
        return true
    }

    /// Loads a chunk, if it is the next one.
    mutating func load(_ bytes: RawSpan, at offset: Int) throws(IncomingSnapshot.LoadError) {
        guard loading?.loadedBytes == offset, bytes.byteCount > 0 else { return }
        try loading?.load(bytes)
    }

    /// Discards the snapshot that is being loaded.
    mutating func abandon() { loading = nil }

    /// Finishes loading a snapshot that is complete and durable. Its state is kept until ``takeReceived()``.
    /// - Returns: The metadata for consensus.
    mutating func finish(
        _ incoming: consuming IncomingSnapshot
    ) throws(IncomingSnapshot.LoadError) -> SnapshotMetadata {
        let id = incoming.id
        do throws(IncomingSnapshot.LoadError) {
            let (state, metadata) = try incoming.finish()
            received = Boxed(state)
            return metadata
        } catch {
            unloadable = id
            throw error
        }
    }

    /// Removes the snapshot that is being loaded.
    mutating func takeLoading() -> IncomingSnapshot? { loading.take() }

    /// Removes the complete state, to install or discard it.
    mutating func takeReceived() -> ReceivedState? { received.take()?.value }
}

extension SnapshotMetadata {
    /// The metadata in a snapshot's header. `nil` if its membership is invalid.
    init?(_ header: SnapshotHeader) {
        guard let membership = unsafe try? Membership(payload: header.membership.span.bytes) else { return nil }
        self.init(
            position: LogPosition(index: header.lastIndex, term: header.lastTerm), logTime: header.logTime,
            membershipIndex: header.membershipIndex, membership: membership)
    }
}
