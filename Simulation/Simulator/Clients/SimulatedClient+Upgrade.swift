import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// What the operator knows about an upgrade.
package struct UpgradeProgress {
    /// Requests to raise the level that may have taken effect. While there is none, a rollback must work.
    var possibleRaises = 0
    /// Requests that the leader refused because of a member's version or connection.
    package internal(set) var refusedRaises = 0
    /// How often a node has returned to the older program.
    package internal(set) var rollbacks = 0
    /// When the operator considers the next request, in nanoseconds.
    var nextAttemptAt: UInt64 = 0
}

extension World {
    /// Installs the program that a node runs next, if the plan has an upgrade. A node begins with the older program, and
    /// gets the newer one when it restarts. Until the level may have been raised, a restart can also be a rollback.
    func installProgram(on node: SimulatedNode) {
        guard let level = plan.upgrade.map({ UInt64(max(1, $0)) }) else { return }
        // The initial level is only certain once the first entry is committed.
        let isRollback =
            node.startCount > 1 && node.knownLevel == level && upgrade.possibleRaises == 0
            && checks.committedIndex > .zero && checks.claims.level < level && !faultEngine.hasStopped
            && choices.below(3, .plan, 94, node.processIndex, UInt64(node.startCount)) == 0
        if isRollback { upgrade.rollbacks += 1 }
        node.knownLevel = node.startCount > 1 && !isRollback ? level : max(1, level - 1)
    }

    /// The higher level that the healed cluster must accept (property 22). Nil unless every node runs and supports one.
    var raisableLevel: UInt64? {
        guard core.count == nodes.count, let level = nodes.map(\.knownLevel).min() else {
            return nil
        }
        return level > checks.claims.level ? level : nil
    }
}

/// Raises of the command level, which the first client requests as an operator.
extension SimulatedClient {
    /// Every few seconds, tries to raise the level if at most one node has the older program.
    func continueUpgrade(_ world: World) {
        guard number == 1, world.plan.upgrade != nil, world.now >= world.upgrade.nextAttemptAt else { return }
        world.upgrade.nextAttemptAt = world.now + 4_000_000_000
        let level = world.knownLevel
        // A leader may not have noticed yet that a node was rolled back. Only the operator can know that.
        // Nor does a leader check the program of a node that is no member.
        let allowedOlder = world.upgrade.rollbacks == 0 && !world.plan.hasChangingVoters ? 1 : 0
        guard level > world.checks.claims.level, world.nodes.count(where: { $0.knownLevel < level }) <= allowedOlder
        else { return }
        raiseLevel(to: level, world)
    }

    /// Raises the level of the healed cluster if it can be raised. Retries until that succeeds.
    func finishUpgrade(_ world: World) {
        guard let level = world.raisableLevel else { return }
        let isInFlight = callsInFlight.contains { if case .levelRaise = $0.purpose { true } else { false } }
        if isUp, !isInFlight { raiseLevel(to: level, world) }
        world.schedule(after: .milliseconds(200)) { [unowned self, unowned world] in finishUpgrade(world) }
    }

    /// Requests a raise of the level once.
    package func raiseLevel(to level: UInt64, _ world: World) {
        let (changes, now) = ([SettingChange(.level, level)], steadyNow(world))
        let request = submitRecorded(.changeSettings(changes), .levelRaise, world) { core throws(SubmissionError) in
            try core.submit(.settings(changes), timeout: .seconds(5), now: now)
        }
        if request != nil { world.upgrade.possibleRaises += 1 }
        world.scheduleTurn(self)
    }

    func handleRaiseResult(_ result: RequestResult, _ world: World) {
        guard case .notDone(.refused(let refusal)) = result, refusal.code == .notSupported else { return }
        world.upgrade.possibleRaises -= 1
        world.upgrade.refusedRaises += 1
    }
}
