import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// Changes of rules and blocks that the first client requests as an administrator.
extension SimulatedClient {
    /// Requests the next change if it is due.
    func changeRights(_ world: World, _ now: MonotonicTime) {
        guard number == 1, let identities = world.plan.identities,
            now >= nextRightsChangeAt, world.now < UInt64(max(0, world.plan.faultDuration)) * 1_000_000
        else { return }
        guard let interval = identities.rightsInterval else {
            guard world.checks.claims.rights.version == 0, let rule = world.plan.ruleForAttackers else { return }
            nextRightsChangeAt = now + .seconds(2)
            return requestRightsChange(.setRules([rule], replacing: 0), isRestore: false, world, now)
        }
        rightsChangesMade += 1
        var random = randomSource(.rights, rightsChangesMade)
        nextRightsChangeAt = now + random.duration(in: .milliseconds(1)...(.milliseconds(2 * Int64(interval))))
        requestRightsChange(
            identities.randomChange(of: world.checks.claims.rights, &random), isRestore: false, world, now)
    }

    private func requestRightsChange(
        _ change: RightsChange, isRestore: Bool, _ world: World, _ now: MonotonicTime
    ) {
        let request = submit("\(change)", .rightsChange(change, invokedAt: world.now, isRestore: isRestore)) {
            core throws(SubmissionError) in
            try core.submit(.changeRights(change), timeout: .seconds(5), now: now)
        }
        guard isRestore else { return }
        if request == nil { retryRestoreRights(world) } else { world.scheduleTurn(self) }
    }

    /// Gives every identity all rights except administration. Retries until it succeeds.
    func restoreRights(_ world: World) {
        guard let change = world.checks.claims.rights.changeToRestore else { return }
        requestRightsChange(change, isRestore: true, world, steadyNow(world))
    }

    private func retryRestoreRights(_ world: World) {
        let expectedStartCount = startCount
        world.schedule(after: .milliseconds(200)) { [unowned self, unowned world] in
            if isUp, self.startCount == expectedStartCount { restoreRights(world) }
        }
    }

    func handleRightsResult(
        _ change: RightsChange, invokedAt: UInt64, isRestore: Bool, _ result: RequestResult, _ world: World
    ) {
        if case .done(.outcome(.rightsChanged(let version))) = result {
            recordRights(.changed(change, version: version), since: invokedAt, world)
        }
        if isRestore { retryRestoreRights(world) }
    }

    /// Records what a result says about the rights of this client.
    func recordRights(learnedFrom result: RequestResult, of call: Call, _ world: World) {
        guard world.plan.identities?.rightsInterval != nil, let number = call.historyIndex else { return }
        let operation = world.history.operations[number]
        let identity = world.identity(of: self).description
        let isStale: Bool
        switch operation.input {
        case .get(_, let allowsOld), .list(_, _, _, let allowsOld): isStale = allowsOld
        default: isStale = false
        }
        let fact: LogReplayChecker.RightsObservation.Fact
        switch (result, operation.input) {
        case (.notDone(.declined(.denied(let denied, let right, let name, _))), _):
            if denied != identity {
                world.violate(
                    .identitiesAreSeparate, by: label, "receives a denial for '\(denied)'", "it is '\(identity)'")
            }
            fact = .denied(identity: denied, right, name: name)
        case (.done(.lease), .get(let name, _)): fact = .allowed(identity: identity, .read, name: name)
        case (.done(.page), .list(let prefix, _, _, _)): fact = .allowed(identity: identity, .read, name: prefix)
        default: return
        }
        recordRights(fact, since: operation.invokedAt, isStale: isStale, world)
    }

    /// Records a fact that must have been true at some time from `time` until now.
    func recordRights(
        _ fact: LogReplayChecker.RightsObservation.Fact, since time: UInt64, isStale: Bool = false, _ world: World
    ) {
        world.rightsObservations.append(
            .init(client: number, invokedAt: time, completedAt: world.now, isStale: isStale, fact: fact))
    }
}

extension IdentityPlan {
    /// Names that rules can mention and that can be blocked.
    private var names: [String] {
        let clients = (2...max(2, clientCount + 1)).map { identity(ofClient: $0).description }
        return clients.filter { !$0.isEmpty } + [Intruder.identity, "client/nobody"]
    }

    /// Chooses a random change of rules or blocks.
    fileprivate func randomChange(of rights: RightsModel, _ random: inout RandomSource) -> RightsChange {
        let names = names
        func anyName() -> String { names[random.integer(in: 0...names.count - 1)] }
        switch random.below(8) {
        case 0, 1: return .block(anyName())
        case 2, 3: return .unblock(rights.blocked.min() ?? anyName())
        default: break
        }
        var rules: [RightsRule] = []
        // Most lists allow enough for some work.
        let prefixes = ["", "name-", "name-0", "name-1"]
        if random.chance(2, in: 3) {
            let everyone = random.chance(1, in: 2) ? "*" : "client/*"
            rules.append(RightsRule(identity: everyone, right: .hold, prefix: prefixes[random.integer(in: 0...3)]))
        }
        for _ in 0..<random.integer(in: 0...3) {
            let (name, right) = (anyName(), [Right.read, .hold, .manage][random.integer(in: 0...2)])
            if random.chance(1, in: 4) { rules.append(RightsRule(identity: name, right: .backup, prefix: "")) }
            // The history does not contain what the intruder does, so it must never end the claims of others.
            rules.append(
                RightsRule(
                    identity: name, right: name == Intruder.identity ? .hold : right,
                    prefix: prefixes[random.integer(in: 0...3)]))
        }
        // Sometimes the change is based on an outdated version.
        let isOutdated = random.chance(1, in: 8)
        return .setRules(rules, replacing: isOutdated ? rights.version / 2 : rights.version)
    }
}

extension RightsModel {
    private static let everything = [RightsRule(identity: "*", right: .manage, prefix: "")]

    /// Whether clients may do everything that they do after healing.
    var areRestored: Bool { blocked.isEmpty && rules == Self.everything }

    /// The next change that is necessary to restore the rights. Nil if they are restored.
    fileprivate var changeToRestore: RightsChange? {
        if let identity = blocked.min() { return .unblock(identity) }
        return areRestored ? nil : .setRules(Self.everything, replacing: version)
    }
}
