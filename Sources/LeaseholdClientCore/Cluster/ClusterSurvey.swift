internal import LeaseholdBase
internal import LeaseholdWire

/// Asks the endpoints for their cluster before the client's first acquire (rule 21 in conformance/RULES.md).
///
/// Suppose that the address of a dead node has gone to a staging cluster. A client that reaches that address first would get a
/// lease that is held in production. So the survey passes only if no other cluster shows a leader, and one of these holds:
///
/// - Most endpoints name the client's cluster.
/// - Each address has answered, failed, or been silent for 2 s, and no other cluster has answered in the last 10 s. The
///   predecessor of a restored cluster does not count once it has been seen without a leader for 10 s.
///
/// A round begins when the client has reached a cluster with a leader. Its probes are connections of their own, which end with
/// the hello. Probes double the TLS handshakes of a fleet that starts. So the reached node vouches for the IP addresses of the
/// members to which it is connected. It never vouches for a name, which may lead this client to another machine.
struct ClusterSurvey: Sendable {
    private struct Probe: Sendable {
        let id: DialID
        let address: String
        var connection: ConnectionID?
    }

    private struct Round: Sendable {
        /// When the open probes are given up.
        let endsAt: MonotonicTime
        /// The addresses that were dialed, or that need no probe.
        var asked: [String] = []
        var answers = SurveyAnswers()
    }

    /// A cluster that has answered in a recent round.
    private struct Sighting: Sendable {
        let cluster: ClusterID
        /// Where it has answered, for messages.
        let addresses: String
        let seenAt: MonotonicTime
        /// Nil if it had a leader.
        let leaderlessSince: MonotonicTime?
    }

    /// How long a round waits for a silent address.
    private static var maxSilence: Nanoseconds { .seconds(2) }
    /// The pause after a round that has not passed. A standby must not dial all endpoints for each of its attempts.
    private static var roundInterval: Nanoseconds { .seconds(1) }
    /// The address of a member can pass to another cluster, so only a recent hello vouches for it.
    private static var helloLifetime: Nanoseconds { .seconds(2) }

    private(set) var hasPassed: Bool
    /// Why the last round has not passed. The code is `wrong_cluster` if several clusters had a leader.
    private(set) var obstacle: Refusal?
    /// Whether an acquire has waited for the survey since the last round.
    private(set) var isWanted = false
    /// The addresses of each endpoint: those of a name that has several, and otherwise the endpoint itself.
    var addresses: [[String]]
    private let hasUnambiguousNames: Bool
    /// The members for which the latest hello of the client's cluster vouches.
    private var vouched: (addresses: [String], until: MonotonicTime) = ([], .zero)
    private var round: Round?
    private var nextRoundAt = MonotonicTime.zero
    /// At most one for each answer of the last 10 s.
    private var sightings: [Sighting] = []
    private var probes: [Probe] = []
    private var dialCount: UInt32 = 0

    init(_ configuration: ClientConfiguration) {
        hasPassed = !configuration.surveysEndpoints || configuration.clusterID != .uninitialized
        hasUnambiguousNames = configuration.hasUnambiguousNames
        addresses = configuration.endpoints.map { [$0] }
    }

    var isRunning: Bool { round != nil }

    /// An acquire does not time out before this. The first round may take longer than a short wait allows.
    var earliestTimeout: MonotonicTime {
        guard let round, obstacle == nil else { return .zero }
        return round.endsAt + .seconds(1)
    }

    func deadline(now: MonotonicTime) -> MonotonicTime { round?.endsAt ?? (now < nextRoundAt ? nextRoundAt : .never) }

    /// Ends the survey, because the cluster is known.
    mutating func pass(_ context: inout ClientContext) {
        cancelRound(&context)
        hasPassed = true
        obstacle = nil
    }

    // MARK: Rounds

    mutating func recordWaitingRequest() { isWanted = true }

    /// Records the hello of a node of the client's cluster.
    mutating func record(_ hello: ServerHello, now: MonotonicTime) {
        guard !hasPassed else { return }
        let members = hello.connectedMembers.filter { hasUnambiguousNames || Self.isIPAddress($0) }
        vouched = (members, now + Self.helloLifetime)
    }

    private static func isIPAddress(_ address: String) -> Bool {
        let isIPv6 = address.hasPrefix("[")
        let isIPv4 = address.utf8.allSatisfy { "0123456789.:".utf8.contains($0) }
        return isIPv6 || isIPv4
    }

    /// Begins a round if one is due. The client's cluster must have a leader.
    mutating func beginRound(for own: ClusterView, _ pool: ConnectionPool, _ context: inout ClientContext) {
        assert(!hasPassed, "a survey that has passed is never repeated")
        guard round == nil, context.now >= nextRoundAt else { return }
        let connected = pool.connectedMembers.map {
            addresses.joined().contains($0.reachedAddress) ? $0.reachedAddress : $0.address
        }
        var new = Round(endsAt: context.now + Self.maxSilence)
        for address in connected + (context.now < vouched.until ? vouched.addresses : [])
        where !new.asked.contains(address) {
            new.asked.append(address)
            new.answers.record(own.id, hasLeader: true, at: address)
        }
        round = new
        continueRound(for: own, &context)
    }

