/// The SHA-256 hash of a credential.
///
/// Comparing two hashes takes the same time wherever they differ. So the time reveals nothing about a stored hash.
public struct CredentialHash: Hashable, Sendable {
    /// The size of a hash in bytes.
    public static let byteCount = 32

    /// The first 8 bytes, by which a hash is found among others.
    public let prefix: UInt64
    private let second, third, fourth: UInt64

    /// Reads a hash.
    public init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        prefix = try reader.uint64()
        second = try reader.uint64()
        third = try reader.uint64()
        fourth = try reader.uint64()
    }

    /// Creates a hash from its bytes. Nil if there are not exactly 32.
    public init?(_ bytes: RawSpan) {
        guard bytes.byteCount == Self.byteCount else { return nil }
        var reader = ByteReader(bytes)
        do { try self.init(decoding: &reader) } catch { return nil }
    }

    /// Appends the 32 bytes.
    public func encode(into bytes: inout [UInt8]) {
        for word in [prefix, second, third, fourth] { bytes.append(uint64: word) }
    }

    /// Compares all bytes.
    public static func == (left: CredentialHash, right: CredentialHash) -> Bool {
        (left.prefix ^ right.prefix) | (left.second ^ right.second) | (left.third ^ right.third)
            | (left.fourth ^ right.fourth) == 0
    }
}
