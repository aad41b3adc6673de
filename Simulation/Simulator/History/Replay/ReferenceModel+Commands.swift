import LeaseModel
import LeaseholdBase

/// The effects of client commands.
extension ReferenceModel {
    /// Performs a valid acquire. Grants a free slot immediately if nobody waits for it. Otherwise the claim joins the
    /// queue if it is willing to wait.
    mutating func acquire(_ acquire: Acquire, _ header: RequestHeader, by credential: UInt64 = 0) -> Outcome {
        if logTime < quarantineEnd { return .refused(.quarantined(remaining: quarantineEnd - logTime)) }
        if let budget = acquire.budget { expireService(budget.service) }
        expireAndGrant(acquire.name)
        if let isService = isService(acquire.name), isService != (acquire.capacity == Limits.unlimited) {
            return .refused(.capacityMismatch)
        }
        if let worker = acquire.worker, let error = refusal(of: worker, on: acquire.name) { return .refused(error) }
        if let error = refusal(ofRun: acquire.job, on: acquire.name) { return .refused(error) }
        if let budget = acquire.budget, let member = budget.member, !isMember(member, of: budget.service) {
            return .refused(.claimUnknown)
        }
        let waitReason = reasonToWait(for: acquire, header.identity)
        let holds = waitReason == nil
        if let waitReason, acquire.wait == .none { return .refused(waitReason) }
        let id = ClaimID(index.rawValue)
        var claim = Claim(
            id: id, name: acquire.name, holder: acquire.holder, ttl: acquire.ttl, deadline: logTime + acquire.ttl,
            value: acquire.value, identity: header.identity, request: header.request, capacity: acquire.capacity,
            lockDelay: acquire.lockDelay, budget: acquire.budget, job: acquire.job)
        if case .upTo(let time) = acquire.wait { claim.waitDeadline = logTime + time }
        (claim.worker, claim.credential) = (acquire.worker, credential)
        if !holds, let waitingTTL = acquire.waitingTTL, waitingTTL < acquire.ttl {
            (claim.ttl, claim.deadline, claim.fullTTL) = (waitingTTL, logTime + waitingTTL, acquire.ttl)
        }
        if !holds, settings.level >= 2 { claim.queuedAt = wallTime }
        if let refusal = limitError(for: claim, holds: holds) {
            if recordExpirationsForCapacity() { return self.acquire(acquire, header, by: credential) }
            // More claims may have expired without being recorded.
            if case .quotaExceeded = refusal, recordedExpirations >= Int(clamping: settings.expirationsPerEntry) {
                return .refused(.overloaded)
            }
            return .refused(refusal)
        }
        if claim.job != nil, !makeRoomForJob(claim.name, of: claim.identity) { return .refused(.stateFull(.jobs)) }
        claims.append(claim)
        if holds { grant(id) } else { recordEvent(.queued, claim) }
        return .acquired(claim: id, status(of: id))
    }

    /// Why a new claim is not granted immediately.
    private func reasonToWait(for acquire: Acquire, _ identity: String) -> LeaseError? {
        if let error = pauseError(for: acquire.name) { return error }
        let first = queue(for: acquire.name).first
        // An entry grants at most one claim per lease, because its index is the fencing token.
        let hasGranted = grantedByEntry.contains(acquire.name)
        let isBehindWaiter = first.map { hasGranted || !hasFreeSlot(acquire.name, for: $0.capacity) } ?? false
        if isBehindWaiter || !hasFreeSlot(acquire.name, for: acquire.capacity) {
            guard var held = currentHolder(of: acquire.name) else { return .overloaded }
            if let first, hasFreeSlot(acquire.name, for: acquire.capacity) { held.waiter = first.holder }
            return .held(held)
        }
        if let first { return first.budget.map { budgetError(for: $0, readBy: identity) } ?? .overloaded }
        if hasGranted { return .overloaded }
        return allows(acquire.budget) ? nil : acquire.budget.map { budgetError(for: $0, readBy: identity) }
    }

