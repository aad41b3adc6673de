package import LeaseModel

/// The cost of the steps of applying an entry, in nanoseconds of processor time on a common server core.
///
/// Work is counted, not measured, so the core needs no clock and a simulation repeats. It never affects the state: it
/// depends on caches that differ between nodes. A leader uses it to admit commands, and every node to end its turn.
package enum Work {
    /// One entry: decoding, deduplication and the response.
    package static let entry = 1_500
    /// One byte of an entry. It is checked, written to disk and sent to each follower.
    package static let byte = 5
    /// The renewal of one claim, without the check of its owner's rights.
    package static let renewal = 300
    /// Checking the rights of a claim's owner, without the comparisons with rules and blocks.
    static let rightsCheck = 120
    /// Visiting one element of a list.
    package static let visit = 30
    /// Sorting or hashing one element, or moving it in a heap.
    static let reorder = 120
    /// Ending one claim or its lock-delay, or granting it.
    package static let claimChange = 4_000
    /// Storing or deleting one record of the largest size.
    static let record = 10_000
    /// Recording the run of a scheduled job, or forgetting a job.
    static let jobRun = 10_000
    /// Checking and indexing one rule.
    static let rule = 5_000

    /// The most work that an entry can repeat with the default settings: on a lease with 20,000 claims and a service
    /// with 1,000 disruption budgets, on 100,000 records, or in the largest batch of renewals. With rules, each renewed
    /// claim and key adds a check of rights.
    ///
    /// All further work ends claims or removes records and requests. Each can end only once, so the entry that created
    /// it has paid for that.
    package static let maxRepeatable = 20_000_000
}

/// What the unapplied entries of a leader may add to the state. It makes later commands more expensive than the applied
/// state suggests.
package struct PendingGrowth: Hashable, Sendable, BitwiseCopyable {
    /// New claims.
    var claims: Int32 = 0
    /// New claims with a disruption budget.
    var budgets: Int32 = 0
    /// Keys that sessions lock.
    var keys: Int32 = 0
    /// New stored requests.
    var requests: Int32 = 0

    package init() {}

    /// The growth that a command may cause.
    package init(_ command: borrowing CommandView) {
        claims = command.operation.mayGrowState ? 1 : 0
        requests = command.kind.hasHeader ? 1 : 0
        if case .acquire(let acquire) = command.operation, acquire.budget != nil { budgets = 1 }
        if case .writeRecord(let write) = command.operation, write.action == .lock { keys = 1 }
    }

    /// Adds the growth of an entry that was appended.
    package mutating func add(_ other: PendingGrowth) { add(other, times: 1) }

    /// Removes the growth of an entry that was applied.
    package mutating func remove(_ other: PendingGrowth) { add(other, times: -1) }

    private mutating func add(_ other: PendingGrowth, times factor: Int32) {
        claims += factor * other.claims
        budgets += factor * other.budgets
        keys += factor * other.keys
        requests += factor * other.requests
    }
}
