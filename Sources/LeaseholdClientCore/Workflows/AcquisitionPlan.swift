package import LeaseModel
package import LeaseholdBase

/// How a client acquires several leases: in which order, and how long it waits for each.
///
/// All clients acquire leases in the byte order of their names, which prevents deadlock. A client waits only for a name
/// that sorts after all names that it holds, so the waits cannot form a cycle. To keep that order, a client that loses
/// a lease while it waits releases all its other leases before it starts again.
package struct AcquisitionPlan: Sendable {
    /// The most names in one call.
    package static var maxNames: Int { 100 }

    /// The names in the order in which to acquire them, without duplicates.
    package let names: [String]
    /// For each name in the caller's original list, its index in ``names``.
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