    /// Errors that do not depend on the state.
    func validationError(of acquire: Acquire) -> LeaseError? {
        guard !acquire.name.isEmpty, isValid(name: acquire.name) else { return .nameInvalid }
        guard (1...Limits.holderBytes).contains(acquire.holder.utf8.count), acquire.holder.isPrintable else {
            return .holderInvalid
        }
        guard acquire.value.count <= Limits.valueBytes else { return .valueTooLong }
        guard acquire.ttl >= settings.ttlMinimum, acquire.ttl <= settings.ttlMaximum else {
            return .ttlOutOfRange(minimum: settings.ttlMinimum, maximum: settings.ttlMaximum)
        }
        guard acquire.capacity > 0, acquire.lockDelay >= .zero, acquire.lockDelay <= Limits.ttl.upperBound else {
            return .malformed
        }
        if let ttl = acquire.waitingTTL, ttl < .milliseconds(500) || ttl > .seconds(86_400) { return .malformed }
        if let job = acquire.job {
            let period = job.terms.period
            guard period == .zero || period >= .seconds(60) && period <= .seconds(366 * 86_400), acquire.capacity == 1,
                (1...64).contains(job.occurrence.utf8.count), job.occurrence.isPrintable
            else { return .malformed }
        }
        if let worker = acquire.worker, !isValid(worker, in: acquire) { return .malformed }
        return acquire.budget.flatMap { validationError(of: $0, for: acquire.name) }
    }

    /// The holder to report in an error: the one with the oldest claim, or else the last one whose slot is still
    /// blocked.
    func currentHolder(of name: String) -> LeaseError.CurrentHolder? {
        let holders = claims.filter { $0.name == name && $0.grant != nil && isAlive($0) }
        if let first = holders.min(by: { $0.id < $1.id }), let grant = first.grant {
            return LeaseError.CurrentHolder(
                name: name, holder: first.holder, token: grant.token, remaining: first.deadline - logTime)
        }
        return lockDelays.filter { $0.name == name }.max { $0.claim < $1.claim }.map {
            var held = LeaseError.CurrentHolder(
                name: name, holder: $0.holder, token: $0.token, remaining: $0.until - logTime)
            held.isLockDelay = true
            return held
        }
    }

    /// The limit that another claim would exceed.
    private func limitError(for claim: Claim, holds: Bool) -> LeaseError? {
        // A client that replaces a missing member needs no new slot.
        let isReplacing =
            holds && claim.capacity == Limits.unlimited
            && lockDelays.contains { $0.name == claim.name && $0.budget == nil }
        guard isReplacing || UInt64(claimCount(of: claim.name)) < settings.claimsPerLease else { return .overloaded }
        if let service = claim.budget?.service {
            let ofService =
                claims.count { $0.budget?.service == service } + lockDelays.count { $0.budget?.service == service }
            guard ofService < Limits.budgetsPerService else { return .overloaded }
        }
        guard fits(weight(of: claim), of: claim.identity, newContent: claim.value.count) else {
            return stateFull(for: claim.identity)
        }
        for quota in quotas where !isReplacing && quota.countedThrough == nil && claim.name.hasUTF8Prefix(quota.prefix)
        {
            let names = claims.map(\.name) + lockDelays.map(\.name)
            guard names.count(where: { $0.hasUTF8Prefix(quota.prefix) }) < Int(quota.limit) else {
                return .quotaExceeded(prefix: quota.prefix, limit: UInt64(quota.limit))
            }
        }
        return nil
    }

    /// Extends an active claim by its TTL, unless an administrator has set its end. An expired claim stays expired.
    mutating func renew(_ item: Renewal) -> ClaimStatus {
        if let claim = claims.first(where: { $0.id == item.claimID }) {
            claimsOfRenewedLeases += claimCount(of: claim.name)
            if claimsOfRenewedLeases <= settings.expirationsPerEntry {
                expireAndGrant(claim.name)
            } else if !isAlive(claim), claim.identity == item.identity, item.name.isEmpty || item.name == claim.name {
                // The end is recorded later.
                if claim.id <= restoredThrough { return .ended(.restored) }
                return .ended(endReason(of: claim), note: claim.scheduledEnd?.note)
            }
        }
        guard let offset = activeClaimIndex(item.claimID, item.name, item.identity) else {
            return endedClaim(item.claimID, item.name, item.identity).map { .ended($0.reason, note: $0.note) }
                ?? .unknown
        }
        if item.claimID <= restoredThrough { return .ended(.restored) }
        if claims[offset].scheduledEnd == nil, hasLostRight(claims[offset]) {
            let note = Self.lostRightNote
            let claim = claims[offset]
            guard claim.grant != nil else {
                end(claim, .revoked, note: note)
                return .ended(.revoked, note: note)
            }
            return .ending(.revoked, validFor: claim.deadline - logTime, note: note)
        }
        if hasEndedCredential(claims[offset], seconds: 2) { claims[offset].credential = 0 }
        if claims[offset].scheduledEnd == nil, claims[offset].grant != nil, let ttl = claims[offset].fullTTL.take() {
            claims[offset].ttl = max(claims[offset].ttl, ttl)
        }
        if claims[offset].scheduledEnd == nil, claims[offset].deadline < logTime + claims[offset].ttl {
            claims[offset].deadline = logTime + claims[offset].ttl
            if !records.isEmpty { extendKeys(of: claims[offset]) }
        }
        return status(of: item.claimID)
    }

