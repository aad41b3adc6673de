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
            let contact = discovery.contacts.first { $0.report.identity.incarnation == link.incarnation }
            guard let name = contact?.report.peerAddress else { continue }
            if peers.learnAddress(discovery.learnedAddress(of: name) ?? name, of: index, now: now) {
                output.hit(.addressLearned)
            }
        }
    }

    // MARK: Connections

    /// Sends the first request on a dialed connection, or closes it if it is no longer needed.
    mutating func handleDial(
        of name: String, _ connection: ConnectionID, _ context: AutomationContext, _ sessions: inout SessionTable,
        _ output: inout TurnOutput
    ) {
        guard discovery.recordDial(of: name, connection) else { return output.append(.close(connection)) }
        sessions.insert(Session(connection: connection, role: .discoveryLink, openedAt: context.now))
        sendReport(to: name, on: connection, isFirst: true, context, &output)
        discovery.recordRequest(sequence, on: connection, now: context.now)
    }

    mutating func handleDialFailure(of name: String) { _ = discovery.recordDial(of: name, nil) }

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
        report.seenCluster = seenCluster ?? .uninitialized
        report.stopStage = !context.isRunning ? .exiting : stopWait == nil ? .running : .waiting
        if report.stopStage == .running {
            report.application = application ?? .uninitialized
            report.mayBootstrap = mayBootstrap && context.cluster == .uninitialized
        }
        // A power loss can undo a first entry that is not durable. Nodes that had seen its cluster would refuse another.
        guard context.isInitialized else { return report }
        (report.cluster, report.timers) = (context.cluster, timers.timers)
        report.hasLeader = context.leader != nil && context.leaderless <= reportLifetime
        (report.isReady, report.newestMembershipIndex) = (context.isReady, context.membershipIndex)
        if !context.committedMembership.members.isEmpty { report.membership = context.committedMembership }
        return report
    }

    private mutating func sendReport(
        to name: String, on connection: ConnectionID, isFirst: Bool = false, _ context: AutomationContext,
        _ output: inout TurnOutput
    ) {
        sequence += 1
        var report = ownReport(context)
        report.sequence = sequence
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
        _ report: NodeReport, _ session: Session, _ context: AutomationContext, _ output: inout TurnOutput
    ) {
        recordCluster(of: report, context, &output)
        let name = report.peerAddress
        // A node that was removed may be compromised. It can read the answer, and keep an empty node from a bootstrap.
        if !context.isInitialized || declaration.list.contains(name)
            || context.membership.members.contains(where: { $0.peerAddress == name })
        {
            discovery.record(report, now: context.now)
            if let address = session.sourceAddress(ofPeerAt: name) { discovery.learnAddress(address, of: name) }
        }
        sendReport(to: name, on: session.connection, context, &output)
    }

    /// Handles the response of a declared node.
    /// - Returns: False if the connection must be closed.
    mutating func handleReportResponse(
        _ report: NodeReport, on connection: ConnectionID, isBlocked: Bool, _ context: AutomationContext,
        _ output: inout TurnOutput
    ) -> Bool {
        guard !isBlocked, discovery.recordResponse(report, on: connection, now: context.now) else {
            let refusal = isBlocked ? "is blocked; see leasehold rights" : "calls itself \(report.peerAddress)"
            handleLoss(of: connection, refusal: refusal)
            return false
        }
        recordCluster(of: report, context, &output)
        if awaitsReports(context) { nextCheck = context.now }
        return true
    }
}
