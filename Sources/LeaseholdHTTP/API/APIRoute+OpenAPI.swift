package import LeaseholdBase

extension APIRoute {
    /// The description of all routes as OpenAPI 3.1.
    package static let description = JSON.object([
        ("openapi", .string("3.1.0")),
        (
            "info",
            .object([
                ("title", .string("Leasehold")), ("version", .string("1")),
                ("description", .string("Leases with fencing tokens. Claim IDs and tokens are strings.")),
            ])
        ),
        // Relative to this document, so that the description also works below a path prefix.
        ("servers", .array([.object([("url", .string("../.."))])])),
        ("paths", .object(paths)),
        // A cluster without TLS needs no identity.
        ("security", .array(securitySchemes.map { .object([($0.key, .array([]))]) } + [.object([])])),
        (
            "components",
            .object([("schemas", .object([("Error", errorSchema)])), ("securitySchemes", .object(securitySchemes))])
        ),
    ])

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

    private var template: String { hasName ? path + "{name}" : path }

    private var openAPI: JSON {
        var members: [JSON.Member] = [
            ("operationId", .string(operation.rawValue)), ("summary", .string(summary)),
        ]
        let name = APIParameter(
            "name", .name, "the lease. Behind a proxy, leave it out and pass the query parameter name", isRequired: true
        )
        var outsideBody = hasName ? [name.openAPI(in: "path")] : []
        if !hasJSONBody { outsideBody += parameters.map { $0.openAPI(in: $0.isField ? "header" : "query") } }
        if !method.isSafe { outsideBody += Self.retryFields.map { $0.openAPI(in: "header") } }
        members.append(("parameters", .array(outsideBody)))
        if hasJSONBody { members.append(("requestBody", requestBody)) }
        if method == .put { members.append(("requestBody", .object([("content", Self.recordContent)]))) }
        let error = JSON.object([
            ("description", .string("Nothing was done, unless the class is unknown")),
            ("content", Self.content("application/json", .object([("$ref", .string("#/components/schemas/Error"))]))),
        ])
        let waiting = JSON.object([
            ("description", .string("The claim waits")),
            ("content", Self.content("application/json", Self.objectSchema("name claim position"))),
        ])
        let mayWait = operation == .acquire || operation == .renew
        members.append(
            (
                "responses",
                .object(omittingNil: [("200", success), ("202", mayWait ? waiting : nil), ("default", error)])
            ))
        return .object(members)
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

    private static var recordContent: JSON {
        content("application/octet-stream", .object([("type", .string("string"))]))
    }

    private var requestBody: JSON {
        let required = parameters.filter(\.isRequired).map { JSON.string($0.name) }
        let schema = JSON.object([
            ("type", .string("object")), ("required", .array(required)),
            ("properties", .object(parameters.map { ($0.name, $0.schemaInBody) })),
            ("additionalProperties", .bool(false)),
        ])
        return .object([("required", .bool(true)), ("content", Self.content("application/json", schema))])
    }

    private var success: JSON {
        if operation == .record { return .object([("description", .string("Done")), ("content", Self.recordContent)]) }
        guard !result.isEmpty else { return .object([("description", .string("Done"))]) }
        var schema = Self.objectSchema(result)
        if operation == .renew {
            // Many claims have a list of results, each with the keys of a lease or of an error.
            let list = Self.objectSchema("claims")
            schema = .object([("anyOf", .array([schema, list]))])
        }
        if operation == .watch {
            schema = .object([("anyOf", .array([schema, Self.objectSchema("position event name record time_ms")]))])
        }
        let mediaType = operation == .watch ? "application/x-ndjson" : "application/json"
        return .object([("description", .string("Done")), ("content", Self.content(mediaType, schema))])
    }

    private static func content(_ mediaType: String, _ schema: JSON) -> JSON {
        .object([(mediaType, .object([("schema", schema)]))])
    }

    private static var errorSchema: JSON { objectSchema("error class message") }

    /// The codes are no `enum`, because a generated client must accept those of later versions.
    private static var errorCodeSchema: JSON {
        let rows = ErrorCode.allCases.compactMap { code in
            code.traits.httpStatus.map { "| \(code.rawValue) | \(code.errorClass.name) | \($0) |\n" }
        }
        let table = "| Code | Class | Status |\n|---|---|---|\n" + rows.joined()
        return .object([("type", .string("string")), ("description", .string(table))])
    }

    // MARK: Keys of responses

    /// The keys of objects in a response. A key has the same meaning everywhere.
    package static let nestedKeys: [(key: String, keys: String)] = [
        ("holders", "claim token holder capacity value remaining_ms"),
        ("members", "claim token holder value remaining_ms"),
        ("record", recordKeys), ("records", recordKeys), ("automation", "state message"),
        ("workers", "worker holder registered state owned_count declined_count"),
        ("partitions", "partition state owner token target declines"),
        ("leases", leaseKeys), ("last_success", "occurrence holder token claim granted_at_ms ended_at_ms"),
        ("jobs", "name period_ms overdue failing done last_success last_failure"),
        ("last_failure", runKeys + " reason"), ("problems", "code node cause next_step"),
        (
            "tenures",
            "token claim holder identity granted_at_ms ended_at_ms duration_ms renewed_at_ms without_leader_ms "
                + "reason by note successor succeeded"
        ),
        (
            "nodes",
            "id role term leader last commit applied pid client_address peer_address digest clock version build_commit "
                + "level level_known staleness_ms heartbeat_ms election_timeout_ms protection certificate_days "
                + "certificate_expires_soon certificate_rejected plaintext_connections disk"
        ),
    ]
    private static let runKeys = "occurrence holder token claim granted_at_ms ended_at_ms forced"
    private static let recordKeys = "name version created_version bytes ttl_ms content"
    private static let numbers = [
        "id", "term", "leader", "last", "commit", "applied", "pid", "level", "level_known", "certificate_days",
        "plaintext_connections", "capacity", "waiter_count", "index", "bytes", "valid_ms_from_request",
        "level_available", "voters", "failures_tolerated", "declared", "partition", "owned_count", "node",
        "declined_count", "declines",
    ]
    private static let booleans = [
        "quorum", "released", "cancelled", "current", "ended", "succeeded", "certificate_expires_soon", "overdue",
        "failing", "forced", "registered",
    ]
    private static let alwaysPresent = ["name", "claim", "message", "position", "event", "index", "capacity"]

    private static func objectSchema(_ keys: String) -> JSON {
        let names = keys.split(at: " ")
        return .object([
            ("type", .string("object")), ("required", .array(names.map(JSON.string))),
            ("properties", .object(names.map { ($0, schema(of: $0, beside: names)) })),
        ])
    }

    private static func schema(of key: String, beside keys: [String]) -> JSON {
        if key == "error", keys.contains("class") { return errorCodeSchema }
        if key == "class" {
            return .object([
                ("type", .string("string")), ("enum", .array(ErrorClass.allCases.map { .string($0.name) })),
            ])
        }
        // An event has a position in the log, and a claim has one in its queue.
        if key == "position", !keys.contains("event") { return .object([("type", .string("integer"))]) }
        // A token that is not current has no capacity.
        if key == "capacity", keys.contains("current") {
            return .object([("type", .array([.string("integer"), .string("null")]))])
        }
        if key == "claims" { return .object([("type", .string("array")), ("items", .object([]))]) }
        if key == "assigned" {
            return .object([("type", .string("array")), ("items", .object([("type", .string("integer"))]))])
        }
        if key == "done" {
            return .object([("type", .string("array")), ("items", .object([("type", .string("string"))]))])
        }
        if let nested = nestedKeys.first(where: { $0.key == key }) {
            // Only the list of jobs tells whether a success was forced.
            let object = objectSchema(key == "last_success" && keys.contains("period_ms") ? runKeys : nested.keys)
            // The only objects that are not in a list.
            if key == "last_success" || key == "last_failure" || key == "record" || key == "automation" {
                return .object([("anyOf", .array([object, .object([("type", .string("null"))])]))])
            }
            return .object([("type", .string("array")), ("items", object)])
        }
        let type =
            key.hasSuffix("_ms") || numbers.contains(key) ? "integer" : booleans.contains(key) ? "boolean" : "string"
        if alwaysPresent.contains(key) || booleans.contains(key) { return .object([("type", .string(type))]) }
        return .object([("type", .array([.string(type), .string("null")]))])
    }
}

extension APIParameter {
    fileprivate func openAPI(in location: String) -> JSON {
        .object([
            ("name", .string(name)), ("in", .string(location)), ("required", .bool(isRequired)),
            ("description", .string(help)), ("schema", schema),
        ])
    }

    /// In a body, null means that an optional parameter is absent.
    fileprivate var schemaInBody: JSON {
        let choices = isRequired ? [schema] : [schema, .object([("type", .string("null"))])]
        return .object([("description", .string(help)), ("anyOf", .array(choices))])
    }
}
