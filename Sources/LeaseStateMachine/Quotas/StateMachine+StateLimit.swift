internal import LeaseModel
internal import LeaseholdBase

/// How far a command may fill the state.
enum StateAllowance {
    /// Up to ``Settings/stateBytes``.
    case ordinary
    /// An eighth more, for work that already exists: takeovers, transfers and checkpoints.
    case reserve
    /// A further sixteenth, for writes of records that renew, release or delete. Takeovers cannot use it up.
    case renewalReserve
    /// For administration. An administrator could raise the limit anyway, and must always be able to.
    case unlimited

    func bytes(under limit: Int) -> Int {
        switch self {
        case .ordinary: limit
        case .reserve: limit + limit / 8
        case .renewalReserve: limit + limit / 8 + limit / 16
        case .unlimited: .max
        }
    }
}

/// The limit on the size of the state (trap 51). An identity may use half of each allowance. Anonymous clients count as
/// many, and may use all of it.
extension StateMachine {
    /// The ``StateWeight`` of claims, lock-delays, remembered requests, records, jobs and credentials.
    /// - Complexity: O(1).
    package var stateBytes: Int {
        claimStore.identityUsage.totalBytes + requestStore.identityUsage.totalBytes
            + recordStore.identityUsage.totalBytes + jobStore.identityUsage.totalBytes
            + credentials.count * StateWeight.credential
    }

    /// The ``StateWeight`` of past tenures and ended claims. They refuse nothing, because the oldest make room.
    package var historyBytes: Int { historyStore.weight + endedClaimStore.weight }

    /// The part of ``stateBytes`` that belongs to an identity.
    package func stateBytes(of identity: RawSpan) -> Int {
        claimStore.identityUsage.usage(of: identity).bytes + requestStore.identityUsage.usage(of: identity).bytes
            + recordStore.identityUsage.usage(of: identity).bytes + jobStore.identityUsage.usage(of: identity).bytes
    }

    /// The identity with the most state, if it has at least a quarter of the limit.
    /// - Complexity: O(identities).
    package var largestIdentity: (name: String, bytes: Int)? { findLargestIdentity(withAtLeast: stateLimit / 4) }

    private func findLargestIdentity(withAtLeast minBytes: Int) -> (name: String, bytes: Int)? {
        guard stateBytes >= minBytes else { return nil }
        let stores = [
            claimStore.identityUsage, requestStore.identityUsage, recordStore.identityUsage, jobStore.identityUsage,
        ]
        var largest: (name: String, bytes: Int)?
        for name in stores.flatMap({ $0.identities(withAtLeast: minBytes / stores.count) }) {
            let bytes = unsafe stateBytes(of: name.span.bytes)
            if bytes >= largest?.bytes ?? minBytes { largest = (String(decoding: name, as: UTF8.self), bytes) }
        }
        return largest
    }

    /// Says how full the state, or the half of an identity, is. Nil up to 80 %.
    /// - Complexity: O(identities) once the state has a quarter of its limit.
    package var fullnessWarning: String? {
        // Rounded up, because refusals begin a few bytes below a limit.
        func percent(_ bytes: Int) -> Int { (100 * bytes + stateLimit - 1) / stateLimit }
        let total = percent(stateBytes)
        var warnings = total > 80 ? ["the state is \(total) % full"] : []
        if let largest = largestIdentity, case let own = percent(2 * largest.bytes), own > 80 {
            warnings.append("\(largest.name) uses \(own) % of its half of the state")
        }
        return warnings.isEmpty ? nil : warnings.joined(separator: ", ") + ", and new leases are refused at 100 %"
    }

    /// Whether the state has no room for a new client's claim with the longest name and label.
    package var isFull: Bool {
        let claim = StateWeight.claim(textBytes: Limits.nameBytes + Limits.holderBytes + Limits.identityBytes)
        return stateBytes + claim + StateWeight.request(answerBytes: 0) + StateWeight.instance > stateLimit
    }

    var stateLimit: Int { Int(clamping: settings.stateBytes) }

    /// Whether the state of an identity may grow by a weight. What does not grow is always accepted.
    func hasRoom(for weight: Int, of identity: RawSpan, within allowance: StateAllowance) -> Bool {
        let (limit, total) = (allowance.bytes(under: stateLimit), stateBytes + weight)
        if weight <= 0 || total <= limit / 2 { return true }
        guard total <= limit, identity.byteCount > 0 else { return total <= limit }
        // An identity below its half could take a whole reserve. So the second half of a reserve is only for identities
        // that are too small to have taken the first.
        let halfOfReserve = (limit - stateLimit) / 2
        return stateBytes(of: identity) + weight <= (total <= stateLimit + halfOfReserve ? limit / 2 : halfOfReserve)
    }

    /// Whether the current command may add a weight.
    /// - Parameter contentGrowth: How many bytes it adds to a value or record. Only small ones may use a reserve.
    func hasRoom(for weight: Int, of identity: RawSpan, contentGrowth: Int) -> Bool {
        hasRoom(
            for: weight, of: identity,
            within: contentGrowth <= Limits.growthInReserve ? entryState.allowance : .ordinary)
    }

