#if PLANTED_BUGS
internal import LeaseholdBase
#endif

/// Decides which member of a group should own which partition.
///
/// The result is only advice on who acquires what. Each partition is an exclusive lease, so a wrong or late assignment
/// never gives a partition two owners.
package enum PartitionAssignment {
    /// Returns the member that should own each partition.
    ///
    /// 1. Shares differ by at most one. The oldest members get the extra partitions.
    /// 2. Each member keeps its lowest partitions, up to its share.
    /// 3. The other partitions, lowest first, fill the members in order of age, one member after the other.
    ///
    /// While the members stay the same, no move changes the result: a member that takes a partition of step 3 keeps
    /// it in step 2, and the remaining partitions still fill the same members. Giving each partition to the least
    /// loaded member does not have this property.
    /// - Parameters:
    ///   - owners: For each partition, the index of the member that owns it, or nil. The oldest member has index zero.
    ///   - memberCount: The number of members. Without members, all targets are nil.
    /// - Complexity: O(partitions + members).
    package static func targets(owners: [Int?], memberCount: Int) -> [Int?] {
        var targets = [Int?](repeating: nil, count: owners.count)
        guard memberCount > 0 else { return targets }
        let (share, extraCount) = owners.count.quotientAndRemainder(dividingBy: memberCount)
        var room = (0..<memberCount).map { member in member < extraCount ? share + 1 : share }
        for (partition, owner) in owners.enumerated() {
            #if PLANTED_BUGS
            if planted(.assignmentIgnoresOwners) { break }
            #endif
            guard let owner, room[owner] > 0 else { continue }
            room[owner] -= 1
            targets[partition] = owner
        }
        var member = 0
        for partition in targets.indices where targets[partition] == nil {
            while room[member] == 0 { member += 1 }
            room[member] -= 1
            targets[partition] = member
        }
        return targets
    }
}
