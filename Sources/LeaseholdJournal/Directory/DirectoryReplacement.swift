internal import LeaseholdBase

/// Replaces the contents of a data directory atomically, and keeps the old contents in its folder `previous`.
///
/// The directory itself cannot be renamed, because it is often a mount point. So the new contents are staged inside it.
/// Their identity file is written last, and commits the replacement. From then on, each start of a node continues it.
/// The name of that file says which step is next, and every step can be repeated:
///
/// | Name | Step |
/// |---|---|
/// | `next.identity` | deletes the contents of `previous` |
/// | `next.retiring` | moves the current files there |
/// | `next.adopting` | moves the staged files into their place |
package enum DirectoryReplacement {
    /// The folder with the old contents. It is a data directory itself.
    package static let previous = "previous"

    private static let committed = "next.identity"
    private static let retiring = "next.retiring"
    private static let adopting = "next.adopting"
    /// Exists if the current files are deleted, and `previous` stays as it is.
    private static let discardMarker = "next.discard"
    private static let previousJournal = previous + "/" + SegmentName.directory

    /// Whether a replacement is committed and not complete.
    package static func isPending(on disk: inout some Disk) throws(JournalError) -> Bool {
        // In the order of the steps, so that a concurrent rename is not missed.
        for name in [committed, retiring, adopting] where try disk.journalFileExists(name) { return true }
        return false
    }

    /// Stages and commits new contents. The node may be running. Only one process may call this at a time.
    /// - Parameters:
    ///   - keepsCurrent: False if the current files are deleted, so that they do not displace those in `previous`.
    ///   - initialize: Initializes the staged directory with ``JournalDirectory``.
    /// - Throws: ``JournalError/alreadyInitialized`` if another replacement is pending.
    package static func stage<Base: Disk>(
        on disk: inout Base, keepsCurrent: Bool,
        _ initialize: (inout StagedDirectory<Base>) throws(JournalError) -> Void
    ) throws(JournalError) {
        guard try !isPending(on: &disk) else { throw .alreadyInitialized }
        for name in try files(in: "", on: &disk) where name.hasPrefix(StagedDirectory<Base>.prefix) {
            try disk.journalRemove(name)
        }
        if !keepsCurrent { try disk.journalCreate(discardMarker) }
        try disk.journalSyncDirectory("")
        var staged = StagedDirectory(base: disk)
        defer { disk = staged.base }
        try initialize(&staged)
    }

    /// Completes a pending replacement. No node may be running in the directory.
    /// - Returns: Whether there was one.
    @discardableResult
    package static func complete<Base: Disk>(on disk: inout Base) throws(JournalError) -> Bool {
        guard try isPending(on: &disk) else { return false }
        // The process that has renamed the identity file may have ended before the new name was durable.
        try disk.journalSyncDirectory("")
        let keepsCurrent = try !disk.journalFileExists(discardMarker)
        if try disk.journalFileExists(committed) {
            if keepsCurrent { try emptyPrevious(on: &disk) }
            try advance(from: committed, to: retiring, on: &disk)
        }
        if try disk.journalFileExists(retiring) {
            try retireCurrent(keeping: keepsCurrent, on: &disk)
            try advance(from: retiring, to: adopting, on: &disk)
        }
        let prefix = StagedDirectory<Base>.stagedName(of: SegmentName.directory + "/")
        for name in try files(in: "", on: &disk) {
            guard let file = name.removingPrefix(prefix) else { continue }
            try disk.journalRename(name, to: SegmentName.directory + "/" + file)
        }
        try disk.journalSyncDirectory(SegmentName.directory)
        if !keepsCurrent { try disk.journalRemove(discardMarker) }
        try advance(from: adopting, to: DirectoryIdentity.file, on: &disk)
        return true
    }

    private static func advance(from step: String, to next: String, on disk: inout some Disk) throws(JournalError) {
        try disk.journalSyncDirectory("")
        try disk.journalRename(step, to: next)
        try disk.journalSyncDirectory("")
    }

    private static func emptyPrevious(on disk: inout some Disk) throws(JournalError) {
        try disk.journalMakeDirectory(previous)
        try disk.journalSyncDirectory("")
        try disk.journalMakeDirectory(previousJournal)
        let identity = previous + "/" + DirectoryIdentity.file
        if try disk.journalFileExists(identity) { try disk.journalRemove(identity) }
        try disk.journalSyncDirectory(previous)
        for file in try files(in: previousJournal, on: &disk) { try disk.journalRemove(file) }
        try disk.journalSyncDirectory(previousJournal)
    }

    /// Moves or deletes whatever is there: a restore also replaces a damaged directory.
    private static func retireCurrent(keeping: Bool, on disk: inout some Disk) throws(JournalError) {
        try disk.journalMakeDirectory(SegmentName.directory)
        var current = try files(in: SegmentName.directory, on: &disk)
        if try disk.journalFileExists(DirectoryIdentity.file) { current.append(DirectoryIdentity.file) }
        for file in current {
            if keeping { try disk.journalRename(file, to: previous + "/" + file) } else { try disk.journalRemove(file) }
        }
        if keeping { for folder in [previousJournal, previous] { try disk.journalSyncDirectory(folder) } }
        try disk.journalSyncDirectory(SegmentName.directory)
    }

    /// The sorted paths of the files in a folder.
    private static func files(in folder: String, on disk: inout some Disk) throws(JournalError) -> [String] {
        do { return try disk.list(folder).sorted().map { folder.isEmpty ? $0 : folder + "/" + $0 } } catch {
            throw .disk(error, call: "list", file: folder)
        }
    }
}
