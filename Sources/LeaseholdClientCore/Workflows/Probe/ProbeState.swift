package import LeaseholdBase
package import LeaseholdWire

/// The decisions of a probe, which asks several nodes at once, each over its own connection, for their cluster or their
/// status.
///
/// The client core hides what a probe must report. It retries refusals, follows the leader, and refuses nodes of
/// another cluster. A probe asks each node once, and tells a refusal from a closed connection and from silence.
///
/// The lookup of a name can take seconds, for example if the first name server is down. That time counts against the
/// timeout of the probe, but not against the time that a node has to answer.
///
/// The driver calls ``start(into:)``, and then works in turns: it waits as long as ``beginTurn(now:into:)`` says, reports
/// what has happened, and calls ``endTurn(addresses:now:into:)``. It carries out the effects after each call.
package struct ProbeState: Sendable {
    package enum Question: Equatable, Sendable {
        /// The cluster's ID, which is part of the handshake.
        case cluster
        case status
        /// The status, also of nodes that a node reports.
        case statusOfMembers
        case initialize(InitializeRequest)

        /// Whether it goes to each address of a name, because different nodes may answer there.
        var asksAllAddresses: Bool { self != .status }
    }

    /// A node that reported its status.
    package struct FoundNode: Sendable {
        /// The endpoint where it answered.
        package internal(set) var endpoint: String
        /// Whether the caller named this endpoint, or a name with this address. Otherwise another node reported it.
        var isNamed: Bool
        package let status: NodeStatus
    }

    /// Why an endpoint is asked.
    enum Origin: Equatable {
        /// The caller has named it.
        case named
        /// It is one of several addresses of this name.
        case address(of: String)
        /// A node has reported it as the address of a member.
        case reported
    }

    /// One dial of an endpoint.
    struct Target {
        let endpoint: String
        let origin: Origin
        /// Nil until the driver has carried out the dial.
        var connection: ConnectionID?
        /// When its addresses were known, so that the dial could begin. Nil during the lookup of its name.
        var dialedAt: MonotonicTime?
        /// When to give up on this node, once another one has answered.
        var answerDeadline: MonotonicTime
        var isDone = false

        /// The endpoint that messages name.
        var subject: String { if case .address(let name) = origin { name } else { endpoint } }
    }

    /// The nodes that reported their status.
    package internal(set) var nodes: [FoundNode] = []
    /// The responses to ``Question/initialize(_:)``.
    package internal(set) var initializeResponses: [InitializeResponse] = []
    package internal(set) var initializeResponders: [InitializeResponder] = []
    /// Nodes that are running but report no status: their cluster is not bootstrapped, or they are stopping.
    package internal(set) var refusals: [String] = []
    /// Why endpoints have not answered.
    package private(set) var failures: [EndpointFailure] = []
    package private(set) var statusLine: StatusLineSchedule

    /// Whether a node has answered ``Question/cluster``, even if it belongs to no cluster yet.
    private(set) var hasClusterAnswer = false
    /// The answers to ``Question/cluster``, with the addresses that have failed.
    private(set) var answers = SurveyAnswers()
    /// The clusters from whose backups those clusters were restored.
    private(set) var predecessors: [ClusterID] = []
    /// The addresses of each endpoint, for the questions that go to all of them.
    private(set) var addresses: [[String]] = []
    /// The endpoints to which no connection could be opened.
    private(set) var dialFailures: [(endpoint: String, error: LinkError)] = []
    /// The named endpoints whose addresses are known, or that are known to have none.
    private(set) var lookedUp: [String] = []
    private(set) var targets: [Target] = []
    /// Why a node has denied the question.
    var denial: Refusal?

    let question: Question
    /// The endpoints that the caller has named.
    let endpoints: [String]
    let deadline: MonotonicTime
    /// How long a node may take to answer while no other one has.
    let answerTime: Nanoseconds
    private let normalize: @Sendable (String) -> String?

    /// More than the nodes of any cluster.
    package static var maxConnections: Int { 64 }
    /// How long a node may take to connect once another has answered. A machine that is down never does.
    private static var connectTimeout: Nanoseconds { .milliseconds(600) }
    /// How long a connected node may take to answer, in addition to the round trips. A suspended process never does.
    private static var answerTimeout: Nanoseconds { .milliseconds(250) }
    /// How long a lone endpoint may be silent before it gets another connection, and how many it gets at most.
    private static var redialDelay: Nanoseconds { .seconds(1) }
    private static var maxDialsOfLoneEndpoint: Int { 4 }
    /// How long the other nodes may take to name their cluster once one node has.
    private static var clusterTimeout: Nanoseconds { .milliseconds(100) }

    /// Creates a probe that ends when all endpoints have answered or time is up.
    /// - Parameters:
    ///   - timeout: Limits everything, including lookups.
    ///   - answerTime: Limits the wait for each node, after the lookup of its name.
    ///   - isInteractive: Whether a terminal can show a status line.
    ///   - normalize: Spells an address from a node or a name server as `endpoints` are spelled, so that it is dialed
    ///     only once. Returns nil if the address is invalid.
    package init(
        _ question: Question, at endpoints: [String], within timeout: Nanoseconds, answerTime: Nanoseconds?,
        isInteractive: Bool, now: MonotonicTime, normalize: @escaping @Sendable (String) -> String?
    ) {
        self.question = question
        self.endpoints = endpoints
        deadline = now + timeout
        self.answerTime = answerTime ?? timeout
        self.normalize = normalize
        statusLine = StatusLineSchedule(isInteractive: isInteractive, now: now)
    }

    /// How many connections were dialed, to the endpoints and to the addresses of their names.
    package var dialCount: Int { targets.count }

    /// The connections that wait for the lookup of their name.
    package var resolvingConnections: [ConnectionID] { targets.compactMap { $0.dialedAt == nil ? $0.connection : nil } }

    /// The first endpoint whose name is still being looked up.
    var pendingLookup: String? { targets.first { $0.dialedAt == nil && !$0.isDone }?.endpoint }

    var hasAnswer: Bool { !nodes.isEmpty || hasClusterAnswer }

    // MARK: Turns

    /// Dials the endpoints.
    package mutating func start(into effects: inout [ProbeEffect]) {
        for endpoint in endpoints { dialOnce(endpoint, .named, &effects) }
    }

    /// Returns until when the driver waits for events; nil if the probe has ended.
    package mutating func beginTurn(now: MonotonicTime, into effects: inout [ProbeEffect]) -> MonotonicTime? {
        guard let end = waitEnd, now < end else { return nil }
        guard let pendingLookup else { return min(end, nextRedial) }
        if let elapsed = statusLine.update(now: now) {
            effects.append(.showStatus("waiting for the name server to resolve \(pendingLookup)", elapsed: elapsed))
        }
        return min(end, nextRedial, statusLine.nextUpdate)
    }

    /// Dials what has become due or known in this turn.
    /// - Parameter addresses: For each endpoint, the addresses of its name if it has several, or else the endpoint.
    package mutating func endTurn(addresses: [[String]], now: MonotonicTime, into effects: inout [ProbeEffect]) {
        if now >= nextRedial { dial(endpoints[0], .named, &effects) }
        guard question.asksAllAddresses else { return }
        self.addresses = addresses
        for (name, addresses) in zip(endpoints, addresses) {
            for address in addresses { dialIfValid(address, .address(of: name), &effects) }
        }
    }

    /// When to stop waiting; nil if no answer is missing.
    private var waitEnd: MonotonicTime? {
        var latest: MonotonicTime?
        for target in targets where !target.isDone {
            let ownEnd = target.dialedAt.map { $0 + answerTime } ?? .never
            latest = max(latest ?? .zero, hasAnswer ? min(ownEnd, target.answerDeadline) : ownEnd)
        }
        return latest.map { min(deadline, $0) }
    }

    /// When a silent lone endpoint is dialed again. It may be a load balancer, which then chooses another node.
    private var nextRedial: MonotonicTime {
        guard question == .statusOfMembers, let last = targets.last, let dialedAt = last.dialedAt,
            targets.count < Self.maxDialsOfLoneEndpoint,
            nodes.isEmpty, targets.allSatisfy({ $0.endpoint == last.endpoint })
        else { return .never }
        return dialedAt + Self.redialDelay
    }

    // MARK: Events

    /// Records the result of ``ProbeEffect/dial(_:)``.
    /// - Parameter connection: Nil if the driver has no room for another connection. The dial then does not count.
    package mutating func handleDial(
        of endpoint: String, connection: ConnectionID?, isResolving: Bool, now: MonotonicTime
    ) {
        guard let index = targets.firstIndex(where: { $0.connection == nil && $0.endpoint == endpoint }) else { return }
        guard let connection else {
            targets.remove(at: index)
            return
        }
        targets[index].connection = connection
        if !isResolving { handleLookupEnd(of: connection, now: now) }
    }

    /// Starts the time that a node has to answer. Call it before the other events of the turn, even if the lookup has
    /// failed.
    package mutating func handleLookupEnd(of connection: ConnectionID, now: MonotonicTime) {
        guard let index = index(of: connection), targets[index].dialedAt == nil else { return }
        targets[index].dialedAt = now
        if !hasClusterAnswer { targets[index].answerDeadline = now + Self.connectTimeout }
    }

    /// Records that the addresses of a named endpoint are known, or that it is known to have none. Only the verdicts
    /// need this, so the driver may report it at the end.
    package mutating func handleLookupAnswer(for endpoint: String) { lookedUp.append(endpoint) }

    /// Begins the handshake.
    package mutating func handleConnected(
        _ connection: ConnectionID, now: MonotonicTime, into effects: inout [ProbeEffect]
    ) {
        guard let index = index(of: connection) else { return }
        // The handshake and the request take a round trip each, and connecting took one.
        let answerDeadline = now + (now - (targets[index].dialedAt ?? now)) * 3 + Self.answerTimeout
        // After the first answer, a shorter deadline holds for all endpoints.
        targets[index].answerDeadline =
            hasClusterAnswer ? min(answerDeadline, targets[index].answerDeadline) : answerDeadline
        effects.append(.sendHello(connection))
    }

    /// Records that no connection could be opened.
    /// - Parameter linkError: The same failure, as `leasehold status` shows it beside a member.
    package mutating func handleDialFailure(
        of connection: ConnectionID, _ failure: EndpointFailure, linkError: LinkError, into effects: inout [ProbeEffect]
    ) {
        guard let index = index(of: connection) else { return }
        dialFailures.append((targets[index].endpoint, linkError))
        fail(index, failure, &effects)
    }

    /// Records that an open connection has ended, or cannot be used. That is no failure if the node has answered.
    package mutating func handleFailure(
        of connection: ConnectionID, _ failure: EndpointFailure, into effects: inout [ProbeEffect]
    ) {
        guard let index = index(of: connection), !targets[index].isDone else { return }
        fail(index, failure, &effects)
    }

    // MARK: Targets

    func index(of connection: ConnectionID) -> Int? { targets.firstIndex { $0.connection == connection } }

    mutating func dialIfValid(_ address: String, _ origin: Origin, _ effects: inout [ProbeEffect]) {
        if let endpoint = normalize(address) { dialOnce(endpoint, origin, &effects) }
    }

    private mutating func dialOnce(_ endpoint: String, _ origin: Origin, _ effects: inout [ProbeEffect]) {
        if !targets.contains(where: { $0.endpoint == endpoint }) { dial(endpoint, origin, &effects) }
    }

    private mutating func dial(_ endpoint: String, _ origin: Origin, _ effects: inout [ProbeEffect]) {
        let answerDeadline = hasClusterAnswer ? targets[0].answerDeadline : .never
        targets.append(Target(endpoint: endpoint, origin: origin, answerDeadline: answerDeadline))
        effects.append(.dial(endpoint))
    }

    mutating func finish(_ index: Int, _ effects: inout [ProbeEffect]) {
        targets[index].isDone = true
        if let connection = targets[index].connection { effects.append(.close(connection)) }
    }

    mutating func fail(_ index: Int, _ failure: EndpointFailure, _ effects: inout [ProbeEffect]) {
        let target = targets[index]
        let address = target.subject
        // A node often listens at only one address of its name.
        let isTelling = address == target.endpoint || failure.cause.hasReachedNode || failure.cause.isAboutSettings
        let isKnown = failures.contains { $0.address == address && $0.cause.rank >= failure.cause.rank }
        if isTelling, !isKnown {
            failures.removeAll { $0.address == address }
            failures.append(EndpointFailure(failure.cause, at: address, failure.detail))
        }
        answers.recordFailure(at: target.endpoint)
        finish(index, &effects)
    }

    mutating func recordCluster(_ hello: ServerHello, from index: Int, now: MonotonicTime) {
        answers.record(hello.cluster, hasLeader: hello.leader.node != nil, at: targets[index].endpoint)
        predecessors.append(hello.predecessor)
        guard !hasClusterAnswer else { return }
        hasClusterAnswer = true
        for other in targets.indices { targets[other].answerDeadline = now + Self.clusterTimeout }
    }
}