    /// Asks the addresses that are missing, and ends the round if its answers are sufficient or complete.
    mutating func continueRound(for own: ClusterView, _ context: inout ClientContext) {
        guard var current = round else { return }
        let hasMajority = current.answers.isNamedByMajority(own.id, of: addresses)
        if !hasMajority, context.now < current.endsAt {
            for address in addresses.joined().prefix(ClientLimits.endpoints) where !current.asked.contains(address) {
                startProbe(of: address, in: &current, &context)
            }
            round = current
            guard probes.isEmpty else { return }
        }
        recordSightings(current.answers, now: context.now)
        obstacle = current.answers.conflict ?? (hasMajority ? nil : doubt(about: own))
        guard obstacle != nil else { return pass(&context) }
        cancelRound(&context)
        isWanted = false
        nextRoundAt = context.now + Self.roundInterval
    }

    /// Remembers the clusters of a round. Otherwise a restart of production's nodes would send a waiting client to a stranger.
    private mutating func recordSightings(_ answers: SurveyAnswers, now: MonotonicTime) {
        sightings.removeAll { now - $0.seenAt >= ClientTiming.clusterChangeDelay }
        for answer in answers.all {
            let alike = answers.all.filter { $0.cluster == answer.cluster }
            let hasLeader = alike.contains(where: \.hasLeader)
            let since = sightings.first { $0.cluster == answer.cluster }?.leaderlessSince ?? now
            sightings.removeAll { $0.cluster == answer.cluster }
            sightings.append(
                Sighting(
                    cluster: answer.cluster, addresses: alike.map(\.address).joined(separator: ", "), seenAt: now,
                    leaderlessSince: hasLeader ? nil : since))
        }
    }

    /// Returns why a cluster that only a minority names may be the wrong one, or nil if there is no other candidate.
    private func doubt(about own: ClusterView) -> Refusal? {
        let candidates = sightings.filter { sighting in
            let leaderless = sighting.seenAt - (sighting.leaderlessSince ?? sighting.seenAt)
            let isReplaced = sighting.cluster == own.predecessor && leaderless >= ClientTiming.clusterChangeDelay
            return !isReplaced
        }
        guard let mixture = Refusal(mixing: candidates.map { ($0.addresses, $0.cluster) }) else { return nil }
        let isRestore = candidates.contains { $0.cluster == own.predecessor }
        let hint = isRestore ? ", or wait until the old nodes have joined the restored cluster" : ""
        return Refusal(
            .unreachable,
            message: "only cluster \(own.id) has a leader, but it may be the wrong one, because \(mixture.message)"
                + hint)
    }

    private mutating func startProbe(of address: String, in round: inout Round, _ context: inout ClientContext) {
        dialCount &+= 1
        let probe = Probe(id: DialID(endpoint: nil, generation: dialCount), address: address)
        probes.append(probe)
        round.asked.append(address)
        assert(probes.count <= round.asked.count, "no probe outlives its round")
        context.effects.append(.dial(probe.id, address: address))
    }

    mutating func cancelRound(_ context: inout ClientContext) {
        round = nil
        for probe in exchange(&probes, with: []) {
            context.effects.append(probe.connection.map { .close($0) } ?? .cancelDial(probe.id))
        }
    }

    // MARK: Events of the driver

    func isDialing(_ id: DialID) -> Bool { probes.contains { $0.id == id && $0.connection == nil } }

    func uses(_ connection: ConnectionID) -> Bool { probes.contains { $0.connection == connection } }

    /// Sends the hello of a probe. It names no cluster, so that any node answers.
    mutating func handleDial(
        _ id: DialID, _ connection: ConnectionID, as instance: ClientInstance, proof: IdentityProof?,
        _ context: inout ClientContext
    ) {
        guard let index = probes.firstIndex(where: { $0.id == id }) else { return }
        probes[index].connection = connection
        let start = context.outgoing.count
        // With the client's own instance, this connection would get the notices of its grants.
        let probeInstance = ClientInstance((mix64(instance.rawValue) >> 1) | 1)
        ClientHello(instance: probeInstance, proof: proof).encodeFrame(into: &context.outgoing)
        context.effects.append(.send(connection, start..<context.outgoing.count))
    }

    mutating func handleDialFailure(_ id: DialID) { endProbe(with: nil) { $0.id == id } }

    mutating func handleEnd(of connection: ConnectionID) { endProbe(with: nil) { $0.connection == connection } }

    private mutating func endProbe(with hello: ServerHello?, where matches: (Probe) -> Bool) {
        guard let index = probes.firstIndex(where: matches) else { return }
        let address = probes.remove(at: index).address
        if let hello {
            round?.answers.record(hello.cluster, hasLeader: hello.leader.node != nil, at: address)
        } else {
            round?.answers.recordFailure(at: address)
        }
    }

    /// Handles the first frame of a probe, and returns how many bytes were consumed.
    mutating func receive(_ bytes: RawSpan, on connection: ConnectionID, _ context: inout ClientContext) -> Int {
        switch FrameParser.next(in: bytes) {
        case .incomplete: return 0
        case .invalid: handleEnd(of: connection)
        case .frame(let header, let body, _):
            let hello = header.kind == .serverHello ? try? ServerHello(decoding: bytes.extracting(body)) : nil
            endProbe(with: hello) { $0.connection == connection }
        }
        context.effects.append(.close(connection))
        return bytes.byteCount
    }
}

extension ClientCore {
    /// Whether the driver should call ``surveyAddresses(_:)`` before the turn.
    package var isSurveying: Bool { survey.isRunning || (!survey.hasPassed && requests.count > 0) }

    /// Whether the endpoints were found to belong to one cluster, or need no survey.
    package var hasSurveyed: Bool { survey.hasPassed }

    /// Reports the addresses of each configured endpoint: those of a name that has several, and otherwise the endpoint itself.
    package mutating func surveyAddresses(_ addresses: [[String]]) { survey.addresses = addresses }

    /// The addresses that the client was given.
    package var configuredAddresses: [String] { configuration.endpoints }
}
