package import LeaseholdBase

/// Asks the leader to promote and remove members in one step. The response is a ``MemberList``, once the change is final.
///
/// Only the automation adds members. Retries are safe. If the change is already complete, the response is the same.
package struct MembershipChangeRequest: Hashable, Sendable {
    package var promoted: [NodeID]
    package var removed: [NodeID]
    /// Whether to make the change even if the responsive voters would not be a quorum after it.
    package var isForced: Bool

    package var change: MembershipChange { .reconfigure(promote: promoted, remove: removed) }

    package init(promote: [NodeID] = [], remove: [NodeID] = [], isForced: Bool = false) {
        (promoted, removed) = (promote, remove)
        self.isForced = isForced
    }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(flag: isForced)
        Self.encode(promoted, into: &bytes)
        Self.encode(removed, into: &bytes)
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        isForced = try reader.flag()
        promoted = try Self.nodes(&reader)
        removed = try Self.nodes(&reader)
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
        try reader.expectEnd()
    }
}
