internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports

/// The interfaces of the HTTP port. Each has its own paths, and its own format of errors.
package enum HTTPInterface: Hashable, Sendable {
    case leasehold, kubernetes, consul

    /// The interface that serves a request.
    package init(_ request: HTTPRequest) {
        let path = request.pathBytes.extracting(droppingFirst: 1)
        let end = path.firstOffset { $0 == UInt8(ascii: "/") } ?? path.byteCount
        switch String(bytes: path.extracting(first: end)) {
        case "api", "apis", "openapi", "version": self = .kubernetes
        case "v1": self = .consul
        default: self = .leasehold
        }
    }

    package func response(for error: HTTPError) -> HTTPResponse {
        var response = HTTPResponse(error)
        switch self {
        case .leasehold: break
        case .kubernetes:
            let status = KubernetesStatus(error)
            (response.status, response.body) = (status.code, Array((status.json.text + "\n").utf8))
        case .consul:
            // Consul has no other status for missing credentials, and its clients retry only after 500.
            if error.status == .unauthorized { response.status = .forbidden }
            if error.status == .unavailable || error.status == .gatewayTimeout { response.status = .internalError }
            (response.mediaType, response.body) = (HTTPResponse.plainText, Array(error.report.message.utf8))
        }
        return response
    }

    /// The last line of a stream that a call has begun, if it fails.
    package func lastLine(for error: HTTPError) -> String {
        self == .kubernetes ? KubernetesWatchCall.line(for: error) : error.report.json.text + "\n"
    }
}

/// Who may make a request. Its header decides that, so that nothing else of a stranger is parsed.
package enum RequestAccess: Hashable, Sendable {
    /// Everybody.
    case anybody
    /// Every identified caller, because the request does not concern leases.
    case identified
    /// Every identified caller. The response has the pauses that its rights let it read.
    case status
    /// Callers with a right to some leases.
    case withRights

    /// - Throws: If the JSON API has no such route, or the policy refuses the request.
    package init(_ request: HTTPRequest, policy: HTTPOriginPolicy) throws(HTTPError) {
        switch HTTPInterface(request) {
        case .leasehold:
            let operation = try APIRoute.find(request).operation
            let withoutRights: RequestAccess = operation == .status ? .status : .identified
            self = operation.isPublic ? .anybody : operation.needsRights ? .withRights : withoutRights
        case .kubernetes: self = try KubernetesDiscovery.hasDocument(for: request) ? .identified : .withRights
        case .consul: self = ConsulRequest.isAboutAgent(request) ? .identified : .withRights
        }
        if self != .anybody, let refusal = policy.refusal(of: request) { throw refusal }
    }
}

/// A valid request of any interface.
package enum RoutedRequest: Sendable {
    case leasehold(APIOperation, APIRequest, CallerFields)
    case kubernetes(KubernetesRequest)
    case consul(ConsulRequest)

    /// Reads a request with its body, after ``RequestAccess`` has admitted it.
    /// - Parameter caller: The address of the caller, as the default label.
    package init(_ request: HTTPRequest, caller: String) throws(HTTPError) {
        let interface = HTTPInterface(request)
        if interface == .leasehold {
            let route = try APIRoute.find(request)
            let fields = route.operation.isPublic ? CallerFields() : try CallerFields(request)
            // A repeated request must have the same content, even over another connection.
            let api = try APIRequest(request, route, caller: fields.requestID == nil ? caller : "http")
            self = .leasehold(route.operation, api, fields)
        } else if interface == .kubernetes {
            self = .kubernetes(try KubernetesRequest(request))
        } else {
            self = .consul(try ConsulRequest(request, caller: caller))
        }
    }

    /// Whether the response may take minutes, and holds a watch meanwhile.
    package var usesWatch: Bool {
        switch self {
        case .leasehold(let operation, _, _): operation == .watch
        case .kubernetes(.watch): true
        case .consul(.readKeys(let query)): query.index > 0
        case .kubernetes, .consul: false
        }
    }

    /// What the request does with claims. Most writes of Kubernetes leases are renewals, and the nodes decide about the
    /// others.
    var claimEffect: CommandTraits.ClaimEffect {
        switch self {
        case .leasehold(_, .acquire, _), .consul(.createSession): .creates
        case .leasehold(_, .renew, _), .consul(.session(.renew)), .kubernetes(.write): .renews
        default: .other
        }
    }

    /// Whether the request certainly does nothing but renew claims.
    var onlyRenews: Bool { if case .kubernetes = self { false } else { claimEffect == .renews } }

    /// Whether the call needs ``CallContext/nonce``.
    package var needsNonce: Bool { if case .consul(.createSession) = self { true } else { false } }

    /// Creates the call that performs the request. Nothing is sent yet.
    package func makeCall(_ context: CallContext) -> any HTTPCall {
        let channel = CallChannel(context)
        return switch self {
        case .leasehold(_, let request, let fields): request.makeCall(fields, context)
        case .kubernetes(.document(let value)), .consul(.document(let value)):
            DocumentCall(value: value, channel: channel)
        case .kubernetes(.get(let name, let format)): KubernetesReadCall(name, format, channel)
        case .kubernetes(.list(let query)): KubernetesReadCall(query, channel)
        case .kubernetes(.watch(let query)): KubernetesWatchCall(query, channel)
        case .kubernetes(.write(let write)): KubernetesWriteCall(write, channel)
        case .consul(.leader): ConsulLeaderCall(channel: channel)
        case .consul(.readKeys(let query)): ConsulReadCall(query, channel)
        case .consul(.writeKey(let write)): ConsulWriteCall(write, channel)
        case .consul(.createSession(let session)): ConsulSessionCall(.create(session), channel)
        case .consul(.session(let action)): ConsulSessionCall(action, channel)
        }
    }
}

extension APIRequest {
    /// Creates the call that performs the request. Nothing is sent yet.
    package func makeCall(_ fields: CallerFields, _ context: CallContext) -> any HTTPCall {
        var channel = CallChannel(context)
        channel.context.callerID = fields.requestID
        channel.context.failureReason = fields.failureReason
        let call: any HTTPCall
        switch self {
        case .acquire(let acquire, let blocks):
            call = AcquireCall(acquire, blocks: blocks, nextRunIn: fields.nextRunIn, channel)
        // A repeated renewal does no harm, so it needs no ID.
        case .renew(let request): call = RenewCall(request, CallChannel(context))
        case .partitions(let request, let wait): call = PartitionsCall(request, wait: wait, CallChannel(context))
        case .scrape(let selection): call = ScrapeCall(selection, CallChannel(context))
        default: call = APICall(self, channel)
        }
        return fields.cluster.map { ClusterCheckedCall(call, cluster: $0) } ?? call
    }
}

/// Answers with a value that does not depend on the cluster.
private struct DocumentCall: HTTPCall {
    let value: JSON
    var channel: CallChannel

    func handle(_ event: CallEvent, _ core: inout ClientCore, now: MonotonicTime) -> CallStep {
        .respond(HTTPResponse(value))
    }
}
