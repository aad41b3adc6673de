package import LeaseholdBase

/// The last frame on a connection that is closed because of an error.
package struct ConnectionErrorMessage: Hashable, Sendable {
    /// The reason. Nil if this build does not know it.
    package var code: ConnectionErrorCode?
    /// The protocol versions that the sender supports, in case they are the reason.
    package var protocols: ProtocolRange
    /// An explanation of at most ``WireLimits/messageBytes`` bytes.
    package var message: String

    package init(code: ConnectionErrorCode, message: String, protocols: ProtocolRange = .current) {
        self.code = code
        self.protocols = protocols
        self.message = message
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.connectionError, in: &bytes)
        bytes.append(uint16: code?.rawValue ?? 0)
        protocols.encode(into: &bytes)
        bytes.append(longText: message, upTo: WireLimits.messageBytes)
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        code = ConnectionErrorCode(rawValue: try reader.uint16())
        protocols = try ProtocolRange(decoding: &reader)
        message = try reader.longText(upTo: WireLimits.messageBytes)
        try reader.skipOptionalFields()
        try reader.expectEnd()
        // A node of another version may have failed to decode the hello before it compared the versions.
        if code != .protocolUnsupported, protocols.newestCommonVersion(with: .current) == nil {
            code = .protocolUnsupported
            message = protocols.incompatibilityMessage(for: .current, protocolName: "Leasehold")
        }
    }
}
