/// Every combination of lasting faults that leaves a healthy, connected majority, with and without an operator.
///
/// States that differ only in the order of the followers count once.
package enum Enumeration {
    /// One state, and what an operator does in it.
    struct Case: Hashable, Sendable {
        var nodes: Int
        var faults: [LastingFault]
        /// Whether the faults begin one after the other.
        var isStaggered = false
        var command: LastingPlan.Command.Kind?
        /// The nodes that the command names.
        var targets: [Int] = []
        /// Only in the cases in which one node fails. All others choose one at random, and have no runners.
        var loneEndpoint: LoneEndpoint?
    }

    /// The groups of cases. With more than three faults, three nodes have no healthy majority.
    private static let groups: [(name: String, cases: [Case])] = {
        let (three, five) = (Symmetry(nodes: 3), Symmetry(nodes: 5))
        let pairs = three.cases(maxFaults: 2).filter { $0.faults.count == 2 }.flatMap { pair in
            [pair.faults, pair.faults.reversed()].map { Case(nodes: 3, faults: $0, isStaggered: true) }
        }
        return [
            ("3 nodes, all states", three.cases(maxFaults: 3)),
            ("3 nodes, pairs in both orders", pairs),
            ("5 nodes, up to 3 faults", five.cases(maxFaults: 3)),
            ("3 nodes, up to 2 faults and an operator", three.commands(maxFaults: 2)),
            ("5 nodes, up to 1 fault and an operator", five.commands(maxFaults: 1)),
            ("one node fails under runners and each lone endpoint", failuresOfOneNode),
        ]
    }()

    /// The leader or a follower is down, frozen, or cut off from the other nodes.
    static let failuresOfOneNode: [Case] = [3, 5].flatMap { nodes in
        [0, 1].flatMap { node -> [Case] in
            let cuts = (0..<nodes).filter { $0 != node }.map { LastingFault.cut(min(node, $0), max(node, $0)) }
            return [[.node(node, .down)], [.node(node, .frozen)], cuts].flatMap { faults in
                LoneEndpoint.allCases.map { Case(nodes: nodes, faults: faults, loneEndpoint: $0) }
            }
        }
    }

    static let cases = groups.flatMap(\.cases)

    /// The number of cases in each group.
    package static var counts: [(name: String, count: Int)] { groups.map { ($0.name, $0.cases.count) } }

    /// The number of cases. So many consecutive seeds run each of them once.
    package static var count: Int { cases.count }

    /// The case of a seed. The stride is a prime above ``count``, so a few consecutive seeds are a sample of all groups.
    static func `case`(of seed: UInt64) -> Case { cases[Int(seed % UInt64(count)) * 1_000_003 % count] }
}

/// Generates sets of faults, one for all those that a permutation of the followers turns into each other.
///
/// A set is a bit set of positions in ``faults``. The bits after those mark the nodes that a command names.
private struct Symmetry {
    private let nodes: Int
    private let faults: [LastingFault]
    /// For each permutation, the new position of each bit.
    private let images: [[Int]]

    init(nodes: Int) {
        let faults = LastingFault.all(nodes: nodes)
        var orders = [[0]]
        for _ in 1..<nodes {
            orders = orders.flatMap { order in (1..<nodes).filter { !order.contains($0) }.map { order + [$0] } }
        }
        (self.nodes, self.faults) = (nodes, faults)
        images = orders.map { order in
            faults.compactMap { faults.firstIndex(of: $0.permuted(order)) } + order.map { faults.count + $0 }
        }
    }

    func cases(maxFaults: Int) -> [Enumeration.Case] { states(maxFaults: maxFaults).map(decode) }

    func commands(maxFaults: Int) -> [Enumeration.Case] {
        let states = states(maxFaults: maxFaults)
        func naming(_ count: Int) -> [Enumeration.Case] {
            let marks = (0..<1 << nodes).filter { $0.nonzeroBitCount == count }.map { $0 << faults.count }
            return distinct(states.flatMap { state in marks.map { state | $0 } }).map(decode)
        }
        return LastingPlan.Command.Kind.allCases.flatMap { kind in
            // A list of five can also lose two nodes at once.
            let counts = kind == .backup ? [0] : kind == .shortenList && nodes == 5 ? [1, 2] : [1]
            return counts.flatMap(naming).map {
                Enumeration.Case(nodes: nodes, faults: $0.faults, command: kind, targets: $0.targets)
            }
        }
    }

    /// Adds one fault at a time. A state without a healthy majority gets none back by another fault.
    private func states(maxFaults: Int) -> [Int] {
        var (all, newest) = ([0], [0])
        for _ in 0..<maxFaults {
            newest = distinct(
                newest.flatMap { state in
                    let subjects = decode(state).faults.map(\.subject)
                    return faults.indices.filter { !subjects.contains(faults[$0].subject) }.map { state | 1 << $0 }
                }
            ).filter { Damage(subjects: decode($0).faults.map(\.subject)).leavesMajority(of: 1 << nodes - 1) }
            all += newest
        }
        return all
    }

    private func distinct(_ sets: [Int]) -> [Int] { Set(sets.map(leastImage)).sorted() }

    private func leastImage(of set: Int) -> Int {
        var least = set
        for image in images {
            var (rest, mapped) = (set, 0)
            while rest != 0 { (mapped, rest) = (mapped | 1 << image[rest.trailingZeroBitCount], rest & (rest - 1)) }
            least = min(least, mapped)
        }
        return least
    }

    private func decode(_ set: Int) -> Enumeration.Case {
        Enumeration.Case(
            nodes: nodes, faults: faults.indices.filter { set & 1 << $0 != 0 }.map { faults[$0] },
            targets: (0..<nodes).filter { set & 1 << (faults.count + $0) != 0 })
    }
}
