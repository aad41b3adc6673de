internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The first entry of a new cluster. Declared nodes get it from ``Automation``. In tests, nodes with explicit IDs agree
/// on it by bootstrap messages.
extension Replica {
    /// Handles a message about the bootstrap from a node whose handshake is complete.
    mutating func handleBootstrapMessage(
        _ body: RawSpan, from sender: NodeIdentity, now: TimeReading
    ) throws(ByteDecodingError) {
        let received = try BootstrapMessageCodec.decode(body)
        let (envelope, message) = (received.envelope, received.message)
        guard envelope.sender == sender, envelope.receiver.node == configuration.id,
            envelope.receiver.incarnation == .unknown || envelope.receiver.incarnation == identity.incarnation
        else { return output.hit(.misdirectedMessageDropped) }
        if isInitialized {
            respondToAnnouncement(message, from: sender)
        } else if stopState == .running {
            stepBootstrap(.received(from: sender.node, message), now: now)
        }
    }

    /// Tells a node with an empty data directory about this cluster, however old the cluster is.
    private mutating func respondToAnnouncement(_ message: BootstrapMessage, from sender: NodeIdentity) {
        guard case .announcement(_, let incarnation, _) = message else { return }
        let response =
            bootstrap.payload.map {
                Bootstrap.response(
                    toAnnouncementOf: sender.node, incarnation, membership: raft.membership, bootstrapPayload: $0)
            } ?? .refused(.joinedLater)
        if case .initialized = response { output.hit(.bootstrapEntrySent) } else { output.hit(.bootstrapRefused) }
        sendBootstrapMessage(response, to: sender.node)
    }

    // MARK: Progress

    /// Continues the bootstrap as time passes.
    mutating func advanceBootstrap(now: TimeReading) {
        stepBootstrap(.tick, now: now)
    }

    /// Handles that the bootstrap entry is durable.
    mutating func handleBootstrapEntryStored(now: TimeReading) {
        bootstrap.persist = nil
        // A node that is stopping takes no further part. Its next start finds the entry.
        guard stopState == .running else { return }
        guard let entry = automation?.value.finishFounding() else { return stepBootstrap(.stored, now: now) }
        startConsensus(with: entry, now: now)
        // The requests pass the entry on to the other founders.
        let context = automationContext(at: now)
        automation?.value.requestReports(olderThan: .zero, context, &output)
    }

    private mutating func stepBootstrap(_ event: BootstrapEvent, now: TimeReading) {
        var effects: [BootstrapEffect] = []
        let level = foundingLevel
        bootstrap.process?.value.applicationVersion = level
        bootstrap.process?.value.step(event, now: now, into: &effects)
        for effect in effects {
            switch effect {
            case .send(let node, let message): sendBootstrapMessage(message, to: node)
            case .store(let entry): storeBootstrapEntry(entry)
            case .completed(let entry): startConsensus(with: entry, now: now)
            case .refused(let node, let refusal): handleBootstrapRefusal(refusal, by: node)
            }
        }
    }

    private mutating func handleBootstrapRefusal(_ refusal: BootstrapRefusal, by node: NodeID) {
        output.hit(.emptiedDirectoryStopped)
        terminate(output.logWrongIdentity("node \(node) refuses this empty data directory: \(refusal)"))
    }

    mutating func storeBootstrapEntry(_ entry: BootstrapEntry) {
        let number = PersistNumber(1)
        bootstrap.persist = number
        journal.setCluster(entry.membership.clusterID)
        journal.beginAppend(
            number: number, issuedIn: entry.header.term,
            hardState: (entry.hardState.term, entry.hardState.votedFor), truncateAfter: nil, commitIndex: .zero)
        unsafe journal.appendEntry(entry.header, payload: entry.payload.span.bytes)
    }

    /// Starts consensus. The cluster's first entry is durable on this node.
    mutating func startConsensus(with entry: BootstrapEntry, now: TimeReading) {
        do throws(UnsupportedCommandError) { try unsafe machine.begin(with: entry.payload.span.bytes) } catch {
            return terminate(output.logTooOld("entry \(entry.header.index) \(error)"))
        }
        var recovery = RaftRecovery(logMemoryBytes: configuration.logMemoryBytes)
        do throws(RecoveryError) { try recovery.recordBootstrap(entry) } catch {
            preconditionFailure("this node has created or checked the bootstrap entry: \(error)")
        }
        raft = RaftNode(
            configuration: configuration.raftConfiguration(incarnation: identity.incarnation), recovery: recovery,
            seed: random.next(), now: now)
        raft.campaignSoonIfSoleVoter()
        bootstrap.complete(payload: entry.payload)
        log(
            .info, "bootstrapped",
            "cluster \(entry.membership.clusterID) has \(entry.membership.voters.count) nodes, and begins at index "
                + "\(entry.header.index)")
        updateLinks()
        closeEarlyClients()
    }

    private mutating func sendBootstrapMessage(_ message: BootstrapMessage, to node: NodeID) {
        guard let route = peers.route(to: node) else { return }
        output.send(to: route.connection) { BootstrapMessageCodec.encodeFrame(message, route.envelope, into: &$0) }
    }

    // MARK: Joining

    /// Adopts the cluster ID from the first node that knows this data directory: the cluster has added this node.
    mutating func adoptClusterID(from hello: PeerHello) {
        guard bootstrap.isJoining, cluster == .uninitialized, hello.receiver.incarnation == identity.incarnation
        else { return }
        output.hit(.clusterJoined)
        log(.info, "joined", "joined cluster \(hello.cluster) through node \(hello.sender.node)")
        journal.setCluster(hello.cluster)
        closeEarlyClients()
    }
}
