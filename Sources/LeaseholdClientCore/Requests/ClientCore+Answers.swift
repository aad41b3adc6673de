import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Answers to requests. All kinds are dispatched here.
extension ClientCore {
    /// Handles an answer. It belongs to the attempt with its correlation ID, on the same connection.
    mutating func handleAnswer(
        _ body: RawSpan, from endpoint: Int, over connection: ConnectionID
    ) throws(ByteDecodingError) {
        let answer = try ClientResponseView(decoding: body)
        let header = answer.header
        connections.recordAnswer(from: endpoint)
        cluster.recordLogTime(header.logTime)
        let correlation = header.correlation.rawValue
        let index = Int(correlation & 0xFFFF)
        if index == ClientContext.CorrelationSlot.watch {
            return try receiveWatchFrame(.response, body, from: endpoint, over: connection)
        }
        guard requests.indices.contains(index), requests.isActive(index),
            let position = requests[index].attempts.firstIndex(where: {
                $0.correlation == correlation && $0.connection == connection
            })
        else {
            context.marks.hit(.lateAnswerIgnored)
            context.counts.lateAnswers += 1
            return
        }
        var attempt = requests[index].attempts[position]
        #if PLANTED_BUGS
        if planted(.validityFromForwarding), attempt.isForwarded { attempt.sentAt = context.now }
        #endif
        // Only the newest attempt decides whether the request is sent again.
        let isNewest =
            position == requests[index].attempts.count - 1 && requests[index].phase == .inFlight
        switch header.kind {
        case .notLeader:
            let hint = try LeaderHint(decoding: answer.body)
            requests[index].resolveAttempt(at: position)
            handleLeaderReport(hint, from: endpoint)
            if attempt.isForwarded { handleForwardingFailure(of: endpoint) }
            if isNewest, requests[index].phase == .inFlight {
                handleRedirect(of: index, wasForwarded: attempt.isForwarded)
            }
            return
        case .attemptOutcomeUnknown:
            // The leader may have executed the request: from now on it is never reported as not done (trap 25).
            let hint = try LeaderHint(decoding: answer.body)
            requests[index].resolveAttempt(at: position, isOutcomeUnknown: true)
            context.marks.hit(.forwardedAttemptLost)
            handleLeaderReport(hint, from: endpoint)
            if isNewest, requests[index].phase == .inFlight { retryAtNextLeader(index) }
            return
        case .refused:
            let refusal = try Refusal(decoding: answer.body)
            requests[index].resolveAttempt(at: position)
            if requests[index].kind == .keepAlive {
                let detail = refusal.message.isEmpty ? refusal.code.rawValue : refusal.message
                record(EndpointFailure(.unconfirmed, detail), at: endpoint)
                connections.recordRefusedRenewal(at: endpoint)
            }
            if refusal.scope == .node {
                if attempt.isForwarded, refusal.code == .notReady { handleForwardingFailure(of: endpoint) }
                // A connection to a leader that refuses commands would only add to its load.
                if refusal.code == .overloaded || refusal.code == .diskLow, !requests[index].kind.isReadOnly {
                    connections.demand.recordAnswer(isFromLeader: true)
                }
            }
            handleRefusal(refusal, of: index, isNewest: isNewest)
            return
        default:
            let isFromLeader = !requests[index].allowsStale && requests[index].pinnedEndpoint < 0
            connections.recordUsefulAnswer(from: endpoint, isFromLeader: isFromLeader)
            if header.kind == .outcome, !failures.isEmpty { failures.removeAll() }
        }
        switch header.kind {
        case .outcome:
            guard requests[index].operation == .command else { throw .invalid }
            var reader = ByteReader(answer.body)
            let outcome = try Outcome(decoding: &reader, statuses: &context.statuses)
            if !context.grantedRecords.isEmpty { context.grantedRecords.removeAll() }
            while reader.remaining > 0 { context.grantedRecords.append(try GrantedRecord(decoding: &reader)) }
            if requests[index].kind != .keepAlive, let granted = context.grantedRecords.first, granted.record == nil {
                // The node had no room for the first record. A retry finds the same claim.
                requests[index].resolveAttempt(at: position, isOutcomeUnknown: true)
                if isNewest { retry(index, at: context.now) }
                return
            }
            requests[index].resolveAttempt(at: position)
            handleOutcome(outcome, of: index, attempt)
        case .invalidRequest:
            var reader = ByteReader(answer.body)
            let error = try LeaseError(decoding: &reader)
            requests[index].resolveAttempt(at: position)
            handleDecline(error, of: index)
        case .unknown:
            requests[index].resolveAttempt(at: position, isOutcomeUnknown: true)
            context.marks.hit(.unknownRetried)
            if isNewest { retryAfterLeaderLoss(index) }
        case .transferred:
            guard requests[index].kind == .transferLeadership else { throw .invalid }
            let hint = try LeaderHint(decoding: answer.body)
            handleLeaderReport(hint, from: endpoint)
            complete(index, with: .done(.leadershipTransferred(hint)))
        case .followedClaims:
            guard requests[index].kind == .followClaims else { throw .invalid }
            handleFollowedClaims(try FollowedClaims(decoding: answer.body), of: index, isNewest: isNewest)
        case .assignment:
            guard requests[index].kind == .assignment else { throw .invalid }
            handleAssignment(try AssignmentResponse(decoding: answer.body), of: index, isNewest: isNewest)
        default: complete(index, with: .done(try readAnswer(answer, to: requests[index].kind)))
        }
    }

