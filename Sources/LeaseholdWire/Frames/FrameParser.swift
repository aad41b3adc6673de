import LeaseholdBase

/// The result of parsing received bytes.
package enum ParsedFrame: Hashable, Sendable {
    /// The first frame is incomplete. At least `total` bytes are needed.
    case incomplete(total: Int)
    /// A complete frame with a valid checksum. The next frame starts at `consumed`.
    case frame(FrameHeader, body: Range<Int>, consumed: Int)
    /// The bytes are not a valid frame. Send the code and close the connection.
    case invalid(ConnectionErrorCode)
}

/// Finds frames in received bytes. The parser has no state: if a frame is incomplete, call it again with more bytes.
package enum FrameParser {
    /// Parses the first frame. It is invalid as soon as it announces more than `maxBytes`.
    /// - Complexity: O(1) while the frame is incomplete, otherwise O(frame). Does not allocate.
    package static func next(in received: RawSpan, maxBytes: Int = WireLimits.frameBytes) -> ParsedFrame {
        let available = received.byteCount
        guard available >= 4 else { return .incomplete(total: FrameHeader.byteCount) }
        let length = Int(load32(received, at: 0))
        guard length >= FrameHeader.byteCount, length <= maxBytes else { return .invalid(.frameLength) }
        guard available >= length else { return .incomplete(total: length) }
        guard FrameChecksum.of(received.extracting(0..<length)) == load32(received, at: 4) else {
            return .invalid(.checksum)
        }
        return header(of: received, length)
    }

    /// Whether bytes that are no frame begin an HTTP response. Four bytes are enough to reject a frame.
    package static func isHTTPResponse(_ received: RawSpan) -> Bool { received.hasPrefix(text: "HTTP") }

    /// Parses the rest of the header, after the checksum was verified.
    private static func header(of received: RawSpan, _ length: Int) -> ParsedFrame {
        let fields = load32(received, at: 8)
        guard UInt8(truncatingIfNeeded: fields) == FrameHeader.format, fields >> 16 == 0 else {
            return .invalid(.format)
        }
        guard let kind = FrameKind(rawValue: UInt8(truncatingIfNeeded: fields >> 8)) else { return .invalid(.kind) }
        let header = FrameHeader(kind: kind, group: load32(received, at: 12))
        return .frame(header, body: FrameHeader.byteCount..<length, consumed: length)
    }

    private static func load32(_ bytes: RawSpan, at offset: Int) -> UInt32 {
        unsafe bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self).littleEndian
    }
}
