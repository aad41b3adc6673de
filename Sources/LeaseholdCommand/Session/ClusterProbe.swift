internal import CommandLineToolkit
internal import Leasehold
package import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdSystem
package import LeaseholdWire

/// Asks several nodes at once, each over its own connection, for their cluster or their status.
///
/// The client core hides what a probe must report. It retries refusals, follows the leader, and refuses nodes of
/// another cluster. A probe asks each node once, and tells a refusal from a closed connection and from silence.
///
/// The lookup of a name can take seconds, for example if the first name server is down. That time counts against the
/// timeout of the probe, but not against the time that a node has to answer.
package struct ClusterProbe: ~Copyable {
    /// A node that reported its status.
    package struct FoundNode: Sendable {
        /// The endpoint where it answered.
        package var endpoint: Endpoint
        /// Whether the caller named this endpoint, or a name with this address. Otherwise another node reported it.
        package var isNamed: Bool
        /// Its status.
        package let status: NodeStatus

        /// Creates a found node.
        package init(endpoint: Endpoint, isNamed: Bool, status: NodeStatus) {
            self.endpoint = endpoint
            self.isNamed = isNamed
            self.status = status
        }
    }

    /// The cluster that a node has named in its handshake.
    package typealias FoundCluster = (endpoint: Endpoint, cluster: ClusterID)

    enum Question: Equatable {
        /// The cluster's ID, which is part of the handshake.
        case cluster
        case status
        /// The status, also of nodes that a node reports.
        case statusOfMembers
        case initialize(InitializeRequest)

        /// Whether it goes to each address of a name, because different nodes may answer there.
        var asksAllAddresses: Bool { self != .status }
    }

    /// Why an endpoint is asked.
    private enum Origin: Equatable {
        /// The caller has named it.
        case named
        /// It is one of several addresses of this name.
        case address(of: Endpoint)
        /// A node has reported it as the address of a member.
        case reported
    }

    private struct Target {
        let endpoint: Endpoint
        let origin: Origin
        let connection: ConnectionID
        /// When its addresses were known, so that the dial could begin. Nil during the lookup of its name.
        var dialedAt: MonotonicTime?
        /// When to give up on this node, once another one has answered.
        var answerDeadline: MonotonicTime
        var isDone = false

        /// The endpoint that messages name.
        var subject: Endpoint { if case .address(let name) = origin { name } else { endpoint } }
    }

    /// The nodes that reported their status.
    private(set) var nodes: [FoundNode] = []
    /// The clusters of the nodes that completed the handshake, for ``Question/cluster``.
    private(set) var clusters: [FoundCluster] = []
    /// The same answers, with the addresses that have failed.
    private(set) var answers = SurveyAnswers()
    /// The clusters from whose backups those clusters were restored.
    private(set) var predecessors: [ClusterID] = []
    /// The addresses of each endpoint, for the questions that go to all of them.
    private(set) var addresses: [[String]] = []
    /// The responses to ``Question/initialize(_:)``.
    private(set) var initializeResponses: [InitializeResponse] = []
    private(set) var initializeResponders: [InitializeResponder] = []
    /// Nodes that are running but report no status: their cluster is not bootstrapped, or they are stopping.
    private(set) var refusals: [Endpoint] = []
    /// The endpoints to which no connection could be opened.
    private(set) var dialFailures: [(endpoint: Endpoint, failure: DialFailure)] = []
    /// Why endpoints have not answered.
    private(set) var failures: [EndpointFailure] = []
    /// Why a node has denied the question.
    private var denial: Refusal?

    private let question: Question
    private let deadline: MonotonicTime
    /// How long a node may take to answer while no other one has.
    private let answerTime: Nanoseconds
    private let instance: ClientInstance
    private var certificates: DialCertificates?
    private var credential: CredentialFile?
    private var loop: ConnectionLoop
    private var events: [LoopEvent] = []
    private var targets: [Target] = []

    /// More than the nodes of any cluster.
    private static var maxTargets: Int { 64 }
    /// How long a node may take to connect once another has answered. A machine that is down never does.
    private static var connectTimeout: Nanoseconds { .milliseconds(600) }
    /// How long a connected node may take to answer, in addition to the round trips. A suspended process never does.
    private static var answerTimeout: Nanoseconds { .milliseconds(250) }
    /// How long a lone endpoint may be silent before it gets another connection, and how many it gets at most.
    private static var redialDelay: Nanoseconds { .seconds(1) }
    private static var maxDialsOfLoneEndpoint: Int { 4 }
    /// How long the other nodes may take to name their cluster once one node has.
    private static var clusterTimeout: Nanoseconds { .milliseconds(100) }

    private init(
        _ question: Question, deadline: MonotonicTime, answerTime: Nanoseconds, instance: ClientInstance,
        certificates: DialCertificates?, credential: CredentialFile?, loop: consuming ConnectionLoop
    ) {
        self.question = question
        self.deadline = deadline
        self.answerTime = answerTime
        self.instance = instance
        self.certificates = certificates
        self.credential = credential
        self.loop = loop
    }

    /// Asks these endpoints, and returns when all have answered or time is up.
    /// - Parameters:
    ///   - timeout: Limits everything, including lookups.
    ///   - answerTime: Limits the wait for each node, after the lookup of its name.
    static func ask(
        _ question: Question, at endpoints: [Endpoint], within timeout: Nanoseconds, answerTime: Nanoseconds? = nil
    ) throws(SystemError) -> ClusterProbe {
        try ask(
            question, at: endpoints, within: timeout, answerTime: answerTime, certificates: try .required(),
            credential: try .required())
    }

    /// Like ``ask(_:at:within:answerTime:)``, with another identity than that of this process.
    static func ask(
        _ question: Question, at endpoints: [Endpoint], within timeout: Nanoseconds, answerTime: Nanoseconds? = nil,
        certificates: DialCertificates?,
        credential: CredentialFile? = nil
    ) throws(SystemError) -> ClusterProbe {
        var probe = ClusterProbe(
            question, deadline: SystemClocks.monotonic + timeout, answerTime: answerTime ?? timeout,
            instance: ClientInstance(try SystemRandom.next()),
            certificates: certificates, credential: credential,
            loop: try ConnectionLoop(maxConnections: maxTargets))
        probe.loop.lookupTimeout = timeout
        var line = StatusLine()
        defer { line.clear() }
        for endpoint in endpoints { probe.dialOnce(endpoint, .named) }
        while let end = probe.waitEnd, SystemClocks.monotonic < end {
            let pendingLookup = probe.pendingLookup
            if let pendingLookup { line.update { "waiting for the name server to resolve \(pendingLookup)" } }
            let nextUpdate = pendingLookup == nil ? .never : line.nextUpdate
            try probe.loop.wait(until: min(end, probe.nextRedial, nextUpdate), into: &probe.events)
            for index in probe.targets.indices { probe.startClockIfResolved(index) }
            for index in probe.events.indices { probe.handle(probe.events[index]) }
            if SystemClocks.monotonic >= probe.nextRedial { probe.dial(endpoints[0], .named) }
            guard question.asksAllAddresses else { continue }
            probe.addresses = probe.loop.addresses(behind: endpoints.map(\.description))
            for (name, addresses) in zip(endpoints, probe.addresses) {
                for address in addresses.compactMap({ Endpoint($0) }) { probe.dialOnce(address, .address(of: name)) }
            }
        }
        return probe
    }

    /// Why no endpoint has answered, by the most telling failure.
    func error(areDefault: Bool = false) -> CommandError {
        let asked = askedEndpoints
        let silent = asked.filter { endpoint in
            let hasFailed = failures.contains { $0.address == endpoint.description }
            return !hasFailed && !targets.contains { $0.endpoint == endpoint && $0.isDone }
        }
        let all = failures + silent.map { failure(ofSilent: $0) }
        return CommandError(denial ?? Refusal(all, endpointCount: asked.count, areDefault: areDefault))
    }

    private func failure(ofSilent endpoint: Endpoint) -> EndpointFailure {
        guard targets.contains(where: { $0.endpoint == endpoint && $0.dialedAt == nil }) else {
            return .silence(at: endpoint.description)
        }
        return EndpointFailure(.unresolved, at: endpoint.description, "the name server does not answer")
    }

    /// Whether a lookup may have hidden a node: it has failed without saying that the name is gone, or it has ended too
    /// late to leave the node its time to answer.
    func isUnresolved(_ endpoint: Endpoint) -> Bool {
        let dialedAt = targets.first { $0.endpoint == endpoint }?.dialedAt ?? .never
        return !loop.hasLookedUp(endpoint) || dialedAt > deadline - answerTime
    }

    /// The first endpoint whose name is still being looked up.
    var pendingLookup: Endpoint? { targets.first { $0.dialedAt == nil && !$0.isDone }?.endpoint }

    /// How many connections were dialed, to the endpoints and to the addresses of their names.
    var dialCount: Int { targets.count }

    /// The endpoints that were named or reported, each once.
    private var askedEndpoints: [Endpoint] {
        var asked: [Endpoint] = []
        for target in targets where !asked.contains(target.subject) {
            asked.append(target.subject)
        }
        return asked
    }

    /// When a silent lone endpoint is dialed again. It may be a load balancer, which then chooses another node.
    private var nextRedial: MonotonicTime {
        guard question == .statusOfMembers, let last = targets.last, let dialedAt = last.dialedAt,
            targets.count < Self.maxDialsOfLoneEndpoint,
            nodes.isEmpty, targets.allSatisfy({ $0.endpoint == last.endpoint })
        else { return .never }
        return dialedAt + Self.redialDelay
    }

    /// The ``error(areDefault:)``, if waiting cannot help: a setting is wrong, or nothing listens at the default
    /// endpoints.
    func mistake(areDefault: Bool = false) -> CommandError? {
        guard nodes.isEmpty, clusters.isEmpty else { return nil }
        let error = error(areDefault: areDefault)
        let isAbsent = areDefault && failures.count { $0.cause == .notListening } == askedEndpoints.count
        return isAbsent || error.errorClass != .unavailable ? error : nil
    }

    /// When to stop waiting; nil if no answer is missing.
    private var waitEnd: MonotonicTime? {
        let hasAnswer = !nodes.isEmpty || !clusters.isEmpty
        let ends = targets.lazy.filter { !$0.isDone }.map { [answerTime] target in
            let ownEnd = target.dialedAt.map { $0 + answerTime } ?? .never
            return hasAnswer ? min(ownEnd, target.answerDeadline) : ownEnd
        }
        return ends.max().map { min(deadline, $0) }
    }

    private mutating func dialOnce(_ endpoint: Endpoint, _ origin: Origin) {
        if !targets.contains(where: { $0.endpoint == endpoint }) { dial(endpoint, origin) }
    }

    private mutating func dial(_ endpoint: Endpoint, _ origin: Origin) {
        guard let connection = loop.dial(endpoint, security: certificates?.nextConnection()) else { return }
        targets.append(
            Target(
                endpoint: endpoint, origin: origin, connection: connection,
                answerDeadline: clusters.isEmpty ? .never : targets[0].answerDeadline))
        startClockIfResolved(targets.count - 1)
    }

    private mutating func startClockIfResolved(_ index: Int) {
        guard targets[index].dialedAt == nil, !loop.isResolving(targets[index].connection) else { return }
        let now = SystemClocks.monotonic
        targets[index].dialedAt = now
        if clusters.isEmpty { targets[index].answerDeadline = now + Self.connectTimeout }
    }

    private mutating func handle(_ event: LoopEvent) {
        switch event {
        case .connected(let connection):
            guard let index = index(of: connection) else { return }
            guard credential == nil || loop.isPrivate(connection) else {
                return fail(index, EndpointFailure(.tls(.required)))
            }
            // The handshake and the request take a round trip each, and connecting took one.
            let now = SystemClocks.monotonic
            let answerDeadline = now + (now - (targets[index].dialedAt ?? now)) * 3 + Self.answerTimeout
            // After the first answer, a shorter deadline holds for all endpoints.
            targets[index].answerDeadline =
                clusters.isEmpty ? answerDeadline : min(answerDeadline, targets[index].answerDeadline)
            var hello: [UInt8] = []
            // Without a cluster ID, so that nodes of any cluster answer.
            let secret = credential?.nextConnection()
            ClientHello(instance: instance, proof: secret.map { .credential($0) }).encodeFrame(into: &hello)
            loop.send(hello, to: connection)
        case .received(let connection): receive(from: connection)
        case .dialFailed(let connection, let failure):
            guard let index = index(of: connection) else { return }
            dialFailures.append((targets[index].endpoint, failure))
            fail(index, EndpointFailure(failure, resolution: loop.lastResolutionError?.message))
        case .closed(let connection, let reason):
            guard let index = index(of: connection), !targets[index].isDone else { return }
            fail(index, EndpointFailure(.closed, "the connection ends without an answer (\(reason))"))
        case .accepted, .unexpectedProtocol, .handshakeFailed, .ready, .readingPaused, .expiring: break
        }
    }

    private func index(of connection: ConnectionID) -> Int? { targets.firstIndex { $0.connection == connection } }

    private mutating func finish(_ index: Int) {
        targets[index].isDone = true
        loop.abort(targets[index].connection)
    }

    private mutating func fail(_ index: Int, _ failure: EndpointFailure) {
        let target = targets[index]
        let address = target.subject.description
        // A node often listens at only one address of its name.
        let isTelling =
            target.subject == target.endpoint || failure.cause.hasReachedNode || failure.cause.isAboutSettings
        let isKnown = failures.contains { $0.address == address && $0.cause.rank >= failure.cause.rank }
        if isTelling, !isKnown {
            failures.removeAll { $0.address == address }
            failures.append(EndpointFailure(failure.cause, at: address, failure.detail))
        }
        answers.recordFailure(at: target.endpoint.description)
        finish(index)
    }
}

