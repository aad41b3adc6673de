/// A fault of a node or a link that does not end. Nodes are indices, and node 0 leads when the first fault begins.
enum LastingFault: Hashable, Sendable {
    enum Sickness: CaseIterable, Sendable { case down, frozen, hungDisk, slowDisk, fullDisk }

    case node(Int, Sickness)
    /// The lower index comes first.
    case cut(Int, Int)
    case oneWay(from: Int, to: Int)

    /// All single faults of a cluster.
    static func all(nodes: Int) -> [LastingFault] {
        (0..<nodes).flatMap { one in
            Sickness.allCases.map { .node(one, $0) }
                + (one + 1..<nodes).flatMap { [.cut(one, $0), .oneWay(from: one, to: $0), .oneWay(from: $0, to: one)] }
        }
    }

    /// The node, or both ends of the link, as a bit set. Each of these has one fault at most.
    var subject: Int {
        switch self {
        case .node(let index, _): 1 << index
        case .cut(let one, let other), .oneWay(let one, let other): 1 << one | 1 << other
        }
    }

    /// The same fault after the nodes have changed places.
    func permuted(_ order: [Int]) -> LastingFault {
        switch self {
        case .node(let index, let sickness): .node(order[index], sickness)
        case .cut(let one, let other): .cut(min(order[one], order[other]), max(order[one], order[other]))
        case .oneWay(let from, let to): .oneWay(from: order[from], to: order[to])
        }
    }
}

/// What faults leave of a cluster. It asks no node anything. Sets of nodes are bit sets.
struct Damage: Hashable {
    /// Sick nodes, and both ends of each broken link.
    var subjects: [Int]

    /// Whether more than half of the voters are healthy and reach each other, also without some of them.
    func leavesMajority(of voters: Int, without lost: Int = 0) -> Bool {
        (0...voters).contains { set in
            set & ~voters == 0 && set & lost == 0 && set.nonzeroBitCount > voters.nonzeroBitCount / 2
                && !subjects.contains { $0 & set == $0 }
        }
    }

    /// The voters that are in no healthy, connected majority.
    func failedNodes(of voters: Int) -> [Int] {
        let serving = (0...voters).filter { set in
            set & ~voters == 0 && leavesMajority(of: voters, without: voters & ~set) && !affects(set)
        }
        let failed = voters & ~serving.reduce(0, |)
        return (0..<Int.bitWidth - 1).filter { failed & 1 << $0 != 0 }
    }

    /// How many more voters may fail, whichever they are. Zero also without a majority.
    func failuresTolerated(by voters: Int) -> Int {
        let fatal = (0...voters).filter { $0 & ~voters == 0 && !leavesMajority(of: voters, without: $0) }
        return max(0, (fatal.map(\.nonzeroBitCount).min() ?? 0) - 1)
    }

    /// Whether a voter is sick, or a link between two voters is broken.
    func affects(_ voters: Int) -> Bool { subjects.contains { $0 & voters == $0 } }
}
