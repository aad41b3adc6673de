internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
internal import LeaseholdPeerWire
package import LeaseholdWire
internal import Raft

/// Connects ``Automation`` with the driver and the other components.
extension Replica {
    // MARK: For the driver

    /// Where the declared nodes were last seen. The driver keeps them for the next start, as well as it can.
    package var addressHints: [AddressHint] { automation.value.discovery.hints }

    /// Reports that the operator has changed the list of nodes.
    package mutating func declare(_ list: NodeList, now: TimeReading) {
        automation.value.declare(list, now: now.monotonic, &peers, &sessions, &output)
    }

    /// Stages the directory of ``StopReason/startOver(_:)``. The next start of the node uses it. After a crash before
    /// that, the node asks to join again.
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

    // MARK: Turns

    var isAutomationPaused: Bool { machine.settings.automation == 0 }

    func automationContext(at now: TimeReading) -> AutomationContext {
        AutomationContext(
            time: now, identity: identity, progress: peers.progress,
            committed: LogPosition(index: raft.commitIndex, term: raft.log.term(at: raft.commitIndex) ?? .zero),
            cluster: cluster, levels: levels, isInitialized: isInitialized,
            isRunning: stopState == .running, isReady: now.monotonic < readyUntil, leader: raft.leader,
            leaderless: now.monotonic - health.staleness.lastContact, membership: raft.membership,
            membershipIndex: raft.newestMembershipIndex, committedMembership: raft.committedMembership,
            firstEntry: bootstrap.payload ?? [], isPaused: isAutomationPaused, isLevelChanging: isLevelChanging,
            isMembershipChanging: raft.membershipChangeInProgress != nil || operations.change != nil,
            condition: SelfCheck.condition(of: self, now: now), checkpoints: health.integrity.checkpoints(of: machine),
            rights: machine.rights, snapshots: snapshots.outgoing,
            restore: machine.isRestored
                ? NodeReport.Restore(
                    isUnused: machine.isUnusedSinceRestore, isInQuarantine: machine.quarantineRemaining > .zero,
                    hasMetRival: machine.wasQuarantineHeld) : nil)
    }

    /// Does the periodic work of a declared node. Each step can change the context of the next one.
    mutating func runAutomation(now: TimeReading) {
        guard automation.value.nextCheck <= now.monotonic, stopState == .running else { return }
        var context = automationContext(at: now)
        automation.value.nextCheck = now.monotonic + configuration.declaration.checkInterval
        automation.value.maintainLinks(context, &peers, &sessions, &output)
        automation.value.checkObjections(context, &output)
        if raft.isAbstaining != automation.value.objections.abstains {
            raft.step(.abstain(!raft.isAbstaining), now: now, into: &turn.raftEffects)
            processRaftEffects(now: now)
            context = automationContext(at: now)
        }
        switch automation.value.decide(context, &raft, &random, &output) {
        case .storeFirstEntry(let entry): storeBootstrapEntry(entry)
        case .startOver(let next): return terminate(.startOver(next))
        case .withdraw(let fault): return terminate(.withdraw(fault, identity.incarnation))
        case .changeMembership(let steps):
            proposeRenewalBatch(now: now)
            let confirmed =
                automation.value.confirm(steps, &raft, &peers, isDiskLow: journal.isDiskLow, now: now)
            automation.value.propose(confirmed, to: &raft, context, &output)
        case nil: break
        }
        proposals.holdQuarantine(automation.value.quarantineHold, &raft, now: now)
        context = automationContext(at: now)
        if automation.value.checkStopWait(context, &output) {
            beginStop(now: now)
            context = automationContext(at: now)
        }
        automation.value.requestDueReports(context, &output)
    }

    /// Checks the sender of a report, which is a response if this node has dialed the connection.
    mutating func handleNodeReport(_ body: RawSpan, _ session: Session, now: TimeReading) throws(ByteDecodingError) {
        let connection = session.connection
        let (report, context) = (try NodeReport(decoding: body), automationContext(at: now))
        if case .discoveryLink = session.role {
            do throws(StopReason) {
                let isAccepted = try automation.value.handleReportResponse(
                    report, on: connection, context, &peers, &output)
                if !isAccepted { closeConnection(connection) }
            } catch { terminate(error) }
        } else if session.identity.mayBeNode(at: report.peerAddress) {
            sessions.update(connection) { $0.role = .discovery }
            automation.value.handleReportRequest(report, session, context, &peers, &output)
        } else {
            let reason = "the certificate is that of \(session.identity), and not of the node at \(report.peerAddress)"
            refuseIdentity(connection, .authentication, reason)
        }
    }

    // MARK: Initializing a cluster

    mutating func handleInitializeRequest(
        _ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        guard let request = try? InitializeRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        let (caller, usesTLS) = (Identity(identity) ?? .anonymous, protection.certificateEnds != nil)
        if !isInitialized, !automation.value.allowsInitialization(by: caller, usesTLS: usesTLS) {
            let message =
                "initializing a cluster needs the certificate of an administrator, or --config of a declared node"
            return refuseRequest(requester, with: Refusal(.denied, message: message))
        }
        let (header, response) = (responseHeader(for: requester, .initialization), initialize(request, now: now))
        let responder = InitializeResponder(name: peers.addresses.peerAddress, process: process)
        output.send(to: requester.connection) { response.encodeFrame(header, from: responder, into: &$0) }
    }

    /// Handles one request of `leasehold init`, whose caller is authorized.
    package mutating func initialize(_ request: InitializeRequest, now: TimeReading) -> InitializeResponse {
        let context = automationContext(at: now)
        if isInitialized, cluster != .uninitialized { return .exists(cluster, isReady: context.isReady) }
        let result = automation.value.handleInitializeRequest(request, context, &random, &output)
        if case .storeFirstEntry(let entry) = result.action { storeBootstrapEntry(entry) }
        return result.response
    }

    /// Sends both requests of `leasehold init` to a node that declares only itself, for clusters in memory.
    package mutating func initializeAlone(now: TimeReading) {
        guard case .confirm(let ticket) = initialize(InitializeRequest(), now: now) else { return }
        _ = initialize(InitializeRequest(ticket: ticket), now: now)
    }
}
