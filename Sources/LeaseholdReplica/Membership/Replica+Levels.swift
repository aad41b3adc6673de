package import LeaseModel
package import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// The command level: which commands the cluster may use, so that nodes of different versions apply the same log.
///
/// Each node supports commands up to a level, which it reports in its handshake. A new cluster begins at the highest
/// level that all its founders support. An administrator raises it once all nodes support a higher one. From
/// then on, older versions are refused.
extension Replica {
    /// The levels that this node reports to others.
    var levels: CommandLevels {
        CommandLevels(supported: configuration.knownLevel, active: machine.settings.level)
    }

    // MARK: Raising the level

    /// The level to which a command would raise the cluster's. Nil if it does not raise it.
    func raisedLevel(of command: borrowing CommandView) -> UInt64? {
        guard command.kind == .settings, case .settings(let changes) = command.operation else { return nil }
        let level = changes.highestLevel
        return level > machine.settings.level ? level : nil
    }

    /// Why this leader cannot raise the level now, if so.
    ///
    /// Every member, learners included, must have reported on its current connection that it supports the level. A
    /// disconnected member may return with its old version. The level is not raised during a membership change: the new
    /// member was checked against the current level.
    func refusal(ofRaiseTo level: UInt64) -> Refusal? {
        guard raft.hasCommittedInTerm else { return Refusal(.notReady, retryAfter: retryDelay) }
        guard raft.membershipChangeInProgress == nil, operations.change == nil else {
            return Refusal(.inProgress, retryAfter: retryDelay, message: "the nodes are being changed")
        }
        for member in raft.membership.members {
            guard let supported = peers.currentLevel(of: member.id, ownLevel: configuration.knownLevel) else {
                let message =
                    "node \(member.id) is not connected to the leader, and may return with a version that does not "
                    + "support level \(level): start it, or remove it"
                return Refusal(.notSupported, message: message)
            }
            guard supported >= level else {
                let message = "node \(member.id) supports levels up to \(supported), not \(level): upgrade it first"
                return Refusal(.notSupported, message: message)
            }
        }
        return nil
    }

    /// Whether the log may contain a raise of the level that is not applied, by this leader or an earlier one. Then no
    /// member can be added, because the level of its first entries is not known yet.
    var isLevelChanging: Bool {
        proposals.levelRaise.inFlight != nil || raft.log.term(at: appliedIndex) != raft.term
    }

    mutating func logLevelChange() {
        let level = machine.settings.level
        guard health.hasLevelChanged(to: level) else { return }
        log(.info, "level", "commands have level \(level) from entry \(appliedIndex) on")
    }
}

extension CommandLevels {
    /// Why a node that supports levels up to `supported` cannot be a member, if so.
    func conflict(with supported: UInt64, of node: NodeID) -> String? {
        guard supported < active else { return nil }
        return "the commands of this cluster have level \(active), and the binary of node \(node) understands levels "
            + "up to \(supported): start a later version of it there"
    }
}

extension StateMachine {
    /// Adopts the level of a cluster's first entry. Does nothing once an entry is applied.
    ///
    /// The first entry is never replaced. So a founder calls this as soon as it has the entry, and neither reports nor
    /// validates at a lower level while the entry is uncommitted.
    package mutating func begin(with firstEntry: RawSpan) throws(UnsupportedCommandError) {
        guard appliedIndex == .zero, let entry = try? BootstrapEntry(payload: firstEntry) else { return }
        try begin(atLevel: entry.applicationVersion)
    }
}
