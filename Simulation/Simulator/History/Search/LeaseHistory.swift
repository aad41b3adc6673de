import LeaseModel
import LeaseholdBase

/// The operations of one lease, prepared for the linearizability search.
///
/// Definite results become calls. Indeterminate ones become possibilities: a claim may have ended, a value may have
/// changed, or an acquire without an answer may have received a token that others saw.
///
/// The token of a claim that had to wait differs from its claim ID. Its results are ignored until a client observes it
/// as the holder. With queues or lock-delays, the search allows more than the real rules. The log checker covers these
/// cases exactly (properties 17 and 25).
struct LeaseHistory {
    /// A token that somebody saw.
    private struct Observation {
        var token: UInt64
        var holder: String
        var call: Int
    }

    /// More than fit into the timeout of an acquire. One that was never answered has no end.
    private static let maxUnusedTenures: UInt64 = 100

    /// The tokens of claims that were seen to hold.
    var tokenByClaim: [UInt64: UInt64] = [:]
    private(set) var calls: [LeaseCall] = []
    private(set) var specification = LeaseSpecification()
    /// Tokens that nobody can have received, with the operation that saw them. Each is a violation without a search.
    private(set) var unexplainedTokens: [(token: UInt64, call: Int)] = []
    /// Tokens that two acquires received.
    private(set) var duplicateTokens: [(token: UInt64, call: Int)] = []

    private var observations: [Observation] = []
    private var granted: [UInt64: Int] = [:]
    private var indeterminateAcquires: [(from: UInt64, holder: String, request: RequestID?)] = []
    private var indeterminateEnds: [(token: UInt64, from: UInt64)] = []
    /// Tokens that were ended by an administrator. Their holders may be unknown.
    private var forcedEnds: [(token: UInt64, call: Int)] = []
    private var validUntil: [UInt64: UInt64] = [:]
    private var endCounts: [UInt64: Int] = [:]
    private var valueNumbers: [[UInt8]: Int] = [:]
    /// Whether a lock-delay may block a slot without a holder. Then "held" does not prove that somebody holds the
    /// lease.
    var hasLockDelays = false
    /// Whether clients may wait. Then tokens are not in the order of the acquires.
    var hasQueue = false

    private mutating func number(of value: [UInt8]) -> Int {
        if let known = valueNumbers[value] { return known }
        valueNumbers[value] = valueNumbers.count
        return valueNumbers.count - 1
    }

    private mutating func add(_ operation: Operation, _ number: Int, _ action: LeaseSpecification.Action) {
        calls.append(LeaseCall(from: operation.invokedAt, to: operation.completedAt, action: action, number: number))
    }

    private mutating func extendValidity(_ token: UInt64, until: UInt64) {
        validUntil[token] = max(validUntil[token] ?? 0, until)
    }

    private mutating func allowEnd(_ token: UInt64, from: UInt64) {
        specification.earliestEnd[token] = min(specification.earliestEnd[token] ?? .max, from)
    }

    // MARK: Input

    /// - Parameter wasCancelled: Whether the client cancelled the acquire before it was answered. Its core may then
    ///   report a cancellation before the cluster has ended the claim, and ends it with its own request. Any other
    ///   cancellation comes from the cluster.
    mutating func acquire(
        _ acquire: Acquire, isManaged: Bool, wasCancelled: Bool, _ operation: Operation, _ number: Int
    ) {
        if isManaged {
            // The core asks again if its claim has expired unused. Log time runs at most twice as fast as true time.
            let time = operation.completedAt - min(operation.invokedAt, operation.completedAt)
            let count = min(time / max(1, acquire.ttlInQueue.rawValue.magnitude / 2), Self.maxUnusedTenures)
            for _ in 0..<count { indeterminateAcquires.append((operation.invokedAt, acquire.holder, nil)) }
        }
        if operation.isIndeterminate {
            indeterminateAcquires.append((operation.invokedAt, acquire.holder, operation.requestID))
            return
        }
        guard case .done(.outcome(let outcome)) = operation.result else { return }
        switch outcome {
        case .acquired(let claim, let status) where acquire.wait != .none && !status.isHolding:
            // The claim waits, or waited until it ended. Only other clients can tell whether it ever held.
            guard let token = tokenByClaim[claim.rawValue] else {
                indeterminateAcquires.append((operation.invokedAt, acquire.holder, operation.requestID))
                return
            }
            specification.earliestStart[token] = operation.invokedAt
            allowEnd(token, from: operation.invokedAt)
        case .acquired(let claim, let status):
            var token = claim.rawValue
            if case .holding(let reported, _) = status { token = reported.rawValue }
            if granted[token] != nil { duplicateTokens.append((token, number)) }
            granted[token] = number
            add(operation, number, .grant(token: token, value: self.number(of: acquire.value)))
            if case .holding = status {
                let until = operation.validUntil.first ?? 0
                extendValidity(token, until: until)
                // The core releases a grant that arrives too late, without a recorded operation. A later release by the
                // client may report the end as well.
                if isManaged, until == 0 {
                    endCounts[token, default: 0] += 1
                    indeterminateEnds.append((token, operation.invokedAt))
                }
            } else if case .ending = status {
                // An administrator ended the claim before the answer arrived. The claim may hold until then, or until
                // its core has released it.
                allowEnd(token, from: operation.invokedAt)
                endCounts[token, default: 0] += 1
            } else {
                allowEnd(token, from: operation.invokedAt)
                if wasCancelled, status == .ended(.cancelled) {
                    // A later cancel may also report that it ended the claim.
                    endCounts[token, default: 0] += 1
                } else {
                    add(operation, number, .endedBefore(token: token))
                }
            }
        case .refused(.held(let held)):
            observations.append(Observation(token: held.token.rawValue, holder: held.holder, call: number))
            guard !hasLockDelays else { return }
            add(operation, number, .observedHeld(token: held.token.rawValue, value: nil))
        case .refused(.alreadyDone(let completion)) where !completion.holder.isEmpty:
            // The tenure that completed the work has ended.
            let token = completion.token.rawValue
            observations.append(Observation(token: token, holder: completion.holder, call: number))
            add(operation, number, .endedBefore(token: token))
        default: break
        }
    }

