internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Reads one object, or a list.
struct KubernetesReadCall: HTTPCall {
    private enum Target {
        case object(ObjectName, ObjectFormat)
        case list(ObjectQuery)
    }

    var channel: CallChannel
    private let target: Target
    private var objects: [LeaseObject] = []
    private var byteCount = 0
    /// The index of the first page. A watch from there repeats what later pages show, and misses nothing.
    private var version: UInt64?

    /// The size of the records in one list. The response is less than twice as long.
    private static let maxBytes = 4 << 20

    init(_ name: ObjectName, _ format: ObjectFormat, _ channel: CallChannel) {
        (target, self.channel) = (.object(name, format), channel)
    }

    init(_ query: ObjectQuery, _ channel: CallChannel) {
        (target, self.channel, version) = (.list(query), channel, query.continuation?.version)
    }

    mutating func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) throws(HTTPError) -> CallStep
    {
        switch (event, target) {
        case (.begin, .object(let name, _)): try channel.read(RecordsRequest(name: name.leaseName), &core, now: now)
        case (.begin, .list(let query)):
            try channel.read(query.read(after: query.continuation?.after ?? ""), &core, now: now)
        case (.result(let result), .object(let name, let format)):
            guard let record = try channel.records(in: result).page.records.first,
                let object = LeaseObject(record, cluster: core.clusterID)
            else { throw .notFound(name) }
            return .respond(HTTPResponse(format.json(object, now: channel.context.wallTime)))
        case (.result(let result), .list(let query)): return try add(try channel.records(in: result), query, &core, now)
        case (.watch, _), (.timer, _), (.leaderLost, _): break
        }
        return .wait
    }

    private mutating func add(
        _ response: RecordsResponse, _ query: ObjectQuery, _ core: inout ClientCore, _ now: MonotonicTime
    ) throws(HTTPError) -> CallStep {
        try query.checkVersion(against: response)
        version = version ?? response.metadata.index.rawValue
        for (position, record) in response.page.records.enumerated() {
            guard let object = LeaseObject(record, cluster: core.clusterID), query.selector.matchesFields(of: object),
                query.selector.matchesLabels(of: object)
            else { continue }
            objects.append(object)
            byteCount += 512 + record.byteCount
            let hasMore = response.page.hasMore || position < response.page.records.count - 1
            guard hasMore, objects.count == query.limit || byteCount > Self.maxBytes else { continue }
            // A client that sets no limit would mistake a partial list for the whole one.
            guard query.limit != nil else { throw .usage("the list is too long for one response: set 'limit'") }
            return respond(query, continuingAfter: record.name)
        }
        guard response.page.hasMore, let last = response.page.records.last else { return respond(query) }
        try channel.read(query.read(after: last.name), &core, now: now)
        return .wait
    }

    private func respond(_ query: ObjectQuery, continuingAfter name: String? = nil) -> CallStep {
        let version = version ?? 0
        let metadata = JSON.object(omittingNil: [
            ("resourceVersion", .decimalString(version)), ("continue", name.map { .string("\(version):\($0)") }),
        ])
        return .respond(HTTPResponse(query.format.json(objects, metadata: metadata, now: channel.context.wallTime)))
    }
}
