import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica
import Raft

/// Checks what the committed log does to leases, entry by entry.
///
/// The ledger applies every committed entry to a state machine of its own. It compares the resulting events with
/// independent records, and uses the machine's digest as the expected state of every node at that index (property 6).
/// Leases do not end early, and no claim holds beside more claims than its capacity allows (12).
/// Tokens increase and equal the entry's index (13).
/// Renewals and releases affect only their claim (15). A request creates one claim (20). Waiters are granted in order
/// (25). Abandoned claims end in time (16).
final class ClaimLedger {
    private var machine = {
        var machine = StateMachine()
        // Nodes check for themselves whether they support a command.
        machine.knownLevel = .max
        return machine
    }()
    /// The committed command level.
    var level: UInt64 { machine.settings.level }

    /// Whether a pause that has time left applies to a lease. The reference model checks the pauses themselves.
    func isPaused(_ name: String) -> Bool {
        name.withBytes { machine.pauses(covering: $0) }.contains { $0.remaining.map { $0 > .zero } ?? true }
    }
    /// Who may do what after the last entry.
    var rights = RightsModel()
    var endedRuns = EndedRuns()
    /// All credentials.
    var credentials = CredentialLedger()
    /// The result of the last entry.
    private(set) var output = ApplyOutput()
    /// True once the machine met a command that it does not know. Nothing is checked after that.
    private var isIncomplete = false

    /// A lease with its claims in the order of their IDs.
    struct Lease {
        var name: String
        /// Holders and waiters.
        var claims: [TrackedClaim] = []
        var delayedSlots: [DelayedSlot] = []
        var highestToken = FencingToken(0)
        var tenureCount: UInt64 = 0
        /// True time since which a waiter could have been granted.
        var grantableSince: UInt64?

        /// The capacities of the holders, and of the lock-delays that are not over at a log time.
        func takenSlots(at time: UInt64) -> [UInt32] {
            claims.filter { !$0.isWaiting }.map(\.capacity) + delayedSlots.filter { $0.until > time }.map(\.capacity)
        }
    }

    /// A token is unique only within a lease: one entry may grant several leases.
    struct LeaseToken: Hashable {
        var token: FencingToken
        var name: String
    }

    /// Index in `leases` by name. Never iterated.
    private var leaseIndices: [String: Int] = [:]
    var leases: [Lease] = []
    /// Index in `leases` of each active claim's lease. Never iterated.
    var leaseIndexByClaim: [UInt64: Int] = [:]
    /// For each token, its position among the tenures of its lease. Never iterated.
    var tenureNumbers: [LeaseToken: UInt64] = [:]
    /// The capacity of the claim of each token. Never iterated.
    var capacities: [LeaseToken: UInt32] = [:]
    /// The version of each record. Never iterated.
    var recordVersions: [String: UInt64] = [:]
    /// The keys that each live session has ever locked. Never iterated.
    var keysBySession: [ClaimID: [ClaimID]] = [:]
    /// The log time at which each request has created a claim. Never iterated.
    var servedRequests: [ReferenceModel.OwnedRequest: UInt64] = [:]
    /// The cluster may have forgotten requests from before this log time.
    private(set) var retentionStart: UInt64 = 0
    /// Tenures that an administrator ended immediately. Their holders may not know it. Cleared by the caller.
    var revokedNow: [LeaseToken] = []
    /// True time until which some node's clock was wrong. Claims from before that may end at any time.
    var clocksWrongUntil: UInt64 = 0
    /// Claims up to this ID come from a backup. They are not tracked, so they may end but must not be renewed.
    private var restoredThrough: UInt64 = 0
    /// Log time of the last entry.
    private(set) var logTime: UInt64 = 0
    /// Tenures that ended because their time was over.
    var expirations: UInt64 = 0
    /// Those of them whose end was also required: a majority stayed healthy until the latest allowed time.
    var checkedExpirations: UInt64 = 0
    /// The current healthy period, which determines when claims must end.
    var healthyPeriod: HealthyPeriod?
    /// For claims that ended in the current healthy period: the latest times at which they had to end, as long as those
    /// lie in the future.
    var pendingDeadlines: [UInt64] = []
    /// Number of grants.
    var grants: UInt64 = 0
    /// Number of grants to claims that had waited.
    var queuedGrants: UInt64 = 0

    /// Maximum clock drift ρ against true time, in parts per million.
    static let maxDriftPPM: UInt64 = 10_000

    init() {}

    /// Begins with a restored state. Tokens must continue above those of the former cluster.
    func begin(with restored: StateMachine, after former: ClaimLedger) {
        (machine, rights) = (restored, RightsModel(restored.rights))
        (logTime, restoredThrough) = (restored.logTime.rawValue, restored.appliedIndex.rawValue)
        for lease in former.leases {
            let index = leaseIndex(of: lease.name)
            leases[index].highestToken = lease.highestToken
        }
    }

