import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Checks the answer to each operation.
extension LogReplayChecker {
    mutating func checkOperation(_ number: Int) {
        let operation = history.operations[number]
        switch operation.input {
        case .get(_, let isStale), .list(_, _, _, let isStale): checkRead(operation, number, isStale: isStale)
        case .renew(let items): checkRenewal(operation, number, items)
        case .acquire, .cancel, .changeSettings: checkRequest(operation, number, .linearizability)
        case .release, .complete, .update, .forceEnd, .transfer: checkRequest(operation, number, .endedClaimsStayEnded)
        }
    }

    /// A read must include everything that was committed before it, and nothing that was committed after its answer.
    private mutating func checkRead(_ operation: Operation, _ number: Int, isStale: Bool) {
        let index: LogIndex
        switch operation.result {
        case .done(.lease(let answer)): index = answer.metadata.index
        case .done(.page(let answer)): index = answer.metadata.index
        default: return
        }
        if let time = log.appliedAt(index), time > operation.completedAt {
            reportViolation(.readsAreCurrent, number, "entry \(index) was first applied at \(time / 1_000) us")
        }
        guard !isStale else { return }
        let committed = log.committedIndex(at: operation.invokedAt)
        if index < committed {
            reportViolation(.readsAreCurrent, number, "entry \(committed) was committed before the request")
        }
    }

    /// A request takes effect once and reports that effect. A request that reported no effect must have none.
    private mutating func checkRequest(_ operation: Operation, _ number: Int, _ property: Property) {
        let requestAttempts = operation.requestID.flatMap { attempts[$0] } ?? []
        if let other = requestAttempts.first(where: { !$0.command.matches(operation.input) }) {
            reportViolation(
                .requestsTakeEffectOnce, number, "entry \(other.index) has the same request ID: \(other.command)")
        }
        let effects = requestAttempts.filter(\.isFirst)
        if effects.count > 1 {
            reportViolation(
                .requestsTakeEffectOnce, number, "entries \(effects[0].index) and \(effects[1].index) both executed it")
        }
        if let effect = effects.first, effect.appliedAt < operation.invokedAt {
            reportViolation(.requestsTakeEffectOnce, number, "entry \(effect.index) executed it before the request")
        }
        switch operation.result {
        case .unknown, .unanswered: break
        case .notDone:
            // A position in the queue, or a claim that expired before its client knew of it, is not a lasting effect.
            // The client asks again with a new request and may cancel that one.
            guard let effect = effects.first, !indeterminate.contains(number) else { return }
            let hasRunOut =
                operation.isRepeatedAfterExpiry && hasExpired(effect.outcome.acquiredClaim, by: operation.completedAt)
            if !effect.outcome.isQueued, !hasRunOut {
                reportViolation(
                    .requestsTakeEffectOnce, number,
                    "entry \(effect.index) executed it: \(Operation.Output.describe(effect.outcome))")
            }
        case .done(.outcome(let outcome)):
            result.comparedCount += 1
            guard result.firstMissingEntry == nil else { return }
            let expected = requestAttempts.map {
                "entry \($0.index) at \($0.appliedAt / 1_000) us: \(Operation.Output.describe($0.outcome))"
            }
            if requestAttempts.isEmpty, wasResumed(operation, reported: outcome) { return }
            if isAnswerWithoutEntry(outcome, to: operation) { return }
            if effects.isEmpty, outcome.requiresLogEntry {
                let others = expected.isEmpty ? "" : ": " + expected.joined(separator: "; ")
                return reportViolation(.requestsTakeEffectOnce, number, "no log entry executed it" + others)
            }
            let isTrue =
                requestAttempts.contains { attempt in
                    (attempt.outcome == outcome
                        || wasCancelledByClient(operation, after: attempt.outcome, reported: outcome))
                        && (operation.invokedAt...operation.completedAt).contains(attempt.appliedAt)
                } || isQueueOutcome(operation, requestAttempts, reported: outcome)
            guard !isTrue else { return }
            reportViolation(
                requestAttempts.contains { $0.outcome == outcome } ? .linearizability : property, number,
                expected.isEmpty ? "no log entry has this result" : expected.joined(separator: "; "))
        case .done: reportViolation(property, number, "the answer does not match the request")
        }
    }

    /// Whether the expiration of a claim was committed by a time.
    private func hasExpired(_ claim: ClaimID?, by time: UInt64) -> Bool {
        guard let claim, case let end?? = claimEnds[claim] else { return false }
        return end.reason == .expired && end.index <= log.committedIndex(at: time)
    }

