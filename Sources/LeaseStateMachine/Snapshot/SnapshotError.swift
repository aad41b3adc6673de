internal import LeaseholdBase

/// Why a snapshot cannot be loaded. Offsets count from the first byte of the snapshot.
package enum SnapshotError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The bytes are damaged, incomplete, or describe an impossible state.
    case corrupt(section: String, offset: Int, reason: String)
    /// The snapshot was written by a newer version, or by one from before the first release.
    case unsupported(section: String, offset: Int, reason: String)

    /// The stable code for scripts: `corrupt` or `not_supported`.
    package var code: String {
        switch self {
        case .corrupt: "corrupt"
        case .unsupported: "not_supported"
        }
    }

    package var description: String {
        switch self {
        case .corrupt(let section, let offset, let reason):
            "the snapshot is corrupt at offset \(offset), in its \(section): \(reason)"
        case .unsupported(let section, let offset, let reason):
            "the snapshot was written by another version, at offset \(offset), in its \(section): \(reason)"
        }
    }
}
