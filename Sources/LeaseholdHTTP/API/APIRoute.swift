internal import LeaseModel
internal import LeaseholdBase

package enum APIOperation: Hashable, Sendable, CaseIterable {
    case acquire, renew, renewBatch, release, transfer, cancel, update, check
    case lease, leases, history, service, watch, status, cluster
    case record, records, putRecord, deleteRecord
    case partitions, assignment
    case revoke
    case jobs, forgetJob, scrape
    case openAPI, live, ready, metrics, page

    /// Whether the response contains nothing about the cluster. Such requests need no identity, and any host name will
    /// do: a supervisor may know the node by another one.
    package var isPublic: Bool { self == .live || self == .ready || self == .openAPI || self == .page }
    /// Whether the request concerns leases. Every identified caller may make the others.
    package var needsRights: Bool { !isPublic && self != .status && self != .cluster && self != .metrics }
}

/// A resource and a method that it supports. The table serves the requests, and describes itself as OpenAPI.
package struct APIRoute: Sendable {
    /// The method. `HEAD` is possible wherever `GET` is.
    package let method: HTTPMethod
    /// The path. If a lease name follows, it ends with a slash. The root has no name.
    package let path: String
    package let operation: APIOperation
    /// One sentence.
    package let summary: String
    /// The keys of the query or of the body.
    package let parameters: [APIParameter]

    /// Whether a lease name follows the path. It can be in the query instead, because proxies merge slashes in a path.
    package let hasName: Bool

    /// Whether the parameters are a JSON object in the body. Otherwise they are in the query or in the header.
    package var hasJSONBody: Bool { method == .post }

    private init(
        _ method: HTTPMethod, _ path: String, _ operation: APIOperation, _ summary: String,
        _ parameters: [APIParameter] = []
    ) {
        self.method = method
        self.path = path
        hasName = path.hasSuffix("/") && path != "/"
        self.operation = operation
        self.summary = summary
        self.parameters = parameters + parameters.compactMap(\.inMilliseconds)
    }

    private static let prefix = "/leasehold/v1/"
    private static let name = APIParameter("name", .name, "the lease", isRequired: true)
    private static let claim = APIParameter("claim", .claim, "the claim ID from acquire", isRequired: true)
    private static let stale = APIParameter("stale", .boolean, "read from any node; the data may be old")
    private static let value: [APIParameter] = [
        APIParameter("value", .text, "data that others can read, at most 4 KiB"),
        APIParameter("value_base64", .text, "the same, for data that is not text"),
    ]
    private static let content = APIParameter("content", .boolean, "include the contents of records")
    private static let succeeded = APIParameter(
        "succeeded", .boolean, "with the release of a claim with an occurrence: record that its work has succeeded")
    private static let recordWrite = [
        APIParameter("Leasehold-Claim", .claim, "the claim ID that holds the lease; required while it is held"),
        APIParameter(
            "If-Match", .pattern(#"^([0-9]+|"[0-9]+"|\*)$"#),
            "the version that the record must have, as in ETag. With a claim, * accepts any version"),
        APIParameter("If-None-Match", .pattern(#"^\*$"#), "*: the record must not exist"),
        APIParameter("release", .boolean, "release the claim in the same step"),
        succeeded,
    ]
    private static let renewalWait = APIParameter(
        "wait", .duration(), "while all claims wait, hold the response this long: at most a third of their TTL, and 20s"
    )
    private static let groupChange = [
        APIParameter("version", .identifier, "the version from an earlier response"),
        APIParameter("wait", .duration(), "hold the response this long while that version is current: at most 20s"),
        APIParameter(
            "min_index", .pattern("^(c|0*)[1-9][0-9]{0,19}$"),
            "read nothing older than this index of a response, or this claim ID"),
    ]
    private static let forcedEnd = [
        APIParameter("grace", .duration(), "the shortest time that the holder gets to stop; not with now"),
        APIParameter("claim", .claim, "the claim ID; required if several clients hold the lease"),
        APIParameter("by", .text, "the administrator (default: the address of the caller)"),
        APIParameter("note", .text, "the reason, shown to the holder and in the history"),
    ]

    package static let all: [APIRoute] = [
        APIRoute(
            .post, prefix + "acquire", .acquire,
            "Acquire a lease, or wait in the queue for it. If a blocking client disconnects, the request is cancelled",
            [
                name,
                APIParameter(
                    "ttl", .duration(), "how long the lease lives without renewal; this or ttl_ms is required"),
                APIParameter("holder", .text, "a label for people (default: the address of the caller)"),
                APIParameter("wait", .duration(or: "forever"), "how long to wait in the queue (default 0s)"),
                APIParameter(
                    "waiting_ttl", .duration(), "a shorter TTL for the queue, until the first renewal after the grant"),
                APIParameter("block", .boolean, "false: answer 202 at once if the claim waits (default true)"),
                APIParameter(
                    "capacity", .number(1...Int(Limits.shared) - 1, or: ["shared", "unlimited"]),
                    "how many holders this claim allows at once; shared for a reader, unlimited for a member (default 1)"
                ),
                APIParameter("lock_delay", .duration(), "how long an expired lease stays blocked for others"),
                APIParameter(
                    "occurrence", .text, "run a job, unless this has succeeded: 1 to 64 bytes, such as a date"),
                APIParameter("period", .duration(), "with occurrence: 1m to 366d, to report an overdue job"),
                APIParameter(
                    "max_attempts", .number(1...Int(UInt16.max)), "with occurrence: refuse after this many failures"),
                APIParameter("force", .boolean, "with occurrence: run in any case, and do not complete it"),
                APIParameter(
                    "nonce", .identifier, "a random number, which tells copies of a process with one request ID apart"),
                APIParameter("worker", .identifier, "for GROUP/workers and GROUP/NUMBER: the worker's own random ID"),
                APIParameter(
                    "partition_count", .number(1...Limits.partitionsPerGroup), "with worker: the size of its group"),
            ] + value),
        APIRoute(
            .post, prefix + "renew", .renew, "Extend a claim by another TTL", [name, claim, renewalWait]),
        APIRoute(
            .post, prefix + "renew-batch", .renewBatch, "Extend many claims at once",
            [APIParameter("claims", .claims, "up to 1000 claims", isRequired: true), renewalWait]),
        APIRoute(
            .post, prefix + "release", .release, "Release a lease, or leave its queue", [name, claim, succeeded]),
        APIRoute(
            .post, prefix + "transfer", .transfer, "Transfer a lease to a client that waits for it",
            [name, claim, APIParameter("to", .claim, "the claim ID of the new holder", isRequired: true)]),
        APIRoute(
            .post, prefix + "cancel", .cancel, "Cancel an acquire whose outcome is unknown",
            [
                name,
                APIParameter(
                    "request", .pattern("^[0-9a-fA-F]{16}-[0-9]+$"), "the request ID of the acquire", isRequired: true),
                APIParameter("nonce", .identifier, "that of the acquire, if no attempt of it was answered"),
            ]),
        APIRoute(
            .post, prefix + "update", .update, "Change the value of a lease that is held", [name, claim] + value),
        APIRoute(
            .post, prefix + "check", .check, "Confirm that a fencing token is current, or fail with stale_token",
            [name, APIParameter("token", .token, "the fencing token", isRequired: true)]),
        APIRoute(
            .get, prefix + "leases", .leases, "List held leases in the order of their names",
            [
                APIParameter("prefix", .text, "the beginning of the names"),
                APIParameter("after", .text, "continue after this name, from next"),
                APIParameter("limit", .number(1...1_000), "the most leases to return (default 1000)"), stale,
            ]),
        APIRoute(
            .get, prefix + "lease/", .lease, "Read who holds a lease",
            [
                stale, APIParameter("details", .boolean, "include the queue; not with stale"),
                APIParameter("after", .claim, "continue after this claim, from next"),
            ]),
        APIRoute(
            .get, prefix + "members/", .service, "Read the members of a service, the longest registered first",
            [stale, APIParameter("after", .claim, "continue after this claim, from next")]),
        APIRoute(.get, prefix + "history/", .history, "Read past holders of a lease, newest first"),
        APIRoute(
            .get, prefix + "watch", .watch,
            "Follow events of leases, as text/event-stream or as JSON lines, as the field Accept asks",
            [
                APIParameter("prefix", .text, "the beginning of the names"),
                APIParameter("name", .name, "instead of prefix: one lease"),
                APIParameter("after", .text, "continue after this position (default: now)"),
                APIParameter("records", .boolean, "follow records instead of claims"), content,
            ]),
        APIRoute(
            .get, prefix + "records", .records, "List records in the order of their names",
            [
                APIParameter("prefix", .text, "the beginning of the names"),
                APIParameter("after", .text, "continue after this name, from next"),
                APIParameter("limit", .number(1...1_000), "the most records to return (default 1000)"), content, stale,
            ]),
        APIRoute(.get, prefix + "record/", .record, "Read the content of a record; ETag has its version", [stale]),
        APIRoute(
            .put, prefix + "record/", .putRecord, "Write a record: the body is its content, at most 16 KiB",
            recordWrite + [APIParameter("ttl", .duration(), "delete it after this long without a holder; 0s: never")]),
        APIRoute(.delete, prefix + "record/", .deleteRecord, "Delete a record", recordWrite),
        APIRoute(
            .get, prefix + "jobs", .jobs, "List scheduled jobs with their last success and last failure",
            [
                APIParameter("prefix", .text, "the beginning of the names"),
                APIParameter("after", .text, "continue after this name, from next"),
                APIParameter("limit", .number(1...1_000), "the most jobs to return (default 1000)"),
            ]),
        APIRoute(
            .post, prefix + "job/forget", .forgetJob, "Forget a scheduled job, so that it raises no more alerts", [name]
        ),
        APIRoute(
            .get, prefix + "partitions/", .partitions, "Read the workers of a partition group, and who owns what",
            groupChange),
        APIRoute(
            .get, prefix + "assignments/", .assignment, "Read which partitions of a group a worker should own",
            [APIParameter("worker", .identifier, "the ID that the worker has registered", isRequired: true)]
                + groupChange),
        APIRoute(
            .get, prefix + "metrics", .scrape,
            "Metrics of jobs, leases and groups by name, in the format of Prometheus",
            [
                APIParameter("jobs", .texts, "the beginnings of the names of jobs"),
                APIParameter("leases", .texts, "leases that must always have a holder"),
                APIParameter("services", .texts, "services that must always have a member"),
                APIParameter("groups", .texts, "partition groups whose partitions must always have owners"),
            ]),
        APIRoute(
            .get, prefix + "status", .status, "Read the status of all nodes"),
        APIRoute(
            .get, prefix + "cluster", .cluster, "Read the cluster ID and the log time, for a first request ID"),
        APIRoute(
            .post, prefix + "revoke", .revoke, "End another client's lease: it is no longer renewed",
            [name, APIParameter("now", .boolean, "free it at once, despite a working holder or a lock-delay")]
                + forcedEnd),
        APIRoute(.get, prefix + "openapi.json", .openAPI, "Read this description"),
        APIRoute(.get, "/", .page, "Show the cluster to a person, in a browser"),
        APIRoute(.get, "/livez", .live, "Whether the process runs"),
        APIRoute(.get, "/readyz", .ready, "Whether this server can serve requests now"),
        APIRoute(.get, "/metrics", .metrics, "Metrics of this process in the format of Prometheus"),
    ]

    package static func find(_ request: HTTPRequest) throws(HTTPError) -> APIRoute {
        let path = request.pathBytes
        let route = try find(request.method) { route in
            guard route.hasName else { return path.equals(text: route.path) }
            return path.hasPrefix(text: route.path)
                || route.path.withBytes { $0.extracting(droppingLast: 1).hasSameBytes(as: path) }
        }
        guard let route else {
            throw HTTPError(.notFound, "there is nothing here; GET \(prefix)openapi.json describes all paths")
        }
        return route
    }

    /// Nil if no route has the path.
    /// - Throws: If only routes for other methods have it.
    private static func find(_ method: HTTPMethod, where hasPath: (APIRoute) -> Bool) throws(HTTPError) -> APIRoute? {
        let method = method == .head ? .get : method
        if let index = all.indices.first(where: { all[$0].method == method && hasPath(all[$0]) }) { return all[index] }
        let others = all.filter(hasPath)
        guard let first = others.first else { return nil }
        throw .methodNotAllowed(first.path, allowing: others.map(\.method))
    }

    /// Returns the lease name after the path, or an empty text. It may contain slashes, with or without escape sequences.
    func name(in request: HTTPRequest) throws(HTTPError) -> String {
        guard let name = percentDecode(request.path.dropFirst(path.utf8.count)) else {
            throw .usage("the name in the path cannot be decoded")
        }
        return name
    }
}
