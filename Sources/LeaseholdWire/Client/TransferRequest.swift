package import LeaseholdBase

/// Asks the leader to transfer leadership. The response comes when another node leads, or when the transfer has failed.
@frozen package struct TransferRequest: Hashable, Sendable {
    /// The voter that should lead. Nil for the one with the most complete log.
    package var target: NodeID?

    @inlinable package init(target: NodeID?) { self.target = target }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: target?.rawValue ?? 0)
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let id = try reader.uint64()
        target = id == 0 ? nil : NodeID(id)
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

extension LeaderHint {
    /// Appends the response to a completed transfer as a complete frame. Sets the header's kind.
    package func encodeTransferredFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        encodeFrame(header, as: .transferred, into: &bytes)
    }
}
