public import LeaseholdBase

extension Membership {
    /// The format that this build writes and reads. Formats 1 and 2 were never released.
    private static let format: UInt8 = 3

    /// The bit of the member count that says whether a predecessor follows.
    private static let hasPredecessor: UInt8 = 0x80

    /// Appends the encoded membership: format, cluster ID, member count, the predecessor if any, members, the three
    /// groups of IDs, and the highest ID.
    public func encode(into bytes: inout [UInt8]) {
        bytes.append(Self.format)
        bytes.append(uint64: clusterID.high)
        bytes.append(uint64: clusterID.low)
        bytes.append(UInt8(truncatingIfNeeded: members.count) | (predecessor == nil ? 0 : Self.hasPredecessor))
        if let predecessor {
            bytes.append(uint64: predecessor.high)
            bytes.append(uint64: predecessor.low)
        }
        for member in members {
            bytes.append(uint64: member.id.rawValue)
            bytes.append(uint64: member.incarnation.rawValue)
            Self.encode(member.peerAddress, into: &bytes)
            Self.encode(member.clientAddress, into: &bytes)
        }
        for group in [voters, outgoing, learners] {
            bytes.append(UInt8(truncatingIfNeeded: group.count))
            for id in group { bytes.append(uint64: id.rawValue) }
        }
        bytes.append(uint64: highestID.rawValue)
    }

    /// The encoded membership.
    public func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }

    /// Decodes a membership. Bytes after it stay in the reader.
    @_lifetime(reader: copy reader)
    public init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        guard try reader.byte() == Self.format else { throw .unsupported }
        let clusterID = ClusterID(high: try reader.uint64(), low: try reader.uint64())
        let count = try reader.byte()
        let predecessor =
            count & Self.hasPredecessor == 0 ? nil : ClusterID(high: try reader.uint64(), low: try reader.uint64())
        var members: [Member] = []
        for _ in 0..<Int(count & ~Self.hasPredecessor) {
            let id = NodeID(try reader.uint64())
            let incarnation = Incarnation(try reader.uint64())
            let peerAddress = try Self.decodeAddress(&reader)
            let clientAddress = try Self.decodeAddress(&reader)
            members.append(
                Member(id: id, peerAddress: peerAddress, clientAddress: clientAddress, incarnation: incarnation))
        }
        let voters = try Self.decodeGroup(&reader)
        let outgoing = try Self.decodeGroup(&reader)
        let learners = try Self.decodeGroup(&reader)
        let highestID = NodeID(try reader.uint64())
        guard
            let membership = Membership(
                clusterID: clusterID, members: members, voters: voters, outgoing: outgoing, learners: learners,
                highestID: highestID, predecessor: predecessor), membership.highestID == highestID
        else { throw .invalid }
        self = membership
    }

    /// The payload of an entry: the membership, and the verified identity of the requester, with a one-byte length.
    func payload(requestedBy identity: String) -> [UInt8] {
        var bytes = encoded()
        guard !identity.isEmpty else { return bytes }
        bytes.append(UInt8(truncatingIfNeeded: identity.utf8.count))
        bytes.append(contentsOf: identity.utf8)
        return bytes
    }

    /// Decodes the payload of an entry. ``requester(inEntry:)`` or ``BootstrapEntry`` decode the rest of it.
    public init(payload: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(payload)
        let membership = try Membership(decoding: &reader)
        if reader.remaining > 0 {
            let length = Int(try reader.byte())
            guard length > 0 || reader.remaining == BootstrapEntry.originByteCount else { throw .trailingBytes }
            _ = try reader.slice(length > 0 ? length : reader.remaining)
        }
        try reader.expectEnd()
        self = membership
    }

    /// The verified identity of the operator or node that has requested the change in an entry. Empty if there is none,
    /// or if the cluster has made the change by itself.
    public static func requester(inEntry payload: RawSpan) -> String {
        do {
            var reader = ByteReader(payload)
            _ = try Membership(decoding: &reader)
            guard reader.remaining > 0 else { return "" }
            var name: [UInt8] = []
            name.append(bytes: try reader.slice(Int(try reader.byte())))
            return String(decoding: name, as: UTF8.self)
        } catch { return "" }
    }

    private static func encode(_ address: String, into bytes: inout [UInt8]) {
        let content = Array(address.utf8.prefix(Int(UInt16.max)))
        bytes.append(uint16: UInt16(content.count))
        bytes.append(contentsOf: content)
    }

    @_lifetime(reader: copy reader)
    private static func decodeAddress(_ reader: inout ByteReader) throws(ByteDecodingError) -> String {
        let count = Int(try reader.uint16())
        var content: [UInt8] = []
        content.append(bytes: try reader.slice(count))
        guard let address = String(validating: content, as: UTF8.self) else { throw .invalid }
        return address
    }

    @_lifetime(reader: copy reader)
    private static func decodeGroup(_ reader: inout ByteReader) throws(ByteDecodingError) -> [NodeID] {
        var group: [NodeID] = []
        for _ in 0..<Int(try reader.byte()) { group.append(NodeID(try reader.uint64())) }
        return group
    }
}
