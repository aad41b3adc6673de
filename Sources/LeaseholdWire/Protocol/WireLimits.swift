/// All limits of the protocol. The code next to a limit is sent to a side that exceeds it.
package enum WireLimits {
    /// The maximum size of a frame with its header: 1 MiB (``ConnectionErrorCode/frameLength``).
    package static let frameBytes = 1 << 20
    /// The maximum size of a frame until the hello of its sender is accepted: 8 KiB.
    package static let firstFrameBytes = 8 << 10
    /// The maximum size of a frame's body in bytes.
    package static let bodyBytes = frameBytes - FrameHeader.byteCount
    /// The maximum size of all entries in one append, in bytes.
    package static let appendBytes = bodyBytes - 256
    /// The maximum size of a chunk of a snapshot in bytes (``ConnectionErrorCode/malformed``).
    package static let snapshotChunkBytes = 256 << 10
    /// The maximum length of an address in bytes: `host:port`, `[v6]:port` or `unix:path`
    /// (``ConnectionErrorCode/malformed``).
    package static let addressBytes = 255
    /// The maximum length of an error message in bytes. Senders truncate longer ones
    /// (``ConnectionErrorCode/malformed``).
    package static let messageBytes = 1_024
    /// The maximum size of the proof in a handshake, in bytes (``ConnectionErrorCode/malformed``).
    package static let proofBytes = 4_096
    /// The maximum number of members in a status (``ConnectionErrorCode/malformed``).
    package static let statusMembers = 64
    /// The maximum number of leases in a page. A greater limit in a request is reduced to this one.
    package static let pageLeases = 1_000
    /// The maximum number of settings in a response (``ConnectionErrorCode/malformed``).
    package static let settings = 1_024
}
