internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// The tenure of a current token.
public struct TokenStatus: Hashable, Sendable {
    /// The tenure holds the lease for at least this time, unless it ends earlier.
    public let remaining: Duration
    /// With 1, it is the only holder. Refuse writes of holders with another capacity, such as ``Lease/shared``.
    public let capacity: Int
}

extension LeaseClient {
    /// Asks the cluster whether a token belongs to a current holder, for resources that cannot store the highest token.
    ///
    /// The tenure can end right after the answer. A ``FencedResource``, which compares and writes in one step, closes
    /// this gap.
    ///
    /// ```swift
    /// guard try await client.check("jobs/nightly", token: token).capacity == 1 else {
    ///     return .refuse
    /// }
    /// ```
    /// - Parameters:
    ///   - name: The name of the lease.
    ///   - token: The token that the writer sent.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    /// - Throws: ``LeaseholdError/Refusal/staleToken(newest:)`` unless the token belongs to a current holder.
    @discardableResult
    public func check(
        _ name: String, token: Lease.Token, timeout: Duration? = nil
    ) async throws -> TokenStatus {
        let request = CoreRequest<TokenValidity>(.check) { core, timeout, now throws(SubmissionError) in
            try core.check(FencingToken(token.rawValue), of: name, timeout: timeout, now: now)
        } answer: {
            if case .token(let response) = $0 { response.validity } else { nil }
        }
        switch try await thread.call(request, timeout: timeout) {
        case .current(let time, let capacity): return TokenStatus(remaining: Duration(time), capacity: Int(capacity))
        case .notCurrent(let newest): throw LeaseholdError.refused(.staleToken(newest: newest.map { Lease.Token($0) }))
        }
    }
}

extension LeaseClient.Event.Request {
    /// A token was checked.
    public static let check = Self("check")
}
