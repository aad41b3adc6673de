internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Reads keys. A blocking read waits for a change after its index, then reads again.
///
/// The holder of a lock notices a loss only through this read. So the read never blocks for long without proof that its
/// keys are unchanged: a node confirms its watch, or another read does. Otherwise it fails.
struct ConsulReadCall: HTTPCall {
    /// The state of a read that blocks.
    private struct Blocking {
        /// When the last read that showed no change was sent.
        var readAt: MonotonicTime
        /// For how long the keys may be unconfirmed before they are read again.
        let maxSilence: Nanoseconds
        /// The version of a single key.
        let version: UInt64?
    }

    var channel: CallChannel
    private let query: KeyQuery
    private var records: [StoredRecord] = []
    /// The state of the first page. A blocking read from there misses nothing.
    private var metadata: ReadMetadata?
    /// When the first page was requested.
    private var readAt = MonotonicTime.zero
    private var blocking: Blocking?
    private var mayBlock: Bool

    /// The size of the values in one response.
    private static let maxBytes = 8 << 20
    /// Nodes confirm a watch once a second.
    private static let minSilence = Nanoseconds.seconds(2)
    /// Enough for an election. `consul lock` retries a failed read three times before it stops its command. With this
    /// timeout, it gives up before its session and lock-delay can end.
    private static let maxTimeout = Nanoseconds.seconds(3)

    init(_ query: KeyQuery, _ channel: CallChannel) {
        (self.query, self.channel, mayBlock) = (query, channel, query.index > 0)
        self.channel.context.timeout = min(channel.context.timeout, Self.maxTimeout)
    }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch event {
        case .begin: try beginRead(&core, now)
        case .result(let result): return try add(try channel.records(in: result), &core, now)
        case .watch(.refused(let error)): throw channel.httpError(error)
        case .watch(.begins(_, isResync: false)), .leaderLost: break
        case .watch: try endBlocking(&core, now)
        case .timer: try checkBlocking(&core, now)
        }
        return .wait
    }

    private mutating func beginRead(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        (records, metadata, readAt) = ([], nil, now)
        try read(after: "", &core, now)
    }

    private mutating func read(after name: String, _ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        let text = query.scope.text
        var read = query.isRecursive ? RecordsRequest(prefix: text, after: name) : RecordsRequest(name: text)
        // Another node may not have applied the change that has ended the wait.
        read.isStale = query.isStale && query.index == 0
        if case .names = query.format { read.wantsContent = false }
        try channel.read(read, &core, now: now)
    }

    /// The version of the one key that was read. Nil for a prefix, or if the key does not exist.
    private var singleVersion: UInt64? { query.isRecursive ? nil : records.first?.version }

    private mutating func add(
        _ response: RecordsResponse, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        let metadata = metadata ?? response.metadata
        self.metadata = metadata
        records += response.page.records
        if response.page.hasMore, let last = records.last {
            guard records.reduce(0, { $0 + 256 + $1.content.count }) < Self.maxBytes else {
                throw .usage("the keys are too many for one response: read a longer prefix")
            }
            try read(after: last.name, &core, now)
            return .wait
        }
        if let version = singleVersion, blocking?.version == version {
            blocking?.readAt = readAt
        } else if mayBlock, !records.contains(where: { $0.version > query.index }) {
            try beginBlocking(after: metadata.index, &core, now)
        } else {
            // libkv sends the index of one key back as its version.
            let index = singleVersion.map { LogIndex($0) } ?? metadata.index
            return .respond(self.response.withConsulIndex(ReadMetadata(index: index, staleness: metadata.staleness)))
        }
        records = []
        try checkBlocking(&core, now)
        return .wait
    }

    // MARK: Blocking

    /// - Parameter index: The index of the read.
    private mutating func beginBlocking(
        after index: LogIndex, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) {
        // Without a lock, the shortest limit applies: the caller may hold one whose key has just been deleted.
        let shortestLifetime = records.filter { !$0.holder.isEmpty }.map(\.holderTTL).min()
        let maxSilence = shortestLifetime.map { max($0 / ConsulSession.lifetimeFactor / 4, Self.minSilence) }
        mayBlock = false
        blocking = Blocking(readAt: readAt, maxSilence: maxSilence ?? Self.minSilence, version: singleVersion)
        // The version of one key shows that it has not changed since the caller's index, whose events may be discarded.
        // Only events show a deletion. A higher index may be from another cluster: the next change must end the wait.
        let start = min(LogIndex(singleVersion == nil ? query.index : .max), index)
        try channel.beginWatch(query.scope, after: .end(of: start), &core, now: now)
    }

    /// Ends a wait that has lasted long enough, reads again after silence, or sets the timer.
    private mutating func checkBlocking(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        guard let blocking, let watch = channel.watch else { return }
        let endsAt = channel.context.receivedAt + query.wait
        guard now < endsAt else { return try endBlocking(&core, now) }
        let silentAt = max(blocking.readAt, core.confirmedAt(watch)) + blocking.maxSilence
        guard now >= silentAt else { return channel.timer = min(endsAt, silentAt) }
        // Only the node that serves the watch may be silent. The read finds the leader, or fails.
        try beginRead(&core, now)
    }

    private mutating func endBlocking(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        guard blocking.take() != nil else { return }
        channel.close(&core, now: now)
        try beginRead(&core, now)
    }

    // MARK: Responses

    private var response: HTTPResponse {
        guard let first = records.first else { return HTTPResponse("", status: .notFound) }
        switch query.format {
        case .raw: return HTTPResponse(content: first.content)
        case .entries: return HTTPResponse(.array(records.map(Self.entry)))
        case .names(let separator):
            var names: [String] = []
            for record in records {
                let name = name(of: record, upTo: separator)
                if names.last != name { names.append(name) }
            }
            return HTTPResponse(.array(names.map(JSON.string)))
        }
    }

    private func name(of record: StoredRecord, upTo separator: [UInt8]) -> String {
        guard let first = separator.first else { return Self.key(of: record) }
        let key = Array(Self.key(of: record).utf8)
        let start = key.indices.dropFirst(query.key.utf8.count).first {
            key[$0] == first && key[$0...].starts(with: separator)
        }
        return String(decoding: key[..<(start.map { $0 + separator.count } ?? key.count)], as: UTF8.self)
    }

    private static func key(of record: StoredRecord) -> String {
        String(decoding: record.name.utf8.dropFirst(ReservedNamespace.consul.rawValue.utf8.count), as: UTF8.self)
    }

    private static func entry(_ record: StoredRecord) -> JSON {
        .object(omittingNil: [
            ("LockIndex", .number(record.token.rawValue)), ("Key", .string(key(of: record))),
            ("Flags", .integer(Int128(record.flags))),
            ("Value", record.content.isEmpty ? .null : .string(base64(record.content))),
            ("Session", record.holder.isEmpty ? nil : .string(ConsulSession.id(of: record.holder))),
            ("CreateIndex", .number(record.createdIndex)), ("ModifyIndex", .number(record.version)),
        ])
    }
}
