package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// A client's operation: the request, the result and their times in nanoseconds of true time.
package struct Operation: Hashable, Sendable {
    /// The request of an operation.
    package enum Input: Hashable, Sendable {
        /// Acquires a lease. The client core renews it if `isManaged` is true.
        case acquire(Acquire, isManaged: Bool)
        /// Renews one or more claims directly.
        case renew([Renewal])
        /// Releases a claim.
        case release(ClaimReference)
        /// Ends a claim after successful work.
        case complete(ClaimReference)
        /// Cancels an acquire.
        case cancel(Cancel)
        /// Changes the value of a claim.
        case update(Update)
        /// Ends another client's claim as an administrator.
        case forceEnd(ForcedEnd)
        /// Transfers a lease to a waiter.
        case transfer(LeaseTransfer)
        /// Changes replicated settings.
        case changeSettings([SettingChange])
        /// Reads a lease. A stale read may be served by any node.
        case get(name: String, isStale: Bool)
        /// Reads a page of leases. A stale read may be served by any node.
        case list(prefix: String, after: String, limit: Int, isStale: Bool)
    }

    /// The answer to an operation.
    package enum Output: Hashable, Sendable {
        /// The outcome of a command, including errors of the state machine.
        case outcome(Outcome)
        /// The status of each renewed claim.
        case renewed([ClaimStatus])
        /// A lease.
        case lease(LeaseResponse)
        /// A page of leases.
        case page(LeasePageResponse)
    }

    /// What the client knows about an operation at the end.
    package enum Result: Hashable, Sendable {
        /// The cluster answered.
        case done(Output)
        /// The operation had no effect and never will.
        case notDone
        /// The operation may have taken effect, or may do so later.
        case unknown
        /// The client stopped before it got an answer.
        case unanswered
    }

    /// The client's number, starting at 1.
    package var client: Int
    /// Identifies the request in the log. Nil for renewals, reads and requests that were never sent.
    package var requestID: RequestID?
    /// The earlier claim that an acquire tries to resume.
    package var resumedClaim: ClaimID?
    /// Start in true time.
    package var invokedAt: UInt64
    /// End in true time, or `UInt64.max` without an answer.
    package var completedAt: UInt64
    /// The request.
    package var input: Input
    /// The result.
    package var result: Result
    /// True times until which the client may rely on the lease: one for an acquire, one per claim for a renewal. Zero
    /// if it may not, or if the time had passed when the answer was read.
    package var validUntil: [UInt64]

    /// Creates an operation.
    package init(
        client: Int, requestID: RequestID? = nil, invokedAt: UInt64, completedAt: UInt64 = .max, input: Input,
        result: Result = .unanswered, validUntil: [UInt64] = []
    ) {
        self.client = client
        self.requestID = requestID
        self.invokedAt = invokedAt
        self.completedAt = completedAt
        self.input = input
        self.result = result
        self.validUntil = validUntil
    }

    /// Whether it may have had an effect that the client does not know of.
    package var isIndeterminate: Bool { result == .unknown || result == .unanswered }
}

/// A notification of a client core about a lease that it renews.
package struct LeaseNotification: Hashable, Sendable {
    /// The news about the lease.
    package enum Event: Hashable, Sendable {
        /// The lease is held until this true time. Zero if that has passed.
        case held(until: UInt64)
        /// An administrator ends the lease. It is held until this time and no longer renewed.
        case ending(EndReason, until: UInt64)
        /// The cluster ended the claim.
        case ended(EndReason)
        /// The cluster does not know the claim.
        case unknown
    }

    /// The client's number, starting at 1.
    package var client: Int
    /// True time in nanoseconds.
    package var receivedAt: UInt64
    /// The lease name.
    package var name: String
    /// The fencing token.
    package var token: FencingToken
    /// The claim. Its number equals the token unless the client had to wait.
    package var claim: ClaimID
    /// The news.
    package var event: Event

    /// Creates a notification.
    package init(
        client: Int, receivedAt: UInt64, name: String, token: FencingToken, claim: ClaimID? = nil, event: Event
    ) {
        self.client = client
        self.receivedAt = receivedAt
        self.name = name
        self.token = token
        self.claim = claim ?? ClaimID(token.rawValue)
        self.event = event
    }
}