    mutating func renew(_ token: UInt64, _ status: ClaimStatus, until: UInt64, _ operation: Operation, _ number: Int) {
        switch status {
        case .holding(let reported, _):
            extendValidity(token, until: until)
            // If the renewal reports a token that differs from the claim ID, the claim holds the lease with that token.
            add(operation, number, .renewed(token: reported.rawValue))
        case .ended: add(operation, number, .endedBefore(token: token))
        case .unknown: add(operation, number, .notHeld(token: token))
        case .ending:
            extendValidity(token, until: until)
            add(operation, number, .renewed(token: token))
        case .waiting: break
        }
    }

    /// An administrator ended the claim, or the holder transferred it.
    /// - Parameter mayBeReleased: The holder does not know the result of its transfer. Its core then releases the claim
    ///   without a recorded operation, and a later release may report the end as well.
    mutating func recordForcedEnd(
        of token: UInt64, isOver: Bool, mayBeReleased: Bool = false, _ operation: Operation, _ number: Int
    ) {
        indeterminateEnds.append((token, operation.invokedAt))
        if mayBeReleased { endCounts[token, default: 0] += 1 }
        guard isOver else { return }
        forcedEnds.append((token, number))
        add(operation, number, .endedBefore(token: token))
    }

    mutating func release(_ token: UInt64, _ operation: Operation, _ number: Int) {
        if operation.isIndeterminate {
            indeterminateEnds.append((token, operation.invokedAt))
            endCounts[token, default: 0] += 1
            return
        }
        guard case .done(.outcome(let outcome)) = operation.result else { return }
        switch outcome {
        case .released(_, .released):
            endCounts[token, default: 0] += 1
            add(operation, number, .ended(token: token, isOnly: true))
        case .released: add(operation, number, .endedBefore(token: token))
        case .refused(.claimUnknown):
            // An earlier attempt may have released the claim. At its limits the cluster stores no outcome for a
            // release, and it may discard the ended claim before the retry arrives. The history does not show attempts,
            // so only the log checker can tell whether this happened.
            indeterminateEnds.append((token, operation.invokedAt))
            add(operation, number, .notHeld(token: token))
        default: break
        }
    }

    mutating func update(_ token: UInt64, _ value: [UInt8], _ operation: Operation, _ number: Int) {
        let value = self.number(of: value)
        if operation.isIndeterminate {
            specification.indeterminateUpdates.append(.init(token: token, value: value, from: operation.invokedAt))
            return
        }
        guard case .done(.outcome(let outcome)) = operation.result else { return }
        switch outcome {
        case .updated: add(operation, number, .updated(token: token, value: value))
        case .refused(.ended): add(operation, number, .endedBefore(token: token))
        case .refused(.claimUnknown): add(operation, number, .notHeld(token: token))
        default: break
        }
    }

