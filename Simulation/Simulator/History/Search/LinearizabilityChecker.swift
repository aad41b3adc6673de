import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// Checks each lease for linearizability, without using the log (property 17).
///
/// It searches for an order of the operations that agrees with their times and with ``LeaseSpecification``. It finds
/// two holders at once, lost grants, stale reads, decreasing tokens and releases of another client's claim.
///
/// Leases are independent, so each is searched alone with a limited number of steps. Undecided leases are counted.
/// Leases with several slots are only checked against the log. The same applies to leases where a client waited longer
/// than its claim may have lasted, because it may have asked again and had more tenures than its answer shows.
package struct LinearizabilityChecker: Sendable {
    /// Maximum number of steps per lease.
    package var maxSteps = 100_000
    /// Checks every n-th lease in order of appearance.
    package var samplingInterval = 1

    /// The result of the check.
    package struct Result: Sendable {
        /// Leases without a valid order.
        package var violations: [Violation] = []
        /// Number of ordered operations.
        package var checkedCalls = 0
        /// Leases whose search exceeded the limit.
        package var undecidedNames: [String] = []
        /// Leases that are only checked against the log.
        package var skippedNames: [String] = []
        /// Steps of all searches.
        package var steps = 0
    }

    /// Creates a checker with default limits.
    package init() {}

    /// Checks a history.
    package func check(_ history: History) -> Result {
        var verdict = Result()
        let names = HistoryByLease(of: history)
        for (position, entry) in names.all.enumerated() where position % max(1, samplingInterval) == 0 {
            if names.shared.contains(entry.name) {
                verdict.skippedNames.append(entry.name)
            } else {
                check(entry.name, entry.calls, history, &verdict)
            }
        }
        return verdict
    }

    private func check(_ name: String, _ calls: LeaseHistory, _ history: History, _ verdict: inout Result) {
        verdict.checkedCalls += calls.calls.count
        func violate(_ number: Int, _ against: String) {
            let operation = history.operations[number]
            let isRead =
                switch operation.input {
                case .get, .list: true
                default: false
                }
            verdict.violations.append(
                Violation(
                    isRead ? .readsAreCurrent : .linearizability, detectedAt: operation.completedAt, event: 0,
                    by: "client \(operation.client)",
                    fact: "call \(number): \(operation)", conflictingFact: against))
        }
        if let duplicate = calls.duplicateTokens.first {
            return violate(duplicate.call, "token \(duplicate.token) of \(name) was granted before")
        }
        if let unexplained = calls.unexplainedTokens.first {
            return violate(unexplained.call, "no acquire of \(name) can have received token \(unexplained.token)")
        }
        var search = LinearizabilitySearch(calls.calls, calls.specification, maxSteps: maxSteps)
        let result = search.run()
        verdict.steps += search.steps
        switch result {
        case .linearizable: break
        case .undecided: verdict.undecidedNames.append(name)
        case .impossible(let deadEnd):
            let state =
                deadEnd.state.token == 0
                ? "\(name) was never held"
                : "\(name) is \(deadEnd.state.isHeld ? "held with" : "free after") \(deadEnd.state.token)"
            let after = deadEnd.after.map { " after call \($0): \(history.operations[$0])" } ?? ""
            violate(deadEnd.call, state + after)
        }
    }
}

/// A history split by lease name, in order of appearance.
private struct HistoryByLease {
    var all: [(name: String, calls: LeaseHistory)] = []
    /// Leases that are only checked against the log.
    var shared: Set<String> = []
    private var indices: [String: Int] = [:]
    /// Tokens of claims that were seen to hold.
    private var tokens: [UInt64: UInt64] = [:]
    /// The lease of each claim, and the operation of each request.
    private var nameOfClaim: [UInt64: String] = [:]
    private var callOfRequest: [RequestID: Int] = [:]
    /// When the client first cancelled each acquire.
    private var cancelledAt: [RequestID: UInt64] = [:]

