internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The reports that declared nodes exchange.
extension Automation {
    /// Dials the declared nodes, and exchanges what discovery and consensus know about them.
    mutating func maintainLinks(
        _ context: AutomationContext, _ peers: inout Peers, _ sessions: inout SessionTable, _ output: inout TurnOutput
    ) {
        discovery.maintain(now: context.now, &sessions, &output)
        shareAddresses(with: &peers, now: context.now, &output)
        peers.reportedNames = reportedMemberNames(context)
    }

    /// The members that the declared nodes know. The leader may be missing from this node's list and log.
    private func reportedMemberNames(_ context: AutomationContext) -> [String] {
        let reports = discovery.contacts.map(\.report).filter {
            $0.membership?.clusterID == context.cluster && declaration.list.contains($0.peerAddress)
        }
        // An older membership may still have a node that was removed since.
        guard let newest = reports.max(by: { $0.newestMembershipIndex < $1.newestMembershipIndex }),
            newest.newestMembershipIndex > context.membershipIndex
        else { return [] }
        return newest.membership?.members.map(\.peerAddress) ?? []
    }

    /// Lets discovery and consensus dial the addresses that the other has found.
    private mutating func shareAddresses(with peers: inout Peers, now: MonotonicTime, _ output: inout TurnOutput) {
        for index in peers.links.indices {
            let link = peers[index]
            if link.openConnection != nil {
                discovery.learnAddress(link.addresses.connected, of: link.addresses.primary)
                continue
            }
            let name = link.addresses.primary
            guard discovery.contact(named: name)?.report.identity.incarnation == link.incarnation else { continue }
            if peers.learnAddress(discovery.learnedAddress(of: name) ?? name, of: index, now: now) {
                output.hit(.addressLearned)
            }
        }
    }

    /// The newest report of each name, except those of processes that this node has found rolled back.
    var trustedReports: [NodeReport] {
        discovery.contacts.map(\.report).filter { !objections.copies.contains($0.process) }
    }

    // MARK: Connections

    /// Sends the first request on a dialed connection, or closes it if it is no longer needed.
    mutating func handleDial(
        of name: String, at address: String, _ connection: ConnectionID, _ context: AutomationContext,
        _ sessions: inout SessionTable,
        _ output: inout TurnOutput
    ) {
        guard discovery.recordDial(of: name, connection, isAtName: address == name) else {
            return output.append(.close(connection))
        }
        sessions.insert(Session(connection: connection, role: .discoveryLink, openedAt: context.now))
        sendReport(to: name, on: connection, isFirst: true, context, &output)
        discovery.recordRequest(sequence, on: connection, now: context.now)
    }

    mutating func handleDialFailure(of name: String, at address: String, _ error: LinkError, now: MonotonicTime) {
        discovery.recordDialFailure(of: name, at: address, error)
        if objections.isStarting { nextCheck = now }
    }

    /// Handles the end of a dialed connection.
    /// - Parameter refusal: The reason, as the rest of a sentence about the other node.
    mutating func handleLoss(of connection: ConnectionID, refusal: String? = nil) {
        discovery.recordLoss(of: connection, refusal: refusal)
    }

    // MARK: Sending

    /// What this node says about itself.
    func ownReport(_ context: AutomationContext) -> NodeReport {
        var report = NodeReport(
            peerAddress: declaration.own.peerAddress, clientAddress: declaration.own.clientAddress, process: process,
            identity: context.identity)
        (report.levels, report.declared) = (context.levels, declaration.list.names)
        (report.progress, report.fault, report.committed) = (context.progress, fault, context.committed)
        if fault?.isReplaceable == true { report.identity.incarnation = .unknown }
        report.seenCluster = seenCluster ?? .uninitialized
        report.stopStage = !context.isRunning ? .exiting : stopWait == nil ? .running : .waiting
        if report.stopStage == .running {
            report.joinRequest = joinRequest ?? .uninitialized
            report.mayBootstrap = mayBootstrap && context.cluster == .uninitialized
        }
        // A power loss can undo a first entry that is not durable. Nodes that had seen its cluster would refuse another.
        guard context.isInitialized else { return report }
        (report.cluster, report.timers) = (context.cluster, timers.timers)
        // A node without a state does not know, and must cause nothing. Its leader reports it.
        let unknown = NodeReport.Restore(isUnused: true, hasMetRival: true)
        report.restore = context.checkpoints.isEmpty ? unknown : context.restore ?? NodeReport.Restore()
        report.rivals = knownRivals(context)
        report.mistakenRestore = objections.mistakenRestore
        report.hasLeader = context.leader != nil && context.leaderless <= reportLifetime
        (report.isReady, report.newestMembershipIndex) = (context.isReady, context.membershipIndex)
        if !context.committedMembership.members.isEmpty { report.membership = context.committedMembership }
        return report
    }

