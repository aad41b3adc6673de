internal import LeaseModel
package import LeaseholdBase

extension APIRoute {
    /// The description of all routes as OpenAPI 3.1.
    package static let description = JSON.object([
        ("openapi", .string("3.1.0")),
        (
            "info",
            .object([
                ("title", .string("Leasehold")), ("version", .string("1")),
                ("description", .string(introduction)),
            ])
        ),
        // Relative to this document, so that the description also works below a path prefix.
        ("servers", .array([.object([("url", .string("../.."))])])),
        ("paths", .object(paths)),
        // A cluster without TLS needs no identity.
        ("security", .array(securitySchemes.map { .object([($0.key, .array([]))]) } + [.object([])])),
        (
            "components",
            .object([
                ("schemas", .object(schemas)),
                ("parameters", .object((retryFields + [reasonField, nextRunField]).map { ($0.name, $0.openAPI) })),
                ("securitySchemes", .object(securitySchemes)),
            ])
        ),
    ])

    private static let introduction = """
        Leases with fencing tokens. A later version can add keys to responses, and words to each `x-extensible-enum`. \
        Ignore unknown keys, and treat an unknown error by its `class`.
        """

    private static var schemas: [JSON.Member] {
        let requests: [JSON.Member] = all.filter(\.hasJSONBody).map { ($0.requestName, $0.requestSchema.json) }
        return APISchema.allCases.map { ($0.name, $0.definition.json) } + requests
    }

    private static let securitySchemes: [JSON.Member] = [
        ("credential", .object([("type", .string("http")), ("scheme", .string("bearer"))])),
        ("certificate", .object([("type", .string("mutualTLS"))])),
    ]

    private static var paths: [JSON.Member] {
        var paths: [JSON.Member] = []
        for route in all where !paths.contains(where: { $0.key == route.template }) {
            let operations = all.filter { $0.template == route.template }
            paths.append((route.template, .object(operations.map { ($0.method.rawValue.asciiLowercased, $0.openAPI) })))
        }
        return paths
    }

    /// The description has the name in the query, because a parameter in a path cannot contain slashes.
    private var template: String { hasName ? path.removingSuffix("/") ?? path : path }

    private var openAPI: JSON {
        var outsideBody = hasName ? [APIParameter("name", .name, "the lease, service or group", isRequired: true)] : []
        if !hasJSONBody { outsideBody += parameters }
        let mayRelease = operation == .release || operation == .putRecord || operation == .deleteRecord
        var fields = method.isSafe ? [] : Self.retryFields
        if mayRelease { fields.append(Self.reasonField) }
        if operation == .acquire { fields.append(Self.nextRunField) }
        let shared = fields.map {
            JSON.object([("$ref", .string("#/components/parameters/\($0.name)"))])
        }
        let mayWait = operation == .acquire || operation == .renew
        let responses = JSON.object(omittingNil: [
            ("200", Self.response("Done", signature.result)),
            ("202", mayWait ? Self.response("The claim waits", .json(.waitingClaim)) : nil),
            ("default", Self.response("Nothing was done, unless the class is unknown", .json(.error))),
        ])
        return .object(omittingNil: [
            ("operationId", .string(signature.id)), ("summary", .string(summary)),
            ("parameters", .array(outsideBody.map(\.openAPI) + shared)), ("requestBody", requestBody),
            ("responses", responses),
        ])
    }

    private static let retryFields = [
        APIParameter(
            "Idempotency-Key", .pattern("^.{1,255}$"),
            "for scripts: 1 to 255 bytes. A request with the same key has no second effect at any node, until ten "
                + "minutes after its last attempt"),
        APIParameter(
            "Leasehold-Request", .pattern("^[0-7][0-9a-fA-F]{15}-[0-9]+$"),
            "for libraries, with the next three fields: the instance of the process, and the number of the request"),
        APIParameter("Leasehold-Lowest-Unanswered", .identifier, "the lowest number that may still be repeated"),
        APIParameter("Leasehold-Cluster", .pattern("^[0-9a-fA-F]{32}$"), "the only cluster that may do the request"),
        APIParameter("Leasehold-Log-Time", .pattern("^[0-9]+$"), "the newest log time seen before the first attempt"),
    ]

    private static let reasonField = APIParameter(
        "Leasehold-Failure-Reason", .pattern("^.*$"),
        "with a release: why the work has failed. The history keeps the first \(Limits.failureReasonBytes) bytes")

