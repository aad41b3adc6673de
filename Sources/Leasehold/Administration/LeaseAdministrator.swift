internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

extension LeaseClient {
    /// Returns an administrator, which can end leases of any client.
    ///
    /// ```swift
    /// let operators = client.administrator(named: "ann")
    /// for holder in try await client.get("jobs/nightly").holders {
    ///     try await operators.revoke(
    ///         "jobs/nightly", claim: holder.claimID, grace: .seconds(30), note: "host maintenance")
    /// }
    /// ```
    /// - Parameter name: The name of the person or tool: 1 to 255 bytes of plain text. The holder sees it, and the
    ///   history of the lease records it. Over TLS, both have the verified identity of the client instead, and the name
    ///   becomes part of the note.
    public func administrator(named name: String) -> LeaseAdministrator { LeaseAdministrator(name: name, client: self) }
}

/// Ends leases of any client, and limits the number of claims.
public struct LeaseAdministrator: Sendable {
    /// The name that holders and the history of a lease see.
    public let name: String
    let client: LeaseClient

    /// Ends a claim. By default, its holder has until its deadline to stop.
    ///
    /// The claim is not extended any more. Its holder learns of it with the next renewal (``Lease/pendingEndReason``).
    /// Others get the lease when the holder has released it, or after its deadline and the grace period. A second call
    /// for the same claim changes nothing, except with `immediately`.
    /// - Parameters:
    ///   - lease: The name of the lease.
    ///   - claim: The claim to end: ``LeaseHolder/claimID`` or ``LeaseWaiter/claimID``.
    ///   - grace: How long the holder may keep the lease, at most one day. A claim never ends before its current
    ///     deadline.
    ///   - immediately: Others can get the lease at once. The holder may continue until it learns of it. Meanwhile only
    ///     its token protects the resource. It also ends the claim's lock-delay, and cannot be combined with a grace
    ///     period.
    ///   - note: The reason, up to 255 bytes of plain text.
    ///   - timeout: Limits the whole call. The default is ``LeaseClient/Configuration/requestTimeout``.
    /// - Returns: How long the claim can still hold the lease. Zero if it has ended.
    /// - Throws: `.refused(.claimUnknown)` or `.refused(.ended)` if the claim no longer exists.
    @discardableResult
    public func revoke(
        _ lease: String, claim: Lease.ClaimID, grace: Duration = .zero, immediately: Bool = false, note: String = "",
        timeout: Duration? = nil
    ) async throws -> Duration {
        guard grace == .zero || !immediately else {
            throw LeaseholdError.refused(.argumentInvalid("give either a grace period or 'immediately', not both"))
        }
        for (what, text) in [("name of an administrator", name), ("note", note)] where !ForcedEnd.isValidText(text) {
            throw LeaseholdError.refused(.argumentInvalid("the \(what) can have \(ForcedEnd.textRule)"))
        }
        let mode: ForcedEndMode = immediately ? .now : .afterGrace(Nanoseconds(grace))
        // An empty name would match the claim of any lease.
        guard !lease.isEmpty else { throw LeaseholdError.refused(.nameInvalid) }
        let reference = ClaimReference(id: ClaimID(claim.rawValue), name: lease)
        let forcedEnd = ForcedEnd(claim: reference, mode: mode, by: name, note: note)
        let request = CoreRequest<ClaimStatus>(.administer) { core, timeout, now throws(SubmissionError) in
            try core.submit(.forceEnd(forcedEnd), timeout: timeout, now: now)
        } answer: {
            if case .outcome(.endForced(_, let status, _)) = $0 { status } else { nil }
        }
        let status = try await client.thread.call(request, timeout: timeout)
        guard case .ending(_, let validFor, _) = status else { return .zero }
        return Duration(validFor)
    }

    /// Limits the number of claims, holding or waiting, under a prefix of lease names. Existing claims are not
    /// affected.
    ///
    /// ```swift
    /// try await client.administrator(named: "ann").setQuota(prefix: "jobs/", maxClaims: 500)
    /// ```
    /// - Parameters:
    ///   - prefix: The beginning of the lease names: 1 to 255 bytes.
    ///   - maxClaims: The limit, or nil to remove it.
    ///   - timeout: Limits the whole call. The default is ``LeaseClient/Configuration/requestTimeout``.
    public func setQuota(prefix: String, maxClaims: Int?, timeout: Duration? = nil) async throws {
        let quota = Quota(prefix: prefix, maxClaims: maxClaims.map { UInt32(clamping: $0) })
        let request = CoreRequest<Void>(.quota) { core, timeout, now throws(SubmissionError) in
            try core.submit(.quota(quota), timeout: timeout, now: now)
        } answer: {
            if case .outcome(.quotaChanged) = $0 { () } else { nil }
        }
        try await client.thread.call(request, timeout: timeout)
    }

    /// Reads all quotas and their use, in the byte order of their prefixes. There are at most 64.
    public func quotas(timeout: Duration? = nil) async throws -> [ClaimQuota] {
        let request = CoreRequest<[QuotaUsage]>(.quota) { core, timeout, now throws(SubmissionError) in
            try core.getSettings(timeout: timeout, now: now)
        } answer: {
            if case .settings(let settings) = $0 { settings.quotas } else { nil }
        }
        return try await client.thread.call(request, timeout: timeout).map { use in
            ClaimQuota(
                prefix: use.quota.prefix, maxClaims: Int(use.quota.maxClaims ?? .max),
                claimCount: use.claimCount.map { Int(clamping: $0) })
        }
    }
}

/// A limit on the number of claims under a prefix of lease names.
public struct ClaimQuota: Hashable, Sendable {
    /// The beginning of the lease names.
    public let prefix: String
    /// How many claims may hold or wait.
    public let maxClaims: Int
    /// How many claims hold, wait or are in their lock-delay. Nil while the cluster counts the claims that are older
    /// than the quota. Until then, the quota refuses nobody.
    public let claimCount: Int?

    /// Creates a quota, for comparisons in tests.
    public init(prefix: String, maxClaims: Int, claimCount: Int?) {
        (self.prefix, self.maxClaims, self.claimCount) = (prefix, maxClaims, claimCount)
    }
}

extension LeaseClient.Event.Request {
    /// An administrator ended a claim.
    public static let administer = Self("administer")
    /// A quota was set, or all were read.
    public static let quota = Self("quota")
}
