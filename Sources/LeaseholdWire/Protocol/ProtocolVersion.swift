package import LeaseholdBase

/// A range of protocol versions that one side supports.
@frozen package struct ProtocolRange: Hashable, Sendable {
    /// The oldest supported version.
    package var oldest: UInt16
    /// The newest supported version. At least ``oldest``.
    package var newest: UInt16

    /// Memberwise initializer.
    @inlinable package init(oldest: UInt16, newest: UInt16) {
        self.oldest = oldest
        self.newest = newest
    }

    /// The versions that this build supports, for nodes and clients.
    package static let current = ProtocolRange(oldest: 1, newest: 1)

    /// The newest version that both sides support. Nil if there is none (``ConnectionErrorCode/protocolUnsupported``).
    package func newestCommonVersion(with other: ProtocolRange) -> UInt16? {
        let newest = Swift.min(self.newest, other.newest)
        return newest >= Swift.max(self.oldest, other.oldest) ? newest : nil
    }

    /// Explains to an operator why two ranges have no common version, and what to do.
    package func incompatibilityMessage(for other: ProtocolRange, protocolName name: String) -> String {
        "it speaks versions \(other.oldest) to \(other.newest) of the \(name) protocol, and this node \(oldest) to \(newest): "
            + "use a later version of the \(other.newest < oldest ? "other" : "node's") program"
    }
}

/// Optional protocol features, one bit each. Unknown bits are kept and have no effect.
@frozen package struct FeatureSet: OptionSet, Hashable, Sendable {
    /// The feature bits.
    package let rawValue: UInt64
    /// Creates a set from feature bits.
    @inlinable package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Between nodes: the sender understands the status report in the response to a ping (``PeerPing/report``).
    package static let pingReports = FeatureSet(rawValue: 1 << 1)

    /// Between nodes: the sender serves forwarded requests while it leads. To clients: the node forwards requests to
    /// the leader while it follows.
    package static let forwarding = FeatureSet(rawValue: 1 << 4)
    /// Between nodes: the sender reports in its pings whether its disk is low, and understands that report and
    /// ``PeerPing/requestsDiskSpace``.
    package static let diskReports = FeatureSet(rawValue: 1 << 6)
    /// Between nodes: the sender understands ``AddressNotice``.
    package static let addressNotices = FeatureSet(rawValue: 1 << 8)
    /// Between nodes: the sender can join an existing cluster with an empty data directory and a `--cluster` list that
    /// names some of its members. It does so once the leader has added it (``BootstrapRefusal/joinedLater``).
    package static let joinsListedCluster = FeatureSet(rawValue: 1 << 9)

    /// The features that this build supports.
    package static let current: FeatureSet = [
        .pingReports, .forwarding, .diskReports, .addressNotices, .joinsListedCluster,
    ]
}

extension ProtocolRange {
    /// Appends the encoded range.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: oldest)
        bytes.append(uint16: newest)
    }

    /// Decodes a range.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        oldest = try reader.uint16()
        newest = try reader.uint16()
        guard oldest <= newest else { throw .invalid }
    }
}