    /// Decodes the answer to a request that reads something.
    private func readAnswer(_ answer: ClientResponseView, to kind: RequestKind) throws(ByteDecodingError)
        -> RequestAnswer
    {
        switch (answer.header.kind, kind) {
        case (.lease, .get): .lease(try LeaseResponse(decoding: answer.body))
        case (.page, .list): .page(try LeasePageResponse(decoding: answer.body))
        case (.records, .records): .records(try RecordsResponse(decoding: answer.body))
        case (.jobs, .jobs): .jobs(try JobsResponse(decoding: answer.body))
        case (.status, .status): .status(try NodeStatus(decoding: answer.body))
        case (.token, .token): .token(try TokenResponse(decoding: answer.body))
        case (.history, .history): .history(try HistoryResponse(decoding: answer.body))
        case (.queue, .queue): .queue(try QueueResponse(decoding: answer.body))
        case (.settings, .settings): .settings(try SettingsResponse(decoding: answer.body))
        case (.rights, .rights): .rights(try decodeRights(answer.body))
        case (.credentials, .credentials): .credentials(try CredentialsResponse(decoding: answer.body).page)
        case (.readIndex, .readIndex): .readIndex(try ReadMetadata(decoding: answer.body).index)
        case (.identityStatus, .checkIdentity): .identityStatus(try IdentityStatus(decoding: answer.body))
        case (.members, .members), (.members, .changeMembers): .members(try MemberList(decoding: answer.body))
        case (.snapshot, .snapshot): .snapshot(try SnapshotResponse(decoding: answer.body))
        default: throw .invalid
        }
    }

    private func decodeRights(_ body: RawSpan) throws(ByteDecodingError) -> ClusterRights {
        var reader = ByteReader(body)
        return try ClusterRights(decoding: &reader)
    }

    // MARK: Answers without a result

    /// Schedules the next attempt of a request after a failure.
    mutating func retry(_ index: Int, after delay: Nanoseconds = .zero, at time: MonotonicTime) {
        guard requests[index].kind != .keepAlive else { return handleFailedRenewal(index, after: delay, at: time) }
        requests.retry(index, after: delay, at: time, &context.random)
    }

