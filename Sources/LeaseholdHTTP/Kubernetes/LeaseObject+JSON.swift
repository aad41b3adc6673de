internal import LeaseholdBase

extension LeaseObject {
    private static let knownFields: [(path: String, keys: [String])] = [
        ("", ["apiVersion", "kind", "metadata", "spec"]),
        (
            "metadata",
            [
                "name", "generateName", "namespace", "selfLink", "uid", "resourceVersion", "generation",
                "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "labels", "annotations",
                "ownerReferences", "finalizers", "managedFields",
            ]
        ),
        (
            "spec",
            [
                "holderIdentity", "leaseDurationSeconds", "acquireTime", "renewTime", "leaseTransitions", "strategy",
                "preferredHolder",
            ]
        ),
    ]

    /// Reads an object.
    /// - Parameter isStrict: Refuses fields that Kubernetes does not know, as `fieldValidation=Strict` asks.
    init(json: JSON, isStrict: Bool = false) throws(HTTPError) {
        for (path, keys) in Self.knownFields {
            guard let value = path.isEmpty ? json : json[path] else { continue }
            guard case .object(let members) = value else {
                throw .usage("\(path.isEmpty ? "the body" : path) must be a JSON object")
            }
            if isStrict, let unknown = members.first(where: { !keys.contains($0.key) }) {
                throw .usage("strict decoding error: unknown field \"\(path)\(path.isEmpty ? "" : ".")\(unknown.key)\"")
            }
        }
        guard try Self.text(json, "kind") ?? "Lease" == "Lease",
            try Self.text(json, "apiVersion") ?? Self.apiVersion == Self.apiVersion
        else { throw .usage("the object is not a Lease of \(Self.apiVersion)") }
        let (metadata, spec) = (json["metadata"] ?? .null, json["spec"] ?? .null)
        name = try Self.text(metadata, "name") ?? ""
        namespace = try Self.text(metadata, "namespace") ?? ""
        resourceVersion = try Self.text(metadata, "resourceVersion") ?? ""
        createdAt = try Self.time(metadata, "creationTimestamp")
        labels = try Self.pairs(metadata, "labels")
        annotations = try Self.pairs(metadata, "annotations")
        holderIdentity = try Self.text(spec, "holderIdentity")
        durationSeconds = try Self.number(spec, "leaseDurationSeconds")
        acquireTime = try Self.time(spec, "acquireTime")
        renewTime = try Self.time(spec, "renewTime")
        transitions = try Self.number(spec, "leaseTransitions")
        isCoordinated = spec["strategy"] != nil || spec["preferredHolder"] != nil
        normalize()
    }

    private static func text(_ object: JSON, _ key: String) throws(HTTPError) -> String? {
        guard let value = object[key] else { return nil }
        guard let text = value.stringValue else { throw .usage("\(key) must be a string") }
        return text
    }

    private static func number(_ object: JSON, _ key: String) throws(HTTPError) -> Int32? {
        guard let value = object[key] else { return nil }
        guard case .integer(let wide) = value, let number = Int32(exactly: wide) else {
            throw .usage("\(key) must be an integer of 32 bits")
        }
        return number
    }

    private static func time(_ object: JSON, _ key: String) throws(HTTPError) -> MicroTime? {
        guard let text = try text(object, key) else { return nil }
        guard let time = MicroTime(text) else {
            throw .usage("\(key) must be a time from 1970 to 2261, such as 2026-12-25T18:00:00.000000Z")
        }
        return time
    }

    private static func pairs(_ object: JSON, _ key: String) throws(HTTPError) -> [Pair] {
        guard let value = object[key] else { return [] }
        guard case .object(let members) = value else { throw .usage("\(key) must be a JSON object") }
        var pairs: [Pair] = []
        for member in members {
            guard let text = member.value.stringValue else { throw .usage("the values of \(key) must be strings") }
            pairs.append(Pair(key: member.key, value: text))
        }
        return pairs
    }