    /// Adds the cancellation of an acquire. `target` is the acquire if the history contains it.
    mutating func cancel(_ target: Operation?, _ operation: Operation, _ number: Int) {
        if hasQueue { return cancelQueued(target, operation, number) }
        if operation.isIndeterminate {
            if case .done(.outcome(.acquired(let claim, _))) = target?.result {
                indeterminateEnds.append((claim.rawValue, operation.invokedAt))
                endCounts[claim.rawValue, default: 0] += 1
            }
            return
        }
        guard case .done(.outcome(.cancelled(let found))) = operation.result else { return }
        // As with a release, the answer may belong to a retry, after an attempt whose outcome was not stored.
        if case .done(.outcome(.acquired(let claim, _))) = target?.result {
            indeterminateEnds.append((claim.rawValue, operation.invokedAt))
        }
        switch found {
        case .ended(let claim):
            if let target, target.isIndeterminate {
                // The client never received the claim, so this is the first operation that names it.
                specification.earliestStart[claim.rawValue] = target.invokedAt
                indeterminateAcquires.removeAll { $0.request == target.requestID }
                allowEnd(claim.rawValue, from: target.invokedAt)
                add(operation, number, .endedBefore(token: claim.rawValue))
            } else {
                endCounts[claim.rawValue, default: 0] += 1
                add(operation, number, .ended(token: claim.rawValue, isOnly: true))
            }
        case .hadEnded(let claim, _):
            if let target, target.isIndeterminate {
                specification.earliestStart[claim.rawValue] = target.invokedAt
                indeterminateAcquires.removeAll { $0.request == target.requestID }
                allowEnd(claim.rawValue, from: target.invokedAt)
            }
            add(operation, number, .endedBefore(token: claim.rawValue))
        case .remembered, .nothing: break
        }
    }

    /// The same with a queue: the acquire may have held the lease.
    private mutating func cancelQueued(_ target: Operation?, _ operation: Operation, _ number: Int) {
        var ended: ClaimID?
        if case .done(.outcome(.acquired(let claim, _))) = target?.result { ended = claim }
        var isOver = false
        switch operation.result {
        case .done(.outcome(.cancelled(.ended(let claim)))), .done(.outcome(.cancelled(.hadEnded(let claim, _)))):
            (ended, isOver) = (claim, true)
        default: break
        }
        guard let ended, let token = tokenByClaim[ended.rawValue] else { return }
        if let target, target.isIndeterminate { specification.earliestStart[token] = target.invokedAt }
        endCounts[token, default: 0] += 1
        recordForcedEnd(of: token, isOver: isOver, operation, number)
    }

    mutating func read(_ lease: LeaseView?, _ operation: Operation, _ number: Int) {
        guard let holder = lease?.holders.first else { return add(operation, number, .observedFree) }
        let token = holder.token.rawValue
        observations.append(Observation(token: token, holder: holder.label, call: number))
        // A value may change while the claim waits, and nobody sees that.
        add(operation, number, .observedHeld(token: token, value: hasQueue ? nil : self.number(of: holder.value)))
        // More holders than slots are impossible in any order.
        for other in (lease?.holders ?? []).dropFirst() { unexplainedTokens.append((other.token.rawValue, number)) }
    }

    mutating func recordNotification(_ notification: LeaseNotification) {
        if case .held(let until) = notification.event { extendValidity(notification.token.rawValue, until: until) }
    }

    // MARK: Completion

    /// Completes the input: assigns observed tokens to acquires, and decides when claims may have ended.
    mutating func finish(areClocksTrusted: Bool) {
        explainObservations()
        for (index, call) in calls.enumerated() {
            switch call.action {
            case .grant(let token, _):
                let until = validUntil[token] ?? 0
                allowEnd(token, from: areClocksTrusted && until > 0 ? until : call.from)
            case .ended(let token, _):
                calls[index].action = .ended(token: token, isOnly: endCounts[token, default: 0] < 2)
            default: break
            }
        }
        for end in indeterminateEnds { allowEnd(end.token, from: end.from) }
    }

    /// Tokens increase over time. The lowest token without a known owner therefore belongs to the earliest unanswered
    /// acquire with the same holder label. If any assignment is possible, this one is.
    private mutating func explainObservations() {
        observations.sort { ($0.token, $0.call) < ($1.token, $1.call) }
        indeterminateAcquires.sort { $0.from < $1.from }
        let earliestAcquire = indeterminateAcquires.first
        var last: UInt64?
        for observation in observations where observation.token != last {
            last = observation.token
            guard granted[observation.token] == nil, specification.earliestStart[observation.token] == nil else {
                continue
            }
            guard let index = indeterminateAcquires.firstIndex(where: { $0.holder == observation.holder }) else {
                unexplainedTokens.append((observation.token, observation.call))
                continue
            }
            let acquire = indeterminateAcquires[index]
            if !hasQueue { indeterminateAcquires.remove(at: index) }
            specification.earliestStart[observation.token] = acquire.from
            allowEnd(observation.token, from: acquire.from)
        }
        // The result of a forced end does not name the holder, so any unanswered acquire may have received the token.
        for end in forcedEnds where granted[end.token] == nil && specification.earliestStart[end.token] == nil {
            guard let earliestAcquire else {
                unexplainedTokens.append((end.token, end.call))
                continue
            }
            specification.earliestStart[end.token] = earliestAcquire.from
            allowEnd(end.token, from: earliestAcquire.from)
        }
    }
}

extension ClaimStatus {
    /// Whether the status is `holding`.
    fileprivate var isHolding: Bool { if case .holding = self { true } else { false } }
}
