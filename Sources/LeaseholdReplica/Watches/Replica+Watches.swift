internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

extension Replica {
    /// Handles a request to watch leases. Every node serves watches, up to the entries that it has applied.
    mutating func handleWatchRequest(_ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading) {
        guard let request = try? WatchRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        let nameError =
            request.isPrefix
            ? request.text.namePrefixError : request.text.leaseNameError
        if let nameError { return refuseInvalidRequest(requester, with: nameError) }
        guard stopState == .running else {
            return refuseRequest(requester, with: .stopping)
        }
        if watches.count(of: requester.connection) >= ReplicaLimits.watchesPerConnection {
            let message = "one connection has no more than \(ReplicaLimits.watchesPerConnection) watches"
            return refuseRequest(requester, with: Refusal(.overloaded, message: message))
        }
        guard watches.count < configuration.admissionLimits.watches else {
            output.hit(.watchRefused)
            let message = "this node serves as many watches as it may; try another"
            return refuseRequest(
                requester, with: Refusal(.overloaded, retryAfter: ReplicaLimits.watchRetryDelay, message: message))
        }
        let owner = Identity.Kind(of: identity) == .administrator ? RawSpan() : identity
        guard watches.watchers.count(ownedBy: owner) < ReplicaLimits.watchesPerIdentity else {
            let message = "one identity has no more than \(ReplicaLimits.watchesPerIdentity) watches at a node"
            return refuseRequest(requester, with: Refusal(.overloaded, message: message))
        }
        startWatch(request, requester, ownedBy: owner, now: now)
    }

    private mutating func startWatch(
        _ request: borrowing WatchRequest, _ requester: Requester, ownedBy owner: RawSpan, now: TimeReading
    ) {
        switch watches.start(request, for: requester, ownedBy: owner, applied: appliedIndex, now: now.monotonic) {
        case .started(let topic, let position, let isResumed):
            if isResumed { output.hit(.watchResumed) }
            if position.index > appliedIndex { output.hit(.watchStartedAhead) }
            respondWatchStarted(to: requester, topic: topic, after: position)
        case .compacted(let position, let floor):
            output.hit(.watchCompacted)
            respondWatchStarted(to: requester, topic: 0, after: position)
            let start = output.bytes.count
            ServerPush.encodeFrame(compacted: requester.correlation, floor: floor, into: &output.bytes)
            watches.recordSentBytes(output.bytes.count - start, to: requester.connection, now: now.monotonic)
            output.send(from: start, to: requester.connection)
        }
    }

    private mutating func respondWatchStarted(to requester: Requester, topic: UInt64, after position: EventPosition) {
        let header = responseHeader(for: requester, .watchStarted)
        output.send(to: requester.connection) {
            WatchStartedResponse(topic: topic, position: position).encodeFrame(header, into: &$0)
        }
    }

    /// Handles a request to end a watch. There is no response.
    mutating func handleCancelWatchRequest(_ body: RawSpan, _ requester: Requester) {
        guard let request = try? CancelWatchRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        watches.cancel(request.watch, of: requester.connection)
    }

    mutating func handlePushAcknowledgement(_ body: RawSpan, _ session: Session) throws(ByteDecodingError) {
        watches.acknowledge(try PushAcknowledgement(decoding: body).bytes, by: session.connection)
    }

    /// Records the events of the last applied entry, and tells waiting clients that their claims were granted.
    mutating func recordEvents(at stamp: EntryStamp) {
        watches.record(turn.applyOutput, at: stamp)
        notifyGrantedClients()
        notifyClaimSubscribers()
    }

    /// Tells clients that a claim which waited in a queue now holds its lease.
    ///
    /// The message comes from the node with which the client renews: the leader, or a follower that forwards its
    /// requests. If it is lost, the client learns of the grant with its next renewal.
    private mutating func notifyGrantedClients() {
        // By index, because a copy of each event is expensive, and most are not grants after a wait.
        for index in turn.applyOutput.events.indices
        where turn.applyOutput.events[index].token.rawValue != turn.applyOutput.events[index].claimID.rawValue {
            let event = turn.applyOutput.events[index]
            guard event.kind == .granted else { continue }
            // The client may wait at a follower, which would learn of the grant only with the next heartbeat.
            raft.announceCommitIndex()
            guard let connection = sessions.connection(of: event.client),
                let session = sessions[connection], raft.isLeader || session.usesForwarding
            else { continue }
            // A client chooses its instance, and may have chosen that of another identity.
            guard let notice = grantNotice(of: event.claimID, for: connection) else { continue }
            output.hit(.grantNotified)
            output.send(to: connection) { ServerPush.encodeFrame(granted: notice, into: &$0) }
        }
    }

    /// Sends events and progress to watching clients.
    mutating func deliverWatchEvents(now: TimeReading) {
        guard now.monotonic >= watches.deadline else { return }
        watches.deliver(
            applied: appliedIndex, staleness: staleness(at: now), now: now.monotonic, into: &output)
    }
}
