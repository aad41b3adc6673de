internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
package import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Carries out the decisions of ``Enrollment``, ``MembershipPlanner`` and ``StopWait``.
extension Replica {
    /// Who requests automatic membership changes, in the log and the audit log.
    package static var automationPrincipal: String { "automation" }

    /// Does the periodic work of a declared node.
    mutating func runAutomation(now: TimeReading) {
        guard automation?.value.nextCheck ?? .never <= now.monotonic, stopState == .running else { return }
        automation?.value.nextCheck = now.monotonic + AutomationTimes.checkInterval
        automation?.value.discovery.maintain(now: now.monotonic, &sessions, &output)
        shareAddresses(now: now.monotonic)
        shareMemberNames()
        if automation?.value.firstEntry == nil { decideMembership(now: now) }
        checkStopWait(now: now)
        guard let automation = automation?.value, stopState != .stopped else { return }
        let isWaiting = !isInitialized || automation.stopWait != nil
        requestReports(
            olderThan: isWaiting ? AutomationTimes.checkInterval : AutomationTimes.reportInterval, now: now.monotonic)
    }

    private mutating func decideMembership(now: TimeReading) {
        guard let automation = automation?.value else { return }
        let own = ownReport(automation, now: now.monotonic)
        let enrollment = Enrollment(
            declaration: automation.declaration, expectedCluster: configuration.expectedCluster, own: own,
            leaderless: now.monotonic - health.staleness.lastContact, discovery: automation.discovery,
            now: now.monotonic)
        self.automation?.value.mayBootstrap = enrollment.mayBootstrap
        self.automation?.value.application = nil
        switch enrollment.decision {
        case .stay where raft.isLeader: changeMembership(own, now: now)
        case .stay: reportAsFollower(own, automation.declaration.list, now: now.monotonic)
        case .bootstrap: createFirstEntry(automation, now: now)
        case .found(let entry): storeFirstEntry(entry)
        case .wait(let reason): reportAutomation(.waiting, reason, now: now.monotonic)
        case .apply(let cluster):
            self.automation?.value.application = cluster
            let subject = self.cluster == cluster ? "this node was removed, and joins" : "this node joins"
            let message = "\(subject) cluster \(cluster) once its leader declares \(own.peerAddress) and adds it"
            reportAutomation(.waiting, message, now: now.monotonic)
            if automation.application != cluster { requestReports(olderThan: .zero, now: now.monotonic) }
        case .startOver(let next): if automation.stopWait == nil { startOver(with: next) }
        }
    }

    private mutating func reportAutomation(
        _ state: AutomationStatus.State, _ message: String, isLogged: Bool = true, now: MonotonicTime
    ) {
        automation?.value.report(state, message, isLogged: isLogged, now: now, &output)
    }

    /// The leader's report has the details.
    private mutating func reportAsFollower(_ own: NodeReport, _ list: NodeList, now: MonotonicTime) {
        guard own.hasLeader else {
            let isLasting = now - health.staleness.lastContact >= AutomationTimes.promotionDelay
            let message = "this node has no leader, and waits for a majority; \(Enrollment.restoreAdvice)"
            return reportAutomation(.waiting, message, isLogged: isLasting, now: now)
        }
        let members = raft.membership.members
        let isAsDeclared =
            raft.membership.voters.count == members.count && members.count == list.names.count
            && members.allSatisfy { list.contains($0.peerAddress) }
        let state: AutomationStatus.State = isAutomationPaused ? .paused : isAsDeclared ? .idle : .working
        let message = isAsDeclared ? Self.idleMessage : "the members differ from this node's list; the leader decides"
        reportAutomation(state, message, isLogged: false, now: now)
    }

    private static var idleMessage: String { "the voters are the declared nodes" }

    var isAutomationPaused: Bool { machine.settings.automation == 0 }

    // MARK: Founding a cluster

