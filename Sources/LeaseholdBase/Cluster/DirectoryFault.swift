/// Why a data directory must never take part in consensus again.
package enum DirectoryFault: UInt8, CaseIterable, Sendable {
    /// It lacks writes that another member has seen, or it is a copy of a directory in use.
    case rolledBack = 1
    /// It has committed entries that a leader contradicts. They may exist nowhere else.
    case diverged
}
