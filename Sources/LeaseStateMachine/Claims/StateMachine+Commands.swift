internal import LeaseModel
internal import LeaseholdBase

/// The execution of commands that are new and valid.
extension StateMachine {
    mutating func renew(_ renewals: borrowing RenewalsView, into output: inout ApplyOutput) -> Outcome {
        guard renewals.count <= Limits.claimsPerRenewalEntry else { return .refused(.malformed) }
        claimStore.work += renewals.count * claimRenewalWork
        var lookahead = ByteReader(renewals.items)
        var reader = ByteReader(renewals.items)
        var remaining = renewals.count
        do {
            while remaining > 0 {
                // The claims of one client are spread over memory. Looking up a group before changing any of them lets
                // the processor wait for several cache misses at once.
                let groupCount = min(remaining, 16)
                var ids = InlineArray<16, ClaimID>(repeating: ClaimID(0))
                var slots = InlineArray<16, ClaimSlot>(repeating: .none)
                for position in 0..<groupCount {
                    ids[position] = try RenewalView(&lookahead).claimID
                    slots[position] = claimStore.candidateSlot(of: ids[position])
                }
                for position in 0..<groupCount where !claimStore.isActive(ids[position], atSlot: slots[position]) {
                    slots[position] = .none
                }
                for position in 0..<groupCount {
                    let item = try RenewalView(&reader)
                    output.statuses.append(renew(item, at: slots[position], into: &output))
                    if !recordStore.isEmpty { output.renewedClaims.append(ids[position]) }
                    if ids[position].rawValue >= appliedIndex.rawValue, output.futureClaim == nil,
                        rights.allowsAnyLease(item.identity, .hold)
                    {
                        output.futureClaim = (ids[position], Text.string(item.identity))
                    }
                }
                remaining -= groupCount
            }
        } catch {
            preconditionFailure("the items were validated when the command was read")
        }
        return .renewed
    }

    /// Extends a live claim by its TTL, whether it waits or holds. Never revives an expired claim (trap 48). A
    /// claim that an administrator has ended keeps its deadline.
    private mutating func renew(
        _ item: borrowing RenewalView, at candidate: ClaimSlot, into output: inout ApplyOutput
    ) -> ClaimStatus {
        let found = claimStore.isActive(item.claimID, atSlot: candidate) ? candidate : claimStore.claim(item.claimID)
        if let found, entryState.isAnythingDue, !reserveExpirationWork(forRenewalOf: found) {
            marks.hit(.renewalLeftExpirations)
            guard claimStore.matches(found, name: item.name, identity: item.identity) else { return .unknown }
            return claimStore.isExpired(found, at: logTime) ? status(of: item.claimID) : extend(found, into: &output)
        }
        guard
            let slot = findLiveClaim(item.claimID, at: found, name: item.name, identity: item.identity, into: &output)
        else {
            marks.hit(.renewalOfEnded)
            return endedClaimStore.status(of: item.claimID, name: item.name, identity: item.identity) ?? .unknown
        }
        return extend(slot, into: &output)
    }

    /// Whether a renewal may record the expirations of its lease. One entry renews claims of thousands of leases, and
    /// each can have thousands of expired claims. Recording them all would stall every node (trap 50).
    private mutating func reserveExpirationWork(forRenewalOf slot: ClaimSlot) -> Bool {
        entryState.claimsOfRenewedLeases += UInt64(claimStore.claimCount(ofLease: claimStore.claims[slot].lease))
        return entryState.claimsOfRenewedLeases <= settings.expirationsPerEntry && !hasReachedExpirationLimit
    }

    /// Renews a claim that has not expired.
    private mutating func extend(_ slot: ClaimSlot, into output: inout ApplyOutput) -> ClaimStatus {
        var row = claimStore.claims[slot]
        if isRestored(row.id) {
            marks.hit(.renewalOfRestored)
            return .ended(.restored)
        }
        if row.details == .none || !hasForcedEnd(slot) {
            if hasLostRight(slot) { return renewWithoutRight(slot, into: &output) }
            output.renewalMargins.append(row.deadline - logTime)
            // This renewal has come with another proof. Nodes may accept an expired credential for two seconds.
            if row.details != .none, row.phase == .waiting, hasEndedCredential(slot, for: .seconds(2)) {
                claimStore.forgetCredential(of: slot)
            }
            if claimStore.awaitsFullTTL(slot) { row.ttl = claimStore.giveFullTTL(to: slot) }
            claimStore.extendDeadline(of: slot, to: logTime + row.ttl)
            // One entry may renew a session many times.
            if recordStore.hasLockedKeys, row.deadline < logTime + row.ttl { extendKeys(ofSession: slot) }
        }
        return row.phase == .waiting ? .waiting(position: queuePosition(ofWaiter: slot)) : status(ofLive: slot)
    }

