internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// Reads of partition groups that wait for a change.
///
/// An assignment is only advice, so every current node serves it from the entries that it has applied. A follower that
/// is behind redirects to the leader, and forwards the next attempt. Its clients would not leave it on their own: even
/// with a stalled disk, it forwards their renewals.
extension Replica {
    /// Responds with an assignment, unless the client has it. Then it responds again when the group changes.
    /// - Complexity: O(partitions + workers), which counts against the identity's share of local reads.
    mutating func handleAssignmentRequest(
        _ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        guard let request = try? AssignmentRequest(decoding: body) else {
            return refuseRequest(requester, with: .unreadable)
        }
        let group = Array(request.group.utf8)
        guard unsafe group.span.bytes.leaseNameError == nil, group.count <= GroupLeaseName.maxGroupBytes else {
            return refuseInvalidRequest(requester, with: .nameInvalid)
        }
        let metadata = ReadMetadata(index: appliedIndex, staleness: staleness(at: now))
        if refuseIfBehind(request, requester, now: now) { return }
        if hasBackpressure(requester.connection) { return refuseSlowReader(requester) }
        guard var ticket = admit(requester, as: identity, to: .localReads, units: 1, isUrgent: false) else { return }
        var examinedClaims = 0
        var content: AssignmentResponse.Content =
            if let worker = request.worker {
                .worker(machine.assignment(of: worker, inGroupNamed: group, examinedClaims: &examinedClaims))
            } else {
                .group(machine.group(named: group, examinedClaims: &examinedClaims))
            }
        let (version, byteCount) = content.version()
        if version == request.knownVersion { content = .unchanged }
        // A follower passes on only one response. Its client learns of a change when it asks again.
        if content == .unchanged, !isForwarded(requester) {
            watches.groupSubscribers.add(
                requester, ownedBy: ticket.owner, of: group, wantsOwners: request.worker == nil, now: now.monotonic)
        }
        respond(to: requester, with: AssignmentResponse(metadata: metadata, version: version, content: content))
        ticket.units = ReplicaLimits.assignmentBytes + byteCount + examinedClaims * ReplicaLimits.readBytesPerClaim
        admission.take(ticket)
    }

    /// Refuses or redirects a request for which this node's state is too old. Returns whether it has done so.
    mutating func refuseIfBehind(_ request: AssignmentRequest, _ requester: Requester, now: TimeReading) -> Bool {
        guard let refusal = refusal(ofLocalReadAt: request.minIndex, now: now) else { return false }
        if refusal.scope == .node, !raft.isLeader {
            respondNotLeader(to: requester)
        } else {
            refuseRequest(requester, with: refusal)
        }
        return true
    }

    /// Responds to the requests that follow the groups which the last applied entry has changed.
    ///
    /// Workers get a notice only if the assignment may have changed, and not for each move. The answer to a roll call
    /// changes it without an event.
    mutating func notifyGroupSubscribers() {
        guard !watches.groupSubscribers.isEmpty else { return }
        let notice = AssignmentResponse(metadata: ReadMetadata(index: appliedIndex), version: 0, content: .notice)
        for change in machine.groupChanges {
            for requester in watches.groupSubscribers.remove(after: change) where sessions[requester.connection] != nil
            {
                output.hit(.groupChangeAnnounced)
                respond(to: requester, with: notice)
            }
        }
    }

    private mutating func respond(to requester: Requester, with response: AssignmentResponse) {
        let header = responseHeader(for: requester, .assignment)
        output.send(to: requester.connection) { response.encodeFrame(header, into: &$0) }
    }
}

/// The requests that wait for a change of a partition group.
///
/// A client asks again every two seconds, so a request is kept only a little longer. Requests are in two generations,
/// and the older one is dropped as a whole. A request beyond the limit gets no notice, and its client learns of a
/// change when it asks again.
struct GroupSubscribers: Sendable {
    private struct Topic: Hashable {
        var group: [UInt8]
        var wantsOwners: Bool
    }

    private struct Generation {
        /// Never iterated.
        var subscribers: [Topic: [(requester: Requester, owner: FairShare.Owner)]] = [:]
        var countsByOwner: [FairShare.Owner: Int] = [:]
        var count = 0

        mutating func remove(_ topic: Topic) -> [Requester] {
            let removed = subscribers.removeValue(forKey: topic) ?? []
            for subscriber in removed { countsByOwner[subscriber.owner]? -= 1 }
            count -= removed.count
            return removed.map(\.requester)
        }
    }

    private var current = Generation()
    private var previous = Generation()
    private var currentEndsAt = MonotonicTime.zero

    var isEmpty: Bool { current.count + previous.count == 0 }

    /// Adds a request.
    /// - Parameter wantsOwners: Whether it waits for any change, or only for one of the assignment.
    mutating func add(
        _ requester: Requester, ownedBy owner: FairShare.Owner, of group: [UInt8], wantsOwners: Bool, now: MonotonicTime
    ) {
        if now >= currentEndsAt {
            (previous, current) = (current, Generation())
            currentEndsAt = now + ReplicaLimits.groupSubscriberLifetime
        }
        guard current.count < ReplicaLimits.groupSubscribers,
            current.countsByOwner[owner, default: 0] < ReplicaLimits.groupSubscribers / 4
        else { return }
        current.subscribers[Topic(group: group, wantsOwners: wantsOwners), default: []].append((requester, owner))
        current.countsByOwner[owner, default: 0] += 1
        current.count += 1
    }

    /// Removes the requests that wait for a change, and returns them.
    mutating func remove(after change: GroupChange) -> [Requester] {
        var requesters: [Requester] = []
        for wantsOwners in [true, false] where wantsOwners || change.affectsAssignment {
            let topic = Topic(group: change.group, wantsOwners: wantsOwners)
            requesters += previous.remove(topic) + current.remove(topic)
        }
        return requesters
    }
}
