/// The kind of a command. The numbers are part of the format and never reused. Number 10 is an acquire with a period
/// (``Acquire/oncePer``).
package enum CommandKind: UInt8, Sendable, CaseIterable {
    /// Requests a lease.
    case acquire = 1
    /// Extends claims.
    case renew = 2
    /// Ends a claim.
    case release = 3
    /// Cancels an acquire.
    case cancel = 4
    /// Replaces the value of a claim.
    case update = 5
    /// Changes replicated settings.
    case settings = 6
    /// Ends any client's claim, on behalf of an administrator.
    case forceEnd = 7
    /// Transfers a lease from its holder to a waiting claim.
    case transfer = 8
    /// Limits the number of claims under a name prefix.
    case quota = 9
    /// Ends a claim whose work has succeeded.
    case complete = 11
    /// Ends the quarantine that follows a restore.
    case endQuarantine = 12
    /// Changes who may do what.
    case changeRights = 13
    /// Creates or revokes a bearer token.
    case changeBearerTokens = 14
    /// Writes or deletes a record.
    case writeRecord = 15

    /// The lowest level of a cluster that accepts the command.
    var level: UInt64 { 1 }
}
