package import LeaseModel
import LeaseholdBase

/// Checks what clients have learned about rights.
extension LogReplayChecker {
    /// A fact about the rules and blocks that a client has learned from the cluster. It must have been true at some
    /// time between the request and its answer.
    package struct RightsObservation: Sendable {
        /// What a client can learn.
        package enum Fact: Sendable {
            /// A read was answered, so its identity has the right.
            case allowed(identity: String, Right, name: String)
            /// A request was denied.
            case denied(identity: String, Right, name: String)
            /// A change took effect, after which the rules had this version.
            case changed(RightsChange, version: UInt64)
        }

        /// The client's number, starting at 1.
        package var client: Int
        /// Start in true time.
        package var invokedAt: UInt64
        /// End in true time.
        package var completedAt: UInt64
        /// Whether any node may have answered from its own state, however old that is.
        package var isStale: Bool
        /// The fact.
        package var fact: Fact

        /// Creates an observation.
        package init(client: Int, invokedAt: UInt64, completedAt: UInt64, isStale: Bool = false, fact: Fact) {
            self.client = client
            self.invokedAt = invokedAt
            self.completedAt = completedAt
            self.isStale = isStale
            self.fact = fact
        }
    }

    mutating func recordClaimEnds(_ applied: ReferenceModel.Result, at index: LogIndex) {
        for event in applied.events {
            switch event.kind {
            case .granted, .queued: claimEnds.updateValue(nil, forKey: event.claim)
            case .ended(let reason): claimEnds[event.claim] = (index, reason)
            default: break
            }
        }
    }

    /// Whether a node may have reported the end of a claim without an entry. It does that for a client without rights,
    /// and the claim must have ended before the answer.
    /// - Parameter reason: Nil if the node has called the claim unknown.
    func isEndWithoutEntry(of claim: ClaimID, _ reason: EndReason?, reportedAt time: UInt64) -> Bool {
        let last = log.committedIndex(at: time)
        guard mayLackRights(through: last) else { return false }
        guard let known = claimEnds[claim] else { return reason == nil }
        guard let end = known else { return false }
        return end.index <= last && (reason == nil || reason == end.reason)
    }

    private func mayLackRights(through last: LogIndex) -> Bool {
        needsRules || rightsHistory.contains { $0.from <= last && !$0.rights.blocked.isEmpty }
    }

    /// Like ``isEndWithoutEntry(of:_:reportedAt:)``, for the answer to a command.
    func isAnswerWithoutEntry(_ outcome: Outcome, to operation: Operation) -> Bool {
        let claim: ClaimID
        switch operation.input {
        case .release(let reference), .complete(let reference): claim = reference.id
        case .update(let update): claim = update.claim.id
        case .transfer(let transfer): claim = transfer.claim.id
        case .cancel:
            if case .refused(.denied) = outcome { return mayLackRights(through: log.lastIndex) } else { return false }
        default: return false
        }
        switch outcome {
        case .released(claim, let reason), .refused(.ended(let reason, _)):
            return isEndWithoutEntry(of: claim, reason, reportedAt: operation.completedAt)
        case .refused(.claimUnknown): return isEndWithoutEntry(of: claim, nil, reportedAt: operation.completedAt)
        default: return false
        }
    }

    mutating func checkRights(_ observation: RightsObservation) {
        guard result.firstMissingEntry == nil else { return }
        result.comparedCount += 1
        let first = observation.isStale ? .zero : log.committedIndex(at: observation.invokedAt)
        let last = log.committedIndex(at: observation.completedAt)
        let isTrue = rightsHistory.indices.contains { position in
            let end = position + 1 < rightsHistory.count ? rightsHistory[position + 1].from.previous : log.lastIndex
            return rightsHistory[position].from <= last && end >= first
                && observation.fact.isTrue(under: rightsHistory[position].rights)
        }
        guard !isTrue else { return }
        result.violations.append(
            Violation(
                .linearizability, detectedAt: observation.completedAt, event: 0, by: "client \(observation.client)",
                fact: "has learned that \(observation.fact)",
                conflictingFact: "that was never true from entry \(first) to \(last)"))
    }
}

extension LogReplayChecker.RightsObservation.Fact: CustomStringConvertible {
    func isTrue(under rights: RightsModel) -> Bool {
        switch self {
        case .allowed(let identity, let right, let name): rights.allows(identity, right, name)
        case .denied(let identity, let right, let name): !rights.allows(identity, right, name)
        case .changed(.setRules(let rules, _), let version): rights.version == version && rights.rules == rules
        case .changed(.block(let identity), _): rights.blocked.contains(identity)
        case .changed(.unblock(let identity), _): !rights.blocked.contains(identity)
        }
    }

    /// The fact as the rest of a sentence.
    package var description: String {
        switch self {
        case .allowed(let identity, let right, let name): "'\(identity)' may \(right.name) '\(name)'"
        case .denied(let identity, let right, let name): "'\(identity)' may not \(right.name) '\(name)'"
        case .changed(.setRules(let rules, _), let version): "there are \(rules.count) rules of version \(version)"
        case .changed(.block(let identity), _): "\(identity) is blocked"
        case .changed(.unblock(let identity), _): "\(identity) is not blocked"
        }
    }
}