    private mutating func sendReport(
        to name: String, on connection: ConnectionID, isFirst: Bool = false, answering: Incarnation? = nil,
        _ context: AutomationContext,
        _ output: inout TurnOutput
    ) {
        sequence += 1
        var report = ownReport(context)
        report.sequence = sequence
        if let receiver = answering ?? discovery.contact(named: name)?.report.process,
            objections.copies.contains(receiver)
        {
            report.rolledBackProcess = receiver
        }
        if !isFirst, context.isInitialized {
            (report.condition, report.checkpoints) = (context.condition, context.checkpoints)
        }
        if !isFirst, context.membership.members.contains(where: { $0.peerAddress == name }) {
            report.hints = discovery.hints.filter { $0.name != name && discovery.contact(named: $0.name) != nil }
        }
        if isFirst {
            (report.membership, report.timers) = (nil, [])
        } else if discovery.contact(named: name)?.report.cluster ?? .uninitialized == .uninitialized {
            report.firstEntry = context.firstEntry
        }
        output.send(to: connection) { report.encodeFrame(into: &$0) }
    }

    /// Sends a request to each declared node whose last one is at least this old.
    mutating func requestReports(olderThan age: Nanoseconds, _ context: AutomationContext, _ output: inout TurnOutput) {
        for link in discovery.idleLinks(olderThan: age, now: context.now) {
            sendReport(to: link.name, on: link.connection, context, &output)
            discovery.recordRequest(sequence, on: link.connection, now: context.now)
        }
    }

    mutating func requestDueReports(_ context: AutomationContext, _ output: inout TurnOutput) {
        let age = awaitsReports(context) ? AutomationTimes.checkInterval : AutomationTimes.reportInterval
        requestReports(olderThan: age, context, &output)
    }

    private func awaitsReports(_ context: AutomationContext) -> Bool { !context.isInitialized || stopWait != nil }

    // MARK: Receiving

    /// Handles the report of an authenticated node that has connected to this one, and responds with this node's.
    mutating func handleReportRequest(
        _ report: NodeReport, _ session: Session, _ context: AutomationContext, _ peers: inout Peers,
        _ output: inout TurnOutput
    ) {
        recordCluster(of: report, context, &output)
        let name = report.peerAddress
        let link = peers.index(withEvidenceOf: report)
        let verdict = link.flatMap { peers[$0].evidence?.recordRequest(report.progress, now: context.now) }
        if let verdict { objections.recordVerdict(on: report.process, isRolledBack: verdict == .rolledBack) }
        recordObjection(in: report, context)
        let isSecondProcess = verdict == .undecided && peers.connection(to: report.identity.node) != nil
        let mayBeCopy = verdict == .rolledBack || isSecondProcess || Self.countsOnlyAtName(report)
        // A node that was removed may be compromised. It can read the answer, and keep an empty node from a bootstrap.
        if !mayBeCopy,
            !context.isInitialized || declaration.list.contains(name)
                || context.membership.members.contains(where: { $0.peerAddress == name })
        {
            discovery.record(report, now: context.now)
            if let address = session.sourceAddress(ofPeerAt: name) { discovery.learnAddress(address, of: name) }
        }
        sendReport(to: name, on: session.connection, answering: report.process, context, &output)
    }

