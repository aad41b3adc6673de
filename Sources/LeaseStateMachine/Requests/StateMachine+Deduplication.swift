package import LeaseModel
package import LeaseholdBase

/// Exactly-once semantics: detects retries and outdated requests before a command is executed.
extension StateMachine {
    /// The result of looking up a command's request ID.
    enum DeduplicationResult {
        /// The command is a retry or is refused. This is its answer, and it is not executed.
        case answered(Outcome)
        /// The command is new. `owner` is the slot of the client instance that stores the outcome, or nil if there is
        /// no room to store it.
        case new(owner: InstanceSlot?)
    }

    /// Whether each principal has request IDs of its own. Otherwise a client that guesses another one's instance could
    /// block or cancel its requests.
    var separatesRequestsByPrincipal: Bool {
        #if PLANTED_BUGS
        if planted(.requestsWithoutPrincipal) { return false }
        #endif
        return true
    }

    /// Looks up a command by its request ID (trap 24), and refuses malformed and outdated requests.
    ///
    /// If the limit of stored requests or the share of the principal is reached, new commands are refused, with two
    /// exceptions: changes of settings, rights and bearer tokens may use a reserve, and commands that end a claim need
    /// no stored outcome.
    mutating func deduplicate(_ command: borrowing CommandView, into output: inout ApplyOutput) -> DeduplicationResult {
        guard command.header.isValid else { return .answered(.refused(.malformed)) }
        guard command.header.newestSeen >= retentionFloor else {
            marks.hit(.requestBelowRetentionFloor)
            return .answered(.refused(.requestExpired))
        }
        let id = command.header.request
        let principal = separatesRequestsByPrincipal ? command.header.principal : RawSpan()
        let instance = requestStore.instance(id.instance, of: principal)
        if let instance, id.sequence < requestStore.instances[instance].lowestUnanswered {
            marks.hit(.requestBelowLowestUnanswered)
            return .answered(.refused(.requestExpired))
        }
        let isKeyed = command.header.lowestUnanswered >= .keyed
        // Otherwise instances could move from one limit to the other without end.
        if isKeyed, let instance, requestStore.instances[instance].lowestUnanswered < .keyed {
            return .answered(.refused(.requestReused))
        }
        if let instance, let request = requestStore.request(id.sequence, of: instance) {
            let answer = answerDuplicate(command, of: request, into: &output)
            requestStore.recordContact(with: instance, at: logTime, lowestUnanswered: command.header.lowestUnanswered)
            return .answered(answer)
        }
        if instance == nil, !mayStoreRequests(of: principal) { return .new(owner: nil) }
        let reserve = command.traits.deduplication == .withReserve ? Limits.operatorReserve : 0
        if instance == nil {
            let hasRoom =
                isKeyed ? hasRoomForKeyedRequest(of: principal) : hasRoomForInstance(of: principal, reserve: reserve)
            guard hasRoom else { return acceptWithoutStoring(command) }
        }
        let owner = instance ?? requestStore.addInstance(id.instance, of: principal, at: logTime)
        requestStore.recordContact(with: owner, at: logTime, lowestUnanswered: command.header.lowestUnanswered)
        guard hasRoomForRequest(id.sequence, of: owner, reserve: reserve) else { return acceptWithoutStoring(command) }
        return .new(owner: owner)
    }

    /// Decides about a new command whose outcome cannot be stored.
    private mutating func acceptWithoutStoring(_ command: borrowing CommandView) -> DeduplicationResult {
        guard command.traits.deduplication == .ifRoom else { return .answered(refuseOverloaded()) }
        marks.hit(.doneWithoutRecord)
        return .new(owner: nil)
    }

    /// Whether new client instances of a principal are stored. Another CA can sign any number of principals without
    /// rights, so their shares would not limit them. They can only end claims, which is safe to repeat.
    func mayStoreRequests(of principal: RawSpan) -> Bool {
        principal.byteCount == 0 || rights.allowsAnyLease(principal, .hold)
    }

    /// Whether another request of a client instance can be stored.
    ///
    /// Stored requests are removed only when the client's lowest unanswered request has been answered. So that request
    /// must not wait for the room of later ones, and may exceed the limits: by one for each instance that stores others.
    func hasRoomForRequest(_ sequence: RequestSequence, of owner: InstanceSlot, reserve: UInt64 = 0) -> Bool {
        let count = UInt64(requestStore.instances[owner].requestCount)
        let isWithinLimits =
            count < settings.requestsPerInstance + reserve
            && UInt64(requestStore.requests.count) < settings.requests + reserve
            && requestStore.requestCount(ofOwnerOf: owner) < Limits.principalShare(of: settings.requests) + reserve
        return isWithinLimits || count > 0 && sequence == requestStore.instances[owner].lowestUnanswered
    }