    /// Ends only this claim.
    mutating func release(_ claim: ClaimReference, _ header: RequestHeader) -> Outcome {
        guard isValid(name: claim.name) else { return .refused(.nameInvalid) }
        expireAndGrant(leaseOf: claim.id)
        if let offset = activeClaimIndex(claim.id, claim.name, header.identity) {
            let former = claims[offset]
            endClaim(former, .released, freesSlot: true, failureReason: failureReason)
            grantNextWaiter(of: former.name)
            return .released(claim: claim.id, .released)
        }
        return endedClaim(claim.id, claim.name, header.identity).map { .released(claim: claim.id, $0.reason) }
            ?? .refused(.claimUnknown)
    }

    /// Ends the claim after successful work. Clients that wait for the same occurrence learn that it is done.
    mutating func complete(_ claim: ClaimReference, _ header: RequestHeader) -> Outcome {
        guard isValid(name: claim.name) else { return .refused(.nameInvalid) }
        expireAndGrant(leaseOf: claim.id)
        guard let offset = activeClaimIndex(claim.id, claim.name, header.identity),
            let success = endingRun(of: claims[offset]), claim.id > restoredThrough, !hasLostRight(claims[offset])
        else { return release(claim, header) }
        let former = claims[offset]
        endClaim(former, .released, note: .succeeded, freesSlot: true)
        for waiter in queue(for: former.name) {
            guard former.job?.terms.isForced == false, waiter.job?.terms.isForced == false,
                waiter.job?.occurrence == success.occurrence
            else { continue }
            endClaim(waiter, .cancelled, note: .alreadyDone(success))
        }
        grantNextWaiter(of: former.name)
        return .released(claim: claim.id, .released)
    }

    /// Changes the value of an active claim, unless a later request of the client has done so.
    mutating func update(_ update: Update, _ header: RequestHeader) -> Outcome {
        guard update.value.count <= Limits.valueBytes else { return .refused(.valueTooLong) }
        guard isValid(name: update.claim.name) else { return .refused(.nameInvalid) }
        expireAndGrant(leaseOf: update.claim.id)
        if let offset = activeClaimIndex(update.claim.id, update.claim.name, header.identity) {
            if update.claim.id <= restoredThrough { return .refused(.ended(.restored)) }
            if outcomes(after: header).contains(.updated(claim: update.claim.id)) {
                return .updated(claim: update.claim.id)
            }
            var changed = claims[offset]
            changed.value = update.value
            let growth = update.value.count - claims[offset].value.count
            guard fits(weight(of: changed) - weight(of: claims[offset]), of: header.identity, newContent: growth)
            else {
                return recordExpirationsForCapacity()
                    ? self.update(update, header) : .refused(stateFull(for: header.identity))
            }
            claims[offset].value = update.value
            if claims[offset].grant != nil { recordEvent(.updated, claims[offset]) }
            return .updated(claim: update.claim.id)
        }
        let ending = endedClaim(update.claim.id, update.claim.name, header.identity)
        return .refused(ending.map { .ended($0.reason) } ?? .claimUnknown)
    }