    /// Handles the response of a declared node.
    /// - Returns: False if the connection must be closed.
    /// - Throws: If a member reports that this node was rolled back.
    mutating func handleReportResponse(
        _ report: NodeReport, on connection: ConnectionID, _ context: AutomationContext,
        _ peers: inout Peers, _ output: inout TurnOutput
    ) throws(StopReason) -> Bool {
        if discovery.name(of: connection) == report.peerAddress { recordObjection(in: report, context) }
        // Blocks are otherwise checked only for accepted connections.
        let (isAtName, isBlocked) = (discovery.isDialedAtName(connection), context.isBlocked(report.peerAddress))
        // After a connection to a learned address, the next dial goes to the name.
        if Self.countsOnlyAtName(report), !isAtName { return false }
        guard !isBlocked, discovery.recordResponse(report, on: connection, now: context.now) else {
            let refusal = isBlocked ? "is blocked; see leasehold rule list" : "calls itself \(report.peerAddress)"
            handleLoss(of: connection, refusal: refusal)
            return false
        }
        recordCluster(of: report, context, &output)
        // Two nodes that have moved at once find each other through a third one, before DNS has their addresses.
        // A node that has just started may not know yet which membership is committed.
        let isMember =
            report.cluster == context.cluster
            && context.membership.member(report.identity.node)?.incarnation == report.identity.incarnation
        for hint in report.hints where isMember && hint.isIPAddress && discovery.contact(named: hint.name) == nil {
            discovery.learnAddress(hint.address, of: hint.name)
        }
        if awaitsReports(context) || objections.isStarting { nextCheck = context.now }
        if let link = peers.index(withEvidenceOf: report),
            let answered = discovery.contact(named: report.peerAddress)?.answered,
            peers[link].evidence?.recordResponse(report.progress, requestedAt: answered.sentAt, isAtName: isAtName)
                == true
        {
            guard isAtName else { return false }
            peers[link].redialPrimary(now: context.now)
        }
        if let link = peers.index(withEvidenceOf: report),
            let verdict = peers[link].evidence?.verdict(on: report.progress)
        {
            let isNews = verdict == .rolledBack && !objections.copies.contains(report.process)
            objections.recordVerdict(on: report.process, isRolledBack: verdict == .rolledBack)
            // The copy may not declare this node, and then learns of the objection only by a request.
            if isNews { requestReports(olderThan: .zero, context, &output) }
        }
        guard report.rolledBackProcess == process, fault == nil, !objections.copies.contains(report.process),
            enrollment(context).isCurrentMember(report)
        else {
            return true
        }
        output.hit(.rolledBackWithdrawn)
        output.log(
            .error, "disk_rolled_back",
            "node \(report.identity.node) has seen a later state of this data directory, or another process that uses it. "
                + "This node stops voting and restarts; \(Enrollment.rollbackAdvice(for: declaration.own.peerAddress))")
        throw .withdraw(.rolledBack, context.identity.incarnation)
    }

    private mutating func recordObjection(in report: NodeReport, _ context: AutomationContext) {
        let count = objections.received.count
        objections.record(report, process: process, isDeclared: declaration.list.contains(report.peerAddress), context)
        let mayBeRival = report.hasLeader && report.cluster != context.cluster && context.restore != nil
        if objections.received.count != count || mayBeRival { nextCheck = context.now }
    }

    /// Whether a report could displace or stop a member. A clone has the name and the certificate of its original, and only
    /// a dial of that name tells them apart.
    private static func countsOnlyAtName(_ report: NodeReport) -> Bool {
        let isReturning = report.cluster != .uninitialized && report.joinRequest == report.cluster
        return report.fault != nil || report.rolledBackProcess != .unknown || isReturning
    }
}

extension AddressHint {
    /// Whether the address has only the characters of an IP address with a port. Hints are dialed, and written to a file.
    fileprivate var isIPAddress: Bool { address.utf8.allSatisfy("0123456789abcdefABCDEF.:[]".utf8.contains) }
}
