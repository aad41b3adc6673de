package import LeaseholdBase

/// The versions of the state machine's commands that a node supports, and that its cluster uses.
///
/// A program that does not state its levels has level 1.
@frozen package struct CommandLevels: Hashable, Sendable {
    /// The encoded size in bytes.
    package static let byteCount = 16
    /// The greatest level that the node's program supports.
    package var supported: UInt64
    /// The level that the cluster uses, as of the entries that the node has applied.
    package var active: UInt64

    /// Memberwise initializer.
    @inlinable package init(supported: UInt64, active: UInt64) {
        self.supported = supported
        self.active = active
    }

    /// The levels of a program that does not state any.
    package static let first = CommandLevels(supported: 1, active: 1)

    /// Appends the encoded levels.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: supported)
        bytes.append(uint64: active)
    }

    /// Decodes the levels from optional fields. If there are none, the result is ``first``.
    @_lifetime(reader: copy reader)
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        guard reader.remaining > 0 else {
            self = .first
            return
        }
        supported = try reader.uint64()
        active = try reader.uint64()
        guard supported > 0, active > 0 else { throw .invalid }
    }
}