    init(of history: History) {
        for (number, operation) in history.operations.enumerated() {
            if let request = operation.requestID { callOfRequest[request] = number }
            indexClaims(of: operation)
        }
        for operation in history.operations {
            guard case .cancel(let cancel) = operation.input, let target = callOfRequest[cancel.target],
                history.operations[target].client == operation.client
            else { continue }
            cancelledAt[cancel.target] = min(cancelledAt[cancel.target] ?? .max, operation.invokedAt)
        }
        for notification in history.notifications where notification.event != .unknown {
            tokens[notification.claim.rawValue] = notification.token.rawValue
        }
        for position in all.indices { all[position].calls.tokenByClaim = tokens }
        for (number, operation) in history.operations.enumerated() { addCall(operation, number, history) }
        for notification in history.notifications {
            all[index(of: notification.name)].calls.recordNotification(notification)
        }
        for position in all.indices { all[position].calls.finish(areClocksTrusted: history.hasReliableClocks) }
    }

    private mutating func index(of name: String) -> Int {
        if let position = indices[name] { return position }
        indices[name] = all.count
        all.append((name, LeaseHistory()))
        return all.count - 1
    }

    /// Collects the lease and client of each claim.
    private mutating func indexClaims(of operation: Operation) {
        switch operation.input {
        case .acquire(let acquire, _):
            let position = index(of: acquire.name)
            if acquire.capacity != 1 { shared.insert(acquire.name) }
            if acquire.wait != .none {
                all[position].calls.hasQueue = true
                let time = operation.completedAt - min(operation.invokedAt, operation.completedAt)
                if time > UInt64(max(0, acquire.ttlInQueue.rawValue)) { shared.insert(acquire.name) }
            }
            if acquire.lockDelay != .zero { all[position].calls.hasLockDelays = true }
            if case .done(.outcome(.acquired(let claim, let status))) = operation.result {
                nameOfClaim[claim.rawValue] = acquire.name
                note(claim, status)
            }
        case .get(let name, _):
            _ = index(of: name)
            if case .done(.lease(let answer)) = operation.result { note(answer.lease) }
        case .list:
            guard case .done(.page(let answer)) = operation.result else { return }
            for lease in answer.page.leases {
                _ = index(of: lease.name)
                note(lease)
            }
        case .renew(let items):
            guard case .done(.renewed(let statuses)) = operation.result else { return }
            for (item, status) in zip(items, statuses) { note(item.claimID, status) }
        case .transfer:
            guard case .done(.outcome(.transferred(let claim, let token))) = operation.result else { return }
            tokens[claim.rawValue] = token.rawValue
        case .release, .complete, .cancel, .update, .forceEnd, .changeSettings: break
        }
    }

    private mutating func note(_ claim: ClaimID, _ status: ClaimStatus) {
        if case .holding(let token, _) = status { tokens[claim.rawValue] = token.rawValue }
    }

    private mutating func note(_ lease: LeaseView) {
        if lease.capacity != 1 { shared.insert(lease.name) }
        for holder in lease.holders { tokens[holder.claimID.rawValue] = holder.token.rawValue }
    }

    /// The token of a claim. It equals the claim's number unless the claim may have waited and nobody saw it hold.
    private func token(of claim: ClaimID, _ position: Int) -> UInt64? {
        tokens[claim.rawValue] ?? (all[position].calls.hasQueue ? nil : claim.rawValue)
    }

    /// The lease of a claim, or nil if the operation names another lease, because the answer says nothing then.
    private func lease(_ claim: ClaimID, named name: String) -> String? {
        guard let known = nameOfClaim[claim.rawValue] else { return name.isEmpty ? nil : name }
        return name.isEmpty || name == known ? known : nil
    }

