import LeaseholdBase
import Raft

/// Counts disks that hold an entry or a vote, by running recovery on copies of them. What nodes report about themselves
/// does not count.
///
/// A damaged disk counts with its original contents. A wiped directory counts with what it held when it was wiped:
/// promises made before were correct, later ones are impossible.
enum QuorumDurability {
    /// The current contents of a node's disk, and those of each directory that was wiped.
    private static func images(of node: SimulatedNode, _ world: World) -> [DurableImage] {
        [node.durableImage(world.plan)] + node.wipedImages
    }

    /// True if the disk holds the entry, or held it when it was wiped.
    static func holds(_ node: SimulatedNode, _ index: LogIndex, _ term: Term, _ world: World) -> Bool {
        images(of: node, world).contains { $0.holds(index, term) }
    }

    /// Whether a quorum's disks hold an entry, with the count for the group that has the fewest.
    static func quorumHolding(
        _ index: LogIndex, _ term: Term, by memberships: [Membership], _ world: World
    ) -> (holds: Bool, count: Int, of: Int) {
        var known: [NodeID: Bool] = [:]
        return memberships.checkQuorum { id in
            if let known = known[id] { return known }
            let isHolding = world.node(id).map { holds($0, index, term, world) } ?? false
            known[id] = isHolding
            return isHolding
        }
    }

    /// Whether a quorum's disks contain a vote for the leader. A disk with a later term may have contained it.
    static func votes(
        for leader: NodeID, in term: Term, by memberships: [Membership], _ world: World
    ) -> (holds: Bool, count: Int, of: Int) {
        memberships.checkQuorum { id in
            guard let node = world.node(id) else { return false }
            return images(of: node, world).contains { $0.term > term || $0.term == term && $0.votedFor == leader }
        }
    }
}
