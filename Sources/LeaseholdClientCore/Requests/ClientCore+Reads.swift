import LeaseModel
package import LeaseholdBase
internal import LeaseholdWire

/// Requests that read leases.
extension ClientCore {
    /// Reads a lease: its current state, or the state that any node has if `stale` is set.
    /// - Parameter claim: Only holders after this claim are returned.
    package mutating func get(
        name: String, stale: Bool = false, after claim: ClaimID = ClaimID(0), timeout: Nanoseconds? = nil,
        now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try Self.validate(name)
        return try read(.get, isStale: stale, timeout: timeout, now: now) {
            GetRequest.encode(name: name, stale: stale, after: claim, into: &$0)
        }
    }

    /// Reads a page of leases whose names begin with a prefix, in byte order, after a name.
    /// - Parameter wantsIdentities: Includes the identities of the holders, if this client is an administrator.
    package mutating func list(
        prefix: String, after: String = "", limit: Int = WireLimits.pageLeases, stale: Bool = false,
        wantsIdentities: Bool = false, timeout: Nanoseconds? = nil,
        now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard prefix.utf8.count <= Limits.nameBytes, after.utf8.count <= Limits.nameBytes else {
            throw .invalid(.nameInvalid)
        }
        return try read(.list, isStale: stale, isList: true, timeout: timeout, now: now) {
            ListRequest.encode(
                prefix: prefix, after: after, limit: limit, stale: stale, wantsIdentities: wantsIdentities, into: &$0)
        }
    }

    /// Asks whether a token belongs to a current holder of the lease.
    package mutating func check(
        _ token: FencingToken, of name: String, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try Self.validate(name)
        return try read(.token, timeout: timeout, now: now) { TokenRequest.encode(name: name, token: token, into: &$0) }
    }

    /// Reads a page of the scheduled jobs whose names begin with a prefix, in byte order, after a name.
    package mutating func listJobs(
        prefix: String, after: String = "", limit: Int = WireLimits.pageLeases, timeout: Nanoseconds? = nil,
        now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard max(prefix.utf8.count, after.utf8.count) <= Limits.nameBytes else { throw .invalid(.nameInvalid) }
        return try read(.jobs, isList: true, timeout: timeout, now: now) {
            ListRequest.encode(prefix: prefix, after: after, limit: limit, stale: false, into: &$0)
        }
    }

    /// Reads the past tenures of a lease.
    package mutating func getHistory(
        of name: String, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try Self.validate(name)
        return try read(.history, timeout: timeout, now: now) { HistoryRequest.encode(name: name, into: &$0) }
    }

    /// Reads the claims that wait for a lease.
    package mutating func getQueue(
        of name: String, timeout: Nanoseconds? = nil, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        try Self.validate(name)
        return try read(.queue, timeout: timeout, now: now) { HistoryRequest.encode(name: name, into: &$0) }
    }

    private static func validate(_ name: String) throws(SubmissionError) {
        guard (1...Limits.nameBytes).contains(name.utf8.count) else { throw .invalid(.nameInvalid) }
    }
}