/// Messages.
extension ClusterProbe {
    private enum Message {
        case incomplete
        case hello(ServerHello, byteCount: Int)
        case notice(byteCount: Int)
        case status(NodeStatus)
        case initialization(InitializeResponder, InitializeResponse)
        case refusal(Refusal)
        case connectionError(ConnectionErrorMessage)
        case http
        case invalid

        init(_ input: RawSpan) {
            switch FrameParser.next(in: input) {
            case .incomplete: self = .incomplete
            case .invalid: self = FrameParser.isHTTPResponse(input) ? .http : .invalid
            case .frame(let header, let body, let byteCount):
                do throws(ByteDecodingError) {
                    self = try Message(header.kind, input.extracting(body), byteCount)
                } catch { self = .invalid }
            }
        }

        private init(_ kind: FrameKind, _ body: RawSpan, _ byteCount: Int) throws(ByteDecodingError) {
            switch kind {
            case .serverHello: self = .hello(try ServerHello(decoding: body), byteCount: byteCount)
            case .leaderNotice, .push: self = .notice(byteCount: byteCount)
            case .response:
                let response = try ClientResponseView(decoding: body)
                switch response.header.kind {
                case .status: self = .status(try NodeStatus(decoding: response.body, details: response.details))
                case .initialization:
                    let (responder, result) = try InitializeResponder.decode(response.body)
                    self = .initialization(responder, result)
                case .refused: self = .refusal(try Refusal(decoding: response.body))
                default: self = .invalid
                }
            case .connectionError: self = .connectionError(try ConnectionErrorMessage(decoding: body))
            default: self = .invalid
            }
        }
    }

