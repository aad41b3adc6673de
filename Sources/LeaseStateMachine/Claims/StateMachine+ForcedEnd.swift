package import LeaseModel
internal import LeaseholdBase

/// Forced ends by administrators, and transfers.
extension StateMachine {
    /// Ends any client's claim. A holder keeps the lease until its deadline or the end of the grace period, whichever
    /// is later, and can no longer renew. Waiters, and holders whose lease is revoked immediately, end at once.
    mutating func forceEnd(_ command: borrowing ForcedEndView, by identity: RawSpan, into output: inout ApplyOutput)
        -> Outcome
    {
        let id = command.claim.id
        guard let slot = findLiveClaim(id, at: claimStore.claim(id), into: &output),
            claimStore.belongs(slot, toLeaseNamed: command.claim.name)
        else {
            if command.mode == .now, let outcome = endLockDelay(command, by: identity, into: &output) { return outcome }
            return .refused(
                endedClaimStore.reason(of: id, name: command.claim.name).map { .ended($0) } ?? .claimUnknown)
        }
        // A claim from before a restore cannot be renewed anyway.
        if isRestored(id), command.mode != .now { return .refused(.ended(.restored)) }
        let note = administratorNote(by: command.by, note: command.note, identity: identity)
        if !recordStore.isEmpty { removeHolder(slot, mayDelete: true, into: &output) }
        guard case .afterGrace(let grace) = command.mode, claimStore.claims[slot].phase == .holding else {
            marks.hit(.endForcedAtOnce)
            endClaimAndGrantWaiters(slot, .revoked, note: note, into: &output)
            return .endForced(claim: id, .ended(.revoked, note: note))
        }
        // The first forced end decides when and why the claim ends. Later ones change nothing.
        let isRepeated = claimStore.forcedEndReason(ofClaim: slot) != nil
        if !isRepeated {
            marks.hit(.forcedEndScheduled)
            // A full state does not prevent the end, but only the audit log gets the text of the note.
            let keepsText = hasRoom(
                for: note.note.utf8.count, of: claimStore.identity(ofClaim: slot), within: entryState.allowance)
            let movesDeadline = logTime + grace > claimStore.claims[slot].deadline
            claimStore.setForcedEnd(
                of: slot, movesDeadline ? .afterGrace : .atDeadline,
                note: keepsText ? note : EndNote(by: note.by, note: ""))
            output.recordRevocationWithoutEvent(slot, of: claimStore, note: note)
            claimStore.extendDeadline(of: slot, to: logTime + grace)
            longestHold.record(grace + claimStore.details(ofClaim: slot).lockDelay, at: logTime)
        }
        return .endForced(claim: id, status(ofLive: slot), isRepeated: isRepeated)
    }

    /// Frees the slot of a claim that has ended. Returns nil unless its lock-delay runs.
    private mutating func endLockDelay(
        _ command: borrowing ForcedEndView, by identity: RawSpan, into output: inout ApplyOutput
    ) -> Outcome? {
        guard let slot = claimStore.lockDelayedClaim(command.claim.id), claimStore.claims[slot].deadline > logTime,
            claimStore.belongs(slot, toLeaseNamed: command.claim.name)
        else { return nil }
        marks.hit(.lockDelayRevoked)
        let lease = claimStore.claims[slot].lease
        let note = administratorNote(by: command.by, note: command.note, identity: identity)
        output.recordRevocationWithoutEvent(slot, of: claimStore, note: note)
        claimStore.remove(slot)
        grantWaiters(ofLease: lease, into: &output)
        return .endForced(claim: command.claim.id, .ended(.revoked, note: note))
    }

    /// Who has given an operator's command, and why. That is the verified identity, if there is one.
    /// The name that the administrator has given is not verified, and becomes part of the note.
    func administratorNote(by givenName: RawSpan, note: RawSpan, identity: RawSpan) -> EndNote {
        let (name, note) = (Text.string(givenName), Text.string(note))
        guard identity.byteCount > 0 else { return EndNote(by: name, note: note) }
        let isRepeated = givenName.hasSameBytes(as: identity)
        let texts = [isRepeated ? "" : name, note].filter { !$0.isEmpty }
        return EndNote(by: Text.string(identity), note: texts.joined(separator: ": "))
    }

    /// Transfers a lease from its holder to a waiting claim. This is the only exception to the order of the queue.
    mutating func transfer(
        _ command: borrowing LeaseTransferView, by identity: RawSpan, into output: inout ApplyOutput
    ) -> Outcome {
        let (id, successor) = (command.claim.id, command.successor)
        guard let slot = findLiveClaim(id, name: command.claim.name, identity: identity, into: &output) else {
            let reason = endedClaimStore.reason(of: id, name: command.claim.name, identity: identity)
            return .refused(reason.map { .ended($0) } ?? .claimUnknown)
        }
        if isRestored(id) { return .refused(.ended(.restored)) }
        let lease = claimStore.claims[slot].lease
        guard claimStore.claims[slot].phase == .holding, let next = claimStore.claim(successor),
            claimStore.claims[next].lease == lease, claimStore.claims[next].phase == .waiting
        else { return .refused(.notWaiting) }
        if let error = pauseError(forLeaseNamed: claimStore.name(ofLease: lease)) { return .refused(error) }
        if mustRefuse(waiter: next) {
            refuse(waiter: next, into: &output)
            grantWaiters(ofLease: lease, into: &output)
            return .refused(.notWaiting)
        }
        guard claimStore.capacitiesAllowTransfer(to: next) else {
            marks.hit(.transferBlocked)
            return .refused(.transferBlocked)
        }
        // This entry's index is already the token of another tenure.
        if hasGrantedWaiter(ofLease: lease) { return refuseOverloaded() }
        if let error = budgetError(transferringFrom: slot, to: next, by: identity, into: &output) {
            return .refused(error)
        }
        marks.hit(.leaseTransferred)
        endClaim(slot, .transferred, note: EndNote(successor: successor), into: &output)
        grant(next, into: &output)
        // Other slots may be free, and the new first waiter may fit its capacity and disruption budget although the
        // previous one did not.
        entryState.deferredGrants.append(lease)
        return .transferred(to: successor, token: claimStore.claims[next].token)
    }
}

extension StateMachine {
    /// Who has revoked the claim that an encoded command uses. Nil unless that is an ended claim of the command's identity.
    package func revocation(ofClaimIn bytes: RawSpan) -> EndNote? {
        guard let command = try? CommandView(bytes) else { return nil }
        let claim = command.operation.subject
        let status = endedClaimStore.status(of: claim.id, name: claim.name, identity: command.header.identity)
        guard case .ended(_, let note) = status else { return nil }
        return note?.revocation
    }
}
