import LeaseModel
import LeaseholdBase

/// A claim as the log describes it, from the entry that creates it to the one that ends it.
struct TrackedClaim: Hashable {
    /// Index of the entry that created the claim.
    var claim: ClaimID
    /// Index of the entry that granted the claim; zero while it waits.
    var token: FencingToken
    /// Index of the lease in the ledger.
    var leaseIndex: Int
    var request: RequestID
    /// The identity that the claim belongs to.
    var identity = ""
    /// The credential with which it was acquired, or zero.
    var credential = CredentialID(0)
    /// In nanoseconds.
    var ttl: UInt64
    /// The TTL that replaces a waiting TTL at the first renewal after the grant. Otherwise zero.
    var fullTTL: UInt64 = 0
    /// Log time at which the claim ends unless it is renewed.
    var deadline: UInt64
    /// When the entry was created that set the deadline (the acquire, the last renewal or an administrator's command),
    /// in true time and in log time.
    var renewedAt: UInt64
    var renewedAtLogTime: UInt64
    /// How long the slot stays occupied after an involuntary end, in nanoseconds.
    var lockDelay: UInt64 = 0
    /// True if the grant also depends on a disruption budget. Only the log tells when that allows it.
    var hasBudget = false
    /// Set for the run of a job, which may end because of other runs of its occurrence.
    var job: JobRequest?
    /// The claim may take a slot only while at most this many are taken.
    var capacity: UInt32 = 1
    /// The Consul session that has locked this key.
    var session: ClaimID?
    /// Log time at which the claim stops waiting.
    var waitsUntil: UInt64 = .max
    /// Set once an administrator has ended the claim. It cannot be renewed any more.
    var isRevoked = false
    /// Position among the tenures of the lease, from 1; zero while it waits.
    var tenureNumber: UInt64 = 0

    var isWaiting: Bool { token.rawValue == 0 }

    /// Log time at which the claim ends if nothing else happens.
    var endsAt: UInt64 { isWaiting ? min(deadline, waitsUntil) : deadline }

    /// The earliest true time at which the claim may end.
    ///
    /// A claim ends with the first entry whose log time reaches the deadline. Log time comes from the leaders' clocks.
    /// These are at most ρ too fast, stop while there is no leader, and continue at the time of the last entry after an
    /// election. Between the entry that set the deadline and the one that ends the claim, true time therefore advances
    /// by at least the difference in log time ÷ (1 + ρ), which is more than the difference × (1 − ρ). Pauses and leader
    /// changes only make it longer. Clients count from before they send the request, so they stop earlier than this.
    func earliestEnd(drift: UInt64) -> UInt64 {
        renewedAt + Self.minTrueTime(for: endsAt - min(endsAt, renewedAtLogTime), drift: drift)
    }

    /// The minimum true time in which the given log time can pass.
    static func minTrueTime(for time: UInt64, drift: UInt64) -> UInt64 {
        time - min(time, time / 1_000_000 * drift + drift)
    }
}

/// A slot that stays occupied after its holder's end, to protect resources that do not check tokens.
struct DelayedSlot: Hashable {
    /// The former holder's claim.
    var claim: ClaimID
    var capacity: UInt32 = 1
    /// End of the lock-delay in log time.
    var until: UInt64
    /// The earliest end of the lock-delay in true time.
    var earliestEnd: UInt64
    /// When the entry was created that set the former holder's deadline, in true time.
    var renewedAt: UInt64
}