    private mutating func receive(from connection: ConnectionID) {
        while let index = index(of: connection), !targets[index].isDone {
            switch Message(loop.input(of: connection)) {
            case .incomplete: return
            case .hello(let hello, let byteCount):
                loop.consume(byteCount, of: connection)
                if question == .cluster { recordCluster(hello, index) } else { sendRequest(connection) }
            case .notice(let byteCount): loop.consume(byteCount, of: connection)
            case .status(let status):
                finish(index)
                record(status, from: targets[index])
            case .initialization(let responder, let response):
                initializeResponses.append(response)
                initializeResponders.append(responder)
                finish(index)
            case .refusal(let refusal):
                if refusal.code == .denied { denial = refusal }
                if !refusals.contains(targets[index].subject) { refusals.append(targets[index].subject) }
                fail(index, EndpointFailure(refusal.code == .notReady ? .notReady : .unconfirmed, refusal.reason))
            case .http: fail(index, .wrongPort())
            case .connectionError(let error): fail(index, EndpointFailure(error))
            case .invalid: fail(index, EndpointFailure(.closed, "the answer is not that of a node"))
            }
        }
    }

    private mutating func recordCluster(_ hello: ServerHello, _ index: Int) {
        finish(index)
        clusters.append((targets[index].endpoint, hello.cluster))
        answers.record(hello.cluster, hasLeader: hello.leader.node != nil, at: targets[index].endpoint.description)
        predecessors.append(hello.predecessor)
        guard clusters.count == 1 else { return }
        let end = SystemClocks.monotonic + Self.clusterTimeout
        for other in targets.indices { targets[other].answerDeadline = end }
    }

