internal import LeaseholdBase

/// The contents of a frame. The numbers never change. Those below 32 are for connections between nodes.
package enum FrameKind: UInt8, Hashable, Sendable, CaseIterable {
    /// From either side, before it closes the connection: ``ConnectionErrorMessage``.
    case connectionError = 1
    /// The first frame from the node that opened the connection: `PeerHello`.
    case peerHello = 2
    /// The response to ``peerHello``: a `PeerHello` with the chosen protocol version.
    case peerHelloResponse = 3
    /// A Raft message without entries: see `RaftMessageCodec`.
    case raftMessage = 4
    /// A Raft append with its entries: see `RaftMessageCodec`.
    case raftAppendEntries = 5
    /// A chunk of a snapshot, or the reply to one: see `SnapshotMessageCodec`.
    case snapshot = 7
    /// What a declared node says about itself, as a request and as its response: `NodeReport`. It needs no
    /// ``peerHello``, because the node may have no ID yet.
    case nodeReport = 8
    /// A client's request that a follower forwards to the leader: `ForwardedRequest`. The leader answers with a
    /// ``response`` frame on the same connection.
    case forwardedRequest = 16

    /// The client's first frame: ``ClientHello``.
    case clientHello = 32
    /// The response to ``clientHello``: ``ServerHello``.
    case serverHello = 33
    /// A client's request: ``ClientRequestView``.
    case request = 35
    /// The response to a request: ``ClientResponseView``.
    case response = 36
    /// A client checks the connection: ``Ping``.
    case ping = 37
    /// The response to a ping: ``Pong``.
    case pong = 38
    /// The leader has changed: ``LeaderNotice``.
    case leaderNotice = 39
    /// Events and grants for a client: ``ServerPush``.
    case push = 40
    /// A client has processed pushes: ``PushAcknowledgement``.
    case pushAcknowledgement = 41
    /// A request that a follower may forward to the leader, with the layout of ``request``.
    case forwardableRequest = 42
    /// The bytes after this frame belong to one of several identities on the connection: ``ChannelHeader``.
    case channel = 43
}

/// The header of every frame.
///
///     0        4          8       9      10      12      16
///     | length | checksum | format| kind | zero  | group | body …
///
/// All fields are little-endian. The length is that of the whole frame. The checksum is CRC-32C over the length and
/// everything after the checksum. So a damaged length is detected too, after at most 1 MiB of data (trap 44). The group
/// is reserved for clusters with several logs. This build supports group 0.
package struct FrameHeader: Hashable, Sendable {
    package static let byteCount = 16
    package static let format: UInt8 = 1

    package var kind: FrameKind
    /// The log that the frame is about.
    package var group: UInt32

    @inlinable package init(kind: FrameKind, group: UInt32 = 0) {
        self.kind = kind
        self.group = group
    }
}

package enum FrameWriter {
    /// Starts a frame and returns its offset. Append the body, then call ``finish(at:in:)``.
    @inlinable package static func begin(_ kind: FrameKind, group: UInt32 = 0, in bytes: inout [UInt8]) -> Int {
        let start = bytes.count
        bytes.append(uint64: 0, UInt64(FrameHeader.format) | UInt64(kind.rawValue) << 8 | UInt64(group) << 32)
        return start
    }

    /// Completes the frame at an offset: fills in its length and checksum.
    /// - Returns: False if the frame is longer than 1 MiB. The buffer is then as it was before the frame.
    /// - Complexity: O(frame). Does not allocate.
    @discardableResult
    package static func finish(at start: Int, in bytes: inout [UInt8]) -> Bool {
        let length = bytes.count - start
        precondition(start >= 0 && length >= FrameHeader.byteCount, "a frame must have been started at this offset")
        guard length <= WireLimits.frameBytes else {
            bytes.removeSubrange(start...)
            return false
        }
        bytes.overwrite(uint32: UInt32(length), at: start)
        let checksum = unsafe FrameChecksum.of(bytes.span.bytes.extracting(start..<bytes.count))
        bytes.overwrite(uint32: checksum, at: start + 4)
        return true
    }
}

/// The checksum of a frame, without the checksum field itself.
enum FrameChecksum {
    static func of(_ frame: RawSpan) -> UInt32 {
        let length = CRC32C.checksum(frame.extracting(0..<4))
        return CRC32C.checksum(frame.extracting(8..<frame.byteCount), from: length)
    }
}
