package import LeaseholdBase

/// Whether a member of a partition group gets a share. One that is not active only keeps what it owns.
package enum GroupMemberState: UInt8, Sendable {
    case active
    /// An older member has not renewed its registration since this one joined.
    case waiting
    /// It has not renewed its registration in time after a younger member joined.
    case silent
}

/// Keeps dead members of a partition group from collecting shares.
///
/// A worker in a crash loop leaves a registration behind at each start. So all workers renew theirs when a member joins,
/// and the newcomer waits for the older ones. That takes milliseconds in a healthy group. After a crash it takes until
/// the dead registration expires, so only one start of the loop has a share at a time.
package enum RollCall {
    package struct Member: Hashable, Sendable {
        package var joinedAt: LogTime
        /// Not before ``joinedAt``.
        package var renewedAt: LogTime

        package init(joinedAt: LogTime, renewedAt: LogTime) { (self.joinedAt, self.renewedAt) = (joinedAt, renewedAt) }
    }

    /// How long the members have to answer. The latest renewal in the group serves as the clock, so the states change
    /// only with the group's claims.
    package static let timeout = Nanoseconds.seconds(2)

    /// The states of the members, which are ordered by age. At least one is active.
    /// - Complexity: O(members).
    package static func states(of members: [Member]) -> [GroupMemberState] {
        let now = members.reduce(LogTime.zero) { max($0, $1.renewedAt) }
        let lastTimedOutJoin = members.last { $0.joinedAt + timeout <= now }?.joinedAt ?? .zero
        // Silent members before the first active one block nobody. Otherwise a group could have no active member.
        var earliestRenewal = LogTime.never
        return members.map { member in
            #if PLANTED_BUGS
            if planted(.rollCallSkipped) { return .active }
            #endif
            let isSilent = member.renewedAt < lastTimedOutJoin
            let isWaiting = earliestRenewal < member.joinedAt
            if !isSilent || earliestRenewal != .never { earliestRenewal = min(earliestRenewal, member.renewedAt) }
            return isSilent ? .silent : isWaiting ? .waiting : .active
        }
    }
}
