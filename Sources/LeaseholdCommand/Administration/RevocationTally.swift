package import LeaseModel
package import LeaseholdBase

/// The answers to one `revoke`, and the summary that the command prints.
package struct RevocationTally: Sendable {
    /// A wait up to this length is ordinary, and no reason to risk two holders.
    private static var ordinaryWait: Nanoseconds { .seconds(30) }

    private let mode: ForcedEndMode
    /// The claims that end, including those that had been revoked before.
    package private(set) var count = 0
    /// The claims that had been revoked before. The new grace does not apply to them.
    package private(set) var repeatedCount = 0
    /// The time until the last claim ends.
    package private(set) var longestRemaining = Nanoseconds.zero
    private var shortestRepeated = Nanoseconds(.max)

    /// Creates a tally without claims.
    package init(mode: ForcedEndMode) { self.mode = mode }

    /// Counts a claim that ends after the remaining time.
    package mutating func record(remaining: Nanoseconds, isRepeated: Bool) {
        count += 1
        longestRemaining = max(longestRemaining, remaining)
        guard isRepeated else { return }
        repeatedCount += 1
        shortestRepeated = min(shortestRepeated, remaining)
    }

    /// When the claims end, such as `in 2m at the latest`.
    package var endText: String {
        guard longestRemaining > .zero else { return "now" }
        let latest = "in \(formatRemaining(longestRemaining)) at the latest"
        // Only the longest time would suggest that all holders have the new grace.
        guard repeatedCount > 0, shortestRepeated < longestRemaining else { return latest }
        return "\(latest), but a claim that was revoked before ends in \(formatRemaining(shortestRepeated))"
    }

    /// Says that the first grace applies to some claims. Nil if it applies to none.
    package var repetitionWarning: String? {
        guard repeatedCount > 0 else { return nil }
        let claims = count == 1 ? "the claim was" : "\(repeatedCount) of \(count) claims had been"
        return "\(claims) revoked before, and the first grace period applies"
    }

    /// The lines below the table that name `--now`. Empty unless much more time remains than the operator has asked for.
    package var advice: String {
        guard case .afterGrace(let grace) = mode, longestRemaining > grace + Self.ordinaryWait else { return "" }
        return "\nIf a holder is certainly gone, revoke --now frees its lease at once.\n"
            + "If it still works, --now lets two holders overlap.\n"
    }
}
