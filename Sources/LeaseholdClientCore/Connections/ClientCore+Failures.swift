internal import LeaseholdBase
package import LeaseholdWire

/// What has kept the client from the leader since the last outcome of a command.
extension ClientCore {
    /// The most telling failure. Of equal ones, the newest.
    package var lastFailure: EndpointFailure? {
        failures.lazy.map(\.failure).reversed().max { $0.cause.rank < $1.cause.rank }
    }

    /// Why no node serves the client.
    package var unreachableReason: Refusal {
        // The lanes of a lone endpoint often fail alike.
        var distinct: [EndpointFailure] = []
        for (_, failure) in failures
        where !distinct.contains(where: { $0.address == failure.address && $0.detail == failure.detail }) {
            distinct.append(failure)
        }
        var withoutFailure: [String] = []
        for endpoint in connections.endpoints where !distinct.contains(where: { $0.address == endpoint.address }) {
            if endpoint.connectingSince != nil {
                // A short timeout can end before that of the dial.
                distinct.append(.silence(at: endpoint.address))
                withoutFailure.removeAll { $0 == endpoint.address }
            } else if !withoutFailure.contains(endpoint.address) {
                withoutFailure.append(endpoint.address)
            }
        }
        return Refusal(
            distinct, endpointCount: distinct.count + withoutFailure.count,
            areDefault: configuration.hasDefaultEndpoints && !refusals.wasAccepted)
    }

    /// Why all endpoints keep refusing the client. Nil if one may accept it.
    package var settingsRefusal: Refusal? { refusals.isUnanimous ? unreachableReason : nil }

    /// The failure at a node that refuses the client's identity.
    package var identityRefusal: EndpointFailure? { failures.first { $0.failure.cause == .unauthenticated }?.failure }

    /// Why the cluster cannot serve, if a node has said that, and no other one leads to a leader.
    package var outage: Refusal? {
        guard connections.leader == nil else { return nil }
        let hasTriedAll = connections.endpoints.indices.allSatisfy { index in
            let isPausedLane = connections.isFurtherLane(index) && context.now < connections.nextDialTime(index)
            return failure(at: index) != nil || isPausedLane
        }
        let isReported = failures.contains { $0.failure.cause == .noQuorum } || lastFailure?.cause == .notReady
        return hasTriedAll && isReported ? unreachableReason : nil
    }

    /// Replaces the failure of an endpoint. The answer of a node counts until that node becomes unreachable.
    mutating func record(_ failure: EndpointFailure, at endpoint: Int) {
        var failure = failure
        failure.address = connections.endpoints[endpoint].address
        let earlier = self.failure(at: endpoint)
        if let earlier, failure.cause == .unconfirmed, earlier.cause.rank > failure.cause.rank { return }
        // A discovered endpoint may have been replaced.
        let endpoints = connections.endpoints
        failures.removeAll { $0.endpoint == endpoint || $0.failure.address != endpoints[$0.endpoint].address }
        failures.append((endpoint, failure))
    }

    /// Updates the failure of an endpoint after its node has said whether it knows a leader.
    mutating func recordFailure(in hint: LeaderHint, at endpoint: Int) {
        if let outage = hint.outage {
            hasOutageReport = configuration.failsDuringOutage
            return record(EndpointFailure(outage == .noCluster ? .notReady : .noQuorum, "\(outage)"), at: endpoint)
        }
        guard hint.node != nil else {
            return record(EndpointFailure(.noLeader, "the node knows no leader"), at: endpoint)
        }
        guard let earlier = failure(at: endpoint), earlier.cause != .unconfirmed else { return }
        failures.removeAll { $0.endpoint == endpoint }
        // A leader that commits nothing still answers pings.
        if earlier.isRequestTimeout { record(.requestTimeout(isNodeSilent: false), at: endpoint) }
    }

    func failure(at endpoint: Int) -> EndpointFailure? {
        failures.first { $0.endpoint == endpoint && $0.failure.address == connections.endpoints[endpoint].address }?
            .failure
    }

    /// Completes the requests that only wait for a leader, if a node has just reported an ``outage``.
    /// - Complexity: O(requests)
    mutating func failRequestsInOutage() {
        hasOutageReport = false
        guard let outage else { return }
        for index in requests.indices where requests[index].phase == .ready || requests[index].phase == .backingOff {
            let request = requests[index]
            // A caller that cannot follow its claims renews them instead, so it must not get the result at once.
            guard !request.isQueued, !request.kind.isInternal, request.kind != .followClaims,
                request.pinnedEndpoint < 0,
                !request.allowsStale || request.failures > 0
            else { continue }
            completeUnanswered(index, .unreachable(outage))
        }
    }
}
