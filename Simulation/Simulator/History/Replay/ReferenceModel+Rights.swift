import LeaseModel
import LeaseholdBase

/// Who may do what.
extension ReferenceModel {
    /// Executes a valid command if its identity may do that.
    mutating func executeIfAllowed(_ command: Command) -> Outcome {
        guard let denial = denial(of: command) else { return execute(command) }
        // An invalid command has its own error.
        var copy = self
        if case .refused(let error) = copy.execute(command), error.isValidationError { return .refused(error) }
        return .refused(denial)
    }

    /// Why a command is denied, or nil.
    private func denial(of command: Command) -> LeaseError? {
        let header = command.header
        let who = header.identity
        if who.isEmpty, header.request.instance.rawValue >= .max - 1 { return nil }
        func need(_ right: Right, _ name: String) -> LeaseError? {
            rights.allows(who, right, name) ? nil : .denied(identity: who, right, name: name)
        }
        func need(_ right: Right, _ claim: ClaimReference) -> LeaseError? {
            if !claim.name.isEmpty { return need(right, claim.name) }
            guard let name = claims.first(where: { $0.id == claim.id })?.name, let error = need(right, name) else {
                return nil
            }
            // The error names the lease only to those who may read it.
            return rights.allows(who, .read, name) ? error : .denied(identity: who, right, name: "")
        }
        switch command.operation {
        case .renew, .release, .complete, .cancel: return nil
        case .acquire(let acquire):
            let name = acquire.worker == nil ? acquire.name : Self.split(acquire.name).group + "/"
            return acquire.budget.flatMap { need(.read, $0.service) } ?? need(.hold, name)
        case .update(let update): return need(.hold, update.claim)
        case .transfer(let transfer): return need(.hold, transfer.claim)
        case .forceEnd(let end):
            // The answer would reveal how a claim on any lease has ended, so it needs the right to all leases.
            let isUnknown = end.claim.name.isEmpty && !claims.contains { $0.id == end.claim.id }
            return isUnknown ? need(.manage, "") : need(.manage, end.claim)
        case .writeRecord(let write): return validationError(of: write) == nil ? need(.hold, write.name) : nil
        case .pause(let request): return need(.manage, request.prefix)
        case .forgetJob(let name), .resume(let name): return need(.manage, name)
        case .settings, .quota, .endQuarantine, .holdQuarantine, .changeCredentials: return need(.administer, "")
        case .changeRights:
            let isAdministrator = who.hasPrefix("admin/") && !rights.blocked.contains(who)
            return isAdministrator ? nil : .denied(identity: who, .administer, name: "")
        }
    }

    /// Whether the owner of a claim may no longer hold its lease.
    func hasLostRight(_ claim: Claim) -> Bool { rights.deniesHolding(claim.name, by: claim.identity) }

    /// Whether an identity is not anonymous, but may hold no lease. Its requests are not remembered.
    func holdsNothing(_ identity: String) -> Bool {
        !identity.isEmpty && !([""] + rights.rules.map(\.prefix)).contains { rights.allows(identity, .hold, $0) }
    }

    /// How much of a limit one identity may use.
    func share(of limit: UInt64, for identity: String) -> Int {
        Int(identity.isEmpty ? limit : max(1, limit / 4))
    }

    /// The note of claims whose owners have lost their right.
    static var lostRightNote: EndNote {
        EndNote(by: "rules", note: "no rule allows this identity to hold the lease any more")
    }

    /// Replaces the rules, or changes who is blocked.
    mutating func changeRights(_ change: RightsChange) -> Outcome {
        switch change {
        case .setRules(let list, let version):
            guard version == rights.version else { return .rightsUnchanged(version: rights.version) }
            (rights.rules, rights.version) = (list, index.rawValue)
        case .block(let identity): rights.blocked.insert(identity)
        case .unblock(let identity): rights.blocked.remove(identity)
        }
        return .rightsChanged(version: rights.version)
    }

    func hasEndedCredential(_ claim: Claim, seconds: UInt64 = 0) -> Bool {
        let second = max(wallTime.rawValue / 1_000_000_000, seconds) - seconds
        return claim.credential > 0 && !credentials.contains { $0.id == claim.credential && second <= $0.lastSecond }
    }

    /// Creates or revokes a credential.
    mutating func changeCredentials(_ change: CredentialChange, by creator: String) -> Outcome {
        switch change {
        case .create(let hash, let identity, _, let ttl):
            guard ttl.map(Limits.credentialTTL.contains) ?? true else { return .refused(.malformed) }
            guard identity.hasPrefix("client/") else { return .refused(.malformed) }
            if let known = credentials.first(where: { $0.hash == hash }) {
                let isSame = known.identity == identity
                return isSame ? .credential(.created(CredentialID(known.id))) : .refused(.malformed)
            }
            let second = wallTime.rawValue / 1_000_000_000
            let lastSecond = ttl.map { (wallTime + $0).rawValue / 1_000_000_000 } ?? .max
            let expired = credentials.filter { $0.lastSecond < second }.min { $0.lastSecond < $1.lastSecond }
            if credentials.count == Limits.credentials { credentials.removeAll { $0.id == expired?.id } }
            guard credentials.count < Limits.credentials else { return .credential(.limitReached) }
            let rule = RightsRule(identity: identity, right: .hold, prefix: "")
            if creator.isEmpty, rights.version == 0, !rights.rules.contains(rule) { rights.rules.append(rule) }
            credentials.append((index.rawValue, hash, identity, lastSecond))
            return .credential(.created(CredentialID(index.rawValue)))
        case .revoke(let id):
            let count = credentials.count
            credentials.removeAll { $0.id == id.rawValue }
            return .credential(credentials.count < count ? .revoked(at: index) : .unknown)
        }
    }
}

extension LeaseError {
    /// Whether the command is invalid in every state.
    fileprivate var isValidationError: Bool {
        switch self {
        case .nameInvalid, .holderInvalid, .valueTooLong, .ttlOutOfRange, .notSupported, .malformed, .settingInvalid,
            .budgetInvalid, .nameReserved:
            true
        default: false
        }
    }
}
