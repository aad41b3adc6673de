package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Connects ``Discovery`` with the driver.
extension Replica {
    /// The nodes that are declared now. Nil unless the node was started with `--nodes`.
    package var declaredNodes: NodeList? { automation?.value.declaration.list }

    /// Where the declared nodes were last seen. The driver keeps them for the next start, as well as it can.
    package var addressHints: [AddressHint] { automation?.value.discovery.hints ?? [] }

    /// Reports that the operator has changed the list of nodes.
    package mutating func declare(_ list: NodeList, now: TimeReading) {
        guard let old = declaredNodes, old != list else { return }
        log(.info, "nodes_declared", "the declared nodes are now \(list.names.joined(separator: ", "))")
        automation?.value.declaration.list = list
        peers.declaredNames = list.names
        // The answer was given for the old list.
        automation?.value.mayBootstrap = false
        automation?.value.nextCheck = now.monotonic
        updateDiscoveryLinks()
    }

    mutating func updateDiscoveryLinks() {
        guard let declaration = automation?.value.declaration else { return }
        let others = declaration.list.names.filter { $0 != declaration.own.peerAddress }
        automation?.value.discovery.setLinks(to: others, &sessions, &output)
    }

    // MARK: Sending

    /// What this node says about itself.
    func ownReport(_ automation: borrowing Automation, now: MonotonicTime) -> NodeReport {
        let own = automation.declaration.own
        var report = NodeReport(
            peerAddress: own.peerAddress, clientAddress: own.clientAddress, process: automation.process,
            identity: identity)
        (report.cluster, report.levels, report.declared) = (cluster, levels, automation.declaration.list.names)
        report.stopStage = stopState != .running ? .exiting : automation.stopWait == nil ? .running : .waiting
        if report.stopStage == .running {
            report.application = automation.application ?? .uninitialized
            report.mayBootstrap = automation.mayBootstrap && cluster == .uninitialized
        }
        guard isInitialized else { return report }
        report.hasLeader = raft.leader != nil && now - health.staleness.lastContact <= reportLifetime
        report.isReady = now < readyUntil
        report.newestMembershipIndex = raft.newestMembershipIndex
        let committed = raft.committedMembership
        if !committed.members.isEmpty { report.membership = committed }
        return report
    }

    var reportLifetime: Nanoseconds { AutomationTimes.reportLifetime(electionTimeout: configuration.electionTimeout) }

    /// Sends this node's report.
    /// - Returns: Its sequence number.
    @discardableResult
    private mutating func sendReport(
        to name: String, on connection: ConnectionID, isFirst: Bool = false, now: MonotonicTime
    ) -> UInt64 {
        automation?.value.sequence += 1
        guard let automation = automation?.value else { return 0 }
        var report = ownReport(automation, now: now)
        report.sequence = automation.sequence
        if isFirst {
            report.membership = nil
        } else if automation.discovery.contact(named: name)?.report.cluster ?? .uninitialized == .uninitialized {
            report.firstEntry = bootstrap.payload ?? []
        }
        output.send(to: connection) { report.encodeFrame(into: &$0) }
        return report.sequence
    }

    /// Sends a request to each declared node whose last one is at least this old.
    mutating func requestReports(olderThan age: Nanoseconds, now: MonotonicTime) {
        for link in automation?.value.discovery.idleLinks(olderThan: age, now: now) ?? [] {
            let sequence = sendReport(to: link.name, on: link.connection, now: now)
            automation?.value.discovery.recordRequest(sequence, on: link.connection, now: now)
        }
    }

    /// Sends the first request on a dialed connection, or closes it if it is no longer needed.
    mutating func beginDiscovery(of name: String, on connection: ConnectionID, now: MonotonicTime) {
        guard automation?.value.discovery.recordDial(of: name, connection) == true else {
            return output.append(.close(connection))
        }
        sessions.insert(Session(connection: connection, role: .discoveryLink, openedAt: now))
        let sequence = sendReport(to: name, on: connection, isFirst: true, now: now)
        automation?.value.discovery.recordRequest(sequence, on: connection, now: now)
    }

    // MARK: Receiving

    /// Handles the report of a node that has connected to this one, and responds with this node's.
    mutating func handleReportRequest(_ body: RawSpan, _ session: Session, now: TimeReading) throws(ByteDecodingError) {
        guard let list = declaredNodes else {
            return refuseConnection(session.connection, .kind, "it was started without --nodes")
        }
        let report = try NodeReport(decoding: body)
        let name = report.peerAddress
        guard session.principal.mayBeNode(at: name) else {
            let reason = "the certificate is that of \(session.principal), and not of the node at \(name)"
            return refuseIdentity(session.connection, .authentication, reason)
        }
        sessions.update(session.connection) { $0.role = .discovery }
        // A node that was removed may be compromised. It can read the answer, and keep an empty node from a bootstrap.
        if !isInitialized || list.contains(name) || raft.membership.members.contains(where: { $0.peerAddress == name })
        {
            automation?.value.discovery.record(report, now: now.monotonic)
            if let address = session.sourceAddress(ofPeerAt: name) {
                automation?.value.discovery.learnAddress(address, of: name)
            }
        }
        sendReport(to: name, on: session.connection, now: now.monotonic)
    }

    /// Handles the response of a declared node.
    mutating func handleReportResponse(
        _ body: RawSpan, on connection: ConnectionID, now: TimeReading
    ) throws(ByteDecodingError) {
        let report = try NodeReport(decoding: body)
        // Blocks are otherwise checked only for accepted connections.
        guard !(Principal(nodeAt: report.peerAddress).map(isBlocked) ?? false) else {
            automation?.value.discovery.recordLoss(of: connection, refusal: "is blocked; see leasehold rights")
            return closeConnection(connection)
        }
        guard automation?.value.discovery.recordResponse(report, on: connection, now: now.monotonic) == true else {
            automation?.value.discovery.recordLoss(of: connection, refusal: "calls itself \(report.peerAddress)")
            return closeConnection(connection)
        }
        // A stop and a bootstrap wait for this answer.
        if !isInitialized || automation?.value.stopWait != nil { automation?.value.nextCheck = now.monotonic }
    }

    /// Tells ``Peers`` which members the declared nodes know. The leader may be missing from this node's list and log.
    mutating func shareMemberNames() {
        guard let automation = automation?.value else { return }
        let reports = automation.discovery.contacts.map(\.report).filter {
            $0.membership?.clusterID == cluster && automation.declaration.list.contains($0.peerAddress)
        }
        // An older membership may still have a node that was removed since.
        let newest = reports.max { $0.newestMembershipIndex < $1.newestMembershipIndex }
        let isNewer = newest?.newestMembershipIndex ?? .zero > raft.newestMembershipIndex
        peers.reportedNames = isNewer ? newest?.membership?.members.map(\.peerAddress) ?? [] : []
    }

    /// Lets discovery and consensus dial the addresses that the other has found.
    mutating func shareAddresses(now: MonotonicTime) {
        for index in peers.links.indices {
            let link = peers[index]
            if link.openConnection != nil {
                automation?.value.discovery.learnAddress(link.addresses.connected, of: link.addresses.primary)
                continue
            }
            guard let discovery = automation?.value.discovery,
                let name = discovery.contacts.first(where: { $0.report.identity.incarnation == link.incarnation })?
                    .report
                    .peerAddress
            else { continue }
            if peers.learnAddress(discovery.learnedAddress(of: name) ?? name, of: index, now: now) {
                output.hit(.addressLearned)
            }
        }
    }
}
