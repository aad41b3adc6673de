package import LeaseholdBase

/// The versions of the state machine's commands that a node supports, and that its cluster uses.
package struct CommandLevels: Hashable, Sendable {
    /// The greatest level that the node's program supports.
    package var supported: UInt64
    /// The level that the cluster uses, as of the entries that the node has applied.
    package var active: UInt64

    @inlinable package init(supported: UInt64, active: UInt64) {
        self.supported = supported
        self.active = active
    }

    /// The levels of the first version.
    package static let first = CommandLevels(supported: 1, active: 1)

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: supported)
        bytes.append(uint64: active)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        supported = try reader.uint64()
        active = try reader.uint64()
        guard supported > 0, active > 0 else { throw .invalid }
    }
}
