package import LeaseholdBase

/// The contents of the identity file. It is written atomically, as the last step of initializing a data directory.
///
///      0        4          8        9            10     12
///      | magic  | checksum | format | length / 8 | zero | group |
///     16                  24              32
///      | node              | incarnation   |
///
/// The checksum covers bytes 8 to 32. The cluster ID is not part of it, because it is only known after the bootstrap.
/// Batches contain it.
package struct DirectoryIdentity: Hashable, Sendable {
    /// The consensus group. Currently always 0.
    package var group: UInt32
    /// The node that owns the directory.
    package var node: NodeID
    /// The lifetime of the directory, drawn at random when it was initialized (trap 36).
    package var incarnation: Incarnation

    /// Creates an instance from its fields.
    package init(group: UInt32 = 0, node: NodeID, incarnation: Incarnation) {
        self.group = group
        self.node = node
        self.incarnation = incarnation
    }

    /// The name of the file, relative to the data directory.
    static let file = "identity"
    static let temporaryFile = "identity.tmp"
    static let byteCount = 32

    /// Encodes the contents of the file.
    package func encode() -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: Self.byteCount)
        bytes.overwrite(uint32: JournalFormat.identityMagic, at: 0)
        bytes.overwrite(uint32: UInt32(JournalFormat.version) | UInt32(Self.byteCount / 8) << 8, at: 8)
        bytes.overwrite(uint32: group, at: 12)
        bytes.overwrite(uint64: node.rawValue, at: 16)
        bytes.overwrite(uint64: incarnation.rawValue, at: 24)
        let checksum = unsafe CRC32C.checksum(bytes.span.bytes.extracting(8..<Self.byteCount))
        bytes.overwrite(uint32: checksum, at: 4)
        return bytes
    }

    /// Decodes the contents of the file. Malformed input never causes a trap.
    package static func decode(_ bytes: RawSpan) throws(JournalError) -> DirectoryIdentity {
        guard JournalFormat.hasValidHeader(bytes, magic: JournalFormat.identityMagic) else {
            throw .corrupt(file: file, offset: 0, reason: "the file is damaged")
        }
        do {
            var reader = ByteReader(bytes)
            _ = try reader.uint64()
            let format = try reader.byte()
            let length = Int(try reader.byte()) * 8
            let zero = try reader.uint16()
            guard format == JournalFormat.version, length == byteCount, zero == 0 else {
                let version = FormatVersion(found: format, oldest: JournalFormat.version, newest: JournalFormat.version)
                throw JournalError.unsupported(file: file, offset: 0, reason: "identity " + version.unsupportedReason)
            }
            return DirectoryIdentity(
                group: try reader.uint32(), node: NodeID(try reader.uint64()),
                incarnation: Incarnation(try reader.uint64()))
        } catch let error as JournalError {
            throw error
        } catch {
            throw .corrupt(file: file, offset: 0, reason: "the file is damaged")
        }
    }
}
