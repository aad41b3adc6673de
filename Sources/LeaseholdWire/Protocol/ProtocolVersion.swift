package import LeaseholdBase

/// A range of protocol versions that one side supports.
package struct ProtocolRange: Hashable, Sendable {
    package var oldest: UInt16
    /// The newest supported version. At least ``oldest``.
    package var newest: UInt16

    @inlinable package init(oldest: UInt16, newest: UInt16) {
        self.oldest = oldest
        self.newest = newest
    }

    /// The versions that this build supports, for nodes and clients. Version 1 was never released.
    package static let current = ProtocolRange(oldest: 2, newest: 2)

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

extension ProtocolRange {
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: oldest)
        bytes.append(uint16: newest)
    }

    /// Reads the range that begins the hello of a client or a node in every version. The layout of the rest depends on
    /// the version.
    package init(ofHello body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        try self.init(decoding: &reader)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        oldest = try reader.uint16()
        newest = try reader.uint16()
        guard oldest <= newest else { throw .invalid }
    }
}
