internal import LeaseModel
internal import LeaseholdBase

extension StateMachine {
    /// Acquires a lease. The claim holds the lease immediately, waits in the queue, or is refused.
    mutating func acquire(
        _ command: borrowing AcquireView, _ header: borrowing RequestHeaderView,
        by credential: CredentialID = CredentialID(0), into output: inout ApplyOutput
    ) -> Outcome {
        if let error = quarantineError {
            marks.hit(.quarantined)
            return .refused(error)
        }
        if command.budget != nil { recordExpirations(ofServiceNamed: command.service, into: &output) }
        let nameHash = claimStore.hash(command.name)
        var lease = claimStore.lease(named: command.name, hash: nameHash)
        if let existing = lease {
            recordExpirationsAndGrant(onLease: existing, into: &output)
            // A lease is removed with its last claim.
            lease = claimStore.lease(named: command.name, hash: nameHash)
        }
        // A claim with a limit among the members of a service would block all further registrations.
        if let lease, claimStore.leases[lease].isService != (command.capacity == Limits.unlimited) {
            return .refused(.capacityMismatch)
        }
        if let worker = command.worker, let error = claimStore.groupStore.refusal(ofClaimOn: command.name, by: worker) {
            marks.hit(.workerRefused)
            return .refused(error)
        }
        if let error = jobError(for: command) { return .refused(error) }
        if let member = command.budget?.member, member.rawValue > 0 {
            // The member that a budget names must belong to the service. Otherwise the budget cannot detect its end.
            guard claimStore.isMember(member, of: claimStore.lease(named: command.service)) else {
                return .refused(.claimUnknown)
            }
        }
        let reason = waitReason(for: command, on: lease)
        if let reason, command.wait == .none { return refuseWaiting(reason, command, by: header.identity, on: lease) }
        if var error = limitError(for: command, by: header.identity, on: lease, isGranted: reason == nil) {
            if recordExpirationsToMakeRoom(into: &output) {
                return acquire(command, header, by: credential, into: &output)
            }
            // More expirations may be due than one entry records, so a retry may find room.
            if case .quotaExceeded = error,
                entryState.expirationsRecorded >= settings.expirationsPerEntry || hasReachedExpirationLimit
            {
                error = .overloaded
            }
            if case .stateFull(let kind) = error { return refuseStateFull(kind) }
            marks.hit(error == .overloaded ? .overloaded : .quotaReached)
            return .refused(error)
        }
        if command.job != nil, !makeRoomForJob(named: command.name, of: header.identity) {
            return refuseStateFull(.jobs)
        }
        let slot = addClaim(
            for: command, header, by: credential, to: lease, isGranted: reason == nil, nameHash: nameHash)
        // If the claim waits only because this entry has already granted the lease, the next entry grants it.
        if reason != nil, let lease, claimStore.hasSlotForFirstWaiter(ofLease: lease) {
            if hasGrantedWaiter(ofLease: lease) { marks.hit(.grantDeferred) }
            entryState.deferredGrants.append(lease)
        }
        if reason != nil {
            let waiters = claimStore[.waiting, claimStore.claims[slot].lease].count
            claimStore.work += Int(min(waiters, Limits.maxQueuePosition)) * Work.visit
        }
        output.appendEvent(reason == nil ? .granted : .queued, slot, of: claimStore)
        return .acquired(claim: claimStore.claims[slot].id, status(ofLive: slot))
    }

    /// Why an acquire is not granted immediately.
    private enum WaitReason {
        /// The capacities allow no slot for this command or the first waiter, or that waiter is about to be granted.
        case held
        /// This entry has already granted the lease to a waiter, so its log index is already used as a fencing token.
        case tokenTaken
        /// A slot is free, but a disruption budget blocks the grant: that of the first waiter, or that of this command.
        case budget
        case paused
    }

    private mutating func waitReason(for command: borrowing AcquireView, on lease: LeaseSlot?) -> WaitReason? {
        if !claimStore.pauseStore.isEmpty, claimStore.pauseStore.covers(command.name) {
            marks.hit(.acquireFoundPaused)
            return .paused
        }
        if let lease {
            guard claimStore.hasFreeSlot(lease, forCapacity: command.capacity) else {
                if claimStore.takenSlotCount(ofLease: lease) < Int(command.capacity) {
                    marks.hit(.blockedByOtherCapacity)
                }
                return .held
            }
            if claimStore[.waiting, lease].count > 0 {
                guard claimStore.hasSlotForFirstWaiter(ofLease: lease) else {
                    marks.hit(.blockedBySmallerWaiter)
                    return .held
                }
                return hasGrantedWaiter(ofLease: lease) ? .held : .budget
            }
            if hasGrantedWaiter(ofLease: lease) { return .tokenTaken }
        }
        guard let budget = command.budget else { return nil }
        return budget.allowsDisruption(of: claimStore.availability(ofServiceNamed: command.service)) ? nil : .budget
    }

