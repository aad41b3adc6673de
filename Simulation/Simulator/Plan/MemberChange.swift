import DiskSimulator
import LeaseholdBase

/// A membership change that a client requests as an operator. The cluster may refuse it.
package struct MemberChange: Codable, Hashable, Sendable {
    /// The kind of change.
    package enum Kind: String, Codable, Hashable, Sendable {
        /// Makes a learner a voter.
        case promote
        /// Removes a member.
        case remove
        /// Replaces a voter with a learner.
        case replace
        /// Transfers leadership to a node, or to any other one.
        case transfer
    }

    /// Time in milliseconds.
    package var at: Int
    /// Index of the client. Ignored if there is no such client.
    package var client: Int
    /// The kind of change.
    package var kind: Kind
    /// Index of the node. For a replacement, the node that leaves. For a leadership transfer, −1 means any node.
    package var node: Int
    /// For a replacement, the index of the new node. It equals ``node`` for the successor of a lost disk.
    package var other: Int

    /// Creates a change.
    package init(at: Int, client: Int, kind: Kind, node: Int, other: Int = 0) {
        self.at = at
        self.client = client
        self.kind = kind
        self.node = node
        self.other = other
    }
}

extension Plan {
    /// Starts the cluster with some of the machines. Operators declare the others, and run `node promote`, `replace` and
    /// `remove` while the automation works. They do not always change the lists accordingly.
    mutating func drawMembers() {
        var random = choices.randomSource(.plan, 3)
        let founderCount = random.chance(1, in: 8) ? 1 : random.chance(1, in: 4) ? 5 : 3
        nodes = founderCount + random.integer(in: 1...(founderCount == 5 ? 2 : 3))
        // The voters depend on the changes, so all nodes are healed at the end.
        core = Array(0..<nodes)
        var lists = DeclaredPlan(list: Array(0..<founderCount), nodes: nodes)
        var changes: [MemberChange] = []
        var edits: [(at: Int, node: Int, isListed: Bool)] = []
        func note(_ at: Int, _ kind: MemberChange.Kind, _ node: Int, _ other: Int = 0) {
            let client = random.integer(in: 0...clients - 1)
            changes.append(
                MemberChange(at: min(at, faultDuration), client: client, kind: kind, node: node, other: other))
            if kind == .remove || kind == .replace && node != other, random.chance(1, in: 2) {
                edits.append((max(0, at + random.integer(in: -2_000...2_000)), node, false))
            }
        }
        for spare in founderCount..<nodes {
            let at = random.integer(in: faultDuration / 20...faultDuration * 2 / 3)
            edits.append((at, spare, true))
            // The automation promotes a learner after ten seconds.
            let later = at + random.integer(in: 500...12_000)
            switch random.below(4) {
            case 0: break
            case 1: note(later, .replace, random.integer(in: 0...founderCount - 1), spare)
            default: note(later, .promote, spare)
            }
        }
        if random.chance(1, in: 2) {
            let (at, node) = (random.integer(in: faultDuration / 8...faultDuration), random.integer(in: 0...nodes - 1))
            lists.diskLosses.append(.init(at: at, node: node, lasts: random.integer(in: 1...3_000)))
            note(at + random.integer(in: 2_000...15_000), random.chance(1, in: 3) ? .remove : .replace, node, node)
        }
        for _ in 0..<random.integer(in: 0...6) {
            let at = random.integer(in: faultDuration / 8...faultDuration)
            let node = random.integer(in: 0...nodes - 1)
            switch random.below(6) {
            case 0: note(at, .promote, node)
            case 2: note(at, .transfer, node)
            case 3: note(at, .transfer, -1)
            case 1: note(at, .replace, node, random.integer(in: 0...nodes - 1))
            default: note(at, .remove, node)
            }
        }
        var list = lists.finalList
        for edit in edits.sorted(by: { ($0.at, $0.node) < ($1.at, $1.node) }) {
            let next = (list.filter { $0 != edit.node } + (edit.isListed ? [edit.node] : [])).sorted()
            guard !next.isEmpty, next != list else { continue }
            list = next
            lists.changes += (0..<nodes).map { .init(at: edit.at + random.integer(in: 0...200), node: $0, list: next) }
        }
        // The automation never reduces a cluster to fewer than three voters.
        lists.finalList = list.count >= 3 ? list : core
        declared = lists
        members = changes.sorted { ($0.at, $0.node) < ($1.at, $1.node) }
    }
}
