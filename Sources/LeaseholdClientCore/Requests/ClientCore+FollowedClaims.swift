internal import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Waiting for claims that the client does not renew.
extension ClientCore {
    /// How often the node is asked again. A node that has fallen silent sends no notice, and only a request shows that.
    private static let followInterval = Nanoseconds.seconds(2)
    /// How much of its TTL a waiter may lose by ``impliedRenewal(of:now:)``.
    private static let maxAgeOfNewClaim = Nanoseconds.milliseconds(100)
    /// The timers of long polls end at multiples of this many nanoseconds, so that thousands of them share a turn.
    private static let followResolution: UInt64 = 50_000_000

    /// Waits until one of some waiting claims holds its lease or has ended. Nothing is renewed.
    ///
    /// Pass a notice in the answer to ``acceptGrant(_:renewedAt:now:)``. The request completes as *not done* after its
    /// timeout, or when a third of the shortest TTL has passed. It also does so if no node has reported that TTL within
    /// ``ClientConfiguration/attemptTimeout``.
    /// - Parameters:
    ///   - claims: From 1 to ``ClientLimits/claimsPerRenewal`` claims.
    ///   - renewedAt: When their last renewal began. The timeout and the TTL count from there.
    package mutating func followClaims(
        _ claims: [ClaimID], renewedAt: MonotonicTime, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        guard (1...ClientLimits.claimsPerRenewal).contains(claims.count) else { throw .invalid(.malformed) }
        let endsAt = renewedAt + timeout
        let firstTimeout = Swift.min(endsAt - now, configuration.attemptTimeout)
        let request = try submit(.followClaims, asking: .followClaims, of: .anyNode, timeout: firstTimeout, now: now) {
            FollowClaimsRequest(claims: claims).encode(into: &$0)
        }
        requests[request].longPoll = LongPoll(beganAt: renewedAt, endsAt: endsAt)
        return requests.handle(request)
    }

    /// Returns what a renewal of a claim would show, if its acquire is so recent that it can stand for that renewal.
    package mutating func impliedRenewal(of acquired: AcquiredClaim, now: MonotonicTime) -> RenewedClaim? {
        guard acquired.isNew, now - acquired.sentAt <= Self.maxAgeOfNewClaim else { return nil }
        context.marks.hit(.firstPollNotRenewed)
        return RenewedClaim(status: acquired.status, heldUntil: acquired.sentAt)
    }

    /// Returns the state of a followed claim after its grant, with the record. Nil if a renewal must confirm it first.
    /// - Parameter renewedAt: When a renewal of that claim was sent that has found it waiting.
    package mutating func acceptGrant(_ notice: GrantNotice, renewedAt: MonotonicTime, now: MonotonicTime)
        -> RenewedClaim?
    {
        advance(to: now)
        let claim = provenState(notice, extendedAt: renewedAt, needsRecord: true)
        if let claim { cluster.recordCallerClaim(until: claim.heldUntil) }
        return claim
    }

    /// Handles a node's answer about followed claims. The attempt stays unresolved, because a notice may follow.
    mutating func handleFollowedClaims(_ claims: FollowedClaims, of request: RequestIndex, isNewest: Bool) {
        if case .changed(let notice) = claims { return complete(request, with: .done(.claimChanged(notice))) }
        guard isNewest, case .waiting(let ttl) = claims, let poll = requests[request].longPoll else { return }
        let deadline = Self.rounded(Swift.min(poll.endsAt, poll.beganAt + ttl / 3))
        requests.awaitNotice(request, until: Swift.min(deadline, nextFollowTime), deadline: deadline)
    }

    /// When a request that begins to wait for a notice asks again.
    var nextFollowTime: MonotonicTime { Self.rounded(context.now + Self.followInterval) }

    private static func rounded(_ time: MonotonicTime) -> MonotonicTime {
        MonotonicTime(time.rawValue - time.rawValue % followResolution)
    }
}
