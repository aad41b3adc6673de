internal import LeaseholdBase

/// Slots in the byte order of their keys: a crit-bit tree (D. J. Bernstein's variant of Morrison's PATRICIA trie).
///
/// Each node stores the first bit in which the keys below it differ. A key takes 12 bytes, there is no rebalancing, and
/// the shape depends only on the set of keys. The tree does not store keys. Operations return a candidate slot, and the
/// caller compares its key (see ``CriticalBit``).
struct OrderedIndex: Sendable {
    struct Node: BitwiseCopyable, Sendable {
        /// The subtrees for a clear and for a set bit. The top bit marks a leaf, whose other bits are the slot.
        var low: UInt32
        var high: UInt32
        var bit: CriticalBit

        init(low: UInt32, high: UInt32, bit: CriticalBit) {
            self.low = low
            self.high = high
            self.bit = bit
        }
    }

    static let leafFlag: UInt32 = 1 << 31
    var nodes = SlotPool<Node>()
    var root: UInt32 = 0
    var used = 0

    /// Creates an empty index.
    init() {}

    /// The number of slots.
    var count: Int { used }

    /// The slot with the smallest key, or nil if the index is empty.
    /// - Complexity: O(depth).
    var first: UInt32? {
        guard used > 0 else { return nil }
        var subtree = root
        while subtree & Self.leafFlag == 0 { subtree = nodes[subtree].low }
        return subtree & ~Self.leafFlag
    }

    /// The only slot whose key can equal the given key, or nil if the index is empty.
    /// - Complexity: O(depth): about 1.3 log₂ n for numeric keys, at most nine steps for each byte of the key.
    func closest(to key: RawSpan) -> UInt32? {
        guard used > 0 else { return nil }
        var subtree = root
        while subtree & Self.leafFlag == 0 {
            let node = nodes[subtree]
            subtree = node.bit.isSet(in: key) ? node.high : node.low
        }
        return subtree & ~Self.leafFlag
    }

    /// Returns the path to the slot that ``closest(to:)`` returns, for ``insert(_:key:difference:at:)``.
    /// - Complexity: O(depth).
    func path(to key: RawSpan) -> Path {
        var path = Path()
        guard used > 0 else { return path }
        var subtree = root
        while subtree & Self.leafFlag == 0 {
            path.add(subtree)
            let node = nodes[subtree]
            subtree = node.bit.isSet(in: key) ? node.high : node.low
        }
        path.slot = subtree & ~Self.leafFlag
        return path
    }

    /// Adds a slot. `path` is the path to its key, and the index must not have changed since. `difference` is the
    /// difference between its key and that of the path's slot, or nil if the index is empty.
    /// - Complexity: O(depth).
    mutating func insert(
        _ slot: UInt32, key: RawSpan, difference: CriticalBit?, at path: borrowing Path
    ) {
        precondition(slot < Self.leafFlag, "slots have 31 bits")
        used &+= 1
        guard let bit = difference else {
            precondition(used == 1, "the key is already in the index")
            root = slot | Self.leafFlag
            return
        }
        // The parent of the new node is the deepest one whose bit precedes its own.
        var depth = path.count
        while depth > 0, !nodes[path.nodes[depth &- 1]].bit.precedes(bit) { depth &-= 1 }
        var parent: UInt32?
        var parentSide = false
        var subtree = root
        if depth > 0 {
            let node = path.nodes[depth &- 1]
            parent = node
            parentSide = nodes[node].bit.isSet(in: key)
            subtree = parentSide ? nodes[node].high : nodes[node].low
        }
        // This only continues if the path was too long to be stored completely.
        while subtree & Self.leafFlag == 0 {
            let node = nodes[subtree]
            guard node.bit.precedes(bit) else { break }
            parent = subtree
            parentSide = node.bit.isSet(in: key)
            subtree = parentSide ? node.high : node.low
        }
        let leaf = slot | Self.leafFlag
        let set = bit.isSet(in: key)
        let node = nodes.insert(Node(low: set ? subtree : leaf, high: set ? leaf : subtree, bit: bit))
        replaceChild(of: parent, side: parentSide, with: node)
    }

    /// Removes a slot. The slot must be in the index under this key.
    mutating func remove(_ slot: UInt32, key: RawSpan) {
        var grandparent: UInt32?
        var grandparentSide = false
        var parent: UInt32?
        var parentSide = false
        var subtree = root
        while used > 0, subtree & Self.leafFlag == 0 {
            grandparent = parent
            grandparentSide = parentSide
            let node = nodes[subtree]
            parent = subtree
            parentSide = node.bit.isSet(in: key)
            subtree = parentSide ? node.high : node.low
        }
        precondition(used > 0 && subtree == slot | Self.leafFlag, "the index must contain the slot under this key")
        used &-= 1
        guard let parent else { return }
        let sibling = parentSide ? nodes[parent].low : nodes[parent].high
        nodes.remove(parent)
        replaceChild(of: grandparent, side: grandparentSide, with: sibling)
    }

    mutating func replaceChild(of parent: UInt32?, side: Bool, with subtree: UInt32) {
        guard let parent else {
            root = subtree
            return
        }
        if side { nodes[parent].high = subtree } else { nodes[parent].low = subtree }
    }
}

extension OrderedIndex {
    /// The nodes on the path to a slot. Invalid once the index has changed.
    struct Path: Sendable {
        /// The first 64 nodes from the root. Few paths have more than 30.
        var nodes = InlineArray<64, UInt32>(repeating: 0)
        var count = 0
        /// The slot at the end, or nil if the index is empty.
        var slot: UInt32?

        init() {}

        mutating func add(_ node: UInt32) {
            guard count < 64 else { return }
            nodes[count] = node
            count &+= 1
        }
    }
}

extension OrderedIndex {
    /// A position in an ordered traversal. Invalid once the index has changed.
    struct Cursor: Sendable {
        /// The subtrees that remain, the next one last.
        var pending: [UInt32] = []
    }

    /// Returns a cursor at the first key that is greater than the given key, or also equal to it if `strictly` is
    /// false.
    ///
    /// `difference` is the difference between the given key and that of ``closest(to:)``, or nil if they are equal.
    func cursor(from key: RawSpan, strictly: Bool, difference: CriticalBit?) -> Cursor {
        var cursor = Cursor()
        guard used > 0 else { return cursor }
        var subtree = root
        while subtree & Self.leafFlag == 0 {
            let node = nodes[subtree]
            if let difference, !node.bit.precedes(difference) { break }
            if node.bit.isSet(in: key) {
                subtree = node.high
            } else {
                cursor.pending.append(node.high)
                subtree = node.low
            }
        }
        // All keys below `subtree` are equal up to the difference, so either all or none are greater than the given
        // key.
        let isGreater = difference.map { !$0.isSet(in: key) } ?? !strictly
        if isGreater { cursor.pending.append(subtree) }
        return cursor
    }

    /// Returns the next slot in order, or nil at the end.
    /// - Complexity: O(1) on average over a traversal.
    func next(_ cursor: inout Cursor) -> UInt32? {
        guard var subtree = cursor.pending.popLast() else { return nil }
        while subtree & Self.leafFlag == 0 {
            let node = nodes[subtree]
            cursor.pending.append(node.high)
            subtree = node.low
        }
        return subtree & ~Self.leafFlag
    }
}
