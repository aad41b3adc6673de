import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Answers to requests. All kinds are dispatched here.
extension ClientCore {
    /// The attempt that an answer belongs to.
    private struct AnsweredAttempt {
        let request: RequestIndex
        /// The position among the request's attempts in flight.
        let position: Int
        let attempt: Attempt
        /// Whether the request waits for this very attempt. Only then does a failure cause another attempt.
        let isNewest: Bool

        var endpoint: EndpointIndex { attempt.route.endpoint }
    }

    /// Handles an answer. It belongs to the attempt with its correlation ID, on the same connection.
    mutating func handleAnswer(
        _ body: RawSpan, from endpoint: EndpointIndex, over connection: ConnectionID
    ) throws(ByteDecodingError) {
        let answer = try ClientResponseView(decoding: body)
        connections.recordAnswer(from: endpoint)
        cluster.recordLogTime(answer.header.logTime)
        let correlation = answer.header.correlation.rawValue
        if ClientContext.slot(of: correlation) == ClientContext.CorrelationSlot.watch {
            return try receiveWatchFrame(.response, body, from: endpoint, over: connection)
        }
        guard let answered = answeredAttempt(with: correlation, over: connection) else {
            context.marks.hit(.lateAnswerIgnored)
            context.counts.lateAnswers += 1
            return
        }
        switch answer.header.kind {
        case .notLeader: handleNotLeader(try LeaderHint(decoding: answer.body), answered)
        case .attemptOutcomeUnknown: handleLostForwarding(try LeaderHint(decoding: answer.body), answered)
        case .refused: handleRefusal(try Refusal(decoding: answer.body), answered)
        default:
            connections.recordUsefulAnswer(from: endpoint, isFromLeader: requests[answered.request].target == .leader)
            recordServedAttempt(answered.attempt, of: answered.request)
            try handleServedAnswer(answer, answered)
        }
    }

    private func answeredAttempt(with correlation: UInt64, over connection: ConnectionID) -> AnsweredAttempt? {
        guard let request = requests.index(atSlot: ClientContext.slot(of: correlation)),
            let position = requests[request].attempts.position(of: correlation, over: connection)
        else { return nil }
        let attempt = requests[request].attempts.inFlight[position]
        let isLast = position == requests[request].attempts.inFlight.count - 1
        return AnsweredAttempt(
            request: request, position: position, attempt: attempt,
            isNewest: isLast && requests[request].phase == .inFlight)
    }

    // MARK: Answers of a node that has not served the request

    private mutating func handleNotLeader(_ hint: LeaderHint, _ answered: AnsweredAttempt) {
        let request = answered.request
        let wasForwarded = answered.attempt.route.isForwarded
        requests[request].attempts.resolve(at: answered.position)
        handleLeaderReport(hint, from: answered.endpoint)
        if wasForwarded { recordForwardingFailure(at: answered.endpoint) }
        // The report of a new leader may have caused a retry already.
        if answered.isNewest, requests[request].phase == .inFlight {
            followRedirect(of: request, wasForwarded: wasForwarded)
        }
    }

    /// Handles a follower's answer that it has lost the leader after it forwarded the attempt. The leader may have executed
    /// the request, so the request is never again reported as not done (trap 25).
    private mutating func handleLostForwarding(_ hint: LeaderHint, _ answered: AnsweredAttempt) {
        let request = answered.request
        requests[request].attempts.lose(at: answered.position)
        context.marks.hit(.forwardedAttemptLost)
        handleLeaderReport(hint, from: answered.endpoint)
        if answered.isNewest, requests[request].phase == .inFlight { retry(request, because: .leaderChange) }
    }

    private mutating func handleRefusal(_ refusal: Refusal, _ answered: AnsweredAttempt) {
        let request = answered.request
        requests[request].attempts.resolve(at: answered.position)
        if refusal.code == .notSupported, repeatWithoutFailureReason(answered) { return }
        if requests[request].kind == .managedRenewal {
            let detail = refusal.message.isEmpty ? refusal.code.rawValue : refusal.message
            failures.record(EndpointFailure(.unconfirmed, detail), at: answered.endpoint, in: connections)
            connections.recordRefusedRenewal(at: answered.endpoint)
        }
        if refusal.scope == .node {
            if answered.attempt.route.isForwarded, refusal.code == .notReady {
                recordForwardingFailure(at: answered.endpoint)
            }
            // Such a refusal comes from the leader, so it ends the search. A connection to the leader would add to its load.
            let isLeaderStrained = refusal.code == .overloaded || refusal.code == .diskLow
            if isLeaderStrained, !requests[request].kind.isReadOnly {
                connections.demand.recordAnswer(isFromLeader: true)
            }
        }
        retryOrGiveUp(request, after: refusal, isNewest: answered.isNewest)
    }

    // MARK: Answers of a node that has served the request