    private mutating func sendRequest(_ connection: ConnectionID) {
        let remaining = max(deadline - SystemClocks.monotonic, .milliseconds(1))
        var header = ClientRequestHeader(correlation: CorrelationID(1), timeout: remaining, operation: .status)
        var (body, request) = ([UInt8](), [UInt8]())
        if case .initialize(let initialize) = question {
            header.operation = .initialize
            initialize.encode(into: &body)
        } else {
            StatusRequest.encode(into: &body)
        }
        guard unsafe header.encodeFrame(body: body.span.bytes, into: &request) else { return }
        loop.send(request, to: connection)
    }

    private mutating func record(_ status: NodeStatus, from target: Target) {
        // A node may answer at several endpoints. The one that the caller named is kept.
        let known = nodes.firstIndex { $0.status.identity == status.identity && $0.status.cluster == status.cluster }
        if let known {
            if target.origin == .named { nodes[known].endpoint = target.endpoint }
            if target.origin != .reported { nodes[known].isNamed = true }
        } else {
            nodes.append(FoundNode(endpoint: target.endpoint, isNamed: target.origin != .reported, status: status))
        }
        guard question == .statusOfMembers else { return }
        for member in status.members {
            if let endpoint = Endpoint(member.clientAddress) { dialOnce(endpoint, .reported) }
        }
    }
}
