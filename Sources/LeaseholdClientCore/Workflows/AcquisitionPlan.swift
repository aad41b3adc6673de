package import LeaseModel
package import LeaseholdBase

/// How a client acquires several leases: in which order, and how long it waits for each.
///
/// All clients acquire in the byte order of the names. A client therefore waits only for a name above all that it
/// holds, and the waits cannot form a cycle. For the same reason, a client that loses a lease while it waits releases
/// all others before it starts again.
package struct AcquisitionPlan: Sendable {
    /// The most names in one call.
    package static var maxNames: Int { 100 }

    /// The names in the order in which to acquire them, without duplicates.
    package let names: [String]
    /// For each name of the caller, its index in ``names``.
    package let indices: [Int]
    /// When the wait for all leases ends.
    package let deadline: MonotonicTime

    /// Starts the wait. Fails if there are more than ``maxNames`` names.
    package init?(_ requested: [String], wait: Wait, now: MonotonicTime) {
        guard requested.count <= Self.maxNames else { return nil }
        var names: [String] = []
        for name in requested.sorted() where !names.contains(name) { names.append(name) }
        self.names = names
        indices = requested.compactMap { names.firstIndex(of: $0) }
        deadline = wait.deadline(from: now)
    }

    /// The wait of the next acquire.
    package func remainingWait(now: MonotonicTime) -> Wait { Wait(until: deadline, now: now) }

    /// Whether there is time to try again after a failure, or after the loss of a lease.
    package func allowsRetry(now: MonotonicTime) -> Bool { now < deadline }
}