    private mutating func handleServedAnswer(
        _ answer: borrowing ClientResponseView, _ answered: AnsweredAttempt
    ) throws(ByteDecodingError) {
        let request = answered.request
        switch (answer.header.kind, requests[request].message.operation) {
        case (.outcome, let operation):
            failures.removeAll()
            guard operation == .command else { throw .invalid }
            handleOutcome(try decodeOutcome(answer), answered)
        case (.invalidRequest, _):
            var reader = ByteReader(answer.body)
            handleInvalidRequest(try LeaseError(decoding: &reader), answered)
        case (.unknown, _):
            requests[request].attempts.lose(at: answered.position)
            context.marks.hit(.unknownRetried)
            if answered.isNewest { retry(request, because: .unknownOutcome) }
        case (.transferred, .transfer):
            let hint = try LeaderHint(decoding: answer.body)
            handleLeaderReport(hint, from: answered.endpoint)
            complete(request, with: .done(.leadershipTransferred(hint)))
        case (.followedClaims, .followClaims):
            handleFollowedClaims(try FollowedClaims(decoding: answer.body), of: request, isNewest: answered.isNewest)
        case (.assignment, .assignment):
            handleAssignment(try AssignmentResponse(decoding: answer.body), of: request, isNewest: answered.isNewest)
        case (_, let operation): complete(request, with: .done(try Self.decode(answer, to: operation)))
        }
    }

