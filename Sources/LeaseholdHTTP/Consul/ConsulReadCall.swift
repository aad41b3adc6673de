internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Reads keys. A blocking read waits for a change after its index, then reads again.
struct ConsulReadCall: HTTPCall {
    var channel: CallChannel
    private let query: KeyQuery
    private var records: [StoredRecord] = []
    /// The state of the first page. A blocking read from there misses nothing.
    private var metadata: ReadMetadata?
    /// While the read blocks: since when, and for how long the cluster may be silent.
    private var blocking: (since: MonotonicTime, maxSilence: Nanoseconds?)?
    private var mayBlock: Bool

    /// The size of the values in one response.
    private static let maxBytes = 8 << 20
    /// Nodes confirm a watch once a second.
    private static let minSilence = Nanoseconds.seconds(2)
    /// `consul lock` retries a failed read three times before it stops its command. With this timeout, it gives up
    /// before its session and lock-delay can end.
    private static let maxTimeout = Nanoseconds.seconds(3)

    init(_ query: KeyQuery, _ channel: CallChannel) {
        (self.query, self.channel, mayBlock) = (query, channel, query.index > 0)
        self.channel.context.timeout = min(channel.context.timeout, Self.maxTimeout)
    }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch event {
        case .begin: try read(after: "", &core, now)
        case .result(let result): return try add(try channel.records(in: result), &core, now)
        case .watch(.refused(let error)): throw channel.httpError(error)
        case .watch(.begins(_, isResync: false)): break
        case .watch: try endBlocking(&core, now)
        case .timer: try checkBlocking(&core, now)
        }
        return .wait
    }

    private mutating func read(after name: String, _ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        let text = query.scope.text
        var read = query.isRecursive ? RecordsRequest(prefix: text, after: name) : RecordsRequest(name: text)
        // Another node may not have applied the change that has ended the wait.
        read.isStale = query.isStale && query.index == 0
        if case .names = query.format { read.wantsContent = false }
        try channel.read(read, &core, now: now)
    }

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
        guard mayBlock, !records.contains(where: { $0.version > query.index }) else {
            return .respond(self.response.withConsulIndex(metadata))
        }
        let shortestTTL = records.filter { !$0.holder.isEmpty }.map(\.holderTTL).min()
        (mayBlock, records, self.metadata) = (false, [], nil)
        blocking = (now, shortestTTL.map { max($0 / 4, Self.minSilence) })
        // A higher index may be from another cluster. The next change must end the wait anyway.
        try channel.beginWatch(
            query.scope, after: .end(of: min(LogIndex(query.index), metadata.index)), &core, now: now)
        try checkBlocking(&core, now)
        return .wait
    }

    // MARK: Blocking

    /// Ends a wait that has lasted long enough, or sets the timer.
    private mutating func checkBlocking(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        guard let blocking else { return }
        let endsAt = channel.context.receivedAt + query.wait
        guard now < endsAt else { return try endBlocking(&core, now) }
        // A holder notices the loss of its lock only through this read. Its session may expire during an outage.
        let failsAt = blocking.maxSilence.map { max(blocking.since, core.watchesConfirmedAt) + $0 } ?? .never
        guard now < failsAt else { throw HTTPError(.internalError, "unreachable", "No cluster leader") }
        channel.timer = min(endsAt, failsAt)
    }

    private mutating func endBlocking(_ core: inout ClientCore, _ now: MonotonicTime) throws(HTTPError) {
        guard let blocking = blocking.take() else { return }
        channel.close(&core, now: now)
        channel.context.timeout = min(channel.context.timeout, blocking.maxSilence ?? channel.context.timeout)
        try read(after: "", &core, now)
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

    private func name(of record: StoredRecord, upTo separator: String) -> String {
        let key = Array(Self.key(of: record).utf8)
        let start = key.indices.dropFirst(query.key.utf8.count).first { key[$0...].starts(with: separator.utf8) }
        guard let start, !separator.isEmpty else { return Self.key(of: record) }
        return String(decoding: key[..<(start + separator.utf8.count)], as: UTF8.self)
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
