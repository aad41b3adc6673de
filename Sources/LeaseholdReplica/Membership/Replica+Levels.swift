package import LeaseModel
package import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// The command level: which commands the cluster may use, so that nodes of different versions apply the same log.
///
/// Each node supports commands up to a level, which it reports in its handshake. A new cluster begins at the highest
/// level that all its founders support. The leader raises it once all members support a higher one. From then on, older
/// versions are refused.
extension Replica {
    /// The levels that this node reports to others.
    var levels: CommandLevels {
        CommandLevels(supported: configuration.knownLevel, active: machine.settings.level)
    }

    /// The highest level that all listed nodes support. A bootstrap needs an announcement from each of them, and their
    /// handshakes precede those.
    var foundingLevel: UInt64 { peers.links.reduce(configuration.knownLevel) { min($0, $1.knownLevel ?? 1) } }

    // MARK: Raising the level

    /// Raises the level once every member, learners included, has reported on its current connection that it supports a
    /// higher one. A disconnected member prevents that, because it may return with its old version.
    ///
    /// The level is not raised during a membership change: the new member was checked against the current level.
    mutating func proposeLevelRaise(now: TimeReading) {
        guard raft.isLeader, stopState == .running, raft.hasCommittedInTerm, raft.membershipChangeInProgress == nil,
            machine.settings.level < configuration.knownLevel,
            proposals.levelRaise.isAllowed(now: now.monotonic), operations.change == nil,
            let level = peers.commonLevel(of: raft.membership, upTo: configuration.knownLevel),
            level > machine.settings.level
        else { return }
        var payload: [UInt8] = []
        Settings.raiseLevel(to: level, newestSeen: appliedLogTime).encode(into: &payload)
        proposals.levelRaise.wait(until: now.monotonic + .seconds(1))
        guard case .appended(let index, _) = unsafe raft.propose(.command, payload: payload.span.bytes, now: now) else {
            return
        }
        output.hit(.levelRaised)
        proposals.levelRaise.appended(at: index)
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

    // MARK: Old versions

    /// Why the level forbids a membership change, if so.
    func levelRefusal(for request: MembershipChangeRequest) -> Refusal? {
        let reason: String?
        switch request.change {
        case .addLearner(let member): reason = levels.conflict(with: request.supportedLevel, of: member.id)
        case .reconfigure(let promoted, _):
            let reasons = promoted.compactMap { node in
                peers[node]?.knownLevel.flatMap { levels.conflict(with: $0, of: node) }
            }
            reason = reasons.first
        case .setAddresses: reason = nil
        }
        return reason.map { Refusal(.levelUnsupported, message: $0) }
    }
}

extension CommandLevels {
    /// Why a node that supports levels up to `supported` cannot be a member, if so.
    func conflict(with supported: UInt64, of node: NodeID) -> String? {
        guard supported < active else { return nil }
        return "the commands of this cluster have level \(active), and the program of node \(node) understands levels "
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
