internal import LeaseModel
internal import LeaseholdBase

/// Decides which credentials have expired at this node, and when its connections must be checked for them.
struct CredentialClock: Sendable {
    /// The wall clock at the end of the last turn. If a majority has another date, it is theirs.
    private(set) var now = WallTime.zero
    /// No credential of a connection expires before this.
    private var nextExpiration = WallTime.never

    func hasExpired(_ credential: Credential) -> Bool { credential.expiresAt <= now }

    /// Records that a connection uses a credential. Returns the reason if it must not.
    mutating func admit(_ credential: Credential) -> String? {
        guard hasExpired(credential) else {
            nextExpiration = min(nextExpiration, credential.expiresAt)
            return nil
        }
        return
            "the credential has expired at \(calendarTime(credential.expiresAt)) UTC; an administrator can replace it "
            + "with: leasehold credential create \(shellQuoted(credential.identity)) --ttl TIME"
    }

    /// Returns whether the credentials of all connections have to be admitted again.
    mutating func advance(to time: WallTime) -> Bool {
        now = time
        guard now >= nextExpiration else { return false }
        nextExpiration = .never
        return true
    }
}