    /// Whether a new client instance of a principal can be stored.
    func hasRoomForInstance(of principal: RawSpan, reserve: UInt64 = 0) -> Bool {
        let total = UInt64(requestStore.instances.count) - requestStore.keyedCount
        let own = requestStore.instanceCount(of: principal) - requestStore.keyedCount(of: principal)
        return total < settings.instances + reserve && own < Limits.principalShare(of: settings.instances) + reserve
    }

    private func hasRoomForKeyedRequest(of principal: RawSpan) -> Bool {
        let limit = min(Limits.keyedRequests, settings.instances)
        return requestStore.keyedCount < limit
            && requestStore.keyedCount(of: principal) < Limits.principalShare(of: limit)
    }

    /// Whether a new client instance of a principal can be stored with a request.
    func hasRoomForInstanceWithRequest(of principal: RawSpan) -> Bool {
        hasRoomForInstance(of: principal) && UInt64(requestStore.requests.count) < settings.requests
            && requestStore.requestCount(of: principal) < Limits.principalShare(of: settings.requests)
    }

    /// Refuses a command because a limit is reached.
    mutating func refuseOverloaded() -> Outcome {
        marks.hit(.overloaded)
        return .refused(.overloaded)
    }

    /// The answer to a retry: the current state of the claim for an acquire, otherwise the stored outcome.
    private mutating func answerDuplicate(
        _ command: borrowing CommandView, of slot: RequestSlot, into output: inout ApplyOutput
    ) -> Outcome {
        let request = requestStore.requests[slot]
        if request.kind == .cancelledInAdvance {
            marks.hit(.cancelledAcquireRefused)
            return .refused(command.kind == .acquire ? .ended(.cancelled) : .requestReused)
        }
        guard request.contentHash == command.contentHash else { return .refused(.requestReused) }
        if request.kind == .acquired {
            _ = findLiveClaim(request.claimID, at: claimStore.claim(request.claimID), into: &output)
            let status = status(of: request.claimID)
            if case .holding = status { marks.hit(.duplicateAcquire) } else { marks.hit(.duplicateOfEndedAcquire) }
            return .acquired(claim: request.claimID, status)
        }
        marks.hit(.duplicateOther)
        let outcome = storedOutcome(of: slot)
        // The remaining time of a claim counts from the attempt that is answered (trap 67).
        guard case .recordWritten(let version, let claim, _) = outcome else { return outcome }
        _ = findLiveClaim(claim, at: claimStore.claim(claim), into: &output)
        return .recordWritten(version: version, claim: claim, status(of: claim))
    }

    func storedOutcome(of slot: RequestSlot) -> Outcome {
        var reader = ByteReader(requestStore.answer(slot))
        var statuses: [ClaimStatus] = []
        do {
            return try Outcome(decoding: &reader, statuses: &statuses)
        } catch {
            preconditionFailure("stored outcomes were encoded by this state machine")
        }
    }

    /// The state of a claim as of the last applied entry.
    package func status(of claim: ClaimID) -> ClaimStatus {
        if let slot = claimStore.claim(claim) {
            if isRestored(claim) { return .ended(.restored) }
            guard claimStore.isExpired(slot, at: logTime) else { return status(ofLive: slot) }
            guard claimStore.claims[slot].deadline <= logTime else { return .ended(.cancelled) }
            return .ended(claimStore.forcedEndReason(ofClaim: slot) ?? .expired, note: claimStore.note(ofClaim: slot))
        }
        return endedClaimStore.status(of: claim) ?? .unknown
    }

    /// The number of stored requests with a key (``Limits/keyedRequests``).
    package var keyedRequestCount: UInt64 { requestStore.keyedCount }
}

extension CommandView {
    /// A hash of everything that all attempts of a request have in common: kind, principal and body.
    var contentHash: UInt64 {
        var hash = StateHash(.content)
        hash.add(UInt64(kind.rawValue))
        hash.add(header.principal)
        hash.add(content)
        return hash.value64
    }
}