    /// Another node leads, or none. The request continues when the leader is known.
    private mutating func handleRedirect(of index: Int, wasForwarded: Bool) {
        context.marks.hit(.redirected)
        requests[index].redirects += 1
        // If no leader follows, an earlier refusal is not the reason for the failure.
        requests[index].lastRefusal = nil
        // Only the leader can answer this request.
        requests[index].allowsStale = false
        if requests[index].kind == .keepAlive {
            return handleFailedRenewal(index, isRisk: false, at: context.now)
        }
        // A forwarded request waits for a node that knows the leader. It is not sent again before.
        if requests[index].redirects <= ClientLimits.freeRedirects,
            connections.leader != nil || wasForwarded || connections.hasRoute(now: context.now)
        {
            requests.makeReady(index)
        } else {
            retry(index, at: context.now)
        }
    }

    /// Repeats a request whose leader was lost. That alone puts no lease at risk.
    mutating func retryAtNextLeader(_ index: Int) {
        guard requests[index].kind != .keepAlive else {
            return handleFailedRenewal(index, isRisk: false, at: context.now)
        }
        retryAfterLeaderLoss(index)
    }

    /// A leader change affects all requests in flight at once, which can be more than the retry budget holds. As after
    /// a lost connection, the first retry is free.
    private mutating func retryAfterLeaderLoss(_ index: Int) {
        let isFree = requests[index].failures == 0 && requests[index].kind != .keepAlive
        retry(index, at: context.now)
        if isFree { requests[index].usesRetryBudget = false }
    }

    private mutating func handleRefusal(_ refusal: Refusal, of index: Int, isNewest: Bool) {
        if requests[index].kind == .keepAlive {
            if refusal.code == .denied { return handleDeniedRenewal(index) }
            if isNewest { handleFailedRenewal(index, after: refusal.retryAfter, at: context.now) }
            return
        }
        requests[index].lastRefusal = refusal
        // A caller that cannot follow its claims renews them instead, so it must not get the result at once.
        if !refusal.isTransient, requests[index].kind != .followClaims {
            completeUnanswered(index, .refused(refusal))
        } else if isNewest {
            context.marks.hit(.refusalRetried)
            retry(index, after: refusal.retryAfter, at: context.now)
        }
    }

    /// The node found the request invalid and did not propose it. Another attempt would not help.
    private mutating func handleDecline(_ error: LeaseError, of index: Int) {
        if requests[index].kind == .keepAlive {
            if requests[index].phase == .inFlight { handleFailedRenewal(index, at: context.now) }
            return
        }
        completeUnanswered(index, .declined(error))
    }

    // MARK: Outcomes of commands

    private mutating func handleOutcome(_ outcome: Outcome, of index: Int, _ attempt: Attempt) {
        if case .refused(let error) = outcome, isCausedByCopy(error, of: index) { return repeatAsNewInstance(index) }
        if case .refused(let error) = outcome, error.isAttemptSpecific, requests[index].kind != .keepAlive {
            return handleRefusedAttempt(error, of: index)
        }
        switch (requests[index].kind, outcome) {
        case (.keepAlive, .renewed): handleRenewal(index, attempt)
        case (.keepAlive, _): handleFailedRenewal(index, at: context.now)
        case (.acquire, .acquired(let claim, let status)): handleGrant(of: claim, status, to: index, attempt)
        case (.renew, .renewed):
            let start = context.renewedClaims.count
            for status in context.statuses {
                let end = cluster.validityEnd(of: status, sentAt: attempt.sentAt, now: context.now)
                cluster.recordCallerClaim(until: end)
                context.renewedClaims.append(RenewedClaim(status: status, heldUntil: end))
            }
            for granted in context.grantedRecords where granted.position < context.statuses.count {
                context.renewedClaims[start + granted.position].granted = granted
            }
            complete(index, with: .done(.renewed(start..<context.renewedClaims.count)))
        default: complete(index, with: .done(.outcome(outcome)))
        }
    }

