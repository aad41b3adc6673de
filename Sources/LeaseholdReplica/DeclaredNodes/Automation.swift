internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Makes a node a member, and makes the members match its list.
///
/// It collects reports with ``Discovery``, and carries out the decisions of ``Enrollment``, ``MembershipPlanner`` and
/// ``StopWait``.
struct Automation: Sendable {
    /// Who requests automatic membership changes, in the log and the audit log.
    static var identity: String { "automation" }
    static var idleMessage: String { "the voters are the declared nodes" }

    private(set) var declaration: Declaration
    /// See ``NodeReport/process``.
    let process: Incarnation
    /// Why this node takes no part in consensus.
    let fault: DirectoryFault?
    private let startedAt: MonotonicTime
    let reportLifetime: Nanoseconds
    let hasSmallTokens: Bool
    /// The sequence number of the last report.
    var sequence: UInt64 = 0
    var discovery: Discovery
    var timers = MemberTimers()
    var voterCheck = VoterCheck()
    var objections = Objections()
    /// What a leader proposes regularly, because its restored cluster has a rival.
    var quarantineHold: Command.Operation?
    /// The kinds of rivals that may have granted leases, and until when this node reports each. At most two.
    var rememberedRivals: [(kind: NodeReport.Rivals, until: MonotonicTime)] = []

    /// The members whose state differs from this node's.
    var differingStates: [NodeID] = []
    /// Whether states differ, and no majority confirms this node's. A node that got its snapshot would tip the balance.
    var isStateDisputed = false
    var mismatchLog = Throttle(interval: AutomationTimes.logInterval)
    /// Whether an earlier directory in the same place has had a diverged state too.
    var hasDivergedBefore = false
    /// The cluster that this node asks to add it.
    private(set) var joinRequest: ClusterID?
    private(set) var mayBootstrap = false
    /// The first cluster that this node has seen while its directory was empty.
    var seenCluster: ClusterID?
    /// The first entry of the cluster that this node initializes, until it is durable.
    var firstEntry: BootstrapEntry?
    private(set) var stopWait: StopWait?
    /// When decisions are made next.
    var nextCheck: MonotonicTime

    private(set) var state = AutomationStatus.State.working
    private(set) var message = "looking for the declared nodes"
    private var nextLog = MonotonicTime.never

    init(_ configuration: ReplicaConfiguration, process: Incarnation, fault: DirectoryFault?, now: MonotonicTime) {
        declaration = configuration.declaration
        (self.process, self.fault) = (process, fault)
        startedAt = now
        reportLifetime = AutomationTimes.reportLifetime(electionTimeout: configuration.electionTimeout)
        hasSmallTokens = configuration.hasSmallTokens
        discovery = Discovery(electionTimeout: configuration.electionTimeout)
        nextCheck = now
    }

    var status: AutomationStatus { AutomationStatus(declared: declaration.list.names, state: state, message: message) }

    /// Records what the node does. If that lasts, it is logged, and repeated at intervals while the node waits.
    mutating func report(
        _ state: AutomationStatus.State, _ message: String, isLogged: Bool = true, now: MonotonicTime,
        _ output: inout TurnOutput
    ) {
        // The figures of a learner that catches up change all the time.
        func words(_ text: String) -> [UInt8] { text.utf8.filter { !$0.isDigit } }
        if message != self.message, words(message) != words(self.message) {
            nextLog = now + AutomationTimes.firstLogDelay
        }
        (self.state, self.message) = (state, message)
        guard isLogged, state != .idle, now >= nextLog else { return }
        nextLog = now + AutomationTimes.logInterval
        if state == .working {
            output.log(.info, "automation", message)
        } else {
            output.log(.warning, "automation_waiting", message)
        }
    }

    // MARK: The list

    /// Prepares the links to the declared nodes. Call it once, before the first turn.
    mutating func start(_ sessions: inout SessionTable, _ output: inout TurnOutput) {
        updateLinks(&sessions, &output)
        for hint in declaration.hints { discovery.learnAddress(hint.address, of: hint.name) }
    }

    mutating func declare(
        _ list: NodeList, now: MonotonicTime, _ peers: inout Peers, _ sessions: inout SessionTable,
        _ output: inout TurnOutput
    ) {
        guard list != declaration.list else { return }
        output.log(
            .info, "nodes_declared",
            "the declared nodes are now \(list.names.joined(separator: ", ")); "
                + "the targets of Prometheus and the endpoints of clients need this change too")
        (declaration.list, peers.declaredNames, nextCheck) = (list, list.names, now)
        // The answer was given for the old list.
        mayBootstrap = false
        updateLinks(&sessions, &output)
    }

    private mutating func updateLinks(_ sessions: inout SessionTable, _ output: inout TurnOutput) {
        let others = declaration.list.names.filter { $0 != declaration.own.peerAddress }
        discovery.setLinks(to: others, &sessions, &output)
    }

    // MARK: Decisions

    func enrollment(_ context: AutomationContext) -> Enrollment {
        Enrollment(
            declaration: declaration, own: ownReport(context), uptime: context.now - startedAt,
            leaderless: context.leaderless, discovery: discovery, now: context.now,
            hasDivergedBefore: hasDivergedBefore, copies: objections.copies
        )
    }

