internal import LeaseholdBase
package import LeaseholdWire

/// Why the endpoints of a probe have not answered.
extension ProbeState {
    /// Why no endpoint has answered, by the most telling failure.
    package func error(areDefault: Bool = false) -> Refusal {
        let asked = askedEndpoints
        let silent = asked.filter { endpoint in
            let hasFailed = failures.contains { $0.address == endpoint }
            return !hasFailed && !targets.contains { $0.endpoint == endpoint && $0.isDone }
        }
        let all = failures + silent.map { failure(ofSilent: $0) }
        return denial ?? Refusal(all, endpointCount: asked.count, areDefault: areDefault)
    }

    /// The ``error(areDefault:)``, if waiting cannot help: a setting is wrong, or nothing listens at the default
    /// endpoints.
    package func mistake(areDefault: Bool = false) -> Refusal? {
        guard !hasAnswer else { return nil }
        let error = error(areDefault: areDefault)
        let isAbsent = areDefault && failures.count { $0.cause == .notListening } == askedEndpoints.count
        return isAbsent || error.errorClass != .unavailable ? error : nil
    }

    /// Why an endpoint gave no status. Nil if that is not known.
    package func linkError(at endpoint: String) -> LinkError? {
        dialFailures.first { $0.endpoint == endpoint }?.error
            ?? failures.first { $0.address == endpoint }.map { LinkError(.refused, $0.detail) }
    }

    private func failure(ofSilent endpoint: String) -> EndpointFailure {
        guard targets.contains(where: { $0.endpoint == endpoint && $0.dialedAt == nil }) else {
            return .silence(at: endpoint)
        }
        return EndpointFailure(.unresolved, at: endpoint, "the name server does not answer")
    }

    /// The endpoints that were named or reported, each once.
    private var askedEndpoints: [String] {
        var asked: [String] = []
        for target in targets where !asked.contains(target.subject) {
            asked.append(target.subject)
        }
        return asked
    }
}
