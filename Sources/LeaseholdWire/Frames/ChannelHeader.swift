package import LeaseholdBase

/// Says that the bytes after this frame belong to a channel. The body of ``FrameKind/channel``.
///
///     | frame header | number u64 | byteCount u32 | action u8 | byteCount bytes of whole frames …
///
/// A channel is a connection within a connection. It begins with a ``ClientHello`` that has a proof, and has an
/// identity of its own. Its bytes follow the header unchanged, so an error in them ends only the channel.
package struct ChannelHeader: Hashable, Sendable {
    /// What happens to a channel. The numbers never change.
    package enum Action: UInt8, Sendable {
        /// From the client: the bytes are the first of a new channel.
        case open = 1
        /// The bytes continue a channel. They are ignored if it has ended.
        case data = 2
        /// The sender has ended the channel. There is no response.
        case close = 3
        /// From the client: it has processed ``ChannelHeader/acknowledgedBytes`` more bytes of the channel. A node holds
        /// back the reads of a channel that is far behind, so that its responses do not delay the other channels.
        case acknowledge = 4
    }

    /// The bytes that one acknowledgement stands for.
    package static let acknowledgedBytes = 64 << 10

    package var action: Action
    /// Chosen by the client, and meaningful only on its connection. The client does not use it again.
    package var number: UInt64
    /// How many bytes follow: at most ``WireLimits/frameBytes``.
    package var byteCount: Int

    package init(_ action: Action, number: UInt64, byteCount: Int = 0) {
        (self.action, self.number, self.byteCount) = (action, number, byteCount)
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.channel, in: &bytes)
        bytes.append(uint64: number)
        bytes.append(uint32: UInt32(byteCount))
        bytes.append(action.rawValue)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        number = try reader.uint64()
        byteCount = Int(try reader.uint32())
        guard let action = Action(rawValue: try reader.byte()), byteCount <= WireLimits.frameBytes else {
            throw .invalid
        }
        self.action = action
        try reader.expectEnd()
    }
}
