internal import LeaseModel
package import LeaseholdBase
internal import LeaseholdWire

/// A valid request of Consul's API for sessions and keys.
package enum ConsulRequest: Sendable {
    /// A document about the agent.
    case document(JSON)
    /// The address of the leader.
    case leader
    case createSession(ConsulSession)
    case session(ConsulSession.Action)
    case readKeys(KeyQuery)
    case writeKey(KeyWrite)

    /// The name of the only datacenter, which is Consul's default.
    private static let datacenter = "dc1"

    /// Reads a request. Unknown parameters are ignored, as Consul does.
    /// - Parameter caller: The address of the caller, as the label of a session without a name.
    init(_ request: HTTPRequest, caller: String) throws(HTTPError) {
        let query = try HTTPQuery(request)
        try Self.refuseOtherKeySpaces(request, query)
        let method = request.method == .head ? .get : request.method
        let keys = "/v1/kv/"
        if request.pathBytes.hasPrefix(text: keys) {
            guard let key = percentDecode(request.path.dropFirst(keys.utf8.count)) else {
                throw .usage("the key cannot be decoded")
            }
            switch method {
            case .get: self = .readKeys(try KeyQuery(key, query))
            case .put, .delete: self = .writeKey(try KeyWrite(key, method == .put ? request.body : nil, query))
            default: throw .methodNotAllowed("/v1/kv/", allowing: [.get, .put, .delete])
            }
            return
        }
        let path = try request.pathComponents()
        let allowed: HTTPMethod
        switch (path.dropFirst().prefix(2).joined(separator: "/"), path.count) {
        case ("agent/self", 3): (allowed, self) = (.get, .document(Self.agent))
        case ("status/leader", 3): (allowed, self) = (.get, .leader)
        case ("session/create", 3):
            (allowed, self) = (.put, .createSession(try ConsulSession(request.body, caller: caller)))
        case ("session/renew", 4): (allowed, self) = (.put, .session(.renew(id: path[3])))
        case ("session/destroy", 4): (allowed, self) = (.put, .session(.destroy(id: path[3])))
        case ("session/info", 4): (allowed, self) = (.get, .session(.info(id: path[3])))
        case ("session/list", 3): (allowed, self) = (.get, .session(.list))
        default:
            throw HTTPError(
                .notFound,
                "Leasehold's own API is under /leasehold/v1; /v1 has only the sessions and keys of Consul")
        }
        guard method == allowed else { throw .methodNotAllowed("this path", allowing: [allowed]) }
    }

    /// Refuses what selects separate keys in Consul. Here, clients that expect to be apart would share their keys.
    private static func refuseOtherKeySpaces(_ request: HTTPRequest, _ query: HTTPQuery) throws(HTTPError) {
        func values(of names: String...) -> [String] {
            query.pairs.filter { names.contains($0.name) && !$0.value.isEmpty }.map(\.value)
        }
        guard values(of: "dc", "datacenter").allSatisfy({ $0 == datacenter }) else {
            throw .usage(
                "this server has only the datacenter \(datacenter), so other datacenters would share its keys: remove "
                    + "the datacenter from the client's settings, and use a key prefix instead")
        }
        for (kind, parameter) in [("namespace", "ns"), ("partition", "partition")] {
            let field = request.value(of: "x-consul-" + kind) ?? ""
            guard values(of: parameter).isEmpty, field.isEmpty else {
                throw .usage(
                    "this server has no \(kind)s, so all \(kind)s would share their keys: remove the \(kind) from the "
                        + "client's settings, and use a key prefix instead")
            }
        }
    }

    /// Whether a request asks for ``document(_:)`` or ``leader``.
    static func isAboutAgent(_ request: HTTPRequest) -> Bool {
        ["/v1/agent/self", "/v1/status/leader"].contains { request.pathBytes.equals(text: $0) }
    }

    /// What an agent says about itself. The status 1 means that it is alive.
    private static var agent: JSON {
        let name = JSON.string(ConsulSession.nodeName)
        let member = JSON.object([
            ("Name", name), ("Addr", .string("127.0.0.1")), ("Port", .number(0)),
            ("Tags", .object([("dc", .string(datacenter))])), ("Status", .number(1)),
        ])
        let configuration = JSON.object([("NodeName", name), ("Datacenter", .string(datacenter))])
        return .object([("Config", configuration), ("Member", member)])
    }
}