    /// Whether a refusal shows that a copy of this process has used the number of a request, or has passed it.
    private func isCausedByCopy(_ error: LeaseError, of index: Int) -> Bool {
        guard nonce != 0, requests[index].ownSequence != nil, !requests[index].isCancelled, !requests[index].hasMetCopy
        else { return false }
        // The number has another content, so no attempt of this request was executed. For the first expiration, a new log
        // time is the more likely remedy.
        return error == .requestReused
            || error == .requestExpired && requests[index].isRenumbered && requests[index].areAttemptsResolved
    }

    private mutating func repeatAsNewInstance(_ index: Int) {
        let isShared = requests[index].instance == instance
        requests.releaseNumber(index)
        requests[index].forgetAttempts()
        requests[index].hasMetCopy = true
        requests.makeReady(index)
        guard isShared else { return }
        instance = ClientInstance(mix64(instance.rawValue ^ nonce) >> 1 | 1)
        connections.instance = instance
        // A node sends the notices of grants to the connection whose hello has named the instance.
        for endpoint in connections.endpoints.indices where connections.endpoints[endpoint].connection != nil {
            disconnect(endpoint, at: context.now)
        }
    }

    /// The cluster did not execute this attempt, and will not remember it. An earlier one may have been executed (trap
    /// 25).
    private mutating func handleRefusedAttempt(_ error: LeaseError, of index: Int) {
        let request = requests[index]
        // The client had seen no log time for longer than the cluster remembers requests. The answer contained a new
        // one, so that a new number helps. A cancelled acquire gets none, because its cancel names the old one (trap
        // 66). A cancel may be executed twice, and so always gets a new number.
        // A caller with its own log time decides for itself: another gateway may have sent an attempt.
        let mayRenumber =
            request.kind == .undo
            || request.areAttemptsResolved && !request.isRenumbered && !request.isCancelled
                && request.callerID?.isKey != false
        if error == .requestExpired, mayRenumber {
            context.marks.hit(.renumbered)
            requests.releaseNumber(index)
            requests[index].isRenumbered = true
            return requests.makeReady(index)
        }
        // One retry is enough if an entry has merely used its token for another grant. A full table stays full.
        var isFinal = request.callerID != nil && request.lastRefusal?.code == .overloaded
        #if PLANTED_BUGS
        if planted(.fullKeyTableRetried) { isFinal = false }
        #endif
        if error != .overloaded { isFinal = true }
        guard !isFinal else { return completeUnanswered(index, .declined(error)) }
        requests[index].lastRefusal = Refusal(.overloaded)
        if requests[index].phase == .inFlight { retry(index, at: context.now) }
    }