    // MARK: Writing

    var json: JSON {
        .object([
            ("kind", .string("Lease")), ("apiVersion", .string(Self.apiVersion)), ("metadata", metadata),
            ("spec", spec),
        ])
    }

    var metadata: JSON {
        func text(_ value: String) -> JSON? { value.isEmpty ? nil : .string(value) }
        func object(_ pairs: [Pair]) -> JSON? {
            pairs.isEmpty ? nil : .object(pairs.map { ($0.key, .string($0.value)) })
        }
        let tokens = token.rawValue > 0 ? [Pair(key: Self.tokenAnnotation, value: "\(token)")] : []
        return .object(omittingNil: [
            ("name", text(name)), ("namespace", text(namespace)), ("uid", text(uid)),
            ("resourceVersion", text(resourceVersion)),
            ("creationTimestamp", createdAt.map { .string($0.textInSeconds) }),
            ("labels", object(labels)), ("annotations", object(annotations + tokens)),
        ])
    }

    var spec: JSON {
        .object(omittingNil: [
            ("holderIdentity", holderIdentity.map(JSON.string)),
            ("leaseDurationSeconds", durationSeconds.map { .number($0) }),
            ("acquireTime", acquireTime.map { .string($0.text) }), ("renewTime", renewTime.map { .string($0.text) }),
            ("leaseTransitions", transitions.map { .number($0) }),
        ])
    }
}

/// How a client wants to see objects.
package enum ObjectFormat: Hashable, Sendable {
    case objects
    /// Rows for `kubectl get`. Each contains the metadata of its object, or the whole object.
    case table(includesObjects: Bool)

    func json(_ object: LeaseObject, now: WallTime) -> JSON {
        guard case .table = self else { return object.json }
        return json([object], metadata: .object([("resourceVersion", .string(object.resourceVersion))]), now: now)
    }

    func json(_ objects: [LeaseObject], metadata: JSON, now: WallTime) -> JSON {
        guard case .table(let includesObjects) = self else {
            return .object([
                ("kind", .string("LeaseList")), ("apiVersion", .string(LeaseObject.apiVersion)), ("metadata", metadata),
                ("items", .array(objects.map(\.json))),
            ])
        }
        let rows = objects.map { object in
            let partial = JSON.object([
                ("kind", .string("PartialObjectMetadata")), ("apiVersion", .string("meta.k8s.io/v1")),
                ("metadata", object.metadata),
            ])
            let token = object.token.rawValue > 0 ? "\(object.token)" : ""
            let cells = [object.name, object.holder, Self.age(since: object.createdAt, now: now), token]
            return JSON.object([
                ("cells", .array(cells.map(JSON.string))), ("object", includesObjects ? object.json : partial),
            ])
        }
        return .object([
            ("kind", .string("Table")), ("apiVersion", .string("meta.k8s.io/v1")), ("metadata", metadata),
            ("columnDefinitions", Self.columns), ("rows", .array(rows)),
        ])
    }

    /// `kubectl get -o wide` adds the columns with priority 1.
    private static let columns = JSON.array(
        [("Name", "name", 0), ("Holder", "", 0), ("Age", "", 0), ("Token", "", 1)].map { name, format, priority in
            .object([
                ("name", .string(name)), ("type", .string("string")), ("format", .string(format)),
                ("description", .string("")), ("priority", .number(priority)),
            ])
        })

    private static func age(since start: MicroTime?, now: WallTime) -> String {
        guard let start else { return "<unknown>" }
        let seconds = max(0, MicroTime(now).microseconds - start.microseconds) / 1_000_000
        for (unit, name) in [(86_400, "d"), (3_600, "h"), (60, "m")] as [(Int64, String)] where seconds >= 2 * unit {
            return "\(seconds / unit)\(name)"
        }
        return "\(seconds)s"
    }
}
