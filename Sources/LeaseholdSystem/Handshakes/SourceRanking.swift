/// A network as one listener sees it.
struct NetworkAccount: Hashable, Sendable {
    var network: NetworkSource
    var port: Int32
    /// 0 for a single address.
    var level: UInt8

    init(_ source: HandshakeSource, level: Int = 0) {
        network = source.address.network(at: level)
        port = source.port
        self.level = UInt8(level)
    }
}

/// Finds the source with the lowest rank, where the weights of its networks add to its own.
///
/// A change of one network's weight changes the rank of all its sources. So the sources form a tree, in which each
/// network ranks as its best source. An update takes two binary searches on each of the three levels, and moves the
/// entries behind them.
struct SourceRanking: Sendable {
    /// Lower ranks go first, in the order of these fields. No two sources may have the same position.
    struct Rank: Comparable {
        var isThrottled = false
        var weight: Int64
        var position: UInt64

        static func < (left: Rank, right: Rank) -> Bool {
            guard left.isThrottled == right.isThrottled else { return right.isThrottled }
            return (left.weight, left.position) < (right.weight, right.position)
        }
    }

    struct Entry {
        let source: HandshakeSource
        var rank: Rank
    }

    private enum Node: Hashable {
        case root
        case network(NetworkAccount)
        case source(HandshakeSource)
    }

    /// The entries of the children of each node, the best one last. Never iterated, like `ranks`.
    private var children: [Node: [Entry]] = [:]
    /// The rank of each node among the children of its parent.
    private var ranks: [Node: Rank] = [:]

    /// The best source. Its rank includes the weights of its networks.
    var first: Entry? { children[.root]?.last }

    /// Sets the rank of a source, or removes the source. Then reads the weights of its networks again.
    /// - Parameter ignoresNetworks: Whether the source has only its own weight. It must not change for a source.
    mutating func update(
        _ source: HandshakeSource, to rank: Rank?, ignoresNetworks: Bool = false, weight: (NetworkAccount) -> Int64
    ) {
        let parent = ignoresNetworks ? Node.root : Self.ancestor(of: source, level: 1)
        place(.source(source), in: parent, as: rank.map { Entry(source: source, rank: $0) })
        for level in 1..<NetworkSource.levelCount {
            let network = Self.ancestor(of: source, level: level)
            var best = children[network]?.last
            best?.rank.weight += weight(NetworkAccount(source, level: level))
            place(network, in: Self.ancestor(of: source, level: level + 1), as: best)
        }
    }

    private static func ancestor(of source: HandshakeSource, level: Int) -> Node {
        level < NetworkSource.levelCount ? .network(NetworkAccount(source, level: level)) : .root
    }

    private mutating func place(_ node: Node, in parent: Node, as entry: Entry?) {
        let oldRank = exchange(&ranks[node], with: entry?.rank)
        guard oldRank != entry?.rank else { return }
        var siblings = children.removeValue(forKey: parent) ?? []
        if let oldRank { siblings.remove(at: siblings.partitioningIndex { $0.rank <= oldRank }) }
        if let entry { siblings.insert(entry, at: siblings.partitioningIndex { $0.rank <= entry.rank }) }
        if !siblings.isEmpty { children[parent] = siblings }
    }
}

extension Array {
    /// The first index whose element satisfies a condition that also holds for all later ones, or `count`.
    /// - Complexity: O(log n).
    func partitioningIndex(where isInSecondPart: (Element) -> Bool) -> Int {
        var range = indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = isInSecondPart(self[middle]) ? range.lowerBound..<middle : (middle + 1)..<range.upperBound
        }
        return range.lowerBound
    }
}