    private mutating func handleGrant(
        of claim: ClaimID, _ status: ClaimStatus, to index: Int, _ attempt: Attempt
    ) {
        guard case .acquire(let acquire) = requests[index].command, let request = requests[index].id else { return }
        let waitsHere = acquire.wait != .none && !requests[index].completesInQueue
        let isCancelled = requests[index].isCancelled
        var (status, mustCancel) = (status, false)
        switch status {
        case .holding where isCancelled, .waiting where isCancelled: (status, mustCancel) = (.ended(.cancelled), true)
        case .waiting(let position) where waitsHere:
            enqueue(index, claim, acquire, request, position: position, sentAt: attempt.sentAt)
            return
        // An earlier attempt may have queued the claim. Then it needs a renewal to get its full TTL.
        case .holding(_, let validFor)
        where waitsHere && acquire.ttlInQueue < acquire.ttl && validFor <= acquire.ttlInQueue:
            let lease = enqueue(index, claim, acquire, request, position: 1, sentAt: attempt.sentAt)
            return leases.renewNow(lease, now: context.now)
        // The acquire waited until the work was done, or given up. This answers a retry.
        case .ended(_, .alreadyDone(let completion)): return complete(index, refusingRun: .alreadyDone(completion))
        case .ended(_, .attemptsExhausted(let attempts)):
            return complete(index, refusingRun: .attemptsExhausted(attempts))
        // The claim expired before the client knew of it.
        case .ended(.expired, _) where (waitsHere || requests[index].isManaged) && !isCancelled: return requeue(index)
        // The wait ended before the client knew of the claim. Earlier, another client has cancelled the acquire.
        case .ended(.cancelled, _) where waitsHere && !isCancelled:
            requests.setWaitEnd(index, for: acquire.wait, now: context.now)
            if context.now >= requests[index].earliestWaitEnd { return requeue(index) }
        default: break
        }
        let end = cluster.validityEnd(of: status, sentAt: attempt.sentAt, now: context.now)
        var result = AcquiredClaim(claim: claim, status: status, sentAt: attempt.sentAt, heldUntil: end)
        if let granted = context.grantedRecords.first { result.record = granted.record }
        var mustRelease = false
        if requests[index].isManaged, case .holding(let token, _) = status {
            guard acceptGrant(of: claim, token, to: index) else { return }
            guard end > context.now else { return retryLateGrant(index) }
            let details = HeldLease(
                name: acquire.name, claim: claim, token: token, ttl: acquire.ttl, heldUntil: end, requestID: request,
                clusterID: cluster.id)
            let lease = leases.add(details, .held, expiresAt: end, sentAt: attempt.sentAt, &context)
            leases.updateDeadline(lease, now: context.now)
            result.lease = leases.handle(lease)
            // The lease takes over the reservation of the acquire.
            requests[index].isManaged = false
        } else {
            cluster.recordCallerClaim(until: end)
            // An administrator ended the claim before anybody could use it.
            if requests[index].isManaged, case .ending = status { mustRelease = true }
        }
        complete(index, with: .done(.acquired(result)))
        if mustRelease { release(claim, of: acquire.name, ttl: acquire.ttl) }
        // The caller's cancel may have failed. Then the claim would hold the lease, and nobody would use it.
        if mustCancel { undo(.cancel(Cancel(target: request, name: acquire.name)), ttl: acquire.ttl) }
    }

    /// Checks the token of a managed lease. After a rollback, fails the acquire, releases its claim and returns false.
    mutating func acceptGrant(of claim: ClaimID, _ token: FencingToken, to index: Int) -> Bool {
        guard let rollback = cluster.rollbackDetector.recordGrant(token, floor: requests[index].tokenFloor) else {
            return true
        }
        if case .acquire(let acquire) = requests[index].command { release(claim, of: acquire.name, ttl: acquire.ttl) }
        complete(index, with: .notDone(.rolledBack(rollback)))
        return false
    }

    /// Repeats an acquire whose grant has arrived after its validity, to learn the claim's current state. If the request
    /// times out instead, its outcome is unknown, and the claim is cancelled (trap 66).
    private mutating func retryLateGrant(_ index: Int) {
        context.marks.hit(.lateGrantRetried)
        requests[index].recordUnusedOutcome()
        if requests[index].phase == .inFlight, requests[index].attempts.isEmpty { retry(index, at: context.now) }
    }

    // MARK: Completion

    /// Completes an acquire whose occurrence has succeeded, or failed too often, while it waited.
    mutating func complete(_ index: Int, refusingRun error: LeaseError) {
        complete(index, with: .done(.outcome(.refused(error))))
    }

    /// Completes a request without an answer. The result depends on whether an attempt may still take effect (trap 25).
    mutating func completeUnanswered(_ index: Int, _ reason: NotDone) {
        let result = requests[index].areAttemptsResolved ? RequestResult.notDone(reason) : .unknown
        complete(index, with: result)
    }

