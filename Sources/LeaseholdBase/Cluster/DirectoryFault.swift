/// Why a data directory must never take part in consensus again.
package enum DirectoryFault: UInt8, CaseIterable, Sendable {
    /// It lacks writes that another member has seen, or it is a copy of a directory in use.
    case rolledBack = 1
    /// It has committed entries that a leader contradicts. They may exist nowhere else.
    case diverged
    /// Its node has computed another state than a majority from the same log.
    case stateDiverged

    /// Whether the other nodes have everything that matters in it, so that a new directory can replace it.
    package var isReplaceable: Bool { self != .diverged }
}