/// A read of one key, or of all keys with a prefix.
package struct KeyQuery: Sendable {
    enum Format: Sendable {
        case entries
        /// Only the value.
        case raw
        /// Only the names, each up to the first separator after the prefix.
        case names(separator: [UInt8])
    }

    let key: String
    let isRecursive: Bool
    let format: Format
    let isStale: Bool
    /// The read blocks until a key changes after this index. Zero: it does not block.
    let index: UInt64
    let wait: Nanoseconds

    /// The search for the separator takes its length times that of the key.
    private static let maxSeparatorBytes = 4

    init(_ key: String, _ query: HTTPQuery) throws(HTTPError) {
        self.key = key
        isRecursive = query["recurse"] != nil || query["keys"] != nil
        guard isRecursive || !key.isEmpty else { throw .usage("Missing key name") }
        if query["keys"] != nil {
            let separator = Array((query["separator"] ?? "").utf8)
            guard separator.count <= Self.maxSeparatorBytes else {
                throw .usage("'separator' can have at most \(Self.maxSeparatorBytes) bytes")
            }
            format = .names(separator: separator)
        } else {
            format = query["raw"] != nil && !isRecursive ? .raw : .entries
        }
        isStale = query["stale"] != nil
        index = try query.number("index") ?? 0
        guard let wait = parseGoDuration(query["wait"] ?? "0s") else { throw .usage("Invalid wait time") }
        // The default and the limit of Consul.
        self.wait = wait == .zero ? .seconds(300) : min(wait, .seconds(600))
    }

    var scope: WatchScope {
        WatchScope(ReservedNamespace.consul.rawValue + key, isPrefix: isRecursive, isOfRecords: true)
    }
}

/// A change of a key.
package struct KeyWrite: Sendable {
    enum Condition: Sendable {
        case none
        case version(UInt64)
        case acquire(session: String)
        case release(session: String)
        /// A deletion of all keys with the prefix.
        case recursive
    }

    let name: String
    /// Nil for a deletion.
    let value: [UInt8]?
    let flags: UInt64
    let condition: Condition

    init(_ key: String, _ value: [UInt8]?, _ query: HTTPQuery) throws(HTTPError) {
        (name, self.value, flags) = (ReservedNamespace.consul.rawValue + key, value, try query.number("flags") ?? 0)
        var conditions: [Condition] = try query.number("cas").map { [.version($0)] } ?? []
        if value == nil {
            if query["recurse"] != nil { conditions.append(.recursive) }
        } else {
            if let session = query["acquire"] { conditions.append(.acquire(session: session)) }
            if let session = query["release"] { conditions.append(.release(session: session)) }
        }
        guard conditions.count <= 1 else {
            throw .usage("Conflicting flags: give one of cas, acquire, release and recurse")
        }
        condition = conditions.first ?? .none
        guard !key.isEmpty || value == nil && query["recurse"] != nil else { throw .usage("Missing key name") }
    }
}

/// Parses a duration of Go, such as `15s`, `1m30s` or `1.5s`. Nil if it is invalid, negative, or longer than a year.
func parseGoDuration(_ text: String) -> Nanoseconds? {
    if text == "0" { return .zero }
    return parseDuration(text, resolution: Nanoseconds(1)).flatMap { $0 <= .seconds(366 * 86_400) ? $0 : nil }
}

extension HTTPResponse {
    /// Adds the fields that Consul's clients require in the response to a read.
    func withConsulIndex(_ read: ReadMetadata) -> HTTPResponse {
        var response = self
        response.fields += [
            ("X-Consul-Index", "\(max(1, read.index.rawValue))"), ("X-Consul-KnownLeader", "true"),
            ("X-Consul-LastContact", "\(max(0, read.staleness.milliseconds))"),
        ]
        return response
    }
}