    /// Whether the client core dropped a grant because the client had cancelled the acquire.
    private func wasCancelledByClient(_ operation: Operation, after outcome: Outcome, reported: Outcome) -> Bool {
        guard case .acquired(let claim, let status) = outcome, reported == .acquired(claim: claim, .ended(.cancelled)),
            let request = operation.requestID
        else { return false }
        switch status {
        case .holding, .waiting: break
        case .ending, .ended, .unknown: return false
        }
        return history.operations.contains { other in
            guard case .cancel(let cancel) = other.input, other.client == operation.client else { return false }
            return cancel.target == request && (operation.invokedAt...operation.completedAt).contains(other.invokedAt)
        }
    }

    /// Whether the answer to an acquire that waited came from the grant or a renewal of its claim, or the client
    /// ended the claim meanwhile.
    private func isQueueOutcome(_ operation: Operation, _ requestAttempts: [Attempt], reported: Outcome) -> Bool {
        if case .refused(.alreadyDone(let completion)) = reported {
            return wasEndedInQueue(operation, requestAttempts, with: .alreadyDone(completion))
        }
        if case .refused(.attemptsExhausted(let failures)) = reported {
            return wasEndedInQueue(operation, requestAttempts, with: .attemptsExhausted(failures))
        }
        guard case .acquire(let acquire, _) = operation.input, acquire.wait != .none,
            case .acquired(let claim, let status) = reported, let request = operation.requestID,
            requestAttempts.contains(where: { $0.outcome.acquiredClaim == claim })
        else { return false }
        let window = operation.invokedAt...operation.completedAt
        if let grant = grants[claim], window.contains(grant.appliedAt),
            status == .holding(token: grant.token, validFor: acquire.ttl)
        {
            return true
        }
        let isRenewed = (renewals[claim] ?? []).contains { $0.status == status && window.contains($0.appliedAt) }
        if status == .unknown, isEndWithoutEntry(of: claim, nil, reportedAt: operation.completedAt) { return true }
        guard !isRenewed, case .ended(let reason, _) = status else { return isRenewed }
        if isEndWithoutEntry(of: claim, reason, reportedAt: operation.completedAt) { return true }
        return history.operations.contains { other in
            guard other.client == operation.client, window.contains(other.invokedAt) else { return false }
            switch (other.input, reason) {
            case (.cancel(let cancel), .cancelled): return cancel.target == request
            case (.release(let release), .released): return release.id == claim
            default: return false
            }
        }
    }

    /// Whether an acquire waited until other runs of its job ended it, as a renewal or a retry reported.
    private func wasEndedInQueue(_ operation: Operation, _ requestAttempts: [Attempt], with note: EndNote) -> Bool {
        let end = ClaimStatus.ended(.cancelled, note: note)
        let window = operation.invokedAt...operation.completedAt
        return requestAttempts.contains { attempt in
            guard let claim = attempt.outcome.acquiredClaim else { return false }
            return attempt.outcome == .acquired(claim: claim, end) && window.contains(attempt.appliedAt)
                || isEndWithoutEntry(of: claim, .cancelled, reportedAt: operation.completedAt)
                || (renewals[claim] ?? []).contains { $0.status == end && window.contains($0.appliedAt) }
        }
    }

    /// Whether an acquire returned an earlier claim of the client that a renewal had found valid.
    private func wasResumed(_ operation: Operation, reported: Outcome) -> Bool {
        guard let claim = operation.resumedClaim, case .acquired(claim, let status) = reported else { return false }
        return (renewals[claim] ?? []).contains {
            $0.status == status && (operation.invokedAt...operation.completedAt).contains($0.appliedAt)
        }
    }

    /// A renewal has no request ID. Some entry between its start and end must renew all its claims with these results.
    private mutating func checkRenewal(_ operation: Operation, _ number: Int, _ items: [Renewal]) {
        guard case .done(let answer) = operation.result else { return }
        guard case .renewed(let statuses) = answer, statuses.count == items.count else {
            return reportViolation(.endedClaimsStayEnded, number, "the answer does not match the request")
        }
        result.comparedCount += 1
        guard result.firstMissingEntry == nil, let first = items.first else { return }
        let window = operation.invokedAt...operation.completedAt
        let entries = (renewals[first.claimID] ?? []).filter { window.contains($0.appliedAt) }
        let isTrue = entries.contains { entry in
            zip(items, statuses).allSatisfy { item, status in
                renewals[item.claimID]?.contains {
                    $0.index == entry.index && $0.name == item.name && $0.status == status
                } ?? false
            }
        }
        let needsNoEntry = zip(items, statuses).allSatisfy { item, status in
            switch status {
            case .ended(let reason, _): isEndWithoutEntry(of: item.claimID, reason, reportedAt: operation.completedAt)
            case .unknown: isEndWithoutEntry(of: item.claimID, nil, reportedAt: operation.completedAt)
            case .holding, .waiting, .ending: false
            }
        }
        guard !isTrue, !needsNoEntry else { return }
        let expected = entries.map {
            "entry \($0.index): claim \(first.claimID) \(Operation.Output.describe($0.status))"
        }
        reportViolation(
            .endedClaimsStayEnded, number,
            expected.isEmpty ? "no entry in that time renewed it" : expected.joined(separator: "; "))
    }