    /// Whether an administrator has ended the claim, so that it cannot be extended.
    private mutating func hasForcedEnd(_ slot: ClaimSlot) -> Bool {
        guard claimStore.forcedEndReason(ofClaim: slot) != nil else { return false }
        marks.hit(.renewalOfEnding)
        return true
    }

    /// The state of a claim that has not expired.
    func status(ofLive slot: ClaimSlot) -> ClaimStatus {
        let row = claimStore.claims[slot]
        if row.phase == .waiting { return .waiting(position: claimStore.queuePosition(ofWaiter: slot, at: logTime)) }
        if row.details != .none, let reason = claimStore.forcedEndReason(ofClaim: slot) {
            return .ending(reason, validFor: row.deadline - logTime, note: claimStore.note(ofClaim: slot))
        }
        return .holding(token: row.token, validFor: row.deadline - logTime)
    }

    mutating func release(
        _ claim: borrowing ClaimView, by identity: RawSpan, into output: inout ApplyOutput
    ) -> Outcome {
        let id = claim.id
        if let slot = findLiveClaim(id, name: claim.name, identity: identity, into: &output) {
            entryState.releasedClaim = id
            endClaimAndGrantWaiters(slot, .released, into: &output)
            return .released(claim: id, .released)
        }
        return answerForEndedClaim(claim, by: identity)
    }

    /// The answer to a release or completion of a claim that has already ended.
    mutating func answerForEndedClaim(_ claim: borrowing ClaimView, by identity: RawSpan) -> Outcome {
        let id = claim.id
        guard let reason = endedClaimStore.reason(of: id, name: claim.name, identity: identity) else {
            return .refused(.claimUnknown)
        }
        marks.hit(.releaseOfEnded)
        return .released(claim: id, reason)
    }

    mutating func update(
        _ command: borrowing UpdateView, _ header: borrowing RequestHeaderView, into output: inout ApplyOutput
    )
        -> Outcome
    {
        let id = command.claim.id
        let identity = header.identity
        guard let slot = findLiveClaim(id, name: command.claim.name, identity: identity, into: &output) else {
            let reason = endedClaimStore.reason(of: id, name: command.claim.name, identity: identity)
            return .refused(reason.map { .ended($0) } ?? .claimUnknown)
        }
        if isRestored(id) { return .refused(.ended(.restored)) }
        // A late update counts as applied just before the newer one. A caller that still waits gets no error.
        if requestStore.hasWrite(of: .value(of: id), after: header.request, by: identity) {
            return .updated(claim: id)
        }
        let growth = command.value.byteCount - Int(claimStore.claims[slot].valueLength)
        let weight = claimStore.weightChange(of: slot, withValue: command.value)
        guard hasRoom(for: weight, of: identity, contentGrowth: growth) else {
            return recordExpirationsToMakeRoom(into: &output)
                ? update(command, header, into: &output) : refuseStateFull(largestKind(for: identity))
        }
        claimStore.setValue(slot, to: command.value)
        if claimStore.claims[slot].phase == .holding { output.appendEvent(.updated, slot, of: claimStore) }
        return .updated(claim: id)
    }

