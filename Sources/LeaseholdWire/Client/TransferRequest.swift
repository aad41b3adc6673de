package import LeaseholdBase

/// Asks the leader to transfer leadership. The response comes when another node leads, or when the transfer has failed.
package struct TransferRequest: Hashable, Sendable {
    /// The voter that should lead. Nil for the one with the most complete log.
    package var target: NodeID?
    /// Without a target: the node that should not lead, so that a repeated request does not depose its successor too.
    package var source: NodeID?

    @inlinable package init(target: NodeID?) { self.target = target }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: target?.rawValue ?? 0)
        bytes.append(uint64: source?.rawValue ?? 0)
        bytes.appendNoOptionalFields()
    }

    /// Replaces the source in an encoded request.
    package static func setSource(_ source: NodeID?, in body: inout [UInt8]) {
        body.overwrite(uint64: source?.rawValue ?? 0, at: 8)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let id = try reader.uint64()
        target = id == 0 ? nil : NodeID(id)
        let sourceID = try reader.uint64()
        source = sourceID == 0 ? nil : NodeID(sourceID)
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