    /// Completes a request. If the outcome of an acquire is unknown, the client sends a cancel (trap 66).
    mutating func complete(_ index: Int, with result: RequestResult) {
        guard requests[index].kind != .undo else { return requests.complete(index) }
        if requests[index].kind == .transferLease { resolveTransfer(index, result) }
        if case .done(.outcome(.refused(let error))) = result { loseLease(ofRefused: index, error) }
        leaveQueue(index)
        requests.clearMayWait(index)
        if requests[index].queuePosition > 0, requests[index].isManaged {
            context.failedWaiters.insert(requests.handle(index))
        }
        context.effects.append(.completed(requests.handle(index), result))
        if requests[index].isManaged { leases.cancelReservation() }
        guard case .unknown = result, !isShutDown, case .acquire(let acquire) = requests[index].command,
            let target = requests[index].id
        else { return requests.complete(index) }
        // The caller may have got the lease through another client.
        guard requests[index].callerID == nil else {
            #if PLANTED_BUGS
            if planted(.keyedAcquireCancelled) {
                undo(.cancel(Cancel(target: target, name: acquire.name)), ttl: acquire.ttl)
            }
            #endif
            return requests.complete(index)
        }
        #if PLANTED_BUGS
        if planted(.waitNeverCancelled), acquire.wait != .none { return requests.remove(index) }
        #endif
        context.marks.hit(.acquireUndone)
        requests.replaceByCancel(
            index, of: acquire, target, deadline: undoDeadline(acquire.ttl))
    }

    /// Sends a command that ends a claim which nobody uses (trap 66). It has no effect if the claim has already ended.
    mutating func undo(_ command: Command.Operation, ttl: Nanoseconds) {
        requests.addUndo(command, deadline: undoDeadline(ttl))
    }

    /// Releases a claim that nobody uses.
    mutating func release(_ claim: ClaimID, of name: String, ttl: Nanoseconds) {
        undo(.release(ClaimReference(id: claim, name: name)), ttl: ttl)
    }

    /// After this time the claim has expired in any case.
    private func undoDeadline(_ ttl: Nanoseconds) -> MonotonicTime { context.now + Swift.max(ttl * 2, .seconds(10)) }

    // MARK: Timers

    /// Handles the requests whose phase has ended.
    /// - Complexity: O(log n) for each of them.
    mutating func handleRequestTimers() {
        // The end of one request can change another.
        for index in requests.takeDue(now: context.now) where requests[index].phaseEndsAt <= context.now {
            handlePhaseEnd(index)
        }
    }

    private mutating func handlePhaseEnd(_ index: Int) {
        let phase = requests[index].phase
        switch phase {
        case .free: break
        case .awaitingLateAnswer: requests.remove(index)
        case .awaitingRenewal: completeUnanswered(index, timeoutReason(index))
        case .ready, .backingOff, .inFlight, .awaitingNotice:
            if requests[index].kind == .keepAlive {
                handleRenewalTimeout(index)
            } else if phase == .ready, awaitsSurvey(index), context.now < survey.earliestTimeout {
                requests.postponeDeadline(of: index, to: survey.earliestTimeout)
            } else if context.now >= requests[index].deadline {
                completeUnanswered(index, timeoutReason(index))
            } else if phase == .inFlight {
                if let attempt = requests[index].attempts.last { handleTimeout(of: attempt) }
                retry(index, at: context.now)
            } else {
                requests.makeReady(index)
            }
        }
    }

    private func timeoutReason(_ index: Int) -> NotDone {
        if awaitsSurvey(index), let obstacle = survey.obstacle, connections.hasRoute(now: context.now) {
            return .unreachable(obstacle)
        }
        guard let refusal = requests[index].lastRefusal else {
            let wasPaused = failures.isEmpty && context.now - requests[index].deadline >= ClientTiming.pauseThreshold
            let message = "no answer was read in time: this process was paused; allow a longer wait or timeout"
            return .unreachable(wasPaused ? Refusal(.unreachable, message: message) : unreachableReason)
        }
        // A node that is not ready says less than one that misses its majority.
        return refusal.code == .notReady && lastFailure?.cause == .noQuorum
            ? .unreachable(unreachableReason) : .refused(refusal)
    }
}
