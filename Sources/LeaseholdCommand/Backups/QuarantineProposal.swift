internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdReplica

/// The proposed quarantine for a cluster that is restored from a backup.
package struct QuarantineProposal {
    /// The longest time for which a lease was blocked without a renewal.
    let longestHold: Nanoseconds

    /// Reads the proposal from a backup.
    package init(_ backup: borrowing Backup) { self.init(longestHold: backup.machine.suggestedQuarantine) }

    init(longestHold: Nanoseconds) { self.longestHold = longestHold }

    /// The proposed duration: whole minutes, at most 24 hours.
    package var duration: Nanoseconds {
        let minute = Nanoseconds.seconds(60)
        let minutes = max(1, (longestHold.rawValue + minute.rawValue - 1) / minute.rawValue)
        return min(minute * minutes, Limits.ttl.upperBound)
    }

    /// A short description.
    package var summary: String {
        "a quarantine of \(formatDuration(duration)) is enough, unless clients have requested longer leases since"
    }

    /// The risk of a shorter quarantine.
    package var warning: String {
        "Warning: leases of the old cluster may be held for up to \(formatDuration(duration)) after it stopped. Start "
            + "the node only\nafter that time, or when all clients have stopped. Otherwise two clients may hold the "
            + "same lease."
    }

    /// Explains the proposal, its risk, and how to use it.
    package var advice: String {
        """
        A quarantine of \(formatDuration(duration)) may be enough. As far as the backup and the data directory know, the longest TTL
        that clients have requested was \(formatDuration(longestHold)), including lock-delays. If a client has requested a longer one since, or
        an operator has used a longer revoke --grace, two clients may hold the same lease.
        To use the proposal, wait until that time has passed since the old cluster stopped, and run:
          leasehold backup end-quarantine --force
        """
    }
}