    /// Whether another request of an identity can be remembered. Its outcome may exceed the allowance.
    func hasRoomToRemember(for identity: RawSpan, isNewInstance: Bool, within allowance: StateAllowance) -> Bool {
        let weight = StateWeight.request(answerBytes: 0) + (isNewInstance ? StateWeight.instance : 0)
        if hasRoom(for: weight, of: identity, within: allowance) { return true }
        // Large identities must be able to renew in the second half of the reserve too.
        return allowance == .renewalReserve && stateBytes + weight <= allowance.bytes(under: stateLimit)
            && requestStore.identityUsage.usage(of: identity).bytes + weight <= stateLimit / 64
    }

    /// Whether the limit may become a value. Below the present state, it would leave no reserve for renewals.
    /// - Complexity: O(identities) for a lower limit.
    func allowsStateLimit(_ limit: Int) -> Bool {
        limit >= stateLimit || stateBytes <= limit && findLargestIdentity(withAtLeast: limit / 2 + 1) == nil
    }

    mutating func refuseStateFull(_ kind: StateKind) -> Outcome {
        marks.hit(.stateFull)
        return .refused(.stateFull(kind))
    }

    /// What takes the most room: in the state of an identity that has a quarter of the limit, and otherwise in all of it.
    func largestKind(for identity: RawSpan) -> StateKind {
        let isLarge = stateBytes(of: identity) >= stateLimit / 4
        var largest = (kind: StateKind.leases, bytes: 0)
        func weigh(_ kind: StateKind, _ usage: borrowing IdentityUsage, _ identity: RawSpan) {
            let bytes = isLarge ? usage.usage(of: identity).bytes : usage.totalBytes
            if bytes > largest.bytes { largest = (kind, bytes) }
        }
        weigh(.leases, claimStore.identityUsage, identity)
        weigh(.records, recordStore.identityUsage, identity)
        weigh(.jobs, jobStore.identityUsage, identity)
        weigh(.requests, requestStore.identityUsage, identity)
        return largest.kind
    }

    /// The allowance of a new command, by the state before its entry.
    func allowance(for command: borrowing CommandView) -> StateAllowance {
        // No command adds this much, so a state that is far from full needs no lookups.
        if stateBytes + 2 * Limits.recordBytes <= stateLimit / 2 { return .ordinary }
        if command.traits.isAdministrative {
            let identity = command.header.identity
            let isOfCluster = identity.byteCount == 0 && command.header.request.instance.isReserved
            if isOfCluster || rights.allows(identity, .administer, RawSpan()) { return .unlimited }
        }
        switch command.operation {
        case .acquire(let acquire): return isTakeover(ofLeaseNamed: acquire.name) ? .reserve : .ordinary
        case .update, .transfer, .forgetJob, .pause, .resume: return .reserve
        case .writeRecord(let write):
            if write.deletes { return .renewalReserve }
            switch write.action {
            case .renew, .release, .complete: return .renewalReserve
            case .keep: return .reserve
            case .none, .vacate, .acquire, .lock:
                return isTakeover(ofLeaseNamed: write.claim.name) ? .reserve : .ordinary
            }
        // Commands that end a claim need no room.
        default: return .ordinary
        }
    }

    /// Whether the cluster knows a lease, and no claim waits for it yet. A program that leaks leases uses new names.
    private func isTakeover(ofLeaseNamed name: RawSpan) -> Bool {
        if let lease = claimStore.lease(named: name) { return claimStore[.waiting, lease].count == 0 }
        return historyStore.history(named: name) != nil || recordStore.slot(named: name) != nil
            || jobStore.job(named: name) != nil
    }
}

extension ClaimStore {
    /// The ``StateWeight`` of a claim, optionally with a value of another length.
    func weight(of claim: ClaimRow, valueBytes: Int? = nil) -> Int {
        let (name, owner) = (Int(leases[claim.lease].nameLength), Int(claim.identityLength))
        let text = name + owner + Int(claim.holderLength) + (valueBytes ?? Int(claim.valueLength))
        guard claim.details != .none else { return StateWeight.claim(textBytes: text) }
        let details = details[claim.details]
        var weight = StateWeight.claim(textBytes: text + Int(details.noteLength))
        if details.budget != .none { weight += StateWeight.claimOption }
        if details.worker.id != .none { weight += StateWeight.claimOption }
        if details.isRun { weight += StateWeight.job(nameBytes: name, ownerBytes: owner) }
        return weight
    }
}

extension AcquireView {
    /// The ``StateWeight`` of the claim that this acquire would create.
    func weight(ownerBytes: Int) -> Int {
        var weight = StateWeight.claim(textBytes: name.byteCount + ownerBytes + holder.byteCount + value.byteCount)
        if budget != nil { weight += StateWeight.claimOption }
        if worker != nil { weight += StateWeight.claimOption }
        if job != nil { weight += StateWeight.job(nameBytes: name.byteCount, ownerBytes: ownerBytes) }
        return weight
    }
}