    /// Creates the first entry, if this node is the first of its list.
    private mutating func createFirstEntry(_ automation: Automation, now: TimeReading) {
        let list = automation.declaration.list
        let others = list.names.compactMap { automation.discovery.contact(named: $0)?.report }
        var founders = list.nodes.enumerated().map { $1.listed(as: NodeID(UInt64($0 + 1))).member }
        #if PLANTED_BUGS
        if planted(.bootstrapWithoutUnreachable) {
            founders.removeAll { founder in
                founder.id != configuration.id && !others.contains { $0.peerAddress == founder.peerAddress }
            }
        }
        #endif
        for index in founders.indices {
            let report = others.first { $0.peerAddress == founders[index].peerAddress }
            founders[index].clientAddress = report?.clientAddress ?? founders[index].clientAddress
        }
        let settings = BootstrapConfiguration(
            id: configuration.id, incarnation: identity.incarnation, listed: founders,
            hasSmallTokens: configuration.hasSmallTokens)
        guard var process = Bootstrap(configuration: settings, seed: random.next(), now: now) else { return }
        if let error = process.clockError(at: now.wall) {
            let problem = error == .unset ? "has never been set" : "would give tokens above 2^52"
            let message =
                "the first token of a new cluster comes from this machine's clock, which \(problem); correct it"
            return reportAutomation(.waiting, message, now: now.monotonic)
        }
        reportAutomation(.working, "\(list.names[0]) founds a new cluster", now: now.monotonic)
        process.applicationVersion = others.reduce(configuration.knownLevel) { min($0, max(1, $1.levels.supported)) }
        var effects: [BootstrapEffect] = []
        for report in others {
            let announcement = BootstrapMessage.announcement(
                listed: founders.map(\.id), incarnation: report.identity.incarnation, heard: identity.incarnation)
            process.step(.received(from: report.identity.node, announcement), now: now, into: &effects)
        }
        process.step(.tick, now: now, into: &effects)
        for case .store(let entry) in effects { storeFirstEntry(entry) }
    }

    private mutating func storeFirstEntry(_ entry: BootstrapEntry) {
        output.hit(.declaredClusterFounded)
        automation?.value.firstEntry = entry
        storeBootstrapEntry(entry)
    }

    /// Starts consensus, and passes the durable first entry on to the other founders.
    mutating func handleFirstEntryStored(now: TimeReading) {
        guard let entry = automation?.value.firstEntry.take() else { return }
        startConsensus(with: entry, now: now)
        requestReports(olderThan: .zero, now: now.monotonic)
    }

    // MARK: Starting over

    private mutating func startOver(with next: NextDirectory) {
        let role =
            next.cluster == .uninitialized
            ? "the changed list makes this founder node \(next.identity.node)"
            : "cluster \(next.cluster) has added this node as learner \(next.identity.node)"
        let old =
            "; the data of node \(configuration.id) of cluster \(cluster) moves to \(DirectoryReplacement.previous)/"
        output.hit(next.keepsCurrent ? .directorySetAside : .emptyDirectoryReplaced)
        log(.info, "starting_over", "\(role), so it restarts with a new data directory\(next.keepsCurrent ? old : "")")
        terminate(.startOver(next))
    }

    /// Stages the directory of ``StopReason/startOver(_:)``. The next start of the node uses it. After a crash before
    /// that, the node applies again.
    package static func stage(
        _ next: NextDirectory, on disk: inout some Disk, _ configuration: ReplicaConfiguration, seed: UInt64
    ) throws(JournalError) {
        let identity = DirectoryIdentity(node: next.identity.node, incarnation: next.identity.incarnation)
        try DirectoryReplacement.stage(on: &disk, keepsCurrent: next.keepsCurrent) { (staged) throws(JournalError) in
            try JournalDirectory.initialize(
                on: &staged, identity: identity, cluster: next.cluster,
                configuration: configuration.journalConfiguration,
                seed: seed)
        }
    }

    // MARK: The leader

