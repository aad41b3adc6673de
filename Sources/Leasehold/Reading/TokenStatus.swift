internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Whether a token belongs to a current holder.
@nonexhaustive public enum TokenStatus: Hashable, Sendable {
    /// The tenure holds the lease, for at least the remaining time unless it ends earlier. With capacity 1 it is the
    /// only holder. Refuse writes of holders with another capacity, such as ``Lease/shared``.
    case current(remaining: Duration, capacity: Int)
    /// The tenure has ended, or never existed. The newest token of the current holders, if there are any.
    case notCurrent(newest: Lease.Token?)

    init(_ status: TokenValidity) {
        self =
            switch status {
            case .current(let validFor, let capacity): .current(remaining: Duration(validFor), capacity: Int(capacity))
            case .notCurrent(let newest): .notCurrent(newest: newest.map { Lease.Token($0) })
            }
    }
}

extension LeaseClient {
    /// Asks the cluster whether a token belongs to a current holder, for resources that cannot store the highest token.
    ///
    /// The tenure can end right after the answer. A ``FencedResource``, which compares and writes in one step, closes
    /// this gap.
    ///
    /// ```swift
    /// guard case .current(_, capacity: 1) = try await client.check("jobs/nightly", token: token) else {
    ///     return .refuse
    /// }
    /// ```
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - token: The token that the writer sent.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func check(
        _ name: String, token: Lease.Token, timeout: Duration? = nil
    ) async throws -> TokenStatus {
        let request = CoreRequest<TokenValidity>(.check) { core, timeout, now throws(SubmissionError) in
            try core.check(FencingToken(token.rawValue), of: name, timeout: timeout, now: now)
        } answer: {
            if case .token(let response) = $0 { response.validity } else { nil }
        }
        return TokenStatus(try await thread.call(request, timeout: timeout))
    }
}

extension LeaseClient.Event.Request {
    /// A token was checked.
    public static let check = Self("check")
}