    /// Decodes an answer that the client passes on to its caller.
    private static func decode(
        _ answer: borrowing ClientResponseView, to operation: RequestOperation
    ) throws(ByteDecodingError) -> RequestAnswer {
        switch (answer.header.kind, operation) {
        case (.lease, .get): .lease(try LeaseResponse(decoding: answer.body, details: answer.details))
        case (.page, .list): .page(try LeasePageResponse(decoding: answer.body, details: answer.details))
        case (.records, .records): .records(try RecordsResponse(decoding: answer.body))
        case (.jobs, .jobs): .jobs(try JobsResponse(decoding: answer.body, details: answer.details))
        case (.status, .status): .status(try NodeStatus(decoding: answer.body, details: answer.details))
        case (.token, .token): .token(try TokenResponse(decoding: answer.body))
        case (.history, .history): .history(try HistoryResponse(decoding: answer.body, details: answer.details))
        case (.queue, .queue): .queue(try QueueResponse(decoding: answer.body, details: answer.details))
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

    private static func decodeRights(_ body: RawSpan) throws(ByteDecodingError) -> ClusterRights {
        var reader = ByteReader(body)
        return try ClusterRights(decoding: &reader)
    }

    /// Handles a request that the node has found invalid, and has not proposed. Another attempt would not help.
    private mutating func handleInvalidRequest(_ error: LeaseError, _ answered: AnsweredAttempt) {
        let request = answered.request
        requests[request].attempts.resolve(at: answered.position)
        if error == .notSupported, repeatWithoutFailureReason(answered) { return }
        guard requests[request].kind == .managedRenewal else {
            return giveUp(request, afterRejection: .declined(error))
        }
        if requests[request].phase == .inFlight { retry(request, because: .unusableAnswer) }
    }

    /// Repeats a release whose reason the cluster does not support. Returns false for any other request.
    private mutating func repeatWithoutFailureReason(_ answered: AnsweredAttempt) -> Bool {
        guard requests[answered.request].message.hadFailureReason else { return false }
        let wasRemoved = requests[answered.request].message.removeFailureReason()
        // An earlier attempt with the reason may be refused after one without it was sent.
        if answered.isNewest, wasRemoved {
            context.marks.hit(.failureReasonDropped)
            requests.makeReady(answered.request)
        } else if answered.isNewest {
            retry(answered.request, because: .unusableAnswer)
        }
        return true
    }

    // MARK: Outcomes of commands

    /// Decodes an outcome. The statuses of its claims and its records go to the ``ClientContext``.
    private mutating func decodeOutcome(_ answer: borrowing ClientResponseView) throws(ByteDecodingError) -> Outcome {
        var reader = ByteReader(answer.body)
        let outcome = try Outcome(decoding: &reader, statuses: &context.statuses)
        if !context.grantedRecords.isEmpty { context.grantedRecords.removeAll() }
        while reader.remaining > 0 { context.grantedRecords.append(try GrantedRecord(decoding: &reader)) }
        if case .acquired(_, .waiting) = outcome { context.hasCreatedClaim = try answer.hasCreatedClaim() }
        guard case .refused(.ended(.revoked, _)) = outcome else { return outcome }
        return .refused(.ended(.revoked, note: try answer.revocation()))
    }

    private mutating func handleOutcome(_ outcome: Outcome, _ answered: AnsweredAttempt) {
        let request = answered.request
        let kind = requests[request].kind
        if kind != .managedRenewal, let granted = context.grantedRecords.first, granted.record == nil {
            // The node had no room for the first record. A retry finds the same claim.
            requests[request].attempts.lose(at: answered.position)
            if answered.isNewest { retry(request, because: .unusableAnswer) }
            return
        }
        requests[request].attempts.resolve(at: answered.position)
        if outcome.hasEndedClaim { context.counts.endedClaims += 1 }
        switch (kind, outcome) {
        case (.managedRenewal, .renewed): handleRenewal(request, answered.attempt)
        case (.managedRenewal, _): retry(request, because: .unusableAnswer)
        case (_, .refused(let error)) where isCausedByCopy(error, of: request): repeatAsNewInstance(request)
        case (_, .refused(let error)) where error.isAttemptSpecific: handleRefusedAttempt(error, of: request)
        case (.acquire, .acquired(let claim, let status)):
            handleClaim(claim, status, of: request, sentAt: answered.attempt.sentAt)
        case (.callerRenewal, .renewed): completeCallerRenewal(request, sentAt: answered.attempt.sentAt)
        default: complete(request, with: .done(.outcome(outcome)))
        }
    }

    private mutating func completeCallerRenewal(_ request: RequestIndex, sentAt: MonotonicTime) {
        let start = context.renewedClaims.count
        for status in context.statuses {
            let end = cluster.validityEnd(of: status, sentAt: sentAt)
            cluster.recordCallerClaim(until: end)
            context.renewedClaims.append(RenewedClaim(status: status, heldUntil: end))
        }
        for granted in context.grantedRecords where granted.position < context.statuses.count {
            context.renewedClaims[start + granted.position].granted = granted
        }
        complete(request, with: .done(.renewed(start..<context.renewedClaims.count)))
    }

    // MARK: Refused IDs

    /// Whether a refusal shows that a copy of this process has used the number of a request, or has passed it.
    private func isCausedByCopy(_ error: LeaseError, of request: RequestIndex) -> Bool {
        let isCancelled = requests[request].acquire?.isCancelled == true
        guard nonce != nil, requests[request].message.ownSequence != nil, !isCancelled,
            !requests[request].message.hasMetCopy
        else { return false }
        // The number has another content, so no attempt of this request was executed.
        if error == .requestReused { return true }
        // For the first expiration, a new log time is the more likely remedy.
        return error == .requestExpired && requests[request].message.isRenumbered && requests[request].isWithoutEffect
    }

    /// Sends a request again under an instance that no copy of this process uses.
    private mutating func repeatAsNewInstance(_ request: RequestIndex) {
        let isInstanceShared = requests[request].message.id?.instance == instance
        requests.renumber(request, because: .copiedProcess)
        guard isInstanceShared, let nonce else { return }
        instance = ClientInstance((mix64(instance.rawValue ^ nonce) >> 1) | 1)
        connections.setInstance(instance)
        // A node sends the notices of grants to the connection whose hello has named the instance.
        for endpoint in connections.indices where connections.connection(at: endpoint) != nil {
            disconnect(endpoint, at: context.now)
        }
    }

    /// Handles an attempt that the cluster has not executed, and will not remember. An earlier attempt may have been executed
    /// (trap 25).
    private mutating func handleRefusedAttempt(_ error: LeaseError, of request: RequestIndex) {
        guard !requests[request].awaitsTwinAttempt else { return }
        // The client had seen no log time for longer than the cluster remembers requests. This answer has brought a new one.
        if error == .requestExpired, mayRenumber(request) {
            context.marks.hit(.renumbered)
            return requests.renumber(request, because: .expired)
        }
        // One retry is enough if an entry has merely used its token for another grant. A second refusal means that the table
        // of requests is full, and a caller with its own ID then decides for itself.
        // A fixed limit stays reached until an administrator acts.
        let mayGiveUp =
            requests[request].message.callerID != nil || requests[request].message.command?.hasFixedLimit == true
        let isTableFull = mayGiveUp && requests[request].attempts.lastRefusal?.code == .overloaded
        guard error == .overloaded, !isTableFull else { return giveUp(request, .declined(error)) }
        requests[request].attempts.recordRefusal(Refusal(.overloaded))
        if requests[request].phase == .inFlight { retry(request, because: .refusal(retryAfter: .zero)) }
    }

    /// Whether a command that the cluster has refused as expired may be sent again under a new number.
    private func mayRenumber(_ request: RequestIndex) -> Bool {
        // An undo does no harm if it is executed twice.
        if requests[request].kind == .undo { return true }
        // The cancel of an acquire names the old number (trap 66).
        if requests[request].acquire?.isCancelled == true { return false }
        // Another gateway may have sent an attempt for the same caller.
        if requests[request].message.isNumberedByCaller { return false }
        return requests[request].isWithoutEffect && !requests[request].message.isRenumbered
    }
}

extension Command.Operation {
    /// Whether the command can exceed the number of quotas or of blocked identities.
    fileprivate var hasFixedLimit: Bool {
        switch self {
        case .quota(let quota): quota.maxClaims != nil
        case .changeRights(.block): true
        default: false
        }
    }
}

extension Outcome {
    /// Whether the client's own command has ended its claim.
    fileprivate var hasEndedClaim: Bool {
        switch self {
        case .released(_, let reason), .recordWritten(_, _, .ended(let reason, _)): reason == .released
        case .cancelled(let cancellation): cancellation.isEffective
        default: false
        }
    }
}
