package import LeaseholdBase

/// Whether a worker of a partition group gets a share. One that is not active only keeps what it owns.
package enum WorkerState: UInt8, Sendable {
    case active
    /// An older worker has not renewed its registration since this one joined.
    case waiting
    /// It has not renewed its registration in time after a younger worker joined.
    case silent
}

/// Keeps dead workers of a partition group from collecting shares.
///
/// A worker in a crash loop leaves a registration behind at each start. So all workers renew theirs when a worker joins,
/// and the newcomer waits for the older ones. That takes milliseconds in a healthy group. After a crash it takes until
/// the dead registration expires, so only one start of the loop has a share at a time.
package enum RollCall {
    package struct Worker: Hashable, Sendable {
        package var joinedAt: LogTime
        /// Not before ``joinedAt``.
        package var renewedAt: LogTime

        package init(joinedAt: LogTime, renewedAt: LogTime) { (self.joinedAt, self.renewedAt) = (joinedAt, renewedAt) }
    }

    /// How long the workers have to answer. The latest renewal in the group serves as the clock, so the states change
    /// only with the group's claims.
    package static let timeout = Nanoseconds.seconds(2)

    /// The states of the workers, which are ordered by age. At least one is active.
    /// - Complexity: O(workers).
    package static func states(of workers: [Worker]) -> [WorkerState] {
        let now = workers.reduce(LogTime.zero) { max($0, $1.renewedAt) }
        let lastTimedOutJoin = workers.last { $0.joinedAt + timeout <= now }?.joinedAt ?? .zero
        // Silent workers before the first active one block nobody. Otherwise a group could have no active worker.
        var earliestRenewal = LogTime.never
        return workers.map { worker in
            let isSilent = worker.renewedAt < lastTimedOutJoin
            let isWaiting = earliestRenewal < worker.joinedAt
            if !isSilent || earliestRenewal != .never { earliestRenewal = min(earliestRenewal, worker.renewedAt) }
            return isSilent ? .silent : isWaiting ? .waiting : .active
        }
    }
}
