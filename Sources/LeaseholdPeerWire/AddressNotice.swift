package import LeaseholdBase
internal import LeaseholdWire

/// Tells a node the new addresses of members, as long as they are not in the membership.
///
///     | count u8 | per member: id u64, incarnation u64, peer address text, client address text | optional fields |
package struct AddressNotice: Hashable, Sendable {
    /// The members with their new addresses. At most ``WireLimits/statusMembers``.
    package var members: [Member]

    package init(members: [Member]) { self.members = members }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.addressNotice, in: &bytes)
        let sent = members.prefix(WireLimits.statusMembers)
        bytes.append(UInt8(sent.count))
        for member in sent {
            bytes.append(uint64: member.id.rawValue)
            bytes.append(uint64: member.incarnation.rawValue)
            bytes.append(shortText: member.peerAddress)
            bytes.append(shortText: member.clientAddress)
        }
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let count = Int(try reader.byte())
        guard count <= WireLimits.statusMembers else { throw .invalid }
        members = []
        for _ in 0..<count {
            let (id, incarnation) = (NodeID(try reader.uint64()), Incarnation(try reader.uint64()))
            members.append(
                Member(
                    id: id, peerAddress: try reader.shortText(upTo: WireLimits.addressBytes),
                    clientAddress: try reader.shortText(upTo: WireLimits.addressBytes), incarnation: incarnation))
        }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}
