package import LeaseholdBase

/// The time that a revocation gives a holder beyond the validity that it had left.
///
/// The client keeps renewing in this time, and relies on each answer for one TTL at most. A holder that is cut off
/// could not hear of a later `revoke --now` or of a restore, so it must stop as soon as any other holder would.
package struct AddedTime: Hashable, Sendable {
    /// The least time that counts. A revocation without a grace seems to add a little time too, because the allowance
    /// for clock drift shrinks with the time that remains. That allowance is about 2 % of the TTL.
    package static func minimum(ttl: Nanoseconds) -> Nanoseconds { .seconds(1) + ttl / 50 }

    /// When the work is notified of the loss. It then has as long to return as after a revocation without a grace.
    package let lossAt: MonotonicTime
    /// The end of the revoked claim, according to the first answer. No later answer moves it.
    package let end: MonotonicTime

    /// Returns nil if the revocation adds less than ``minimum(ttl:)``, or if the validity has already ended.
    package init?(heldUntil: MonotonicTime, end: MonotonicTime, ttl: Nanoseconds, now: MonotonicTime) {
        guard now < heldUntil, end >= heldUntil + Self.minimum(ttl: ttl) else { return nil }
        lossAt = now + (end - heldUntil)
        self.end = end
    }
}
