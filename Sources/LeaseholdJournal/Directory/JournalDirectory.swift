package import LeaseholdBase

/// Initializes data directories and identifies existing ones.
package enum JournalDirectory {
    /// Exists in a restored directory until everything else in it is durable.
    static let restoreInProgressFile = "restoring"

    /// Returns the owner of a data directory, or nil if it is empty or its initialization was interrupted.
    ///
    /// Initialization writes the identity file last. Without that file, the journal must not contain any batch, or the
    /// directory is corrupt. An interrupted restore throws ``JournalError/restoreIncomplete``, because a new cluster
    /// must not bootstrap in such a directory.
    package static func identity(
        on disk: inout some Disk
    ) throws(JournalError) -> DirectoryIdentity? {
        if let identity = try readIdentity(on: &disk) { return identity }
        if try disk.journalFileExists(restoreInProgressFile) { throw .restoreIncomplete }
        return nil
    }

    /// Like ``identity(on:)``, but allows an interrupted restore.
    private static func readIdentity(
        on disk: inout some Disk
    ) throws(JournalError) -> DirectoryIdentity? {
        var bytes: [UInt8] = []
        do {
            try disk.read(DirectoryIdentity.file, at: 0, count: 4096, into: &bytes)
            return try unsafe DirectoryIdentity.decode(bytes.span.bytes)
        } catch let error as DiskError {
            guard error.reason == .notFound else { throw .disk(error, call: "read", file: DirectoryIdentity.file) }
        } catch let error as JournalError {
            throw error
        } catch {
            return nil
        }
        guard try !hasBatch(on: &disk) else {
            throw .corrupt(
                file: DirectoryIdentity.file, offset: 0, reason: "the file is missing, but the journal contains data")
        }
        return nil
    }

    private static func hasBatch(on disk: inout some Disk) throws(JournalError) -> Bool {
        for segment in try disk.journalFiles().segments {
            var cursor = try SegmentCursor(segment, on: &disk)
            if case .batch = try cursor.next(on: &disk) { return true }
        }
        return false
    }

    /// Whether a data directory contains a batch or a snapshot, or cannot be read.
    package static func mayHaveData(on disk: inout some Disk) -> Bool {
        (try? hasBatch(on: &disk) || !disk.snapshotFiles().isEmpty) ?? true
    }

    /// Returns the names of all segments, relative to the data directory.
    package static func segmentNames(on disk: inout some Disk) throws(JournalError) -> [String] {
        try disk.journalFiles().segments
    }

    /// Initializes a data directory with an empty first segment and the identity file. When this returns, everything is
    /// durable except the name of the data directory itself. After a crash, call it again.
    /// - Parameters:
    ///   - disk: The data directory. It must exist.
    ///   - identity: The owner. Its incarnation is a nonzero random number.
    ///   - cluster: The cluster that has already added this directory as a member, if any.
    ///   - configuration: Determines the size of the first segment.
    ///   - seed: A random number, for the ID of the segment.
    package static func initialize(
        on disk: inout some Disk, identity: DirectoryIdentity, cluster: ClusterID = .uninitialized,
        configuration: JournalConfiguration, seed: UInt64
    ) throws(JournalError) {
        guard try self.identity(on: &disk) == nil else { throw .alreadyInitialized }
        try removeLeftovers(&disk)
        var random = RandomSource(seed: seed)
        let header = SegmentHeader(
            identity: JournalIdentity(
                group: identity.group, node: identity.node, incarnation: identity.incarnation, cluster: cluster),
            segmentID: random.next(), firstIndex: LogIndex(1), firstBatch: 1, previousTerm: .zero, term: .zero)
        try writeFirstSegmentAndIdentity(header, identity, configuration, on: &disk)
    }

    /// Initializes a data directory from a snapshot, for a node of a cluster that is restored from a backup. The log
    /// starts after the last entry of the snapshot.
    ///
    /// A crash must not leave a directory that looks empty. A new cluster could bootstrap in it, with tokens that start
    /// at 1 and without a quarantine (trap 45). Therefore a marker file is written first, and only another restore
    /// accepts a directory that contains it. Once the identity file exists, everything is durable and the marker has no
    /// meaning.
    /// - Parameters:
    ///   - snapshot: Describes the restored state, its new cluster, and a membership of this node alone.
    ///   - content: Appends the next bytes of the snapshot's content. Returns true at the end.
    package static func initialize(
        on disk: inout some Disk, identity: DirectoryIdentity, configuration: JournalConfiguration, seed: UInt64,
        restoring snapshot: SnapshotHeader, content: (inout [UInt8]) -> Bool
    ) throws(JournalError) {
        guard try readIdentity(on: &disk) == nil else { throw .alreadyInitialized }
        try disk.journalCreate(restoreInProgressFile)
        try disk.journalSync(restoreInProgressFile)
        try disk.journalSyncDirectory("")
        try removeLeftovers(&disk)
        let id = try writeSnapshot(snapshot, content, on: &disk)
        var random = RandomSource(seed: seed)
        let header = SegmentHeader(
            identity: JournalIdentity(
                group: identity.group, node: identity.node, incarnation: identity.incarnation,
                cluster: snapshot.cluster),
            segmentID: random.next(), firstIndex: snapshot.lastIndex.next, firstBatch: 1,
            previousTerm: snapshot.lastTerm, term: snapshot.lastTerm,
            latestInstall: SnapshotInstall(id: id, resetsLog: true))
        try writeFirstSegmentAndIdentity(header, identity, configuration, on: &disk)
        try disk.journalRemove(restoreInProgressFile)
        try disk.journalSyncDirectory("")
    }

    private static func writeSnapshot(
        _ snapshot: SnapshotHeader, _ content: (inout [UInt8]) -> Bool, on disk: inout some Disk
    ) throws(JournalError) -> SnapshotID {
        var writer = SnapshotFileWriter(snapshot)
        var bytes: [UInt8] = []
        var offset = 0
        var id: SnapshotID?
        try disk.journalCreate(SnapshotName.taking)
        while true {
            bytes.removeAll(keepingCapacity: true)
            writer.drainOutput(into: &bytes)
            try unsafe disk.journalWrite(SnapshotName.taking, at: offset, bytes.span.bytes)
            offset += bytes.count
            if let id {
                try disk.journalSync(SnapshotName.taking)
                try disk.journalRename(SnapshotName.taking, to: SnapshotName.permanent(snapshot.lastIndex))
                return id
            }
            bytes.removeAll(keepingCapacity: true)
            let isLast = content(&bytes)
            unsafe writer.append(bytes.span.bytes)
            if isLast { id = writer.finish() }
        }
    }

    /// Creates the journal folder and removes the files of an interrupted initialization.
    private static func removeLeftovers(_ disk: inout some Disk) throws(JournalError) {
        try disk.journalMakeDirectory(SegmentName.directory)
        try disk.journalSyncDirectory("")
        let files = try disk.journalFiles()
        for file in files.segments + files.temporary { try disk.journalRemove(file) }
        for snapshot in try disk.snapshotFiles() { try disk.journalRemove(snapshot.name) }
    }

    /// Writes the first segment and then the identity file.
    private static func writeFirstSegmentAndIdentity(
        _ header: SegmentHeader, _ identity: DirectoryIdentity, _ configuration: JournalConfiguration,
        on disk: inout some Disk
    ) throws(JournalError) {
        var bytes = [UInt8](repeating: 0, count: JournalFormat.segmentHeaderBytes)
        header.encode(over: &bytes, at: 0)
        try disk.journalCreate(SegmentName.preallocated)
        try unsafe disk.journalWrite(SegmentName.preallocated, at: 0, bytes.span.bytes)
        try disk.journalFill(SegmentName.preallocated, from: bytes.count, to: configuration.segmentBytes(holding: 0))
        try disk.journalSync(SegmentName.preallocated)
        try disk.journalRename(SegmentName.preallocated, to: SegmentName.plain(header.firstIndex))
        try disk.journalSyncDirectory(SegmentName.directory)

        let content = identity.encode()
        try disk.journalCreate(DirectoryIdentity.temporaryFile)
        try unsafe disk.journalWrite(DirectoryIdentity.temporaryFile, at: 0, content.span.bytes)
        try disk.journalSync(DirectoryIdentity.temporaryFile)
        try disk.journalRename(DirectoryIdentity.temporaryFile, to: DirectoryIdentity.file)
        try disk.journalSyncDirectory("")
    }
}
