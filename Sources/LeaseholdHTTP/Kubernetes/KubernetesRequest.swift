internal import LeaseModel
package import LeaseholdBase
internal import LeaseholdWire

/// A valid request of the Lease API of Kubernetes.
package enum KubernetesRequest: Sendable {
    /// A document for discovery.
    case document(JSON)
    case get(ObjectName, ObjectFormat)
    case list(ObjectQuery)
    case watch(ObjectQuery)
    case write(ObjectWrite)

    /// Reads a request. Unknown parameters are ignored, as Kubernetes does.
    init(_ request: HTTPRequest) throws(HTTPError) {
        let (path, query) = (try request.pathComponents(), try HTTPQuery(request))
        let method = request.method == .head ? .get : request.method
        if let document = KubernetesDiscovery.document(at: path) {
            guard method == .get else { throw .methodNotAllowed("this path", allowing: [.get]) }
            self = .document(document)
            return
        }
        let (namespace, name) = try Self.target(of: path)
        let isTable = method == .get && request.value(of: "accept")?.split(at: ";").contains("as=Table") == true
        let format = isTable ? ObjectFormat.table(includesObjects: query["includeObject"] == "Object") : .objects
        switch (method, namespace, name) {
        case (.get, let namespace?, let name?) where !query.isTrue("watch"):
            self = .get(ObjectName(namespace: namespace, name: name), format)
        case (.get, _, _):
            let objects = try ObjectQuery(namespace: namespace, name: name, query, format)
            self = query.isTrue("watch") && request.method == .get ? .watch(objects) : .list(objects)
        case (.post, let namespace?, nil), (.put, let namespace?, _?), (.patch, let namespace?, _?),
            (.delete, let namespace?, _?):
            self = .write(try ObjectWrite(request, query, namespace: namespace, name: name))
        default:
            let methods: [HTTPMethod] =
                name != nil ? [.get, .put, .patch, .delete] : namespace != nil ? [.get, .post] : [.get]
            throw .methodNotAllowed("this path", allowing: methods)
        }
    }

    private static func target(of path: [String]) throws(HTTPError) -> (namespace: String?, name: String?) {
        if path.starts(with: ["apis", "coordination.k8s.io", "v1"]), !path.contains(where: { $0.contains("/") }) {
            if path.count == 4, path[3] == "leases" { return (nil, nil) }
            if (6...7).contains(path.count), path[3] == "namespaces", path[5] == "leases" {
                return (path[4], path.count == 7 ? path[6] : nil)
            }
        }
        throw HTTPError(
            .notFound,
            "the server could not find the requested resource: it has only leases, and Leasehold's own API is under "
                + "/leasehold/v1")
    }
}

/// The objects that a list or a watch asks for.
package struct ObjectQuery: Sendable {
    /// The records that may contain the objects.
    let scope: WatchScope
    let selector: ObjectSelector
    let format: ObjectFormat
    /// The version after which a watch begins, and the minimum version of a list. Zero: a watch begins with all
    /// objects.
    let version: UInt64
    /// The most objects in a list. Nil for all.
    let limit: Int?
    /// The version and the last name of the list that this one continues.
    let continuation: (version: UInt64, after: String)?
    /// How long a watch lasts.
    let duration: Nanoseconds?
    let allowsBookmarks: Bool

    init(namespace: String?, name: String?, _ query: HTTPQuery, _ format: ObjectFormat) throws(HTTPError) {
        // A client that gets this error falls back to a list. If the parameter were ignored, it would wait for minutes.
        guard !query.isTrue("sendInitialEvents") else {
            throw .invalid("sendInitialEvents is not supported: list, then watch")
        }
        selector = try ObjectSelector(labels: query["labelSelector"] ?? "", fields: query["fieldSelector"] ?? "")
        // A client that may read only one lease can watch it.
        if let namespace, let name = name ?? selector.onlyName {
            scope = .record(ObjectName(namespace: namespace, name: name).leaseName)
        } else {
            scope = .records(prefix: ReservedNamespace.kubernetes.rawValue + (namespace.map { $0 + "/" } ?? ""))
        }
        self.format = format
        version = try query.number("resourceVersion") ?? 0
        limit = try query.number("limit").flatMap { $0 > 0 ? Int(clamping: $0) : nil }
        duration = try query.number("timeoutSeconds").flatMap { $0 > 0 ? .seconds(Int64(min($0, 86_400))) : nil }
        allowsBookmarks = query.isTrue("allowWatchBookmarks")
        guard let token = query["continue"], !token.isEmpty else {
            continuation = nil
            return
        }
        let parts = token.split(at: ":", maxSplits: 1)
        guard parts.count == 2, let version = UInt64(parts[0]) else { throw .usage("the continue token is not valid") }
        continuation = (version, parts[1])
    }

    /// The read of the records after a name.
    func read(after name: String) -> RecordsRequest {
        scope.isPrefix ? RecordsRequest(prefix: scope.text, after: name) : RecordsRequest(name: scope.text)
    }

    /// Refuses a version that is newer than a response. Reads are linearizable, so waiting would not help: the version
    /// belongs to another cluster.
    func checkVersion(against response: RecordsResponse) throws(HTTPError) {
        guard version > response.metadata.index.rawValue else { return }
        throw HTTPError(
            .versionMismatch,
            "Too large resource version: \(version), current: \(response.metadata.index)", status: .gatewayTimeout)
    }
}

