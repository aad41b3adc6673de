package import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

/// The holders to which the `--grace` of a revocation gives no ``AddedTime``. They stop as after a plain revocation.
package struct ShortGrace: Sendable {
    private let grace: Nanoseconds
    private var count = 0
    /// The shortest grace that gives each of these holders time, however recent its last renewal is.
    private var sufficientGrace = Nanoseconds.zero

    /// Nil if the revocation has no grace.
    package init?(mode: ForcedEndMode) {
        guard case .afterGrace(let grace) = mode, grace > .zero else { return nil }
        self.grace = grace
    }

    /// Checks a holder, as it was read before the revocation. For one that was revoked before, no new grace counts.
    package mutating func check(_ holder: LeaseView.Holder) {
        let minimum = AddedTime.minimum(ttl: holder.ttl)
        guard holder.details?.revocation == nil, grace < holder.remaining + minimum else { return }
        count += 1
        sufficientGrace = max(sufficientGrace, holder.ttl + minimum)
    }

    /// Nil if the grace adds time for all holders.
    package var warning: String? {
        guard count > 0 else { return nil }
        let holders = count == 1 ? "1 holder, which stops" : "\(count) holders, which stop"
        let seconds = (sufficientGrace.milliseconds + 999) / 1_000
        return "--grace \(formatDuration(grace)) adds no time for \(holders) at the next renewal and cannot save a "
            + "record; a grace cannot be extended later, so always choose \(formatDuration(.seconds(seconds))) plus the longest step"
    }
}