    /// Cancels an acquire. Finds it by its request ID, first among the stored requests and then among the claims of the
    /// named lease. If the acquire may still arrive, stores the cancel so that the acquire has no effect. Acquires of
    /// other identities are not found.
    mutating func cancel(
        _ command: borrowing CancelView, by identity: RawSpan, into output: inout ApplyOutput
    ) -> Outcome {
        let target = command.target
        let instance = requestStore.instance(target.instance, of: identity)
        if let instance, let request = requestStore.request(target.sequence, of: instance) {
            let row = requestStore.requests[request]
            switch row.kind {
            case .cancelledInAdvance: return .cancelled(.remembered)
            case .answered: return .cancelled(.nothing)
            case .acquired where command.nonce != 0 && (row.contentHash ^ command.nonce) & 0xFFFF_FFFF != 0:
                return .cancelled(.nothing)
            case .acquired: return cancel(row.claimID, named: command.name, by: identity, into: &output)
            }
        }
        if command.nonce == 0, let lease = claimStore.lease(named: command.name),
            let claim = claimStore.claim(of: target, inLease: lease, identity: identity)
        {
            return cancel(claim, named: command.name, by: identity, into: &output)
        }
        if let instance {
            let lowestUnanswered = requestStore.instances[instance].lowestUnanswered
            if target.sequence < lowestUnanswered { return .cancelled(.nothing) }
            // No client is that far ahead, and such a row would hold back the removal of stored requests.
            if target.sequence - lowestUnanswered >= Limits.sequenceWindow { return .refused(.malformed) }
        }
        guard instance != nil || mayStoreRequests(of: identity) else {
            return .refused(.denied(identity: Text.string(identity), .hold, name: Text.string(command.name)))
        }
        // Clients retry after `overloaded`, and a retry finds the claim if the acquire has arrived since.
        guard instance.map({ hasRoomForRequest(target.sequence, of: $0) }) ?? true,
            hasRoomToRemember(for: identity, isNewInstance: instance == nil, within: .reserve)
        else { return refuseOverloaded() }
        marks.hit(.cancelRecorded)
        let owner = instance ?? requestStore.addInstance(target.instance, of: identity, at: logTime)
        requestStore.recordContact(with: owner, at: logTime)
        requestStore.add(target.sequence, of: owner, kind: .cancelledInAdvance, contentHash: 0)
        return .cancelled(.remembered)
    }

    private mutating func cancel(
        _ id: ClaimID, named name: RawSpan, by identity: RawSpan, into output: inout ApplyOutput
    ) -> Outcome {
        if let slot = findLiveClaim(id, name: name, identity: identity, into: &output) {
            marks.hit(.cancelEndedClaim)
            endClaimAndGrantWaiters(slot, .cancelled, into: &output)
            return .cancelled(.ended(claim: id))
        }
        guard let reason = endedClaimStore.reason(of: id, name: name, identity: identity) else {
            return .refused(.claimUnknown)
        }
        marks.hit(.cancelOfEnded)
        return .cancelled(reason == .cancelled ? .ended(claim: id) : .hadEnded(claim: id, reason))
    }

    /// Ends a claim as the result of a command, and grants its slot to the next waiter.
    mutating func endClaimAndGrantWaiters(
        _ slot: ClaimSlot, _ reason: EndReason, note: EndNote? = nil, into output: inout ApplyOutput
    ) {
        let lease = claimStore.claims[slot].lease
        endClaim(slot, reason, note: note, skippingLockDelay: true, into: &output)
        grantWaiters(ofLease: lease, into: &output)
    }

    /// Returns the slot of a live claim that belongs to the named lease and the identity, or nil. First records the
    /// due expirations of its lease, which may include this claim.
    mutating func findLiveClaim(
        _ id: ClaimID, name: RawSpan, identity: RawSpan, into output: inout ApplyOutput
    ) -> ClaimSlot? {
        findLiveClaim(id, at: claimStore.claim(id), name: name, identity: identity, into: &output)
    }

    private mutating func findLiveClaim(
        _ id: ClaimID, at found: ClaimSlot?, name: RawSpan, identity: RawSpan, into output: inout ApplyOutput
    ) -> ClaimSlot? {
        guard let slot = findLiveClaim(id, at: found, into: &output) else { return nil }
        return claimStore.matches(slot, name: name, identity: identity) ? slot : nil
    }

    /// Returns the slot of a live claim, or nil. First records the due expirations of its lease, which may include this
    /// claim.
    mutating func findLiveClaim(_ id: ClaimID, at found: ClaimSlot?, into output: inout ApplyOutput) -> ClaimSlot? {
        // Usually nothing is due, and the lease need not be loaded into the cache.
        guard let slot = found, entryState.isAnythingDue else { return found }
        recordExpirationsAndGrant(onLease: claimStore.claims[slot].lease, into: &output)
        return claimStore.isActive(id, atSlot: slot) ? slot : nil
    }
}
