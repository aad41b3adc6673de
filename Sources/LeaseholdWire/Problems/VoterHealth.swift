package import LeaseholdBase

/// Which voters count: those that store what they are sent, and have links to a majority.
///
/// The leader makes this verdict, and reports it to the other nodes. Membership changes, transfers, stops, backups and
/// `status` all use it. Elections never do: a wrong verdict must not keep a majority from electing a leader.
package struct VoterHealth: Hashable, Sendable {
    /// Why a node is of no use to a majority, whatever its links.
    package enum Defect: UInt8, Sendable {
        case silent = 1
        case behind
        case diskLow
        case notReady
    }

    package struct Node: Hashable, Sendable {
        package let id: NodeID
        package var defect: Defect?
        /// The nodes to which it has a connection.
        package var links: [NodeID]

        package init(_ id: NodeID, defect: Defect? = nil, links: [NodeID] = []) {
            (self.id, self.defect, self.links) = (id, defect, links)
        }
    }

    /// The term of the leader.
    package let term: Term
    /// The members, learners included. At most ``WireLimits/statusMembers`` are sent.
    package var nodes: [Node]

    package init(term: Term, nodes: [Node]) { (self.term, self.nodes) = (term, nodes) }

    /// A node that is not listed is silent.
    package subscript(id: NodeID) -> Node { nodes.first { $0.id == id } ?? Node(id, defect: .silent) }

    /// Whether a node would count as one of these voters.
    package func counts(_ id: NodeID, among voters: [NodeID]) -> Bool {
        let node = self[id]
        return node.defect == nil && voters.count { $0 == id || node.links.contains($0) } > voters.count / 2
    }

    /// The voters that count and all reach each other. Any of them may have to lead next.
    ///
    /// With several broken links, a larger group may exist.
    /// - Complexity: O(voters⁴).
    package func workingGroup(among voters: [NodeID], without leaving: [NodeID] = []) -> [NodeID] {
        var group = voters.filter { counts($0, among: voters) && !leaving.contains($0) }
        while true {
            let broken = group.map { one in group.count { !areLinked(one, $0) } }
            guard let most = broken.max(), most > 0, let worst = broken.firstIndex(of: most) else { return group }
            group.remove(at: worst)
        }
    }

    /// Whether these voters can elect a leader and commit entries, also without some of them.
    package func hasWorkingMajority(among voters: [NodeID], without leaving: [NodeID] = []) -> Bool {
        workingGroup(among: voters, without: leaving).count > voters.count / 2
    }

    /// What was observed of a voter that is not in the working group.
    package func problem(of id: NodeID, among voters: [NodeID]) -> Problem {
        switch self[id].defect {
        case .silent:
            return Problem(.nodeUnreachable, "it does not answer the leader", next: LinkError.noAnswer.nextStep)
        case .behind:
            return Problem(
                .nodeBehind, "it does not store new entries in time",
                next: "wait if it is catching up; otherwise check its disk, its link and its log")
        case .diskLow: return Problem(.diskLow, "its disk is low on space", next: "free some space")
        case .notReady: return Problem(.nodeBehind, "it is not ready", next: "if that lasts, read its log")
        case nil:
            let missing = voters.filter { !areLinked(id, $0) }
            let cause = "it has no connection with \(missing.count == 1 ? "node" : "nodes") \(NodeID.list(missing))"
            return Problem(.linkDown, cause, next: "if that lasts, look for a firewall or a network partition")
        }
    }

    /// What keeps these voters from being a working majority, for people. Nil if they are one.
    package func objection(to voters: [NodeID]) -> String? {
        let group = workingGroup(among: voters)
        guard group.count <= voters.count / 2 else { return nil }
        let missing = voters.filter { !group.contains($0) }
        // The others lack links to a node that is gone, which is not their fault.
        let silent = missing.filter { self[$0].defect == .silent }
        let causes = missing.filter { id in
            self[id].defect != nil || voters.contains { !areLinked(id, $0) && !silent.contains($0) }
        }.map { "node \($0): \(problem(of: $0, among: voters).cause)" }
        return "the voters \(NodeID.list(voters)) would have no working majority (\(causes.joined(separator: "; ")))"
    }

    private func areLinked(_ one: NodeID, _ other: NodeID) -> Bool {
        one == other || self[one].links.contains(other) && self[other].links.contains(one)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: term.rawValue)
        bytes.append(UInt8(min(nodes.count, WireLimits.statusMembers)))
        for node in nodes.prefix(WireLimits.statusMembers) {
            bytes.append(uint64: node.id.rawValue)
            bytes.append(node.defect?.rawValue ?? 0)
            bytes.append(nodes: node.links)
        }
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        (term, nodes) = (Term(try reader.uint64()), [])
        for _ in 0..<(try reader.count(upTo: WireLimits.statusMembers)) {
            let (id, code) = (NodeID(try reader.uint64()), try reader.byte())
            // A defect that only a later version knows still keeps the node from counting.
            let defect = code == 0 ? nil : Defect(rawValue: code) ?? .notReady
            nodes.append(Node(id, defect: defect, links: try reader.nodes()))
        }
    }
}

extension NodeID {
    /// Such as `1, 2, 3`.
    package static func list(_ nodes: [NodeID]) -> String { nodes.map(\.description).joined(separator: ", ") }
}

extension [UInt8] {
    /// Appends a count, and at most ``WireLimits/statusMembers`` IDs.
    package mutating func append(nodes: [NodeID]) {
        append(UInt8(Swift.min(nodes.count, WireLimits.statusMembers)))
        for node in nodes.prefix(WireLimits.statusMembers) { append(uint64: node.rawValue) }
    }
}

extension ByteReader {
    /// Reads a count, and that many IDs.
    package mutating func nodes() throws(ByteDecodingError) -> [NodeID] {
        var nodes: [NodeID] = []
        for _ in 0..<(try count(upTo: WireLimits.statusMembers)) { nodes.append(NodeID(try uint64())) }
        return nodes
    }
}
