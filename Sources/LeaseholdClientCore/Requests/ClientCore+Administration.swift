package import LeaseholdBase
package import LeaseholdWire

/// Requests of operators.
extension ClientCore {
    /// Reads who may do what.
    package mutating func getRights(
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try read(.rights, timeout: timeout, now: now)
    }

    /// Reads the credentials after an ID, without their secrets.
    package mutating func getCredentials(
        after id: CredentialID = CredentialID(0), timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try read(.credentials, isList: true, timeout: timeout, now: now) {
            CredentialsRequest.encode(after: id, into: &$0)
        }
    }

    /// Asks the leader for its last applied entry. That needs no right.
    mutating func getReadIndex(timeout: Nanoseconds, now: MonotonicTime) throws(SubmissionError) -> RequestHandle {
        try read(.readIndex, timeout: timeout, now: now)
    }

    /// Asks whether the caller of a gateway may use the cluster. Only a refusal needs a leader.
    package mutating func checkIdentity(
        _ request: IdentityCheckRequest, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try read(.checkIdentity, isStale: true, timeout: timeout, now: now) { request.encode(into: &$0) }
    }

    package mutating func getSettings(
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try read(.settings, timeout: timeout, now: now)
    }

    /// Reads the status of the node at an address, or of any node. If the node cannot be reached, the request completes
    /// as *not done* at once.
    package mutating func getStatus(
        of address: String? = nil, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard let address else {
            return try read(.status, isStale: true, timeout: timeout, now: now, encode: StatusRequest.encode)
        }
        let target = try pinnedTarget(at: address)
        let index = try submit(
            .read, asking: .status, of: target, timeout: timeout, now: now, encode: StatusRequest.encode)
        return requests.handle(index)
    }

    private mutating func pinnedTarget(at address: String) throws(SubmissionError) -> RequestTarget {
        guard let endpoint = connections.findOrAddEndpoint(at: address, isPinned: { requests.hasRequest(pinnedTo: $0) })
        else {
            throw .tooManyRequests
        }
        return .only(endpoint)
    }

    /// Transfers the leadership to a voter, or to the one with the newest log.
    ///
    /// The request is retried until its timeout. Without a target, it succeeds once another node leads.
    package mutating func transferLeadership(
        to target: NodeID?, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.transferLeadership, asking: .transfer, timeout: timeout, now: now) {
            TransferRequest(target: target).encode(into: &$0)
        }
        lengthenAttempts(of: index, toAllow: Self.attemptsWithVoterCheck)
        return requests.handle(index)
    }

    /// Changes the membership of the cluster, and completes when the change is committed.
    ///
    /// The request is retried until its timeout, also while a learner lags behind or another change is in progress. A
    /// repeated change has no effect.
    package mutating func changeMembers(
        _ request: MembershipChangeRequest, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let index = try submit(.changeMembers, asking: .changeMembers, timeout: timeout, now: now) {
            request.encode(into: &$0)
        }
        lengthenAttempts(of: index, toAllow: Self.attemptsWithVoterCheck)
        return requests.handle(index)
    }

    /// The attempts of a request for which the leader checks the voters. The leader waits some seconds for them before it
    /// refuses, and an early second attempt would make the outcome unknown.
    private static let attemptsWithVoterCheck: Int64 = 2

    /// Divides the timeout of a slow request among a few attempts.
    private mutating func lengthenAttempts(of request: RequestIndex, toAllow count: Int64) {
        let attemptTimeout = Swift.max(configuration.attemptTimeout, requests[request].lifecycle.timeout / count)
        requests[request].attempts.setTimeout(attemptTimeout)
    }

    package mutating func getMembers(
        timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try read(.members, timeout: timeout, now: now)
    }

    /// Asks the node at an address for its snapshot, or for a chunk of it (``SnapshotDownload``). If the node cannot be
    /// reached, the request completes as *not done* at once.
    package mutating func getSnapshot(
        _ request: SnapshotRequest, at address: String, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let target = try pinnedTarget(at: address)
        let index = try submit(.snapshot, asking: .snapshot, of: target, timeout: timeout, now: now) {
            request.encode(into: &$0)
        }
        // A chunk takes its time on a slow connection, and a second request would only delay it.
        lengthenAttempts(of: index, toAllow: 3)
        return requests.handle(index)
    }
}