    /// A notification must repeat the result of a renewal, an update or a save in the log, or of a transfer.
    mutating func checkNotification(_ notification: LeaseNotification) {
        guard result.firstMissingEntry == nil else { return }
        result.comparedCount += 1
        let isTrue = (renewals[notification.claim] ?? []).contains { renewed in
            guard renewed.appliedAt <= notification.receivedAt else { return false }
            switch (notification.event, renewed.status) {
            case (.held, .holding(let token, _)): return token == notification.token
            case (.unknown, .unknown): return true
            case (.ending(let received, _), .ending(let reason, _, _)): return received == reason
            case (.ended(let received), .ended(let reason, _)): return received == reason
            default: return false
            }
        }
        guard !isTrue, !isRefusalOfWrite(notification), !isTransferOutcome(notification) else { return }
        switch notification.event {
        case .ended(let reason)
        where isEndWithoutEntry(of: notification.claim, reason, reportedAt: notification.receivedAt):
            return
        case .unknown where isEndWithoutEntry(of: notification.claim, nil, reportedAt: notification.receivedAt): return
        default: break
        }
        result.violations.append(
            Violation(
                .endedClaimsStayEnded, detectedAt: notification.receivedAt, event: 0,
                by: "client \(notification.client)",
                fact:
                    "received the event \(notification.event) of \(notification.name) with token \(notification.token)",
                conflictingFact: "no renewal in the log had this result"))
    }

    /// Whether the notification came from a transfer that was too late. Transfers are checked separately.
    private func isTransferOutcome(_ notification: LeaseNotification) -> Bool {
        history.operations.contains { operation in
            guard operation.client == notification.client, operation.completedAt <= notification.receivedAt,
                case .transfer(let transfer) = operation.input, transfer.claim.id == notification.claim,
                case .done(.outcome(.refused(let error))) = operation.result
            else { return false }
            return Self.reportsSameEnd(notification.event, as: error)
        }
    }

    /// Whether the log has refused an update or a save under the claim, because of the end that the notification reports.
    private func isRefusalOfWrite(_ notification: LeaseNotification) -> Bool {
        (refusedWrites[notification.claim] ?? []).contains { refusal in
            refusal.appliedAt <= notification.receivedAt && Self.reportsSameEnd(notification.event, as: refusal.error)
        }
    }

    private static func reportsSameEnd(_ event: LeaseNotification.Event, as error: LeaseError) -> Bool {
        switch event {
        case .unknown: error == .claimUnknown
        case .ended(let reason): error == .ended(reason)
        case .held, .ending: false
        }
    }
}

extension Operation {
    /// Whether it is an acquire that the client sends again if its claim has expired unused.
    fileprivate var isRepeatedAfterExpiry: Bool {
        if case .acquire(let acquire, let isManaged) = input { isManaged || acquire.wait != .none } else { false }
    }
}

private typealias RecordedInput = Operation.Input

extension Command {
    /// Whether a logged command matches the client's request. A waiting client repeats its acquire with the remaining
    /// wait time, and finally without waiting.
    fileprivate func matches(_ input: RecordedInput) -> Bool {
        switch (input, operation) {
        case (.acquire(var asked, _), .acquire(let acquire)):
            if case .upTo(let longest) = asked.wait {
                switch acquire.wait {
                case .none: asked.wait = .none
                case .upTo(let time) where time <= longest: asked.wait = acquire.wait
                case .upTo, .forever: break
                }
            }
            // The client adds the nonce.
            asked.nonce = acquire.nonce
            return acquire == asked
        case (.release(let asked), .release(let claim)): return claim == asked
        case (.complete(let asked), .complete(let claim)): return claim == asked
        case (.cancel(let asked), .cancel(let cancel)): return cancel == asked
        case (.update(let asked), .update(let update)): return update == asked
        case (.changeSettings(let asked), .settings(let changes)): return changes == asked
        case (.forceEnd(let asked), .forceEnd(let forcedEnd)): return forcedEnd == asked
        case (.transfer(let asked), .transfer(let transfer)): return transfer == asked
        default: return false
        }
    }
}

extension Outcome {
    /// The claim that an acquire created.
    fileprivate var acquiredClaim: ClaimID? { if case .acquired(let claim, _) = self { claim } else { nil } }

    /// Whether the result requires an entry in the log. Requests that are older than the retention, or were cancelled
    /// first, leave none.
    fileprivate var requiresLogEntry: Bool {
        guard case .refused(let error) = self else { return true }
        return !error.isAttemptSpecific && error != .ended(.cancelled)
    }
}

extension Outcome {
    /// Whether an acquire only led to a place in the queue.
    fileprivate var isQueued: Bool {
        if case .acquired(_, .waiting) = self { true } else { false }
    }
}
