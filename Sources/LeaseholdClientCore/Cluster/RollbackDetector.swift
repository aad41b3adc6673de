package import LeaseholdBase

/// The proof that a cluster has lost committed entries: it has granted a token that is not above an earlier one.
package struct Rollback: Hashable, Sendable, CustomStringConvertible {
    package let token: FencingToken
    package let earlierToken: FencingToken

    package init(token: FencingToken, earlierToken: FencingToken) {
        self.token = token
        self.earlierToken = earlierToken
    }

    package var description: String {
        "the cluster was rolled back: it granted token \(token) after token \(earlierToken); this client accepts no "
            + "lease from it until an operator restores it with leasehold backup restore"
    }
}

/// Checks that the tokens of one cluster increase. No node can do that after all disks were rolled back.
///
/// A token is the index of a committed entry. So it is above every token that the client had received before it first
/// sent the acquire. Tokens that arrive later prove nothing, because answers overtake each other.
///
/// Only managed leases count. A gateway has none: its callers repeat requests that other gateways have sent earlier, and
/// one caller must not be able to stop the others.
struct RollbackDetector: Sendable {
    /// Nil before the first grant.
    private(set) var highestToken: FencingToken?
    /// The first proof. It is final, because the tokens of such a cluster soon pass ``highestToken`` again.
    private(set) var rollback: Rollback?

    /// Records a grant. Returns a rollback if the client must not use it.
    /// - Parameter floor: ``highestToken`` at the first attempt of the acquire.
    mutating func recordGrant(_ token: FencingToken, floor: FencingToken?) -> Rollback? {
        // No log has an entry with the index zero, so even a first token must be above that.
        let lowerBound = floor ?? FencingToken(0)
        if token <= lowerBound, rollback == nil { rollback = Rollback(token: token, earlierToken: lowerBound) }
        highestToken = Swift.max(highestToken ?? token, token)
        return rollback
    }
}
