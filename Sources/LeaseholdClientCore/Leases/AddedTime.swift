package import LeaseholdBase

/// The time that a revocation gives a holder beyond the validity that it had left.
///
/// The client keeps renewing in this time, and relies on each answer for one TTL at most. A holder that is cut off
/// could not hear of a later `revoke --now` or of a restore, so it must stop as soon as any other holder would.
package struct AddedTime: Hashable, Sendable {
    /// A revocation without a grace can leave a little time too, for example after a renewal whose answer was lost.
    private static let minimum = Nanoseconds.seconds(1)

    /// When the work is notified of the loss. It then has as long to return as after a revocation without a grace.
    package let lossAt: MonotonicTime
    /// The end of the revoked claim, according to the first answer. No later answer moves it.
    package let end: MonotonicTime

    /// Returns nil if the revocation adds less than a second, or if the validity has already ended.
    package init?(heldUntil: MonotonicTime, end: MonotonicTime, now: MonotonicTime) {
        guard now < heldUntil, end >= heldUntil + Self.minimum else { return nil }
        lossAt = now + (end - heldUntil)
        self.end = end
    }
}
