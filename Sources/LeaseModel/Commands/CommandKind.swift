internal import LeaseholdBase

/// The number of an operation in an encoded command. The numbers are part of the format and never reused.
package enum CommandKind: UInt8, Sendable, CaseIterable {
    case acquire = 1
    case renew = 2
    case release = 3
    case cancel = 4
    case update = 5
    case settings = 6
    case forceEnd = 7
    case transfer = 8
    case quota = 9
    case complete = 11
    case endQuarantine = 12
    case changeRights = 13
    case changeCredentials = 14
    case writeRecord = 15
    case forgetJob = 16
    case holdQuarantine = 17
    case pause = 18
    case resume = 19

    /// Reads the kind of an encoded command. Nil if it is unknown.
    package init?(ofEncoded command: RawSpan) {
        guard command.byteCount >= 2 else { return nil }
        self.init(rawValue: command[1])
    }

    /// Whether a ``RequestHeader`` precedes the operation.
    package var hasHeader: Bool { CommandTraits(self).deduplication != .never }
}

/// How an operation is treated. Clients, followers, the leader and the state machine all read it here.
package struct CommandTraits: Sendable {
    /// The priority of a command under overload.
    package enum Priority: Sendable {
        /// The command waits for its turn, or is refused.
        case normal
        /// A delay could lose a lease, block one, or prolong a flood. The command may use the reserves of nodes, and
        /// ignores the retry budget and the circuit breaker of its client. Without a known leader, it goes to any node.
        case urgent
    }

    /// What an identity needs for a command.
    package enum RequiredRight: Hashable, Sendable {
        /// Nothing. The command acts only on claims of the identity.
        case none
        /// A right to the lease name or prefix in the command.
        case toName(Right)
        /// A right to the lease of the claim in the command.
        case toClaim(Right)
        /// The right to administer the cluster. Anonymous callers have it until there are rules.
        case administer
        /// The certificate of an administrator. An anonymous caller would lock itself out with the first rule.
        case administratorCertificate
    }

    /// Whether the cluster stores the outcome of a command, so that a retry does not act twice (trap 24).
    package enum Deduplication: Sendable {
        /// The command is idempotent, and has no header.
        case never
        /// Without room for the outcome, the command is executed anyway. It ends one claim, so repeating it has no
        /// further effect, and no limit may keep a client from releasing a claim.
        case ifRoom
        /// Without room for the outcome, the command is refused.
        case always
        /// Like `always`, with ``Limits/operatorReserve``. An operator needs the command to repair or protect a cluster
        /// that has reached its limits.
        case withReserve
    }

    /// What a command means for the lasting load of a cluster.
    package enum ClaimEffect: Sendable {
        /// The command asks for a claim, which then needs renewals.
        case creates
        case renews
        case other
    }

    package private(set) var claimEffect = ClaimEffect.other
    package let priority: Priority
    package let right: RequiredRight
    package let deduplication: Deduplication
    /// The lowest ``Settings/level`` at which a cluster accepts the command.
    package let level: UInt64

    /// Looks up the traits of an operation.
    /// - Parameter action: What the write of a record does with a claim.
    init(_ kind: CommandKind, _ action: RecordAction = .none) {
        switch kind {
        case .acquire: self.init(.normal, .toName(.hold), .always)
        // The right is checked claim by claim, because the loss of one right must not end other leases.
        case .renew: self.init(.urgent, .none, .never)
        case .release, .complete, .cancel: self.init(.urgent, .none, .ifRoom)
        case .update: self.init(.normal, .toClaim(.hold), .always)
        case .transfer: self.init(.urgent, .toClaim(.hold), .always)
        case .writeRecord: self.init(action.renewsOrReleases ? .urgent : .normal, .toName(.hold), .always)
        case .forceEnd: self.init(.normal, .toClaim(.manage), .ifRoom)
        case .forgetJob: self.init(.normal, .toName(.manage), .always)
        case .pause, .resume: self.init(.normal, .toName(.manage), .withReserve, level: 2)
        case .settings, .holdQuarantine: self.init(.normal, .administer, .withReserve)
        case .quota, .endQuarantine: self.init(.normal, .administer, .always)
        case .changeRights: self.init(.urgent, .administratorCertificate, .withReserve)
        case .changeCredentials: self.init(.urgent, .administer, .withReserve)
        }
        if kind == .acquire || action == .acquire { claimEffect = .creates }
        if kind == .renew || action == .renew { claimEffect = .renews }
    }

    private init(_ priority: Priority, _ right: RequiredRight, _ deduplication: Deduplication, level: UInt64 = 1) {
        (self.priority, self.right, self.deduplication, self.level) = (priority, right, deduplication, level)
    }

    /// Looks up the traits of an encoded command. Nil if its kind is unknown.
    /// - Complexity: O(1).
    package init?(ofEncoded command: RawSpan) {
        guard let kind = CommandKind(ofEncoded: command) else { return nil }
        if kind == .writeRecord, let view = try? CommandView(command) { self = view.traits } else { self.init(kind) }
    }

    /// Whether the command is an operator's, and so meant for one cluster only.
    package var isAdministrative: Bool {
        switch right {
        case .none: false
        case .toName(let right), .toClaim(let right): right.includes(.manage)
        case .administer, .administratorCertificate: true
        }
    }
}
