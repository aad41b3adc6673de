package import LeaseholdBase
internal import LeaseholdWire

/// Asks all endpoints for their cluster, once, before the client's first acquire.
///
/// A client stays with the first cluster that it reaches. If its endpoints belong to several, clients would spread over
/// them, and each cluster would grant the same lease. The survey has connections of its own, which end with the hello.
///
/// It begins when the client has reached a cluster with a leader. It skips the IP addresses of the members to which that
/// node is connected, because probes double the TLS handshakes of a fleet that starts. It never skips a name, which may
/// lead this client to another machine than that node.
package struct ClusterSurvey: Sendable {
    private struct Probe: Sendable {
        let id: EndpointID
        let address: String
        var connection: ConnectionID?
    }

    private struct Round: Sendable {
        let startedAt: MonotonicTime
        /// When the open probes are given up.
        let endsAt: MonotonicTime
        /// The addresses that were dialed.
        var asked: [String] = []
        /// The nodes that know a leader.
        var clusters: [(address: String, cluster: ClusterID)] = []
    }

    /// The latest hello on one of the client's own connections.
    private struct Welcome: Sendable {
        var connectedMembers: [String] = []
        var receivedAt = MonotonicTime.zero
        var dialDuration = Nanoseconds.zero
    }

    /// How much longer than the client's own dial a probe may take.
    package static var timeout: Nanoseconds { .milliseconds(100) }
    /// How long a round takes at most.
    private static var maxDuration: Nanoseconds { .seconds(1) }
    /// After this time, a round that has not passed is repeated, and a hello is outdated.
    private static var lifetime: Nanoseconds { .seconds(2) }
    /// Tells the dials of a survey from those of the endpoints.
    private static var slot: UInt32 { .max }

    private(set) var hasPassed: Bool
    /// Whether the last verdict has found several clusters. The client has then sent no acquire, so nothing ties it to
    /// the cluster that it has reached first.
    var hasFoundConflict: Bool { conflict != nil }
    /// The clusters of that verdict.
    private(set) var conflict: Refusal?
    /// Whether an acquire has waited for the survey since its last verdict.
    var isWanted = false
    /// The addresses behind names that have several.
    var addresses: [String] = []
    private let hasUnambiguousNames: Bool
    private var welcome = Welcome()
    private var round: Round?
    private var probes: [Probe] = []
    private var dialCount: UInt32 = 0

    init(_ configuration: ClientConfiguration) {
        hasPassed = !configuration.surveysEndpoints || configuration.clusterID != .uninitialized
        hasUnambiguousNames = configuration.hasUnambiguousNames
    }

    var deadline: MonotonicTime { probes.isEmpty ? .never : round?.endsAt ?? .never }

    mutating func skip() { hasPassed = true }

    // MARK: Rounds

    /// Records the hello of a node of the client's cluster.
    mutating func record(_ hello: ServerHello, dialedAt: MonotonicTime, now: MonotonicTime) {
        guard !hasPassed else { return }
        let members = hello.connectedMembers.filter { hasUnambiguousNames || Self.isIPAddress($0) }
        welcome = Welcome(connectedMembers: members, receivedAt: now, dialDuration: now - dialedAt)
    }

    private static func isIPAddress(_ address: String) -> Bool {
        let isIPv6 = address.hasPrefix("[")
        let isIPv4 = address.utf8.allSatisfy { "0123456789.:".utf8.contains($0) }
        return isIPv6 || isIPv4
    }

    /// Decides whether an acquire may be sent to the client's cluster, which has a leader.
    /// - Returns: Nil while answers are missing.
    mutating func verdict(for own: ClusterID, _ pool: borrowing ConnectionPool, _ context: inout ClientContext) -> Bool?
    {
        assert(!hasPassed, "a survey that has passed is never repeated")
        let now = context.now
        if deadline <= now { closeProbes(&context) }
        let connected = pool.endpoints.filter { $0.openConnection != nil }.map(\.address)
        // The address of a member can pass to another cluster, so only a recent hello vouches for it.
        let isWelcomeRecent = now - welcome.receivedAt < Self.lifetime
        let known = connected + (isWelcomeRecent ? welcome.connectedMembers : [])
        var current = currentRound(now: now)
        for address in pool.configuration.endpoints + addresses where !known.contains(address) {
            startProbe(of: address, in: &current, &context)
        }
        round = current
        guard probes.isEmpty else { return nil }
        conflict = Refusal(mixing: [(connected.joined(separator: ", "), own)] + current.clusters)
        isWanted = false
        hasPassed = current.clusters.allSatisfy { $0.cluster == own }
        return hasPassed
    }

    /// Returns the last round, or a new one if its result is outdated.
    ///
    /// A standby repeats its acquire after a conflict. It must notice when the operator has stopped the other cluster, but it
    /// must not dial all endpoints for each attempt.
    private func currentRound(now: MonotonicTime) -> Round {
        if let round {
            let isOutdated = probes.isEmpty && now - round.startedAt >= Self.lifetime
            if !isOutdated { return round }
        }
        return Round(startedAt: now, endsAt: now + min(welcome.dialDuration + Self.timeout, Self.maxDuration))
    }

    /// Dials an address, unless the round has asked it already, is over, or has reached the limit of endpoints.
    private mutating func startProbe(of address: String, in round: inout Round, _ context: inout ClientContext) {
        let isOpen = context.now < round.endsAt && round.asked.count < ClientLimits.endpoints
        guard isOpen, !round.asked.contains(address) else { return }
        dialCount &+= 1
        let probe = Probe(id: EndpointID(slot: Self.slot, dial: dialCount), address: address)
        probes.append(probe)
        round.asked.append(address)
        assert(probes.count <= round.asked.count, "no probe outlives its round")
        context.effects.append(.dial(probe.id, address: address))
    }

    mutating func closeProbes(_ context: inout ClientContext) {
        for probe in exchange(&probes, with: []) {
            context.effects.append(probe.connection.map { .close($0) } ?? .cancelDial(probe.id))
        }
    }

    // MARK: Events of the driver

    func isDialing(_ id: EndpointID) -> Bool { probes.contains { $0.id == id && $0.connection == nil } }

    func uses(_ connection: ConnectionID) -> Bool { probes.contains { $0.connection == connection } }

    /// Sends the hello of a probe. It names no cluster, so that any node answers.
    mutating func handleDial(
        _ id: EndpointID, _ connection: ConnectionID, as instance: ClientInstance, proof: IdentityProof?,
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

    mutating func handleDialFailure(_ id: EndpointID) { probes.removeAll { $0.id == id } }

    mutating func handleEnd(of connection: ConnectionID) { probes.removeAll { $0.connection == connection } }

    /// Handles the first frame of a probe, and returns how many bytes were consumed.
    mutating func receive(_ bytes: RawSpan, on connection: ConnectionID, _ context: inout ClientContext) -> Int {
        switch FrameParser.next(in: bytes) {
        case .incomplete: return 0
        case .invalid: break
        case .frame(let header, let body, _):
            guard header.kind == .serverHello, let hello = try? ServerHello(decoding: bytes.extracting(body)) else {
                break
            }
            // A remnant of an old cluster has no leader, and must not keep the client from the cluster that works.
            let hasLeader = hello.leader.node != nil
            if hasLeader, let probe = probes.first(where: { $0.connection == connection }) {
                round?.clusters.append((probe.address, hello.cluster))
            }
        }
        handleEnd(of: connection)
        context.effects.append(.close(connection))
        return bytes.byteCount
    }
}

extension ClientCore {
    /// Whether the driver should call ``surveyAddresses(_:)`` before the turn.
    package var isSurveying: Bool { !survey.hasPassed && requests.count > 0 }

    /// Whether the endpoints were found to belong to one cluster, or need no survey.
    package var hasSurveyed: Bool { survey.hasPassed }

    /// Reports all addresses of the configured names that have several.
    package mutating func surveyAddresses(_ addresses: [String]) { survey.addresses = addresses }

    /// The addresses that the client was given.
    package var configuredAddresses: [String] { configuration.endpoints }

    /// Ends the survey, because the process has made one of its own for the same endpoints.
    package mutating func skipSurvey() { survey.skip() }
}
