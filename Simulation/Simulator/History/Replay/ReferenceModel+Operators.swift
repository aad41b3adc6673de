import LeaseModel
import LeaseholdBase

/// Administrative ends of claims, transfers and quotas.
extension ReferenceModel {
    /// A revocation leaves the holder the time until its deadline, and at least its grace period. Waiting claims, and
    /// claims revoked *now*, end immediately.
    mutating func forceEnd(_ forcedEnd: ForcedEnd, _ header: RequestHeader) -> Outcome {
        guard var note = administratorNote(by: forcedEnd.by, note: forcedEnd.note, identity: header.identity) else {
            return .refused(.malformed)
        }
        if case .afterGrace(let grace) = forcedEnd.mode, grace > Limits.ttl.upperBound { return .refused(.malformed) }
        let (id, name) = (forcedEnd.claim.id, forcedEnd.claim.name)
        guard isValid(name: name) else { return .refused(.nameInvalid) }
        expireAndGrant(leaseOf: id)
        let delay = lockDelays.firstIndex { $0.claim == id && $0.until > logTime && (name.isEmpty || $0.name == name) }
        if let delay, forcedEnd.mode == .now {
            grantNextWaiter(of: lockDelays.remove(at: delay).name)
            return .endForced(claim: id, .ended(.revoked, note: note))
        }
        guard let position = activeClaimIndex(id, name, nil) else {
            return .refused(endedClaim(id, name, nil).map { .ended($0.reason) } ?? .claimUnknown)
        }
        if id <= restoredThrough, forcedEnd.mode != .now { return .refused(.ended(.restored)) }
        let claim = claims[position]
        removeHolder(claim, mayDelete: true)
        guard claim.grant != nil, case .afterGrace(let grace) = forcedEnd.mode else {
            end(claim, .revoked, note: note)
            // Waiters that end in the same entry may already have displaced the record of this claim.
            return .endForced(claim: id, .ended(.revoked, note: note))
        }
        if claim.scheduledEnd == nil {
            if !fits(note.note.utf8.count, of: claim.identity, newContent: 0) { note = EndNote(by: note.by, note: "") }
            let deadline = max(claim.deadline, logTime + grace)
            claims[position].scheduledEnd = ScheduledEnd(note: note, hasMovedDeadline: deadline != claim.deadline)
            claims[position].deadline = deadline
        }
        return .endForced(claim: id, status(of: id), isRepeated: claim.scheduledEnd != nil)
    }

    /// The author of an operator's command. A verified name takes the place of the given one. Nil for invalid texts.
    func administratorNote(by name: String, note: String, identity: String) -> EndNote? {
        guard (1...Limits.noteBytes).contains(name.utf8.count), note.utf8.count <= Limits.noteBytes, name.isPrintable,
            note.isPrintable
        else { return nil }
        guard !identity.isEmpty else { return EndNote(by: name, note: note) }
        let given = name == identity ? "" : name
        let separator = given.isEmpty || note.isEmpty ? "" : ": "
        return EndNote(by: identity, note: given + separator + note)
    }

    /// A transfer is the only exception to the queue order: the holder chooses the next holder.
    mutating func transfer(_ transfer: LeaseTransfer, _ header: RequestHeader) -> Outcome {
        let id = transfer.claim.id
        guard isValid(name: transfer.claim.name) else { return .refused(.nameInvalid) }
        guard !isReserved(transfer.claim.name) else { return .refused(.nameReserved) }
        expireAndGrant(leaseOf: id)
        guard let position = activeClaimIndex(id, transfer.claim.name, header.identity) else {
            let ending = endedClaim(id, transfer.claim.name, header.identity)
            return .refused(ending.map { .ended($0.reason) } ?? .claimUnknown)
        }
        if id <= restoredThrough { return .refused(.ended(.restored)) }
        let former = claims[position]
        guard former.grant != nil, queue(for: former.name).contains(where: { $0.id == transfer.successor }) else {
            return .refused(.notWaiting)
        }
        if let error = pauseError(for: former.name) { return .refused(error) }
        if let next = claims.first(where: { $0.id == transfer.successor }), let (reason, note) = refusal(ofWaiter: next)
        {
            refusedWaiters += 1
            end(next, reason, note: note)
            return .refused(.notWaiting)
        }
        let capacities = queue(for: former.name).filter { $0.id <= transfer.successor }.map(\.capacity)
        guard let capacity = capacities.last, capacity == capacities.min(),
            takenSlots(of: former.name).count <= Int(capacity)
        else { return .refused(.transferBlocked) }
        guard !grantedByEntry.contains(former.name) else { return .refused(.overloaded) }
        if let budget = claims.first(where: { $0.id == transfer.successor })?.budget {
            expireService(budget.service)
            guard allows(budget, ignoring: id) else {
                return .refused(budgetError(for: budget, readBy: header.identity))
            }
        }
        endClaim(former, .transferred, note: EndNote(successor: transfer.successor), freesSlot: true)
        grant(transfer.successor)
        return .transferred(to: transfer.successor, token: FencingToken(index.rawValue))
    }

    /// Sets or removes the limit of claims under a prefix.
    mutating func change(_ quota: Quota) -> Outcome {
        guard !quota.prefix.isEmpty, isValid(name: quota.prefix) else { return .refused(.nameInvalid) }
        let others = quotas.filter { $0.prefix != quota.prefix }
        guard let limit = quota.maxClaims else {
            quotas = others
            return .quotaChanged
        }
        guard others.count < Limits.quotas else { return .refused(.overloaded) }
        let known = quotas.first { $0.prefix == quota.prefix }
        let changed = (quota.prefix, limit, known.map(\.countedThrough) ?? "")
        quotas = (others + [changed]).sorted { $0.prefix.precedes($1.prefix) }
        return .quotaChanged
    }

    /// A new quota takes effect after all claims under its prefix are counted. Each entry counts a limited number of
    /// leases of one quota, ordered by name.
    mutating func countForQuotas(max most: Int) {
        guard let position = quotas.firstIndex(where: { $0.countedThrough != nil }) else { return }
        let (prefix, _, after) = quotas[position]
        let names = Set(claims.map(\.name) + lockDelays.map(\.name))
            .filter { $0.hasUTF8Prefix(prefix) && after.map($0.follows) ?? true }
            .sorted { $0.precedes($1) }
        quotas[position].countedThrough = names.count < most ? nil : names[most - 1]
    }
}
