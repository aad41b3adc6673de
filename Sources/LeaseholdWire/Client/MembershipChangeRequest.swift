package import LeaseholdBase

/// Asks the leader to change the membership. The response is a ``MemberList``, once the change is final.
///
/// Retries are safe. If the change is already complete, the response is the same.
package struct MembershipChangeRequest: Hashable, Sendable {
    package var change: MembershipChange
    /// Whether to make the change even if the responsive voters would not be a quorum after it.
    package var isForced: Bool
    /// The command level that the program of a new member supports.
    package var supportedLevel: UInt64

    package init(_ change: MembershipChange, isForced: Bool = false, supportedLevel: UInt64 = 1) {
        self.change = change
        self.isForced = isForced
        self.supportedLevel = supportedLevel
    }

    private enum Kind: UInt8 {
        case add = 1
        case reshape = 2
        case addresses = 3
    }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(flag: isForced)
        switch change {
        case .addLearner(let member):
            bytes.append(Kind.add.rawValue)
            bytes.append(uint64: member.id.rawValue)
            bytes.append(uint64: member.incarnation.rawValue)
            bytes.append(shortText: member.peerAddress)
            bytes.append(shortText: member.clientAddress)
        case .reconfigure(let promoted, let removed):
            bytes.append(Kind.reshape.rawValue)
            Self.encode(promoted, into: &bytes)
            Self.encode(removed, into: &bytes)
        case .setAddresses(let node, let peer, let client):
            bytes.append(Kind.addresses.rawValue)
            bytes.append(uint64: node.rawValue)
            bytes.append(shortText: peer)
            bytes.append(shortText: client)
        }
        bytes.append(uint64: supportedLevel)
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        isForced = try reader.flag()
        guard let kind = Kind(rawValue: try reader.byte()) else { throw .unsupported }
        switch kind {
        case .add:
            let (id, incarnation) = (NodeID(try reader.uint64()), Incarnation(try reader.uint64()))
            change = .addLearner(
                Member(
                    id: id, peerAddress: try reader.shortText(upTo: WireLimits.addressBytes),
                    clientAddress: try reader.shortText(upTo: WireLimits.addressBytes), incarnation: incarnation))
        case .reshape:
            let promoted = try Self.nodes(&reader)
            change = .reconfigure(promote: promoted, remove: try Self.nodes(&reader))
        case .addresses:
            change = .setAddresses(
                NodeID(try reader.uint64()), peer: try reader.shortText(upTo: WireLimits.addressBytes),
                client: try reader.shortText(upTo: WireLimits.addressBytes))
        }
        supportedLevel = try reader.uint64()
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }

    private static func encode(_ nodes: [NodeID], into bytes: inout [UInt8]) {
        let sent = nodes.prefix(WireLimits.statusMembers)
        bytes.append(UInt8(sent.count))
        for node in sent { bytes.append(uint64: node.rawValue) }
    }

    private static func nodes(_ reader: inout ByteReader) throws(ByteDecodingError) -> [NodeID] {
        let count = Int(try reader.byte())
        guard count <= WireLimits.statusMembers else { throw .invalid }
        var nodes: [NodeID] = []
        for _ in 0..<count { nodes.append(NodeID(try reader.uint64())) }
        return nodes
    }
}

package struct MemberList: Hashable, Sendable {
    package struct Item: Hashable, Sendable {
        package var member: Member
        /// Whether the member's vote counts, possibly only until the current change is complete.
        package var isVoter: Bool

        package var node: NodeID { member.id }
        package var clientAddress: String { member.clientAddress }

        package init(member: Member, isVoter: Bool) {
            self.member = member
            self.isVoter = isVoter
        }
    }

    package var cluster: ClusterID
    /// All members, ordered by ID. At most ``WireLimits/statusMembers``.
    package var members: [Item]

    /// The members that do not count at the moment (``VoterHealth``), if the leader has responded.
    package var unhealthy: [NodeID] = []

    package init(cluster: ClusterID, members: [Item]) {
        self.cluster = cluster
        self.members = members
    }

    /// Appends the response as a complete frame. Sets the header's kind.
    package func encodeFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        var header = header
        header.kind = .members
        let start = header.begin(in: &bytes)
        bytes.append(cluster: cluster)
        let sent = members.prefix(WireLimits.statusMembers)
        bytes.append(uint16: UInt16(sent.count))
        for item in sent {
            bytes.append(uint64: item.member.id.rawValue)
            bytes.append(uint64: item.member.incarnation.rawValue)
            bytes.append(flag: item.isVoter)
            bytes.append(shortText: item.member.peerAddress)
            bytes.append(shortText: item.member.clientAddress)
        }
        bytes.append(nodes: unhealthy)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        cluster = try reader.cluster()
        let count = Int(try reader.uint16())
        guard count <= WireLimits.statusMembers else { throw .invalid }
        members = []
        for _ in 0..<count {
            let (id, incarnation) = (NodeID(try reader.uint64()), Incarnation(try reader.uint64()))
            let votes = try reader.flag()
            let member = Member(
                id: id, peerAddress: try reader.shortText(upTo: WireLimits.addressBytes),
                clientAddress: try reader.shortText(upTo: WireLimits.addressBytes), incarnation: incarnation)
            members.append(Item(member: member, isVoter: votes))
        }
        unhealthy = try reader.nodes()
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}