    private static let nextRunField = APIParameter(
        "Leasehold-Next-Run", .pattern("^([0-9]+(ms|s|m|h|d))+$"),
        "with occurrence and period: the time until the job's next run, such as 72h, to report a missed run")

    private var requestName: String { APISchema.typeName(signature.id) + "Request" }

    /// In a body, null means that an optional parameter is absent.
    private var requestSchema: JSONSchema {
        let keys = parameters.map {
            (key: $0.name, value: ($0.isRequired ? $0.schema : $0.schema.orNull).described($0.help))
        }
        return .object(properties: keys, required: parameters.filter(\.isRequired).map(\.name)).withoutOtherKeys
    }

    private var requestBody: JSON? {
        guard hasJSONBody || method == .put else { return nil }
        let content = hasJSONBody ? Content(["application/json": .reference(to: requestName)]) : .bytes
        return .object([("required", .bool(hasJSONBody)), ("content", content.openAPI)])
    }

    private static func response(_ meaning: String, _ content: Content) -> JSON {
        .object([("description", .string(meaning)), ("content", content.openAPI)])
    }

    /// The name of the method in a generated client, and what it returns.
    private var signature: (id: String, result: Content) {
        switch operation {
        case .acquire: ("acquire", .json(.grant))
        case .renew: ("renew", .json(.renewal))
        case .renewBatch: ("renewBatch", .json(.renewalBatch))
        case .release: ("release", .json(.releaseResult))
        case .transfer: ("transfer", .json(.transferResult))
        case .cancel: ("cancel", .json(.cancelResult))
        case .update: ("update", .json(.updateResult))
        case .check: ("check", .json(.tokenStatus))
        case .revoke: ("revoke", .json(.revokeResult))
        case .lease: ("getLease", .json(.lease))
        case .leases: ("listLeases", .json(.leasePage))
        case .history: ("getHistory", .json(.history))
        case .service: ("listMembers", .json(.memberPage))
        case .status: ("getStatus", .json(.clusterStatus))
        case .cluster: ("getCluster", .json(.cluster))
        case .records: ("listRecords", .json(.recordPage))
        case .putRecord: ("putRecord", .json(.recordVersion))
        case .deleteRecord: ("deleteRecord", .json(.recordVersion))
        case .partitions: ("getPartitions", .json(.partitionGroup))
        case .assignment: ("getAssignment", .json(.assignment))
        case .jobs: ("listJobs", .json(.jobPage))
        case .forgetJob: ("forgetJob", .json(.forgetResult))
        case .record: ("getRecord", .bytes)
        case .watch: ("watch", Content(["application/x-ndjson": .one(.watchLine), "text/event-stream": .string]))
        case .openAPI: ("getDescription", Content(["application/json": JSONSchema(type: "object")]))
        case .live: ("getLiveness", .text)
        case .ready: ("getReadiness", .text)
        case .scrape: ("getMetricsByName", .text)
        case .metrics: ("getMetrics", .text)
        case .page: ("getPage", Content(["text/html": .string]))
        }
    }
}

/// The schema of a body for each of its media types.
private struct Content {
    let openAPI: JSON

    init(_ schemas: JSONSchema.Keys) {
        openAPI = .object(schemas.map { ($0.key, JSON.object([("schema", $0.value.json)])) })
    }

    static let text = Content(["text/plain": .string])
    static let bytes = Content(["application/octet-stream": .string.adding("format", .string("binary"))])

    static func json(_ schema: APISchema) -> Content { Content(["application/json": .one(schema)]) }
}

extension APIParameter {
    fileprivate var openAPI: JSON {
        .object([
            ("name", .string(name)), ("in", .string(isField ? "header" : "query")), ("required", .bool(isRequired)),
            ("description", .string(help)), ("schema", schema.json),
        ])
    }

    fileprivate var schema: JSONSchema {
        switch kind {
        case .text: .string
        case .texts: .string.inArray
        case .name: .one(.leaseName)
        case .pattern(let pattern): .matching(pattern)
        case .duration(let word): .matching(#"^(([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+\#(word.map { "|" + $0 } ?? ""))$"#)
        case .claim: .one(.claimID)
        case .token: .one(.token)
        case .identifier: .matching("^0*[1-9][0-9]{0,19}$")
        case .number(let range, let words) where words.isEmpty: .integer(in: range)
        case .number(let range, let words):
            .anyOf([.integer(in: range), .matching("^(\(words.joined(separator: "|")))$")])
        case .boolean: .boolean
        case .claims:
            .list(.claimReference).adding("minItems", .number(1)).adding("maxItems", .number(Limits.claimsPerRenewal))
        }
    }
}
