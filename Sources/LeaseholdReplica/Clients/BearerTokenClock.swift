internal import LeaseModel
internal import LeaseholdBase

/// Decides which bearer tokens have expired at this node, and when its connections must be checked for them.
struct BearerTokenClock: Sendable {
    /// The wall clock at the end of the last turn.
    private var now = WallTime.zero
    /// No token of a connection expires before this.
    private var nextExpiration = WallTime.never

    func hasExpired(_ token: BearerToken) -> Bool { token.expiresAt <= now }

    /// Records that a connection uses a token. Returns the reason if it must not.
    mutating func admit(_ token: BearerToken) -> String? {
        guard hasExpired(token) else {
            nextExpiration = min(nextExpiration, token.expiresAt)
            return nil
        }
        return "the bearer token has expired at \(calendarTime(token.expiresAt)) UTC; an administrator can replace it "
            + "with: leasehold token create \(shellQuoted(token.principal)) --ttl TIME"
    }

    /// Returns whether the tokens of all connections have to be admitted again.
    mutating func advance(to time: WallTime) -> Bool {
        now = time
        guard now >= nextExpiration else { return false }
        nextExpiration = .never
        return true
    }
}
