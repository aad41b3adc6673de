import LeaseholdBase
import Raft

/// Counts disks that hold an entry or a vote, by running recovery on copies of them. What nodes report about themselves
/// does not count.
///
/// A damaged disk counts with its original contents. A wiped directory counts with what it held when it was wiped:
/// promises made before were correct, later ones are impossible.
enum QuorumDurability {
    /// The current contents of a node's disk, and those of each directory that was wiped or set aside.
    private static func images(of id: NodeID, _ world: World) -> [DurableImage] {
        let current = world.node(id).map { [$0.durableImage(world.plan)] } ?? []
        return current + [world.retiredImages[id]].compactMap(\.self)
    }

    /// True if the disk holds the entry, or held it when it was wiped.
    static func holds(_ id: NodeID, _ index: LogIndex, _ term: Term, _ world: World) -> Bool {
        images(of: id, world).contains { $0.holds(index, term) }
    }

    /// Whether a quorum's disks hold an entry, with the count for the group that has the fewest.
    static func quorumHolding(
        _ index: LogIndex, _ term: Term, by memberships: [Membership], _ world: World
    ) -> (holds: Bool, count: Int, of: Int) {
        var known: [NodeID: Bool] = [:]
        return memberships.checkQuorum { id in
            if let known = known[id] { return known }
            let isHolding = holds(id, index, term, world)
            known[id] = isHolding
            return isHolding
        }
    }

    /// Whether a quorum's disks contain a vote for the leader. A disk with a later term may have contained it.
    static func votes(
        for leader: NodeID, in term: Term, by memberships: [Membership], _ world: World
    ) -> (holds: Bool, count: Int, of: Int) {
        memberships.checkQuorum { id in
            images(of: id, world).contains { $0.term > term || $0.term == term && $0.votedFor == leader }
        }
    }
}
