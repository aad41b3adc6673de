/// Connections that wait to be served. Their owners take turns, and so do the connections of each owner.
///
/// An owner with thousands of connections gets as many turns as an owner with one. All operations take O(1), and allocate only
/// when more connections wait than ever before.
package struct ConnectionTurns {
    private struct Node {
        var id: ConnectionID
        var next: Int?
    }

    private var nodes: [Node] = []
    private var firstUnused: Int?
    private var lists: [FairShare.Owner: (first: Int, last: Int)] = [:]
    private var owners = Deque<FairShare.Owner>()
    private var pausedOwners = Deque<FairShare.Owner>()

    package init() {}

    /// The number of owners that wait, and are not paused.
    package var ownerCount: Int { owners.count }

    /// The connection whose turn it is.
    package var first: ConnectionID? { owners.first.flatMap { lists[$0] }.map { nodes[$0.first].id } }

    /// Skips all connections of the owner whose turn it is, until ``resumeOwners()``.
    package mutating func pauseFirstOwner() { if let owner = owners.popFirst() { pausedOwners.append(owner) } }

    /// Lets the paused owners wait behind the others.
    package mutating func resumeOwners() { while let owner = pausedOwners.popFirst() { owners.append(owner) } }

    package mutating func append(_ id: ConnectionID, of owner: FairShare.Owner) {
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

    /// Removes and returns the connection whose turn it is, and ends the turn of its owner.
    @discardableResult package mutating func popFirst() -> ConnectionID? {
        guard let (id, ownerHasMore) = popFirstWithinTurn() else { return nil }
        if ownerHasMore { endTurnOfFirstOwner() }
        return id
    }

    /// Removes and returns the connection whose turn it is. If its owner has more, that owner stays first.
    package mutating func popFirstWithinTurn() -> (id: ConnectionID, ownerHasMore: Bool)? {
        guard let owner = owners.first, let list = lists[owner] else { return nil }
        let node = nodes[list.first]
        lists[owner] = node.next.map { ($0, list.last) }
        if node.next == nil { _ = owners.popFirst() }
        nodes[list.first].next = exchange(&firstUnused, with: list.first)
        return (node.id, ownerHasMore: node.next != nil)
    }

    /// Lets the owner whose turn it is wait behind the others.
    package mutating func endTurnOfFirstOwner() { if let owner = owners.popFirst() { owners.append(owner) } }
}