    /// Number of claims that have not ended.
    var activeClaimCount: Int { leaseIndexByClaim.count }

    /// The state's digest after the last entry, folded to 64 bits.
    var digest: UInt64 {
        // In place: a method call through the property of a class would copy the machine.
        func digest(of machine: inout StateMachine) -> Digest { machine.digest }
        return Self.digest64(digest(of: &machine))
    }

    /// Folds a digest to 64 bits.
    static func digest64(_ digest: Digest) -> UInt64 {
        UInt64(truncatingIfNeeded: digest.rawValue >> 64) ^ mix64(UInt64(truncatingIfNeeded: digest.rawValue))
    }

    /// Position of a token among the tenures of its lease, in log order. Nil if the log contains no such grant.
    func tenureNumber(of token: FencingToken, _ name: String) -> UInt64? {
        tenureNumbers[LeaseToken(token: token, name: name)]
    }

    /// The capacity that the holder of a token has asked for. It is 1 for a token that the log does not contain, unless
    /// the ledger has stopped reading the log.
    func capacity(of token: FencingToken, _ name: String) -> UInt32 {
        capacities[LeaseToken(token: token, name: name)] ?? (isIncomplete ? Limits.unlimited : 1)
    }

    /// Claims that have not ended, by order of appearance of their leases.
    var activeClaims: [(name: String, tracked: TrackedClaim)] {
        leases.flatMap { lease in lease.claims.map { (lease.name, $0) } }
    }

    /// The token of the latest grant of a lease, or zero.
    func highestToken(of name: String) -> FencingToken {
        leaseIndices[name].map { leases[$0].highestToken } ?? FencingToken(0)
    }

    /// Claims that wait for a lease, in order.
    func waiters(for name: String) -> [ClaimID] {
        leaseIndices[name].map { leaseIndex in leases[leaseIndex].claims.filter(\.isWaiting).map(\.claim) } ?? []
    }

    /// The identity of the flooder, as long as it has never had the right to hold a lease.
    var powerlessIdentity: [UInt8]?

    private func checkFlooderHasPower(_ payload: RawSpan, _ entry: StampedEntry, _ findings: inout Findings) {
        guard let identity = powerlessIdentity else { return }
        guard unsafe machine.isPowerless(identity.span.bytes) else { return powerlessIdentity = nil }
        let name = String(decoding: identity, as: UTF8.self)
        let command = try? Command(decoding: payload)
        var isOwn = command?.header.identity == name
        if case .renew(let items) = command?.operation { isOwn = items.contains { $0.identity == name } }
        findings.countEvaluation(of: .powerlessIdentitiesCauseNoEntry)
        if isOwn {
            findings.add(
                .powerlessIdentitiesCauseNoEntry, by: entry.label, "has a command of \(name)",
                "it has never had a right")
        }
    }

    /// Applies an entry that was committed for the first time on any node.
    /// - Parameter stampedAt: True time at which its leader created it.
    func apply(
        _ header: EntryHeader, _ payload: RawSpan, stampedAt: UInt64, _ findings: inout Findings
    ) {
        guard !isIncomplete, header.index > machine.appliedIndex else { return }
        let stamp = EntryStamp(index: header.index, logTime: header.logTime, wallTime: header.wallTime)
        let entry = StampedEntry(index: header.index, logTime: header.logTime.rawValue, stampedAt: stampedAt)
        logTime = max(logTime, entry.logTime)
        retentionStart = max(retentionStart, logTime - min(logTime, machine.settings.retention.rawValue.magnitude))
        let work = WorkCheck(before: machine, header.kind == .command ? payload : RawSpan(), at: header.logTime)
        defer {
            if !isIncomplete { findings.countEvaluation(of: .entriesCostNoMoreThanEstimated) }
            if !isIncomplete, let bound = work.exceededBound(after: machine, output) {
                let command = (try? Command(decoding: payload)).map { "\($0)" } ?? "no command"
                findings.add(
                    .entriesCostNoMoreThanEstimated, by: entry.label, "costs \(machine.workOfLastEntry) ns",
                    "the estimate is \(bound) ns for \(command)")
            }
        }
        guard header.kind == .command else {
            // The ledger supports every level.
            try? machine.begin(with: payload)
            machine.applyEmpty(at: stamp, into: &output)
            return checkOutput(entry, nil, &findings)
        }
        checkFlooderHasPower(payload, entry, &findings)
        let settings = machine.settings
        do throws(UnsupportedCommandError) {
            try machine.apply(payload, at: stamp, into: &output)
        } catch {
            isIncomplete = true
            return
        }
        let command = try? Command(decoding: payload)
        // New rights already apply to the expirations and grants at the end of their own entry.
        defer { checkOutput(entry, command, &findings) }
        switch command?.operation {
        case .settings, .changeRights:
            guard let command else { return }
            checkAdministration(command, settings, (machine.settings, machine.rights), entry, &findings)
        case .changeCredentials(let change):
            guard case .credential = output.outcome else { return }
            checkRight(of: command?.header.identity, .administer, "", entry, "changes the credentials", &findings)
            credentials.record(change, output.outcome, at: entry.index, now: findings.now, wall: header.wallTime)
        default: break
        }
    }