package struct ObjectWrite: Sendable {
    enum Change: Sendable {
        case create(LeaseObject)
        case replace(LeaseObject)
        /// A merge patch. For the fields that are kept, a strategic merge patch means the same.
        case patch(JSON, isStrict: Bool)
        case delete(uid: String?, resourceVersion: String?)
    }

    let name: ObjectName
    let change: Change
    private(set) var isDryRun: Bool

    init(_ request: HTTPRequest, _ query: HTTPQuery, namespace: String, name: String?) throws(HTTPError) {
        guard query["dryRun"] ?? "All" == "All" else { throw .invalid("dryRun supports only the value All") }
        isDryRun = query["dryRun"] != nil
        let isStrict = query["fieldValidation"] == "Strict"
        // The Python client sends JSON without a media type.
        let mediaType = request.value(of: "content-type").map { $0.prefix(before: ";").asciiLowercased }
        let isProtobuf = mediaType == "application/vnd.kubernetes.protobuf"
        let supported =
            request.method == .patch
            ? ["application/merge-patch+json", "application/strategic-merge-patch+json"]
            : ["application/json", "application/vnd.kubernetes.protobuf"]
        guard mediaType.map({ supported.contains($0) }) ?? true || request.body.isEmpty else {
            throw HTTPError(
                .usage, "the body must be \(supported.joined(separator: " or "))", status: .unsupportedMediaType)
        }
        var objectName = name ?? ""
        switch request.method {
        case .patch: change = .patch(try Self.json(request.body), isStrict: isStrict)
        case .delete where request.body.isEmpty: change = .delete(uid: nil, resourceVersion: nil)
        case .delete where isProtobuf:
            let options = try ProtobufMessage(enveloped: request.body, kind: "DeleteOptions")
            let conditions = try options.message(2)
            change = .delete(uid: try conditions?.text(1), resourceVersion: try conditions?.text(2))
            if try options.text(5) != nil { isDryRun = true }
        case .delete:
            let options = try Self.json(request.body)
            let conditions = options["preconditions"]
            change = .delete(
                uid: conditions?["uid"]?.stringValue, resourceVersion: conditions?["resourceVersion"]?.stringValue)
            if case .array(let stages)? = options["dryRun"], !stages.isEmpty { isDryRun = true }
        default:
            let object =
                isProtobuf
                ? try LeaseObject(protobuf: request.body)
                : try LeaseObject(json: Self.json(request.body), isStrict: isStrict)
            change = request.method == .post ? .create(object) : .replace(object)
            objectName = name ?? object.name
        }
        self.name = ObjectName(namespace: namespace, name: objectName)
        try self.name.validate()
    }

    private static func json(_ body: [UInt8]) throws(HTTPError) -> JSON {
        do throws(JSON.SyntaxError) { return try JSON(parsing: body[...]) } catch {
            throw .usage("the body is not valid JSON: \(error)")
        }
    }
}

extension HTTPQuery {
    /// Whether a parameter is true by the rule of Kubernetes: present, and neither `0` nor `false`.
    fileprivate func isTrue(_ name: String) -> Bool {
        self[name].map { $0 != "0" && $0.asciiLowercased != "false" } ?? false
    }
}
