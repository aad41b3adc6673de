import LeaseholdBase
import LeaseholdWire

/// What has kept the client from the leader since the last outcome of a command. Error messages are made from it.
struct EndpointFailures: Sendable {
    /// The newest failure of each endpoint, oldest first.
    private var entries: [(endpoint: EndpointIndex, failure: EndpointFailure)] = []
    private var refusals = SettingsRefusals()
    /// Whether a node has reported an outage in this turn.
    private var hasOutageReport = false
    /// See ``ClientConfiguration/hasDefaultEndpoints``.
    private let hasDefaultEndpoints: Bool

    init(_ configuration: ClientConfiguration) { hasDefaultEndpoints = configuration.hasDefaultEndpoints }

    // MARK: Questions

    var isEmpty: Bool { entries.isEmpty }
    /// Whether a node has ever accepted the client.
    var wasAccepted: Bool { refusals.wasAccepted }
    /// Whether all endpoints keep refusing the client's settings.
    var areSettingsRefused: Bool { refusals.isUnanimous }

    /// Whether nobody has chosen the endpoints, and none of them has ever led to a node.
    private var hasUnprovenDefaults: Bool { hasDefaultEndpoints && !wasAccepted }

    /// The failure that explains the most. Of equal ones, the newest.
    var mostTelling: EndpointFailure? { entries.lazy.map(\.failure).reversed().max { $0.cause.rank < $1.cause.rank } }

    /// The oldest failure with a cause.
    func first(causedBy cause: EndpointFailure.Cause) -> EndpointFailure? {
        entries.first { $0.failure.cause == cause }?.failure
    }

    func failure(at endpoint: EndpointIndex, in pool: ConnectionPool) -> EndpointFailure? {
        let address = pool.address(of: endpoint)
        return entries.first { $0.endpoint == endpoint && $0.failure.address == address }?.failure
    }

    /// Why no node serves the client.
    func unreachableReason(in pool: ConnectionPool) -> Refusal {
        // The lanes of a lone endpoint often fail alike.
        var distinct: [EndpointFailure] = []
        for (_, failure) in entries
        where !distinct.contains(where: { $0.address == failure.address && $0.detail == failure.detail }) {
            distinct.append(failure)
        }
        var withoutFailure: [String] = []
        for endpoint in pool.indices {
            let address = pool.address(of: endpoint)
            guard !distinct.contains(where: { $0.address == address }) else { continue }
            if case .connecting = pool.progress(of: endpoint) {
                // The timeout of a request can be shorter than that of the dial.
                distinct.append(.silence(at: address))
                withoutFailure.removeAll { $0 == address }
            } else if !withoutFailure.contains(address) {
                withoutFailure.append(address)
            }
        }
        return Refusal(distinct, endpointCount: distinct.count + withoutFailure.count, areDefault: hasUnprovenDefaults)
    }

    /// Whether a node has said that the cluster cannot serve, and no other endpoint leads to a leader.
    func indicateOutage(in pool: ConnectionPool, now: MonotonicTime) -> Bool {
        guard pool.leader == nil else { return false }
        for endpoint in pool.indices {
            let isPausedLane = pool.isFurtherLane(endpoint) && now < pool.nextDialTime(endpoint)
            if failure(at: endpoint, in: pool) == nil, !isPausedLane { return false }
        }
        return first(causedBy: .noQuorum) != nil || mostTelling?.cause == .notReady
    }

    /// Returns whether a node has reported an outage since the last call.
    mutating func takeOutageReport() -> Bool { exchange(&hasOutageReport, with: false) }

    // MARK: Events

    /// Forgets all failures, because the cluster has answered a command, or because the client uses another cluster.
    mutating func removeAll() { if !entries.isEmpty { entries.removeAll() } }

    /// Replaces the failure of an endpoint. But if its node has said why it cannot serve, a mere timeout does not replace that.
    mutating func record(_ failure: EndpointFailure, at endpoint: EndpointIndex, in pool: ConnectionPool) {
        if failure.cause == .unconfirmed, let earlier = self.failure(at: endpoint, in: pool),
            earlier.cause.rank > failure.cause.rank
        {
            return
        }
        var failure = failure
        failure.address = pool.address(of: endpoint)
        // A discovered endpoint may have been replaced, and its failure goes with it.
        entries.removeAll { $0.endpoint == endpoint || $0.failure.address != pool.address(of: $0.endpoint) }
        entries.append((endpoint, failure))
    }

    /// Updates the failure of an endpoint after its node has said whether it knows a leader.
    mutating func record(_ hint: LeaderHint, from endpoint: EndpointIndex, in pool: ConnectionPool) {
        if let outage = hint.outage {
            hasOutageReport = true
            return record(
                EndpointFailure(outage == .noCluster ? .notReady : .noQuorum, "\(outage)"), at: endpoint, in: pool)
        }
        guard hint.node != nil else {
            return record(EndpointFailure(.noLeader, "the node knows no leader"), at: endpoint, in: pool)
        }
        guard let earlier = failure(at: endpoint, in: pool), earlier.cause != .unconfirmed else { return }
        entries.removeAll { $0.endpoint == endpoint }
        // A leader that commits nothing still answers pings.
        if earlier.isRequestTimeout { record(.requestTimeout(isNodeSilent: false), at: endpoint, in: pool) }
    }

    /// Records the end of a connection or a dial.
    /// - Parameter failure: Nil if the client has closed the connection without a fault of the node.
    mutating func recordEnd(
        of endpoint: EndpointIndex, because failure: EndpointFailure?, in pool: ConnectionPool,
        now: MonotonicTime
    ) {
        // An endpoint that has led to a node before only has an outage. Its proxy may answer meanwhile.
        let isProxy = failure?.cause == .wrongPort && wasAccepted
        let failure = isProxy ? EndpointFailure(.closed, "another program answers") : failure
        if let failure { record(failure, at: endpoint, in: pool) }
        let isRefusal = failure.map { showsMistakeInSettings($0.cause) } ?? false
        refusals.recordEnd(at: endpoint, of: pool.count, isRefusal: isRefusal, now: now)
    }

    private func showsMistakeInSettings(_ cause: EndpointFailure.Cause) -> Bool {
        cause.isAboutSettings || (cause == .notListening && hasUnprovenDefaults)
    }

    /// Records that a node has accepted the client. The failures of other dials of the same address are over.
    mutating func recordAcceptance(by endpoint: EndpointIndex, in pool: ConnectionPool) {
        for lane in pool.indices where pool.isFurtherLane(lane) { entries.removeAll { $0.endpoint == lane } }
        refusals.recordAcceptance(by: endpoint)
    }
}
