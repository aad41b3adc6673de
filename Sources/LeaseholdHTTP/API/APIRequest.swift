package import LeaseModel
package import LeaseholdBase
internal import LeaseholdReports
package import LeaseholdWire

package struct RenewRequest: Hashable, Sendable {
    /// The claims, at least one.
    package var claims: [ClaimReference]
    /// Whether the request was a list. Then the response is one too.
    package var isList: Bool
    /// How long the response may be held while all claims wait. With it, a claim that holds gets its record.
    package var wait: Nanoseconds?

    package init(_ claims: [ClaimReference], isList: Bool, wait: Nanoseconds? = nil) {
        (self.claims, self.isList, self.wait) = (claims, isList, wait)
    }
}

/// What a valid request asks for.
package enum APIRequest: Hashable, Sendable {
    /// Unless the request blocks, the response comes as soon as there is a claim.
    case acquire(Acquire, blocks: Bool = true)
    case renew(RenewRequest)
    case release(ClaimReference, hasSucceeded: Bool = false)
    case transfer(ClaimReference, to: ClaimID)
    case cancel(Cancel)
    case update(Update)
    case check(FencingToken, name: String)
    case lease(name: String, after: ClaimID, stale: Bool, details: Bool)
    case leases(prefix: String, after: String, limit: Int, stale: Bool)
    case service(name: String, after: ClaimID, stale: Bool)
    case history(name: String)
    case jobs(prefix: String, after: String, limit: Int)
    case forgetJob(name: String)
    case scrape(ScrapeSelection)
    case partitions(AssignmentRequest, wait: Nanoseconds)
    case forceEnd(ForcedEnd)
    case records(RecordsRequest)
    case writeRecord(RecordWrite)
    case watch(WatchScope, after: EventPosition?, showsContent: Bool = false)
    case status, cluster, openAPI, live, ready, metrics, page

    /// Reads a request.
    /// - Parameter caller: The address of the caller, as the default label.
    package init(_ request: HTTPRequest, _ route: APIRoute, caller: String) throws(HTTPError) {
        let arguments = try APIArguments(request, route)
        let (inPath, given) = (try route.name(in: request), try arguments.text("name"))
        guard inPath.isEmpty || given == nil else { throw .usage("give the name either in the path or as 'name'") }
        let name = given ?? inPath
        let claim = try arguments.claim("claim") ?? ClaimID(0)
        let reference = ClaimReference(id: claim, name: name)
        if given != nil || route.hasName { try Self.validate(name: name) }
        switch route.operation {
        case .acquire:
            let blocks = arguments.value("block") == nil ? true : try arguments.boolean("block")
            var acquire = try Self.acquire(name, arguments, caller: caller)
            acquire.worker = try Self.worker(of: acquire, arguments)
            acquire.nonce = try arguments.identifier("nonce") ?? 0
            self = .acquire(acquire, blocks: blocks)
        case .renew: self = .renew(RenewRequest([reference], isList: false, wait: try arguments.duration("wait")))
        case .renewBatch:
            self = .renew(RenewRequest(try Self.claims(arguments), isList: true, wait: try arguments.duration("wait")))
        case .release: self = .release(reference, hasSucceeded: try arguments.boolean("succeeded"))
        case .transfer: self = .transfer(reference, to: try arguments.claim("to") ?? ClaimID(0))
        case .cancel:
            let text = try arguments.text("request") ?? ""
            guard !text.contains("+"), let target = parseRequestID(text) else {
                throw .usage("'request' takes the request ID from the error of an acquire, such as 00000000000000ff-1")
            }
            self = .cancel(Cancel(target: target, name: name, nonce: try arguments.identifier("nonce") ?? 0))
        case .update:
            guard let value = try Self.value(arguments) else { throw .usage("'value' is missing: the new value") }
            self = .update(Update(claim: reference, value: value))
        case .check: self = .check(try arguments.token("token"), name: name)
        case .lease:
            let (stale, details) = (try arguments.boolean("stale"), try arguments.boolean("details"))
            guard !stale || !details else {
                throw .usage("only the leader knows the queue: leave out 'details' or 'stale'")
            }
            self = .lease(name: name, after: try Self.start(arguments), stale: stale, details: details)
        case .service:
            self = .service(name: name, after: try Self.start(arguments), stale: try arguments.boolean("stale"))
        case .leases:
            self = .leases(
                prefix: try arguments.text("prefix") ?? "", after: try arguments.text("after") ?? "",
                limit: try arguments.number("limit", in: 1...WireLimits.pageLeases) ?? WireLimits.pageLeases,
                stale: try arguments.boolean("stale"))
        case .history: self = .history(name: name)
        case .jobs:
            self = .jobs(
                prefix: try arguments.text("prefix") ?? "", after: try arguments.text("after") ?? "",
                limit: try arguments.number("limit", in: 1...WireLimits.pageLeases) ?? WireLimits.pageLeases)
        case .forgetJob: self = .forgetJob(name: name)
        case .scrape: self = .scrape(try ScrapeSelection(arguments))
        case .partitions, .assignment:
            let read = AssignmentRequest(
                group: name, worker: try arguments.identifier("worker").map { WorkerID($0) },
                knownVersion: try arguments.identifier("version") ?? 0,
                minIndex: try arguments.index("min_index"))
            self = .partitions(read, wait: try arguments.duration("wait") ?? .zero)
        case .record:
            var read = RecordsRequest(name: name)
            read.isStale = try arguments.boolean("stale")
            self = .records(read)
        case .records:
            var read = RecordsRequest(
                prefix: try arguments.text("prefix") ?? "", after: try arguments.text("after") ?? "")
            read.limit = try arguments.number("limit", in: 1...WireLimits.pageLeases) ?? WireLimits.pageLeases
            (read.wantsContent, read.isStale) = (try arguments.boolean("content"), try arguments.boolean("stale"))
            self = .records(read)
        case .putRecord: self = .writeRecord(try Self.write(name, request.body, arguments))
        case .deleteRecord: self = .writeRecord(try Self.write(name, nil, arguments))
        case .watch: self = try Self.watch(request, arguments)
        case .revoke: self = .forceEnd(try Self.revoke(reference, arguments, caller: caller))
        case .status: self = .status
        case .cluster: self = .cluster
        case .openAPI: self = .openAPI
        case .live: self = .live
        case .ready: self = .ready
        case .metrics: self = .metrics
        case .page: self = .page
        }
    }

    static func validate(name: String) throws(HTTPError) {
        guard name.withBytes({ $0.leaseNameError != nil }) else { return }
        throw HTTPError(
            .nameInvalid,
            "a lease name needs 1 to \(Limits.nameBytes) bytes of UTF-8 without control characters")
    }

    private static func acquire(
        _ name: String, _ arguments: APIArguments, caller: String
    ) throws(HTTPError) -> Acquire {
        var wait = Wait.none
        if arguments.value("wait")?.stringValue == "forever", arguments.value("wait_ms") == nil {
            wait = .forever
        } else if let time = try arguments.duration("wait"), time > .zero {
            wait = .upTo(time)
        }
        var capacity: UInt32 = 1
        if arguments.value("capacity")?.stringValue == "unlimited" {
            capacity = Limits.unlimited
        } else if arguments.value("capacity")?.stringValue == "shared" {
            capacity = Limits.shared
        } else if let number = try arguments.number("capacity", in: 1...Int(Limits.shared) - 1) {
            capacity = UInt32(number)
        }
        let lockDelay = try arguments.duration("lock_delay") ?? .zero
        guard lockDelay <= Limits.ttl.upperBound else {
            throw .usage("'lock_delay' can be at most \(formatDuration(Limits.ttl.upperBound))")
        }
        guard let ttl = try arguments.duration("ttl") else {
            throw .usage(
                #"'ttl' is missing; give a TTL that outlasts the work, such as "ttl": "10m", or renew the lease in time"#
            )
        }
        var acquire = Acquire(
            name: name, holder: try arguments.text("holder") ?? caller, ttl: ttl,
            value: try value(arguments) ?? [], capacity: capacity, wait: wait, lockDelay: lockDelay)
        acquire.job = try job(arguments, capacity: capacity)
        acquire.waitingTTL = try arguments.duration("waiting_ttl")
        if let ttl = acquire.waitingTTL, !Limits.ttl.contains(ttl) {
            throw .usage(
                "'waiting_ttl' takes \(formatDuration(Limits.ttl.lowerBound)) to \(formatDuration(Limits.ttl.upperBound))"
            )
        }
        return acquire
    }

    private static func job(_ arguments: APIArguments, capacity: UInt32) throws(HTTPError) -> JobRequest? {
        let (period, isForced) = (try arguments.duration("period"), try arguments.boolean("force"))
        let maxAttempts = UInt16(try arguments.number("max_attempts", in: 1...Int(UInt16.max)) ?? 0)
        guard let occurrence = try arguments.text("occurrence") else {
            guard period != nil || maxAttempts > 0 || isForced else { return nil }
            throw .usage("'period', 'max_attempts' and 'force' need 'occurrence'")
        }
        if let period, !Limits.jobPeriod.contains(period) { throw .usage("'period' takes a duration from 1m to 366d") }
        let job = JobRequest(occurrence, period: period ?? .zero, maxAttempts: maxAttempts, isForced: isForced)
        guard job.isValid, capacity == 1 else {
            throw .usage(
                "'occurrence' takes 1 to \(Limits.occurrenceBytes) bytes without control characters, and needs capacity 1"
            )
        }
        return job
    }

    private static func worker(of acquire: Acquire, _ arguments: APIArguments) throws(HTTPError) -> GroupWorker? {
        let id = try arguments.identifier("worker")
        let count = try arguments.number("partition_count", in: 1...Limits.partitionsPerGroup)
        if id == nil, count == nil { return nil }
        guard let id, let count else { throw .usage("give both 'worker' and 'partition_count'") }
        let worker = GroupWorker(id: WorkerID(id), partitionCount: count)
        guard unsafe worker.mayClaim(Array(acquire.name.utf8).span.bytes, capacity: acquire.capacity) else {
            throw .usage(
                "a worker acquires GROUP/workers with the capacity \"unlimited\", or GROUP/0 to GROUP/\(count - 1) with "
                    + "the capacity 1")
        }
        return worker
    }

    private static func value(_ arguments: APIArguments) throws(HTTPError) -> [UInt8]? {
        guard let text = try arguments.text("value_base64") else {
            return try arguments.text("value").map { Array($0.utf8) }
        }
        guard arguments.value("value") == nil else { throw .usage("give either 'value' or 'value_base64'") }
        guard let value = bytes(fromBase64: text) else {
            throw .usage("'value_base64' is not valid Base64 with padding")
        }
        return value
    }

    private static func claims(_ arguments: APIArguments) throws(HTTPError) -> [ClaimReference] {
        guard case .array(let elements)? = arguments.value("claims"),
            (1...Limits.claimsPerRenewal).contains(elements.count)
        else {
            throw .usage("'claims' takes 1 to \(Limits.claimsPerRenewal) objects with name and claim")
        }
        var claims: [ClaimReference] = []
        for element in elements {
            guard case .object(let members) = element, members.count == 2,
                case .string(let name)? = members.first(where: { $0.key == "name" })?.value, !name.isEmpty,
                let id = members.first(where: { $0.key == "claim" })?.value
            else { throw .usage("each of the 'claims' is an object with name and claim, not \(element.text)") }
            try validate(name: name)
            claims.append(ClaimReference(id: try APIArguments.claim(id, "claim"), name: name))
        }
        return claims
    }

    private static func write(
        _ name: String, _ content: [UInt8]?, _ arguments: APIArguments
    ) throws(HTTPError) -> RecordWrite {
        var write = RecordWrite(name: name, content: content, ttl: try arguments.duration("ttl"))
        if let ttl = write.ttl, ttl != .zero, !Limits.recordTTL.contains(ttl) {
            throw .usage("'ttl' takes 0s, or 1s to \(formatDuration(Limits.recordTTL.upperBound))")
        }
        let (releases, hasSucceeded) = (try arguments.boolean("release"), try arguments.boolean("succeeded"))
        guard releases || !hasSucceeded else { throw .usage("'succeeded' needs 'release'") }
        if let id = try arguments.claim("Leasehold-Claim") {
            write.claim = hasSucceeded ? .complete(id) : releases ? .release(id) : .keep(id)
        } else if releases {
            throw .usage("'release' needs the field Leasehold-Claim")
        }
        switch (try arguments.text("If-Match"), try arguments.text("If-None-Match")) {
        case (nil, nil) where write.claim != .none:
            // An attempt that its sender has given up can arrive late, and would undo a write that was acknowledged.
            throw HTTPError(
                .versionRequired,
                "send If-Match with the version that this write replaces, or If-None-Match: * for a new record; "
                    + "If-Match: * accepts that a late write undoes a newer one")
        case (nil, nil), ("*"?, nil): break
        case (nil, "*"?): write.version = 0
        case (let tag?, nil):
            let digits = tag.removingPrefix("\"")?.removingSuffix("\"") ?? tag
            write.version = digits.utf8.first?.isDigit == true ? UInt64(digits) : nil
            if write.version == nil { throw .usage("If-Match takes one version from ETag, not \(tag)") }
        default: throw .usage("give either If-Match, or If-None-Match: *")
        }
        return write
    }

    private static func start(_ arguments: APIArguments) throws(HTTPError) -> ClaimID {
        try arguments.claim("after") ?? ClaimID(0)
    }

    private static func watch(_ request: HTTPRequest, _ arguments: APIArguments) throws(HTTPError) -> APIRequest {
        let (name, prefix) = (try arguments.text("name"), try arguments.text("prefix"))
        guard name == nil || prefix == nil else { throw .usage("give either 'name' or 'prefix'") }
        // A browser that reconnects repeats the query, and names the last event in this field.
        let after = try arguments.text("after")
        let text = request.value(of: "last-event-id") ?? after
        let position = text.flatMap { EventPosition($0) }
        guard text == nil || position != nil else {
            throw .usage("'after' takes a position such as 1234.0, or a log index")
        }
        let scope = WatchScope(
            name ?? prefix ?? "", isPrefix: name == nil, isOfRecords: try arguments.boolean("records"))
        return .watch(scope, after: position, showsContent: try arguments.boolean("content"))
    }

    private static func revoke(
        _ claim: ClaimReference, _ arguments: APIArguments, caller: String
    ) throws(HTTPError) -> ForcedEnd {
        let (grace, isNow) = (try arguments.duration("grace") ?? .zero, try arguments.boolean("now"))
        guard grace == .zero || !isNow else { throw .usage("give either 'grace' or 'now'") }
        guard grace <= Limits.ttl.upperBound else {
            throw .usage("'grace' can be at most \(formatDuration(Limits.ttl.upperBound))")
        }
        let (by, note) = (try arguments.text("by") ?? caller, try arguments.text("note") ?? "")
        guard !by.isEmpty else { throw .usage("'by' must not be empty") }
        for (key, text) in [("by", by), ("note", note)] where !ForcedEnd.isValidText(text) {
            throw .usage("'\(key)' takes \(ForcedEnd.textRule)")
        }
        return ForcedEnd(claim: claim, mode: isNow ? .now : .afterGrace(grace), by: by, note: note)
    }
}