    private mutating func addCall(_ operation: Operation, _ number: Int, _ history: History) {
        switch operation.input {
        case .acquire(let acquire, let isManaged):
            let undone = operation.requestID.flatMap { cancelledAt[$0] }
            let mayBeUndone = undone.map { $0 <= operation.completedAt } ?? false
            all[index(of: acquire.name)].calls.acquire(
                acquire, isManaged: isManaged, wasCancelled: mayBeUndone, operation, number)
        case .renew(let items):
            guard case .done(.renewed(let statuses)) = operation.result else { return }
            for (position, (item, status)) in zip(items, statuses).enumerated() {
                guard let name = lease(item.claimID, named: item.name) else { continue }
                let until = position < operation.validUntil.count ? operation.validUntil[position] : 0
                let lease = self.index(of: name)
                guard let token = token(of: item.claimID, lease) else { continue }
                all[lease].calls.renew(token, status, until: until, operation, number)
            }
        case .release(let claim), .complete(let claim):
            guard let name = lease(claim.id, named: claim.name) else { return }
            let position = index(of: name)
            guard let token = token(of: claim.id, position) else { return }
            all[position].calls.release(token, operation, number)
        case .cancel(let cancel):
            let target = callOfRequest[cancel.target].map { history.operations[$0] }
            guard case .acquire(let acquire, _) = target?.input else { return }
            guard cancel.name.isEmpty || cancel.name == acquire.name else { return }
            all[index(of: acquire.name)].calls.cancel(target, operation, number)
        case .update(let update):
            guard let name = lease(update.claim.id, named: update.claim.name) else { return }
            let position = index(of: name)
            // The value of a waiting claim may change.
            guard !all[position].calls.hasQueue, let token = token(of: update.claim.id, position) else { return }
            all[position].calls.update(token, update.value, operation, number)
        case .forceEnd(let forcedEnd):
            var isOver = false
            if case .done(.outcome(.endForced(_, .ended, _))) = operation.result { isOver = true }
            recordForcedEnd(of: forcedEnd.claim, isOver: isOver, operation, number)
        case .transfer(let transfer):
            var isOver = false
            if case .done(.outcome(.transferred)) = operation.result { isOver = true }
            recordForcedEnd(
                of: transfer.claim, isOver: isOver, mayBeReleased: operation.isIndeterminate, operation, number)
        case .changeSettings: break
        case .get(let name, let isStale):
            guard !isStale, case .done(.lease(let answer)) = operation.result else { return }
            all[index(of: name)].calls.read(answer.lease, operation, number)
        case .list(let prefix, let after, _, let isStale):
            guard !isStale, case .done(.page(let answer)) = operation.result else { return }
            readPage(prefix, after, answer.page, operation, number)
        }
    }

    private mutating func recordForcedEnd(
        of claim: ClaimReference, isOver: Bool, mayBeReleased: Bool = false, _ operation: Operation, _ number: Int
    ) {
        guard let name = lease(claim.id, named: claim.name) else { return }
        let position = index(of: name)
        guard let token = token(of: claim.id, position) else { return }
        all[position].calls.recordForcedEnd(of: token, isOver: isOver, mayBeReleased: mayBeReleased, operation, number)
    }

    private mutating func readPage(
        _ prefix: String, _ after: String, _ page: LeaseViewPage, _ operation: Operation, _ number: Int
    ) {
        let last = page.leases.last?.name ?? after
        for position in all.indices {
            let name = all[position].name
            guard name.hasUTF8Prefix(prefix), after.precedes(name) else { continue }
            if let lease = page.leases.first(where: { $0.name == name }) {
                all[position].calls.read(lease, operation, number)
            } else if !page.hasMore || name.precedes(last) {
                all[position].calls.read(nil, operation, number)
            }
        }
    }
}

extension String {
    /// Whether the string starts with these UTF-8 bytes.
    func hasUTF8Prefix(_ prefix: String) -> Bool { utf8.starts(with: prefix.utf8) }

    /// Whether the string comes first in byte order.
    func precedes(_ other: String) -> Bool { utf8.lexicographicallyPrecedes(other.utf8) }

    func follows(_ other: String) -> Bool { other.precedes(self) }
}
