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

    /// Looks up a command by its request ID (trap 24), and refuses malformed and outdated requests.
    ///
    /// Each identity has request IDs of its own. Otherwise a client that guesses another one's instance could block or
    /// cancel its requests.
    ///
    /// Without room for its outcome, a new command is refused, unless it ends a claim.
    mutating func deduplicate(_ command: borrowing CommandView, into output: inout ApplyOutput) -> DeduplicationResult {
        guard command.header.isValid else { return .answered(.refused(.malformed)) }
        guard command.header.newestSeen >= retentionFloor else {
            marks.hit(.requestBelowRetentionFloor)
            return .answered(.refused(.requestExpired))
        }
        let id = command.header.request
        let identity = command.header.identity
        let instance = requestStore.instance(id.instance, of: identity)
        if let instance, id.sequence < requestStore.instances[instance].lowestUnanswered {
            marks.hit(.requestBelowLowestUnanswered)
            return .answered(.refused(.requestExpired))
        }
        let isKeyed = command.header.lowestUnanswered >= .keyed
        // Otherwise an instance could become a key beyond their limit.
        if isKeyed, let instance, requestStore.instances[instance].lowestUnanswered < .keyed {
            return .answered(.refused(.requestReused))
        }
        if let instance, let request = requestStore.request(id.sequence, of: instance) {
            let answer = answerDuplicate(command, of: request, into: &output)
            requestStore.recordContact(with: instance, at: logTime, lowestUnanswered: command.header.lowestUnanswered)
            return .answered(answer)
        }
        entryState.allowance = allowance(for: command)
        if let instance {
            // This comes first, because it removes the requests that the client acknowledges.
            requestStore.recordContact(with: instance, at: logTime, lowestUnanswered: command.header.lowestUnanswered)
            let reserve = command.traits.deduplication == .withReserve ? Limits.operatorReserve : 0
            guard hasRoomForRequest(id.sequence, of: instance, reserve: reserve) else {
                return acceptWithoutStoring(command)
            }
        } else {
            guard mayStoreRequests(of: identity) else { return .new(owner: nil) }
            if isKeyed, !hasRoomForKeyedRequest(of: identity) { return acceptWithoutStoring(command) }
        }
        guard hasRoomToRemember(for: identity, isNewInstance: instance == nil, within: entryState.allowance) else {
            return acceptWithoutStoring(command, fullOf: largestKind(for: identity))
        }
        if let instance { return .new(owner: instance) }
        let owner = requestStore.addInstance(id.instance, of: identity, at: logTime)
        requestStore.recordContact(with: owner, at: logTime, lowestUnanswered: command.header.lowestUnanswered)
        return .new(owner: owner)
    }

    /// Decides about a new command whose outcome cannot be stored.
    private mutating func acceptWithoutStoring(_ command: borrowing CommandView, fullOf kind: StateKind? = nil)
        -> DeduplicationResult
    {
        guard command.traits.deduplication == .ifRoom else {
            guard let kind else { return .answered(refuseOverloaded()) }
            return .answered(refuseStateFull(kind))
        }
        marks.hit(.doneWithoutRecord)
        return .new(owner: nil)
    }

    /// Whether new client instances of an identity are stored. Another CA can sign any number of identities without
    /// rights, so their shares would not limit them. They can only end claims, which is safe to repeat.
    func mayStoreRequests(of identity: RawSpan) -> Bool {
        identity.byteCount == 0 || rights.allowsAnyLease(identity, .hold)
    }

    /// Whether another request of a client instance can be stored.
    ///
    /// Stored requests are removed only when the client's lowest unanswered request has been answered. So that request
    /// must not wait for the room of later ones, and may exceed the limit by one.
    func hasRoomForRequest(_ sequence: RequestSequence, of owner: InstanceSlot, reserve: UInt64 = 0) -> Bool {
        UInt64(requestStore.instances[owner].requestCount) < settings.requestsPerInstance + reserve
            || sequence == requestStore.instances[owner].lowestUnanswered
    }

    private func hasRoomForKeyedRequest(of identity: RawSpan) -> Bool {
        let limit = settings.keyedRequests
        return requestStore.keyedCount < limit
            && requestStore.keyedCount(of: identity) < Limits.identityShare(of: limit)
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

    /// The number of stored requests with a key (``Settings/keyedRequests``).
    package var keyedRequestCount: UInt64 { requestStore.keyedCount }
}

extension CommandView {
    /// A hash of everything that all attempts of a request have in common: kind, identity and body. The low half is
    /// that of the nonce, if there is one, so that a cancel can recognize its acquire.
    var contentHash: UInt64 {
        var hash = StateHash(.content)
        hash.add(UInt64(wantedRecordCount) << 8 | UInt64(kind.rawValue))
        hash.add(header.identity)
        hash.add(content)
        guard case .acquire(let acquire) = operation, acquire.nonce != 0 else { return hash.value64 }
        return hash.value64 << 32 | acquire.nonce & 0xFFFF_FFFF
    }
}
