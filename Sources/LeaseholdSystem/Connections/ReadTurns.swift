internal import LeaseholdBase

/// The connections that have data to read. Their owners take turns, and so do the connections of each owner.
///
/// An owner with thousands of connections gets as many reads as an owner with one. All operations take O(1), and allocate only
/// when more connections wait than ever before.
struct ReadTurns {
    private struct Node {
        var id: ConnectionID
        var next: Int?
    }

    private var nodes: [Node] = []
    private var firstUnused: Int?
    private var lists: [FairShare.Owner: (first: Int, last: Int)] = [:]
    private var owners = Deque<FairShare.Owner>()

    /// The number of owners that wait.
    var ownerCount: Int { owners.count }

    mutating func append(_ id: ConnectionID, of owner: FairShare.Owner) {
        let index = firstUnused ?? nodes.count
        if index == nodes.count {
            nodes.append(Node(id: id))
        } else {
            firstUnused = exchange(&nodes[index], with: Node(id: id)).next
        }
        if let list = lists[owner] {
            nodes[list.last].next = index
            lists[owner] = (list.first, index)
        } else {
            lists[owner] = (index, index)
            owners.append(owner)
        }
    }

    /// Removes and returns the connection whose turn it is.
    mutating func popFirst() -> ConnectionID? {
        guard let owner = owners.popFirst(), let list = lists[owner] else { return nil }
        let node = nodes[list.first]
        lists[owner] = node.next.map { ($0, list.last) }
        if node.next != nil { owners.append(owner) }
        nodes[list.first].next = exchange(&firstUnused, with: list.first)
        return node.id
    }
}