    private mutating func changeMembership(_ own: NodeReport, now: TimeReading) {
        automation?.value.timers.sample(raft.peers, in: raft.term, now: now.monotonic)
        // The setting and the level are current only once an entry of this term is applied.
        guard let automation = automation?.value, !isLevelChanging else { return }
        guard raft.membershipChangeInProgress == nil, operations.change == nil else {
            return reportAutomation(.working, "a membership change is in progress", now: now.monotonic)
        }
        let planner = MembershipPlanner(
            list: automation.declaration.list, own: own, membership: raft.membership, timers: automation.timers,
            discovery: automation.discovery, maxSilence: reportLifetime, now: now.monotonic)
        // Also while the automation is paused.
        if planner.isPredecessorAlive, let old = raft.membership.predecessor {
            guard case .appended = raft.proposeForgettingPredecessor(now: now) else { return }
            return log(
                .error, "restore_conflict",
                "cluster \(old) still works, although this cluster was restored from its backup. Its nodes will not join "
                    + "this one, and both may grant leases: stop the wrong cluster, and empty its data directories")
        }
        let steps = planner.steps
        var (state, notes) = (steps.isEmpty ? AutomationStatus.State.idle : .working, [String]())
        for step in steps {
            switch step {
            case .later(let note): notes.append(note)
            case .blocked(let note): (state, notes) = (.waiting, notes + [note])
            case .change(let change, _) where isAutomationPaused: notes.append("next is \(change.summary)")
            case .change(let change, let reason):
                guard let refusal = proposeAutomatically(change, because: reason, now: now) else {
                    return reportAutomation(.working, change.summary, now: now.monotonic)
                }
                (state, notes) = (.waiting, notes + ["\(change.summary) is refused: \(refusal)"])
            }
        }
        if isAutomationPaused { (state, notes) = (.paused, ["the setting automation is 0"] + notes) }
        let message = notes.isEmpty ? Self.idleMessage : notes.joined(separator: "; ")
        reportAutomation(state, message, isLogged: !steps.isEmpty, now: now.monotonic)
    }

    /// - Returns: Why consensus refuses the change. Nil if it was appended.
    private mutating func proposeAutomatically(
        _ change: MembershipChange, because reason: String, now: TimeReading
    ) -> String? {
        // Renewals that arrived earlier precede it in the log.
        proposeRenewalBatch(now: now)
        #if PLANTED_BUGS
        let isForced = planted(.removalWithoutMajority)
        #else
        let isForced = false
        #endif
        switch raft.proposeMembershipChange(change, isForced: isForced, requestedBy: Self.automationPrincipal, now: now)
        {
        case .refused(let refusal):
            let message = Refusal(refusal, retryAfter: .zero).message
            return message.isEmpty ? "the leader is changing" : message
        case .appended:
            output.hit(change.automationMark)
            log(.info, "membership_change", "\(change.summary): \(reason)")
            return nil
        }
    }

    // MARK: Stopping

    /// Begins to wait until this node's exit is safe.
    /// - Returns: False if the node stops at once.
    mutating func beginStopWait(now: TimeReading) -> Bool {
        guard let automation = automation?.value, automation.declaration.stopWait > .zero, isInitialized,
            raft.membership.isVoter(configuration.id)
        else { return false }
        guard automation.stopWait == nil else { return true }
        self.automation?.value.stopWait = StopWait(
            lastRunningSequence: automation.sequence, limit: automation.declaration.stopWait, now: now.monotonic)
        requestReports(olderThan: .zero, now: now.monotonic)
        return true
    }

    private mutating func checkStopWait(now: TimeReading) {
        guard let automation = automation?.value, var wait = automation.stopWait, stopState == .running else { return }
        defer { self.automation?.value.stopWait = wait }
        let verdict = wait.check(
            own: ownReport(automation, now: now.monotonic), membership: raft.membership, leader: raft.leader,
            automation.discovery, timeout: reportLifetime, now: now.monotonic)
        switch verdict {
        case .keepServing:
            guard now.monotonic - wait.startedAt >= .seconds(1), !exchange(&wait.isLogged, with: true) else { return }
            let limit = automation.declaration.stopWait
            return log(
                .warning, "stop_waiting",
                "the live majority needs this node, so it keeps serving for up to \(limit); a second signal exits at once"
            )
        case .safe: output.hit(.stopWaitEnded)
        case .noMajority: output.hit(.stopWaitWithoutMajority)
        case .expired:
            output.hit(.stopWaitExpired)
            log(.warning, "stop_unsafe", "--stop-wait is over; without this node, the cluster may have no majority")
        }
        beginStop(now: now)
    }
}

extension MembershipChange {
    fileprivate var automationMark: ReplicaMark {
        switch self {
        case .addLearner, .setAddresses: .declaredNodeAdded
        case .reconfigure(_, []): .declaredNodePromoted
        case .reconfigure([], _): .undeclaredNodeRemoved
        case .reconfigure: .declaredNodeReplaced
        }
    }
}