    /// The properties of an entry that the checks need.
    struct StampedEntry {
        var index: LogIndex
        var logTime: UInt64
        var stampedAt: UInt64
        var label: String { "entry \(index)" }
    }

    /// The log contains only identities that a node has verified (property 29).
    private func checkIdentity(_ command: Command, _ entry: StampedEntry, _ findings: inout Findings) {
        if case .renew(let items) = command.operation {
            for item in items where item.claimID == Intruder.forgedClaim && item.identity != Intruder.identity {
                findings.add(
                    .identitiesAreSeparate, by: entry.label, "renews a claim for '\(item.identity)'",
                    "\(Intruder.identity) has sent it")
            }
            return
        }
        let header = command.header
        credentials.checkCommand(of: header, entry, &findings)
        if header.request.instance == Intruder.instance { findings.countEvaluation(of: .identitiesAreSeparate) }
        guard header.request.instance == Intruder.instance, header.identity != Intruder.identity else { return }
        findings.add(
            .identitiesAreSeparate, by: entry.label,
            "contains a command of \(header.identity.isEmpty ? "an anonymous client" : header.identity)",
            "\(Intruder.identity) has sent it")
    }

    private func checkOutput(_ entry: StampedEntry, _ command: Command?, _ findings: inout Findings) {
        if let command { checkIdentity(command, entry, &findings) }
        var newWrite: (write: RecordWrite, claim: ClaimID)?
        if let header = command?.header, case .writeRecord(let write) = command?.operation,
            case .recordWritten(entry.index.rawValue, let claim, _) = output.outcome
        {
            checkWrite(write, header, entry, &findings)
            newWrite = (write, claim)
        }
        let writePosition = newWrite.map { position(of: $0.write) }
        for position in 0...output.events.count {
            if position == writePosition, let newWrite, let command {
                checkWriter(newWrite.write, command.header, entry, &findings)
            }
            // The entry may first record the expiration that begins the lock-delay.
            endRevokedLockDelay(entry, command, &findings)
            guard position < output.events.count else { break }
            let event = output.events[position]
            switch event.kind {
            case .record(let change):
                recordVersions[output.name(of: event)] = change == .deleted ? nil : entry.index.rawValue
            case .queued: checkQueued(event.claimID, output.name(of: event), entry, command, &findings)
            case .granted: checkGrant(event.claimID, event.token, output.name(of: event), entry, command, &findings)
            case .ended where event.claimID.rawValue <= restoredThrough: break
            case .ended(let reason): checkEnd(event.claimID, reason, entry, command, &findings)
            case .updated:
                checkRight(
                    of: command?.header.identity, .hold, output.name(of: event), entry, "updates a value", &findings)
            }
        }
        if let newWrite { recordExtensions(by: newWrite.write, of: newWrite.claim, entry) }
        if !keysBySession.isEmpty { checkKeysOfEndedSessions(entry, &findings) }
        switch (command?.operation, output.outcome) {
        case (.renew(let items), _):
            let statuses = output.statuses
            for (item, status) in zip(items, statuses) { checkRenewal(item, status, entry, &findings) }
        case (.forceEnd(let forcedEnd), .endForced(let claim, .ending, _)):
            guard let name = recordAdministrativeEnd(of: claim, forcedEnd.mode, entry) else { break }
            checkRight(of: command?.header.identity, .manage, name, entry, "ends claim \(claim)", &findings)
        default: break
        }
    }

    /// Checks that a command may affect a claim, which must belong to the same identity (property 29).
    func checkOwner(
        of tracked: TrackedClaim, _ identity: String?, _ entry: StampedEntry, _ action: String,
        _ findings: inout Findings
    ) {
        guard let identity, identity != tracked.identity else { return }
        findings.add(
            .identitiesAreSeparate, by: entry.label, "\(action) claim \(tracked.claim) of '\(tracked.identity)'",
            "the command belongs to '\(identity)'")
    }

    /// Index of a lease in `leases`. Adds unknown names.
    func leaseIndex(of name: String) -> Int {
        if let found = leaseIndices[name] { return found }
        leaseIndices[name] = leases.count
        leases.append(Lease(name: name))
        return leases.count - 1
    }
}
