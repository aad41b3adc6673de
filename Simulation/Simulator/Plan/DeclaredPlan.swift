import DiskSimulator
import LeaseholdBase

/// Nodes that are declared by name, and what happens to their lists and disks. Nodes are indices, times milliseconds.
package struct DeclaredPlan: Codable, Hashable, Sendable {
    /// An operator gives one node another list.
    package struct ListChange: Codable, Hashable, Sendable {
        package var at: Int
        package var node: Int
        package var list: [Int]

        package init(at: Int, node: Int, list: [Int]) { (self.at, self.node, self.list) = (at, node, list) }
    }

    /// A node loses its disk, and returns with an empty one. Skipped if a majority could be lost with it.
    package struct DiskLoss: Codable, Hashable, Sendable {
        package var at: Int
        package var node: Int
        /// How long the node is down.
        package var lasts: Int
    }

    /// The list that each node starts with.
    package var lists: [[Int]]
    package var changes: [ListChange] = []
    package var diskLosses: [DiskLoss] = []
    /// The list that all nodes get after healing.
    package var finalList: [Int]
    /// Whether the healed nodes first keep their lists for a while, under changing leaders.
    package var keepsLists = false
    /// Whether `leasehold init` is interrupted, and repeated although the cluster exists.
    package var repeatsInit = false
    /// The value of `--stop-wait`.
    package var stopWait = 0
    /// A restarted node has a new IP address, and its name resolves to the old one for this long.
    package var dnsCache = 0

    /// Creates a plan in which all nodes have the same list.
    package init(list: [Int], nodes: Int) { (lists, finalList) = (Array(repeating: list, count: nodes), list) }

    /// Whether all machines are always declared, and keep their disks. The members and their IDs then never change.
    var isFixed: Bool {
        changes.isEmpty && diskLosses.isEmpty && finalList.count == lists.count
            && lists.allSatisfy { $0.count == lists.count }
    }

    func validationError(nodes: Int) -> String? {
        guard lists.count == nodes else { return "there must be one list for each node" }
        for list in lists + changes.map(\.list) + [finalList]
        where list.isEmpty || Set(list).count < list.count || !list.allSatisfy((0..<nodes).contains) {
            return "\(list) is not a list of nodes"
        }
        let times = changes.map(\.at) + diskLosses.flatMap { [$0.at, $0.lasts] } + [stopWait, dnsCache]
        guard times.allSatisfy((0...Plan.maxTime).contains) else { return "a time is not within 0 to \(Plan.maxTime)" }
        return (changes.map(\.node) + diskLosses.map(\.node)).allSatisfy((0..<nodes).contains) ? nil : "unknown node"
    }
}

extension Plan {
    /// Gives all nodes the same list, unless the profile has drawn lists.
    ///
    /// Only one such plan in three keeps its lost directories and new addresses. The checks are stricter without them.
    mutating func declareAllNodes() {
        guard declared == nil else { return }
        declared = nodeLists
        guard choices.below(3, .plan, 134) != 0 else { return }
        let kinds: [FaultKind] = [.wipe, .deletedDirectory, .relocation]
        rules.removeAll { kinds.contains($0.kind) }
        faults.removeAll { kinds.contains($0.kind) }
    }

