internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Streams the changes of objects. Without a version, the stream begins with all objects.
struct KubernetesWatchCall: HTTPCall {
    var channel: CallChannel
    private let query: ObjectQuery
    /// The client has everything up to this index.
    private var version: UInt64
    /// Objects of which the client knows that their labels do not match. Never iterated.
    private var excluded: Set<[UInt8]> = []
    private var endsAt = MonotonicTime.never

    private static let bookmarkInterval = Nanoseconds.seconds(60)
    /// Beyond this, the client may see an object deleted again that has left the selection before.
    private static let maxExcluded = 1_000

    init(_ query: ObjectQuery, _ channel: CallChannel) {
        (self.query, self.channel, version) = (query, channel, query.version)
    }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch event {
        case .begin:
            if let duration = query.duration { endsAt = now + duration }
            // The read also tells a client without the right, before the stream has answered 200.
            var read = query.read(after: "")
            if query.version > 0, !query.selector.hasLabels { (read.limit, read.wantsContent) = (1, false) }
            try channel.read(read, &core, now: now)
            return .wait
        case .result(let result): return try handlePage(try channel.records(in: result), &core, now)
        case .watch(.events(let range)):
            var lines = ""
            for event in core.watchedEvents[range] {
                guard case .record(let change) = event.kind, let record = event.record else { continue }
                version = event.position.index.rawValue
                lines += line(for: change, record, core, now)
            }
            return .stream(lines)
        case .watch(.begins(_, let isAfterGap)):
            guard isAfterGap else { return .wait }
            throw HTTPError(.requestExpired, "too old resource version: \(version)")
        case .watch(.refused(let error)): throw channel.httpError(error)
        case .leaderLost: return .wait
        case .timer:
            guard now < endsAt else { return .stream("", isLast: true) }
            setTimer(now)
            return .stream(bookmark(core))
        }
    }

    private mutating func handlePage(
        _ response: RecordsResponse, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        try query.checkVersion(against: response)
        var lines = ""
        if query.version == 0 {
            // A later page may show a change that the watch repeats.
            if version == 0 { version = response.metadata.index.rawValue }
            for record in response.page.records { lines += line(for: .created, record, core, now) }
        } else if query.selector.hasLabels {
            // The former labels of newer objects are unknown. The client may know these objects, so they count as
            // shown.
            // Half of the table stays free for objects that change.
            for record in response.page.records where record.version <= version {
                guard excluded.count < Self.maxExcluded / 2 else { break }
                guard let object = LeaseObject(record, cluster: core.clusterID) else { continue }
                if !query.selector.matchesLabels(of: object) { exclude(record.name) }
            }
        }
        if query.version == 0 || query.selector.hasLabels, response.page.hasMore, let last = response.page.records.last
        {
            try channel.read(query.read(after: last.name), &core, now: now)
            return .stream(lines)
        }
        try channel.beginWatch(query.scope, after: .end(of: LogIndex(version)), &core, now: now)
        setTimer(now)
        return .stream(lines)
    }

    private mutating func exclude(_ name: String) {
        if excluded.count < Self.maxExcluded { excluded.insert(Array(name.utf8)) }
    }

    private mutating func setTimer(_ now: MonotonicTime) {
        channel.timer = min(endsAt, query.allowsBookmarks ? now + Self.bookmarkInterval : .never)
    }

    /// The line for a change, or nothing. An object is added and deleted when its labels begin and cease to match.
    private mutating func line(
        for change: RecordChange, _ record: StoredRecord, _ core: borrowing ClientCore, _ now: MonotonicTime
    ) -> String {
        guard let object = LeaseObject(record, cluster: core.clusterID), query.selector.matchesFields(of: object) else {
            return ""
        }
        let wasShown = excluded.remove(Array(record.name.utf8)) == nil && change != .created
        let matches = query.selector.matchesLabels(of: object)
        if !matches, change != .deleted { exclude(record.name) }
        let type: String
        switch (wasShown, matches, change) {
        case (false, false, _), (_, false, .deleted), (false, _, .deleted): return ""
        case (true, false, _), (true, true, .deleted): type = "DELETED"
        case (false, true, _): type = "ADDED"
        case (true, true, _): type = "MODIFIED"
        }
        let wallTime = WallTime(
            channel.context.wallTime.rawValue + (now - channel.context.receivedAt).rawValue.magnitude)
        return Self.line(type, query.format.json(object, now: wallTime))
    }

    private mutating func bookmark(_ core: borrowing ClientCore) -> String {
        guard let watch = channel.watch, let position = core.position(of: watch) else { return "" }
        // Events of the position's own entry may still follow.
        let index = position == .end(of: position.index) ? position.index : position.index.previous
        version = max(version, index.rawValue)
        var object = LeaseObject()
        object.resourceVersion = String(version)
        return Self.line("BOOKMARK", object.json)
    }

    private static func line(_ type: String, _ object: JSON) -> String {
        JSON.object([("type", .string(type)), ("object", object)]).text + "\n"
    }

    /// The last line of a stream that fails.
    static func line(for error: HTTPError) -> String { line("ERROR", KubernetesStatus(error).json) }
}
