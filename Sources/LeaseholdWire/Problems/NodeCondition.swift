package import LeaseholdBase

/// Why there is no connection to a node.
package struct LinkError: Hashable, Sendable {
    package enum Kind: UInt8, Sendable {
        /// Packets are lost, or the process does not respond.
        case silent
        /// No process listens at the port.
        case notListening
        case unresolvable
        case certificate
        /// The other node refuses the handshake.
        case refused
        /// The node at that address is not the member.
        case otherDirectory
    }

    package let kind: Kind
    package let text: String

    package static var noAnswer: LinkError { LinkError(.silent, "no answer") }

    package init(_ kind: Kind, _ text: String) { (self.kind, self.text) = (kind, text) }

    var nextStep: String {
        switch kind {
        case .silent: "check the machine, and look for a firewall or a network partition"
        case .notListening: "start it, or read its log"
        case .unresolvable: "correct the DNS record or the name"
        case .certificate: "use valid certificates of one CA"
        case .refused: "read its log"
        case .otherDirectory: "see what the automation waits for"
        }
    }
}

/// What a node knows about its own health and its links. Nodes exchange it, so that one of them can describe the cluster.
package struct NodeCondition: Hashable, Sendable {
    /// The connection to another member.
    package struct Link: Hashable, Sendable {
        package let node: NodeID
        /// Nil while the connection is open.
        package var error: LinkError?
        /// Whether it has been down for longer than a reconnect takes.
        package var isOutage: Bool

        package init(to node: NodeID, error: LinkError? = nil, isOutage: Bool = false) {
            (self.node, self.error, self.isOutage) = (node, error, isOutage)
        }
    }

    package let node: NodeID
    package var role: NodeRole
    package var version = ""
    /// See ``NodeStatus/isUpToDate``.
    package var isUpToDate = false
    package var isReady = false
    /// The verdict of a leader. Nil on any other node.
    package var verdict: VoterHealth?
    package var links: [Link] = []
    package var problems: [Problem] = []

    /// Further problems are not sent.
    private static var maxProblems: Int { 12 }
    private static var maxLinks: Int { 32 }

    package init(node: NodeID, role: NodeRole) { (self.node, self.role) = (node, role) }

    /// The bytes that only a node with problems sends.
    package var textByteCount: Int {
        let errors = links.reduce(0) { $0 + ($1.error?.text.utf8.count ?? 0) }
        return problems.reduce(errors) { $0 + $1.cause.utf8.count + $1.nextStep.utf8.count }
    }

    func has(_ code: ProblemCode) -> Bool { problems.contains { $0.code == code } }

    /// Why the node itself says that it does not count. An idle leader notices no hung disk.
    var defect: VoterHealth.Defect? { has(.diskHung) ? .behind : has(.diskLow) ? .diskLow : isReady ? nil : .notReady }

    func link(to node: NodeID) -> Link? { links.first { $0.node == node } }

    /// Whether the connection to another node is open.
    package func reaches(_ node: NodeID) -> Bool { link(to: node).map { $0.error == nil } ?? false }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: node.rawValue)
        bytes.append(role.rawValue)
        bytes.append(shortText: version)
        for flag in [isUpToDate, isReady, verdict != nil] { bytes.append(flag: flag) }
        verdict?.encode(into: &bytes)
        bytes.append(UInt8(min(links.count, Self.maxLinks)))
        for link in links.prefix(Self.maxLinks) {
            bytes.append(uint64: link.node.rawValue)
            bytes.append(flag: link.error != nil)
            guard let error = link.error else { continue }
            bytes.append(error.kind.rawValue)
            bytes.append(shortText: error.text)
            bytes.append(flag: link.isOutage)
        }
        bytes.append(UInt8(min(problems.count, Self.maxProblems)))
        for problem in problems.prefix(Self.maxProblems) { problem.encode(into: &bytes) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        node = NodeID(try reader.uint64())
        guard let role = NodeRole(rawValue: try reader.byte()) else { throw .unsupported }
        self.role = role
        version = try reader.shortText(upTo: 255)
        (isUpToDate, isReady) = (try reader.flag(), try reader.flag())
        if try reader.flag() { verdict = try VoterHealth(decoding: &reader) }
        for _ in 0..<(try reader.count(upTo: Self.maxLinks)) {
            var link = Link(to: NodeID(try reader.uint64()))
            if try reader.flag() {
                let kind = LinkError.Kind(rawValue: try reader.byte()) ?? .refused
                (link.error, link.isOutage) = (LinkError(kind, try reader.shortText(upTo: 255)), try reader.flag())
            }
            links.append(link)
        }
        for _ in 0..<(try reader.count(upTo: Self.maxProblems)) { problems.append(try Problem(decoding: &reader)) }
    }
}
