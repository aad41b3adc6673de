package import LeaseModel
package import LeaseholdBase

extension LeaseView {
    /// Says that nobody holds the lease, and what still blocks it.
    package var vacancyMessage: String {
        guard let longest = lockDelays.map(\.remaining).max(), capacity != Limits.unlimited else {
            let hasQueue = waiterCount > 0
            return "nobody holds \(name)"
                + (hasQueue ? ", but it has a queue, which a disruption budget may block" : "")
        }
        return "nobody holds \(name), but a lock-delay runs for another \(formatRemaining(longest)); "
            + "leasehold revoke --now ends it"
    }

    /// The claims in this view that a revocation affects: the holders, and then any lock-delays that it ends.
    package func claims(endedBy mode: ForcedEndMode) -> [ClaimID] {
        holders.map(\.claimID) + (mode == .now ? lockDelays.map(\.claimID) : [])
    }

    /// The claim that a revocation means if it names only the lease. Throws unless there is exactly one.
    /// - Parameter claimOption: How the caller spells the option that names a claim.
    package func onlyClaim(endedBy mode: ForcedEndMode, claimOption: String) throws(ErrorReport) -> ClaimID {
        let claims = claims(endedBy: mode)
        guard let first = claims.first else { throw ErrorReport(.notFound, "nothing was done: \(vacancyMessage)") }
        let delayCount = claims.count - holders.count
        let count = Int(holderCount) + delayCount
        guard count == 1 else {
            throw ErrorReport(
                .usage,
                "\(count) claims hold \(name)\(delayCount > 0 ? " or are in their lock-delay" : ""): choose one with "
                    + "\(claimOption); leasehold get \(name) lists them")
        }
        return first
    }
}
