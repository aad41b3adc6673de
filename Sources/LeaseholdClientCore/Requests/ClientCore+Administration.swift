package import LeaseholdBase
package import LeaseholdWire

/// Requests of operators.
extension ClientCore {
    /// Reads who may do what.
    package mutating func getRights(
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.rights, .rights, timeout: timeout, now: now)
        return requests.handle(index)
    }

    /// Reads the credentials after an ID, without their secrets.
    package mutating func getCredentials(
        after id: CredentialID = CredentialID(0), timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.credentials, .credentials, timeout: timeout, now: now)
        CredentialsRequest.encode(after: id, into: &requests[index].body)
        return requests.handle(index)
    }

    /// Asks the leader for its last applied entry. That needs no right.
    mutating func getReadIndex(timeout: Nanoseconds, now: MonotonicTime) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.readIndex, .readIndex, timeout: timeout, now: now)
        return requests.handle(index)
    }

    /// Asks whether the caller of a gateway may use the cluster. Only a refusal needs a leader.
    package mutating func checkIdentity(
        _ request: IdentityCheckRequest, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.checkIdentity, .checkIdentity, timeout: timeout, now: now)
        requests[index].allowsStale = true
        request.encode(into: &requests[index].body)
        return requests.handle(index)
    }

    package mutating func getSettings(
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.settings, .settings, timeout: timeout, now: now)
        return requests.handle(index)
    }

    /// Reads the status of the node at an address, or of any node. If the node cannot be reached, the request completes
    /// as *not done* at once.
    package mutating func getStatus(
        of address: String? = nil, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let endpoint = try address.map { address throws(SubmissionError) in try pinnedEndpoint(at: address) }
        let index = try submit(.status, .status, timeout: timeout, now: now)
        requests[index].allowsStale = true
        requests[index].pinnedEndpoint = endpoint ?? -1
        return requests.handle(index)
    }

    private mutating func pinnedEndpoint(at address: String) throws(SubmissionError) -> Int {
        guard let endpoint = connections.endpoint(at: address, isPinned: { requests.isPinned($0) }) else {
            throw .tooManyRequests
        }
        return endpoint
    }

    /// Transfers the leadership to a voter, or to the one with the newest log.
    ///
    /// The request is retried until its timeout. Without a target, it succeeds once another node leads.
    package mutating func transferLeadership(
        to target: NodeID?, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.transferLeadership, .transfer, timeout: timeout, now: now)
        TransferRequest(target: target).encode(into: &requests[index].body)
        allowForVoterCheck(index, now: now)
        return requests.handle(index)
    }

    /// Changes the membership of the cluster, and completes when the change is committed.
    ///
    /// The request is retried until its timeout, also while a learner lags behind or another change is in progress. A
    /// repeated change has no effect.
    package mutating func changeMembers(
        _ request: MembershipChangeRequest, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.changeMembers, .changeMembers, timeout: timeout, now: now)
        allowForVoterCheck(index, now: now)
        request.encode(into: &requests[index].body)
        return requests.handle(index)
    }

    /// The leader waits some seconds for the nodes before it refuses. A second attempt would make the outcome unknown.
    private mutating func allowForVoterCheck(_ index: Int, now: MonotonicTime) {
        requests[index].attemptTimeout = Swift.max(configuration.attemptTimeout, (requests[index].deadline - now) / 2)
    }

    package mutating func getMembers(
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.members, .members, timeout: timeout, now: now)
        return requests.handle(index)
    }

    /// Asks the node at an address for its snapshot, or for a chunk of it (``SnapshotDownload``). If the node cannot be
    /// reached, the request completes as *not done* at once.
    package mutating func getSnapshot(
        _ request: SnapshotRequest, at address: String, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let endpoint = try pinnedEndpoint(at: address)
        let index = try submit(.snapshot, .snapshot, timeout: timeout, now: now)
        requests[index].pinnedEndpoint = endpoint
        // A chunk takes its time on a slow connection, and a second request would only delay it.
        let timeout = (requests[index].deadline - now) / 3
        requests[index].attemptTimeout = Swift.max(configuration.attemptTimeout, timeout)
        request.encode(into: &requests[index].body)
        return requests.handle(index)
    }
}