    /// Decides this node's own membership, and in a leader that of the others.
    mutating func decide(
        _ context: AutomationContext, _ raft: inout RaftNode, _ random: inout RandomSource, _ output: inout TurnOutput
    ) -> AutomationAction? {
        guard firstEntry == nil else { return nil }
        if compareStates(context, &output) { return .withdraw(.stateDiverged) }
        checkRivals(context)
        updateTimers(raft, context)
        let (enrollment, previousRequest) = (enrollment(context), joinRequest.take())
        mayBootstrap = enrollment.mayBootstrap
        switch enrollment.decision {
        case .stay where raft.isLeader: return planMembership(enrollment.own, &raft, context, &output)
        case .stay: reportAsFollower(enrollment.own, context, &output)
        case .awaitInitialization:
            report(.waiting, Self.initializationAdvice, now: context.now, &output)
        case .found(let entry): return adopt(entry, &output)
        case .wait(let reason): report(.waiting, reason, now: context.now, &output)
        case .requestJoin(let cluster):
            joinRequest = cluster
            let subject = context.cluster == cluster ? "this node was removed, and joins" : "this node joins"
            let name = declaration.own.peerAddress
            let message = "\(subject) cluster \(cluster) once its leader declares \(name) and adds it"
            report(
                .waiting, fault == .rolledBack ? Enrollment.rollbackAdvice(for: name) : message, now: context.now,
                &output)
            if previousRequest != cluster { requestReports(olderThan: .zero, context, &output) }
        case .startOver(let next): if stopWait == nil { return startOver(with: next, context, &output) }
        }
        return nil
    }

    /// The leader's report has the details.
    private mutating func reportAsFollower(_ own: NodeReport, _ context: AutomationContext, _ output: inout TurnOutput)
    {
        guard own.hasLeader else {
            if let successor = successor(of: own.cluster) {
                let message =
                    "cluster \(successor) was restored from a backup of this node's cluster; this node will join it after "
                    + "\(AutomationTimes.restoreDelay) without a leader"
                return report(.working, message, now: context.now, &output)
            }
            let isLasting = context.leaderless >= AutomationTimes.promotionDelay
            let isAlone = discovery.contacts.contains { $0.report.cluster == own.cluster && $0.report.hasLeader }
            let lastResort = own.newestMembershipIndex > .zero ? Enrollment.restoreAdvice : Enrollment.missingDataAdvice
            let advice =
                isAlone
                ? "other nodes have one, so check the links: leasehold status"
                : context.membership.isJoint ? context.membership.pendingChange.cause : lastResort
            let message = "this node has no leader, and waits for a majority" + (isLasting ? "; \(advice)" : "")
            return report(.waiting, message, isLogged: isLasting, now: context.now, &output)
        }
        let (members, list) = (context.membership.members, declaration.list)
        let isAsDeclared =
            context.membership.voters.count == members.count && members.count == list.names.count
            && members.allSatisfy { list.contains($0.peerAddress) }
        let state: AutomationStatus.State = context.isPaused ? .paused : isAsDeclared ? .idle : .working
        let message = isAsDeclared ? Self.idleMessage : "the cluster differs from this node's list; the leader decides"
        report(state, message, isLogged: false, now: context.now, &output)
    }

    private func startOver(
        with next: NextDirectory, _ context: AutomationContext, _ output: inout TurnOutput
    ) -> AutomationAction {
        let role =
            next.cluster == .uninitialized
            ? "the changed list gives this empty node the ID \(next.identity.node)"
            : "cluster \(next.cluster) has added this node as learner \(next.identity.node)"
        let owner = "node \(context.identity.node) of cluster \(context.cluster)"
        let old = next.keepsCurrent ? "; the data of \(owner) moves to \(DirectoryReplacement.previous)/" : ""
        output.hit(next.keepsCurrent ? .directorySetAside : .emptyDirectoryReplaced)
        output.log(.info, "starting_over", "\(role), so it restarts with a new data directory\(old)")
        return .startOver(next)
    }

    // MARK: Stopping

    /// Begins to wait until this node's exit is safe.
    /// - Returns: False if the node stops at once.
    mutating func beginStopWait(_ context: AutomationContext, _ output: inout TurnOutput) -> Bool {
        guard declaration.stopWait > .zero, fault == nil, context.isInitialized,
            context.membership.isVoter(context.identity.node)
        else { return false }
        guard stopWait == nil else { return true }
        stopWait = StopWait(lastRunningSequence: sequence, limit: declaration.stopWait, now: context.now)
        requestReports(olderThan: .zero, context, &output)
        return true
    }

    /// - Returns: Whether a node that waits for a safe exit stops now.
    mutating func checkStopWait(_ context: AutomationContext, _ output: inout TurnOutput) -> Bool {
        guard var wait = stopWait else { return false }
        defer { stopWait = wait }
        let others = discovery.contacts.filter { $0.report.cluster == context.cluster }.compactMap(\.report.condition)
        let health = Diagnosis(members: context.membership.memberStatuses, conditions: [context.condition] + others)
            .health
        let verdict = wait.check(
            own: ownReport(context), membership: context.membership, leader: context.leader, health: health, discovery,
            timeout: reportLifetime, now: context.now)
        switch verdict {
        case .keepServing:
            guard context.now - wait.startedAt >= .seconds(1), !exchange(&wait.isLogged, with: true) else { break }
            output.log(
                .warning, "stop_waiting",
                "the live majority needs this node, so it keeps serving for up to \(declaration.stopWait); a second "
                    + "signal exits at once")
        case .safe: output.hit(.stopWaitEnded)
        case .noMajority: output.hit(.stopWaitWithoutMajority)
        case .expired:
            output.hit(.stopWaitExpired)
            output.log(
                .warning, "stop_unsafe", "--stop-wait is over; without this node, the cluster may have no majority")
        }
        return verdict != .keepServing
    }
}