    private mutating func refuseWaiting(
        _ reason: WaitReason, _ command: borrowing AcquireView, by identity: RawSpan, on lease: LeaseSlot?
    ) -> Outcome {
        switch reason {
        case .budget: return .refused(budgetError(for: command, by: identity, queuedOn: lease))
        case .held:
            guard let lease else { return refuseOverloaded() }
            marks.hit(.acquireFoundHeld)
            var held = currentHolder(ofLease: lease)
            let waiter = claimStore[.waiting, lease].first
            if waiter != .none, claimStore.hasFreeSlot(lease, forCapacity: command.capacity) {
                held.waiter = Text.string(claimStore.holder(ofClaim: waiter))
            }
            return .refused(.held(held))
        case .tokenTaken: return refuseOverloaded()
        case .paused: return .refused(pauseError(forLeaseNamed: command.name) ?? .overloaded)
        }
    }

    /// Whether this entry has granted the lease to a waiter.
    func hasGrantedWaiter(ofLease lease: LeaseSlot) -> Bool {
        let queue = claimStore.leases[lease].queue
        return queue != .none && claimStore.queues[queue].lastGrant == appliedIndex
    }

    private mutating func addClaim(
        for command: borrowing AcquireView, _ header: borrowing RequestHeaderView, by credential: CredentialID,
        to lease: LeaseSlot?,
        isGranted: Bool,
        nameHash: UInt64
    ) -> ClaimSlot {
        let ttl = command.ttl
        isUnusedSinceRestore = false
        var claim = ClaimRow(
            id: ClaimID(appliedIndex.rawValue), deadline: logTime + ttl, ttl: ttl, request: header.request)
        let isMember = command.capacity == Limits.unlimited
        var details = ClaimDetails(lockDelay: command.lockDelay, capacity: isMember ? 1 : command.capacity)
        longestHold.record(
            LongestHold.holdTime(ttl: ttl, lockDelay: details.lockDelay, capacity: command.capacity), at: logTime)
        if let terms = command.job { claimStore.addRun(of: command.occurrence, terms, to: &details) }
        if let worker = command.worker { details.worker = worker }
        if isGranted {
            claim.token = FencingToken(appliedIndex.rawValue)
            claim.grantedAt = logTime
            claim.grantedAtWallTime = wallTime
        } else {
            marks.hit(.queued)
            if settings.hasLevel2 { claim.grantedAtWallTime = wallTime }
            details.credential = credential
            if case .upTo(let time) = command.wait { details.waitDeadline = logTime + time }
            if let waitingTTL = command.waitingTTL, waitingTTL < ttl {
                (claim.ttl, claim.deadline, details.fullTTL) = (waitingTTL, logTime + waitingTTL, ttl)
            }
        }
        let lease = lease ?? claimStore.addLease(named: command.name, isService: isMember, hash: nameHash)
        let slot = claimStore.add(
            claim, to: lease, holder: command.holder, identity: header.identity, value: command.value,
            details: details)
        if let budget = command.budget { claimStore.setBudget(of: slot, budget, service: command.service) }
        if isGranted { claimStore.replaceMissingMember(with: slot) }
        return slot
    }

    /// The holder that has held the lease longest. Without any holder: the most recent claim whose lock-delay is still
    /// running.
    /// - Complexity: O(1) with a holder, otherwise O(lock-delays of the lease).
    mutating func currentHolder(ofLease lease: LeaseSlot) -> LeaseError.CurrentHolder {
        let holder = claimStore.leases[lease].holders.first
        let slot = holder == .none ? claimStore.newestLockDelayed(ofLease: lease) : holder
        let claim = claimStore.claims[slot]
        var current = LeaseError.CurrentHolder(
            name: Text.string(claimStore.name(ofLease: lease)), holder: Text.string(claimStore.holder(ofClaim: slot)),
            token: claim.token, remaining: claim.deadline - logTime)
        current.isLockDelay = holder == .none
        return current
    }
}