    /// Ends the claim of an acquire, or prevents the acquire from taking effect later.
    mutating func cancel(_ cancel: Cancel, _ header: RequestHeader) -> Outcome {
        guard cancel.target != header.request, cancel.target.instance.rawValue > 0, cancel.target.sequence.rawValue > 0
        else { return .refused(.malformed) }
        guard isValid(name: cancel.name) else { return .refused(.nameInvalid) }
        let identity = header.identity
        switch requestRecord(for: cancel.target, identity) {
        case .undone: return .cancelled(.remembered)
        case .answered: return .cancelled(.nothing)
        case .acquired(let claim, _): return cancelClaim(claim, cancel.name, header.identity)
        case nil: break
        }
        let target = claims.first {
            $0.name == cancel.name && $0.request == cancel.target
                && $0.identity == header.identity
        }
        // A cancel with a nonce finds its acquire only while the cluster remembers that request.
        if cancel.nonce == 0, let claim = target {
            return cancelClaim(claim.id, cancel.name, header.identity)
        }
        let known = instance(cancel.target.instance, identity)
        if let known, cancel.target.sequence < known.lowestUnanswered { return .cancelled(.nothing) }
        if let known, cancel.target.sequence - known.lowestUnanswered >= Limits.sequenceWindow {
            return .refused(.malformed)
        }
        if known == nil, holdsNothing(identity) {
            return .refused(.denied(identity: identity, .hold, name: cancel.name))
        }
        guard fitsRequest(cancel.target, of: identity, under: reserveLimit),
            hasRequestCapacity(for: cancel.target, identity)
        else { return .refused(.overloaded) }
        recordContact(of: cancel.target.instance, identity, lowestUnanswered: RequestSequence(0))
        recordRequest(cancel.target, identity, .undone)
        return .cancelled(.remembered)
    }

    private mutating func cancelClaim(_ claim: ClaimID, _ name: String, _ identity: String) -> Outcome {
        expireAndGrant(leaseOf: claim)
        if let offset = activeClaimIndex(claim, name, identity) {
            end(claims[offset], .cancelled)
            return .cancelled(.ended(claim: claim))
        }
        guard let reason = endedClaim(claim, name, identity)?.reason else { return .refused(.claimUnknown) }
        return .cancelled(reason == .cancelled ? .ended(claim: claim) : .hadEnded(claim: claim, reason))
    }

    /// Ends a claim by command and grants its slot to the next waiter.
    mutating func end(_ claim: Claim, _ reason: EndReason, note: EndNote? = nil) {
        endClaim(claim, reason, note: note, freesSlot: true)
        grantNextWaiter(of: claim.name)
    }

    // MARK: Lookup

    /// The number of claims and blocked slots of a lease.
    private func claimCount(of name: String) -> Int {
        claims.count { $0.name == name } + lockDelays.count { $0.name == name }
    }

    /// Index of an active claim. It must match the lease name and the identity if they are given.
    func activeClaimIndex(_ id: ClaimID, _ name: String, _ identity: String?) -> Int? {
        claims.firstIndex { claim in
            claim.id == id && isAlive(claim) && (name.isEmpty || claim.name == name)
                && (identity == nil || claim.identity == identity)
        }
    }

    /// The reason why a claim of this lease and identity has ended, if it has.
    func endedClaim(_ id: ClaimID, _ name: String, _ identity: String?) -> EndedClaim? {
        endedClaims.first {
            $0.id == id && (name.isEmpty || $0.name == name) && (identity == nil || $0.identity == identity)
        }
    }

    /// The current status of a claim.
    func status(of id: ClaimID) -> ClaimStatus {
        guard let claim = claims.first(where: { $0.id == id }) else {
            return endedClaims.first { $0.id == id }.map { .ended($0.reason, note: $0.note) } ?? .unknown
        }
        if id <= restoredThrough { return .ended(.restored) }
        guard let grant = claim.grant else {
            return .waiting(
                position: min(Limits.maxQueuePosition, UInt32(queue(for: claim.name).count { $0.id <= id })))
        }
        let validFor = claim.deadline - logTime
        if let scheduledEnd = claim.scheduledEnd {
            return .ending(scheduledEnd.reason, validFor: validFor, note: scheduledEnd.note)
        }
        return .holding(token: grant.token, validFor: validFor)
    }

    /// Whether a name is valid. Commands that name a claim may leave it empty.
    func isValid(name: String) -> Bool { name.utf8.count <= Limits.nameBytes && name.isPrintable }
}

extension String {
    /// Whether the string has no control characters.
    var isPrintable: Bool { !unicodeScalars.contains { $0.value < 32 || (127...159).contains($0.value) } }
}
