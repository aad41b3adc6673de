package import LeaseModel
internal import LeaseholdBase

/// Answers for identities that can change nothing. Their commands need no entry, so they cannot fill the log.
extension StateMachine {
    /// Whether an identity may hold no lease and has no claim.
    package func isPowerless(_ identity: RawSpan) -> Bool {
        !rights.allowsAnyLease(identity, .hold) && claimStore.identityUsage.usage(of: identity).count == 0
    }

    /// Appends the encoded outcome of a valid command whose identity ``isPowerless(_:)``.
    ///
    /// The outcome is true only if this state is current, and no earlier command of the identity is still unapplied.
    package func encodeOutcomeWithoutEntry(of command: borrowing CommandView, into bytes: inout [UInt8]) {
        guard case .renew(let renewals) = command.operation else {
            return outcomeWithoutEntry(of: command).encode(into: &bytes)
        }
        var statuses: [ClaimStatus] = []
        var reader = ByteReader(renewals.items)
        while let item = try? RenewalView(&reader) {
            let status = endedClaimStore.status(of: item.claimID, name: item.name, identity: item.identity)
            statuses.append(status ?? .unknown)
        }
        Outcome.renewed.encode(statuses: statuses.span, into: &bytes)
    }

    private func outcomeWithoutEntry(of command: borrowing CommandView) -> Outcome {
        let owner = command.header.identity
        // An earlier attempt may have been executed while the identity had rights.
        guard command.header.newestSeen >= retentionFloor else { return .refused(.requestExpired) }
        if let instance = requestStore.instance(command.header.request.instance, of: owner) {
            guard command.header.request.sequence >= requestStore.instances[instance].lowestUnanswered else {
                return .refused(.requestExpired)
            }
            if let slot = requestStore.request(command.header.request.sequence, of: instance) {
                let request = requestStore.requests[slot]
                let isRetry = request.kind == .answered && request.contentHash == command.contentHash
                return isRetry ? storedOutcome(of: slot) : .refused(.requestReused)
            }
        }
        let claim = command.operation.subject
        let identity = command.header.identity
        let reason = endedClaimStore.reason(of: claim.id, name: claim.name, identity: identity)
        switch command.kind {
        case .release, .complete: return reason.map { .released(claim: claim.id, $0) } ?? .refused(.claimUnknown)
        case .update, .transfer: return .refused(reason.map { .ended($0) } ?? .claimUnknown)
        // A cancel is not remembered, so it cannot promise that its acquire will have no effect.
        default: return .refused(.denied(identity: Text.string(identity), .hold, name: Text.string(claim.name)))
        }
    }
}
