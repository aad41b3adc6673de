package import LeaseModel
internal import LeaseholdBase

/// Authorization of commands. The leader checks a command before it proposes it, and every node checks it again when it
/// applies the entry. The result depends only on the state and the entry.
extension StateMachine {
    /// Returns the error if the identity of a command may not execute it, or nil.
    package func authorizationError(for command: borrowing CommandView) -> LeaseError? {
        let identity = command.header.identity
        // The cluster's own commands have no identity.
        if identity.byteCount == 0, command.header.request.instance.isReserved { return nil }
        if case .acquire(let acquire) = command.operation { return authorizationError(for: identity, acquire) }
        switch command.traits.right {
        case .none: return nil
        case .toName(let right): return authorizationError(for: identity, right, name: command.operation.subject.name)
        case .toClaim(let right): return authorizationError(for: identity, right, claim: command.operation.subject)
        case .administer: return authorizationError(for: identity, .administer, name: RawSpan())
        case .administratorCertificate:
            if Identity.Kind(of: identity) == .administrator, !rights.isBlocked(identity) { return nil }
            return .denied(identity: Text.string(identity), .administer, name: "")
        }
    }

    private func authorizationError(for identity: RawSpan, _ acquire: borrowing AcquireView) -> LeaseError? {
        // The answer to an acquire with a disruption budget describes the service.
        if acquire.budget != nil, let error = authorizationError(for: identity, .read, name: acquire.service) {
            return error
        }
        // A worker can be assigned any partition, and sets the count of its whole group.
        if acquire.worker != nil, let parsed = GroupLeaseName(acquire.name) {
            return authorizationError(
                for: identity, .hold, name: acquire.name.extracting(0..<parsed.groupByteCount + 1))
        }
        return authorizationError(for: identity, .hold, name: acquire.name)
    }

    /// Returns the error if an identity lacks a right, or nil. `name` is a lease name or a prefix of lease names.
    package func authorizationError(for identity: RawSpan, _ right: Right, name: RawSpan) -> LeaseError? {
        if rights.allows(identity, right, name) { return nil }
        return .denied(identity: Text.string(identity), right, name: Text.string(name))
    }

    /// Like ``authorizationError(for:_:name:)`` for a read. The error also names what the identity may read.
    package func readError(for identity: RawSpan, name: RawSpan) -> LeaseError? {
        if rights.allows(identity, .read, name) { return nil }
        return .denied(
            identity: Text.string(identity), .read, name: Text.string(name),
            readable: rights.readablePrefixes(of: identity, within: name))
    }

    /// Checks a right to the lease of a claim. If the command omits the lease name, the claim provides it.
    /// An unknown claim has its own error.
    private func authorizationError(for identity: RawSpan, _ right: Right, claim: borrowing ClaimView) -> LeaseError? {
        if claim.name.byteCount > 0 { return authorizationError(for: identity, right, name: claim.name) }
        guard let slot = claimStore.claim(claim.id) else {
            // A forced end can find the ended claims of other identities, so it needs the right to all leases.
            return right == .manage ? authorizationError(for: identity, right, name: RawSpan()) : nil
        }
        let name = claimStore.name(ofLease: claimStore.claims[slot].lease)
        let error = authorizationError(for: identity, right, name: name)
        guard error != nil, !rights.allows(identity, .read, name) else { return error }
        // Omit the name. Claim IDs are easy to guess, so a client could try them all and learn every lease name.
        return .denied(identity: Text.string(identity), right, name: "")
    }

    /// How many claims an identity may name in a renewal. An identity without the right to hold any lease can still
    /// name its own claims, and a few that have ended.
    package func maxRenewedClaims(of identity: RawSpan) -> Int {
        mayStoreRequests(of: identity) ? .max : claimStore.identityUsage.usage(of: identity).count + 16
    }

    /// Whether the owner of a claim has lost the right to hold its lease.
    func hasLostRight(_ slot: ClaimSlot) -> Bool {
        guard rights.areRestricted else { return false }
        let name = claimStore.name(ofLease: claimStore.claims[slot].lease)
        return !rights.allows(claimStore.identity(ofClaim: slot), .hold, name)
    }

    /// The note of claims whose owners have lost their right.
    private static var lostRightNote: EndNote {
        EndNote(by: "rules", note: "no rule allows this identity to hold the lease any more")
    }

    /// Answers the renewal of a claim whose owner has lost its right. A holder keeps the lease until its deadline, so
    /// that the next holder is not granted early. A waiter leaves the queue.
    mutating func renewWithoutRight(_ slot: ClaimSlot, into output: inout ApplyOutput) -> ClaimStatus {
        marks.hit(.renewalWithoutRight)
        let note = Self.lostRightNote
        guard claimStore.claims[slot].phase == .holding else {
            endClaimAndGrantWaiters(slot, .revoked, note: note, into: &output)
            return .ended(.revoked, note: note)
        }
        return .ending(.revoked, validFor: claimStore.claims[slot].deadline - logTime, note: note)
    }

    /// Ends a waiter instead of granting it the lease.
    mutating func endWaiterWithoutRight(_ slot: ClaimSlot, into output: inout ApplyOutput) {
        marks.hit(.waiterWithoutRight)
        let note = hasLostRight(slot) ? Self.lostRightNote : EndNote(by: "rules", note: "its credential has ended")
        endClaim(slot, .revoked, note: note, into: &output)
    }

    /// Whether the owner of a waiting claim has lost the right to hold the lease, or its credential.
    /// - Complexity: O(1) if there have never been rules, blocks or credentials.
    func mayNotBeGranted(_ slot: ClaimSlot) -> Bool {
        return hasLostRight(slot) || hasEndedCredential(slot)
    }

    /// Whether a waiter has come with a credential that was revoked, or has expired by the date of this entry.
    /// - Parameter time: How long ago it must have expired.
    func hasEndedCredential(_ slot: ClaimSlot, for time: Nanoseconds = .zero) -> Bool {
        let id = claimStore.details(ofClaim: slot).credential
        return id.rawValue > 0 && credentials[id].map { $0.expiresAt + time <= wallTime } ?? true
    }

    mutating func changeRights(_ change: borrowing RightsChangeView, into output: inout ApplyOutput) -> Outcome {
        switch change {
        case .setRules(let list, let version):
            guard version == rights.version else { return .rightsUnchanged(version: rights.version) }
            let replaced = rights.rules
            claimStore.work += list.count * Work.rule
            guard rights.setRules(list.rules, version: appliedIndex.rawValue) else { return .refused(.malformed) }
            output.replacedRules = replaced
        case .setBlocked(let identity, let isBlocked):
            guard rights.setBlocked(identity, isBlocked) else { return refuseOverloaded() }
        }
        return .rightsChanged(version: rights.version)
    }
}
