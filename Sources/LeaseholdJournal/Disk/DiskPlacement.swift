package import LeaseholdBase

/// Chooses the thread for each disk effect. Every driver uses it, so that the simulator and the server behave alike.
///
/// While the disk is fast, batches are synced on the event loop, which avoids thread switches. After a slow sync, a
/// separate thread syncs them until 1,000 syncs in a row were fast. Another thread always prepares segments and syncs
/// directories, because no batch waits for that. The journal cannot tell the difference, since it handles a completion
/// in each case.
package struct DiskPlacement: Hashable, Sendable {
    /// Where an effect is performed.
    @frozen package enum AssignedThread: Hashable, Sendable {
        /// The event loop, which is blocked meanwhile.
        case loop
        /// The thread that syncs batches while the disk is slow.
        case syncThread
        /// The thread for work that no batch waits for.
        case backgroundThread
    }

    /// A sync of a batch that takes longer moves to the sync thread.
    package let slowSyncThreshold: Nanoseconds
    /// Whether the event loop syncs batches.
    package private(set) var isInline = true
    private var consecutiveFastSyncs = 0
    /// Files that no batch waits for: preallocated segments and snapshots.
    private var backgroundFiles: [FileID] = []

    /// How many fast syncs in a row move the syncs back to the event loop.
    package static let fastSyncsBeforeInline = 1_000

    /// Creates a placement that starts on the event loop.
    ///
    /// - Parameter electionTimeout: A sync may block the event loop for a twentieth of it.
    package init(electionTimeout: Nanoseconds) { slowSyncThreshold = electionTimeout / 20 }

    /// Returns the thread for an effect. Call this in the order of the effects, because the role of a file changes with
    /// its name. For a sync, it can be called repeatedly.
    package mutating func assignThread(to effect: DiskEffect) -> AssignedThread {
        switch effect.operation {
        case .sync(let file): return backgroundFiles.contains(file) ? .backgroundThread : isInline ? .loop : .syncThread
        case .syncDirectory: return .backgroundThread
        case .create(let file, _): backgroundFiles.append(file)
        case .open(let file, let name): if name.hasSuffix(SegmentName.temporarySuffix) { backgroundFiles.append(file) }
        case .rename(let file, _, _): backgroundFiles.removeAll { $0 == file }
        case .close(let file): backgroundFiles.removeAll { $0 == file }
        case .fill, .write, .writeSnapshot, .read, .remove, .verify: break
        }
        return .loop
    }

    /// Records how long the sync of a batch took on any thread.
    package mutating func recordSyncDuration(_ time: Nanoseconds) {
        if time > slowSyncThreshold {
            isInline = false
            consecutiveFastSyncs = 0
        } else if !isInline {
            consecutiveFastSyncs += 1
            if consecutiveFastSyncs >= Self.fastSyncsBeforeInline { isInline = true }
        }
    }
}
