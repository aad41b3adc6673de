internal import LeaseholdBase

/// Bounds the memory of a handshake, by following the records that the other side sends.
///
/// OpenSSL allocates 128 KiB as soon as four bytes announce a hello of that size, and has no setting for it.
struct HandshakeSizeLimit {
    /// The largest message that is not encrypted. A hello with post-quantum keys has about 3 KiB.
    static var maxHelloBytes: Int { 16 << 10 }
    /// The most bytes until the handshake is complete, including data that arrives together with its end. With
    /// padding, each encrypted message can have 16 KiB.
    static var maxTotalBytes: Int { 128 << 10 }
    private static var handshakeRecord: UInt8 { 0x16 }

    /// The position in a sequence of items that begin with a type and end their header with a length.
    private struct Framing {
        let headerBytes: Int
        let lengthBytes: Int
        var type: UInt8 = 0
        var headerOffset = 0
        /// The bytes of content that are still to come.
        var remaining = 0

        /// Returns whether the byte is content.
        mutating func advance(_ byte: UInt8) -> Bool {
            if headerOffset == 0, remaining > 0 {
                remaining -= 1
                return true
            }
            if headerOffset == 0 { type = byte }
            if headerOffset >= headerBytes - lengthBytes { remaining = remaining << 8 | Int(byte) }
            headerOffset = (headerOffset + 1) % headerBytes
            return false
        }
    }

    private var record = Framing(headerBytes: 5, lengthBytes: 2)
    private var message = Framing(headerBytes: 4, lengthBytes: 3)
    private var totalBytes = 0
    private(set) var isExceeded = false

    /// Follows the next bytes of the connection.
    mutating func add(_ bytes: RawSpan) {
        totalBytes += bytes.byteCount
        if totalBytes > Self.maxTotalBytes { isExceeded = true }
        var offset = 0
        while offset < bytes.byteCount, !isExceeded {
            if record.advance(bytes[offset]), record.type == Self.handshakeRecord {
                _ = message.advance(bytes[offset])
                isExceeded = message.remaining > Self.maxHelloBytes
            }
            offset += 1
        }
    }
}