    /// Five machines, of which three to five are declared at a time.
    ///
    /// The nodes of the first list agree on it within four seconds.
    mutating func drawDeclared() {
        var random = choices.randomSource(.plan, 130)
        (nodes, core, clients) = (5, Array(0..<5), 2)
        work.restAtMost = max(work.restAtMost, 1_500)
        func drawList() -> [Int] {
            var list = Array(0..<5)
            for _ in 0..<[0, 1, 2, 2][random.integer(in: 0...3)] {
                list.remove(at: random.integer(in: 0...list.count - 1))
            }
            return list
        }
        let first = drawList()
        var plan = DeclaredPlan(list: first, nodes: nodes)
        plan.finalList = drawList()
        for node in 0..<nodes where random.chance(1, in: 4) {
            plan.lists[node] = drawList()
            if first.contains(node) {
                plan.changes.append(.init(at: random.integer(in: 0...4_000), node: node, list: first))
            }
        }
        for _ in 0..<random.integer(in: 0...4) {
            let (at, list) = (random.integer(in: 5_000...faultDuration), drawList())
            let spread = random.chance(1, in: 2) ? 500 : 20_000
            // In half of the changes, some nodes are forgotten.
            let isComplete = random.chance(1, in: 2)
            for node in 0..<nodes where isComplete || random.chance(2, in: 3) {
                plan.changes.append(.init(at: at + random.integer(in: 0...spread), node: node, list: list))
            }
        }
        for _ in 0..<random.integer(in: 0...4) {
            let node = random.integer(in: 0...nodes - 1)
            let at = random.integer(in: 5_000...faultDuration)
            plan.diskLosses.append(.init(at: at, node: node, lasts: random.integer(in: 1...10_000)))
            // The successor loses its disk too.
            if random.chance(1, in: 4) { plan.diskLosses.append(.init(at: at + 15_000, node: node, lasts: 100)) }
        }
        plan.keepsLists = random.chance(1, in: 4)
        if random.chance(1, in: 2) { plan.stopWait = random.integer(in: 1_000...20_000) }
        if random.chance(1, in: 3) { plan.dnsCache = random.integer(in: 1_000...30_000) }
        plan.repeatsInit = random.chance(3, in: 4)
        declared = plan
    }

    /// Adds a careless move to half of the clusters of three: one member loses its disk, and gets a list without the
    /// other members. These are silent for a while, and the new nodes may restart.
    mutating func drawCarelessMove() -> [Fault] {
        var random = choices.randomSource(.plan, 133)
        guard faultDuration >= 30_000, let old = declared?.lists.last, old.count == 3, nodes == 5,
            random.chance(1, in: 2)
        else { return [] }
        let (moved, at) = (old[random.integer(in: 0...2)], random.integer(in: 8_000...20_000))
        let added = random.chance(1, in: 3) ? [] : (0..<nodes).filter { !old.contains($0) }
        let list = added + [moved]
        declared?.changes += list.map { .init(at: at, node: $0, list: list) }
        declared?.diskLosses.append(.init(at: at, node: moved, lasts: random.integer(in: 1...2_000)))
        let silence = Fault(
            number: 0, kind: .split, at: at, lasts: random.integer(in: 2_000...20_000), target: .processIndices(list),
            others: (0..<nodes).filter { !list.contains($0) })
        guard !added.isEmpty, random.chance(2, in: 3) else { return [silence] }
        let lasts = random.integer(in: 1...8_000)
        return [silence, Fault(number: 0, kind: .powerLoss, at: at, lasts: lasts, target: .processIndices(added))]
    }

    /// Failures that outlast the automation's delays, and requests to stop that reach several nodes at once.
    func drawLongOutages() -> [Fault] {
        guard let declared else { return [] }
        var random = choices.randomSource(.plan, 131)
        return (0..<random.integer(in: 0...5)).map { _ in
            // Often just before a list changes.
            let change =
                declared.changes.isEmpty ? nil : declared.changes[random.integer(in: 0...declared.changes.count - 1)]
            let near = random.chance(1, in: 2) ? change.map { max(0, $0.at - random.integer(in: 0...15_000)) } : nil
            let at = near ?? random.integer(in: 0...faultDuration)
            let first = random.integer(in: 0...nodes - 1)
            let kind = [FaultKind.crash, .powerLoss, .split, .gracefulStop][random.integer(in: 0...3)]
            let targets = (0..<random.integer(in: 1...(kind == .gracefulStop ? nodes : 2))).map { (first + $0) % nodes }
            return Fault(
                number: 0, kind: kind, at: at, lasts: random.integer(in: 1_000...45_000),
                target: .processIndices(targets),
                others: kind == .split ? (0..<nodes).filter { !targets.contains($0) } : [])
        }
    }
}
