package import LeaseholdBase

extension Journal {
    /// Recovers the journal of a data directory. Passes its contents to the visitor, in order.
    ///
    /// Each segment is read to the end of the file. A damaged batch is corruption if another batch follows it, or if the
    /// sync marker covers it. So is anything inconsistent with earlier data. Recovery then changes nothing, and the error
    /// contains the file and the offset (trap 41). Any other damaged batch is taken for a torn write, which was never
    /// acknowledged. Recovery truncates it, and sets ``Journal/tornTail``.
    ///
    /// After an unclean shutdown, the data that was read may exist only in the cache of the kernel, and another sync
    /// would not help (trap 42). Recovery therefore copies the valid batches of the last segment to a new file, syncs
    /// it, and renames it over the old one. A crash leaves either the old or the new file. After a clean shutdown, only
    /// the sync marker is written and synced again, unless an uninstalled snapshot has to be removed.
    ///
    /// If segments were removed, recovery starts from the latest installed snapshot. If that is damaged, it uses an
    /// older one that the log still continues, and sets ``Journal/snapshotWarning``.
    ///
    /// Memory: the largest batch, at least 1 MiB, in addition to the journal's own state.
    /// - Parameters:
    ///   - disk: The data directory.
    ///   - node: The expected owner.
    ///   - cluster: The expected cluster, if known. Directories from before the bootstrap are accepted.
    ///   - configuration: Sizes and times. Existing segments keep their size.
    ///   - seed: A new random number for each call, for the IDs of segments.
    ///   - visitor: Receives the contents. Discard it if this throws.
    package static func recover<Visitor: JournalVisitor>(
        from disk: inout some Disk, node: NodeID, cluster: ClusterID? = nil, configuration: JournalConfiguration,
        seed: UInt64, visitor: inout Visitor
    ) throws(JournalError) -> Journal {
        guard let owner = try JournalDirectory.identity(on: &disk) else { throw .notInitialized }
        guard owner.node == node else {
            throw .wrongIdentity(
                file: DirectoryIdentity.file, expected: "node \(node)", found: "node \(owner.node)")
        }
        var state = RecoveryState(
            identity: JournalIdentity(group: owner.group, node: owner.node, incarnation: owner.incarnation),
            spacing: configuration.indexSpacingBytes)
        let names = try disk.journalFiles()
        var cursors: [SegmentCursor] = []
        for name in names.segments { cursors.append(try SegmentCursor(name, on: &disk)) }
        cursors.sort { $0.precedes($1) }
        guard let last = cursors.indices.last else {
            throw .corrupt(file: SegmentName.directory, offset: 0, reason: "there are no segments")
        }
        let files = try SnapshotFiles(cursors[last], on: &disk)
        state.baseSnapshot = files.base
        state.allowsRemovedBatches = files.base != nil
        if files.usesOlderSnapshot { state.marks.hit(.olderSnapshotRecovered) }
        try files.replay(to: &visitor, cluster: cluster, first: cursors[0].header, on: &disk)
        var segments: [JournalSegment] = []
        var isClear = true
        for index in cursors.indices {
            try state.beginSegment(cursors[index])
            let next = index == last ? nil : cursors[index + 1].header.firstBatch
            isClear = try readSegment(&cursors[index], index, next: next, &state, on: &disk, &visitor)
            let cursor = cursors[index]
            segments.append(
                JournalSegment(name: cursor.name, header: cursor.header, size: cursor.size, end: cursor.offset))
            cursors[index].releaseMemory()
        }
        if let cluster, state.identity.cluster != .uninitialized, state.identity.cluster != cluster {
            throw .wrongIdentity(
                file: segments[last].name, expected: "cluster \(cluster)", found: "cluster \(state.identity.cluster)")
        }

        try files.validateLog(of: state, in: segments[last].name)
        if !isClear { state.marks.hit(.tornTailTruncated) }
        if !names.temporary.isEmpty { state.marks.hit(.temporaryFileRemoved) }
        // If the lock has failed, a running node may be about to install a leftover snapshot. That node stops when its
        // segment is replaced, so it does not rely on a snapshot that is removed here.
        let keepsLastSegment = state.isCleanShutdown && isClear && !files.hasUninstalledSnapshot
        state.marks.hit(keepsLastSegment ? .cleanShutdownRecovered : .lastSegmentRewritten)
        // All checks have passed, so the directory may be changed now.
        for file in names.temporary { try disk.journalRemove(file) }
        // Initialization may have been interrupted between the rename of the identity file and the sync of its name.
        try disk.journalSyncDirectory("")
        let marker = state.encodeSyncMarker(segmentID: segments[last].header.segmentID)
        try rewriteLastSegment(&segments[last], marker: marker, isClean: keepsLastSegment, configuration, on: &disk)
        // Only now is the record durable that makes the older snapshots obsolete (trap 37).
        for file in files.leftovers {
            state.marks.hit(.staleSnapshotRemoved)
            try disk.journalRemove(file)
        }
        var journal = Journal(state, segments, configuration, seed: seed)
        journal.snapshotWarning = files.warning
        if !isClear { journal.tornTail = (segments[last].name, segments[last].end) }
        return journal
    }

    /// Reads a segment to its end. Returns whether only zeros follow the last batch.
    ///
    /// - Parameter next: The number of the first batch in the next segment, if there is one.
    private static func readSegment(
        _ cursor: inout SegmentCursor, _ index: Int, next: UInt64?, _ state: inout RecoveryState,
        on disk: inout some Disk, _ visitor: inout some JournalVisitor
    ) throws(JournalError) -> Bool {
        while true {
            switch try cursor.next(on: &disk) {
            case .batch(let batch, let offset):
                try state.applyBatch(batch, cursor.payload, offset: offset, segment: index, in: cursor.name, &visitor)
            case .end(let isClear):
                if let gap = cursor.missingBatchError(before: next) { throw gap }
                state.endSegment(cursor, &visitor)
                return isClear
            }
        }
    }

    /// Makes the valid batches of the last segment durable, with their sync marker. Only zeros follow them.
    private static func rewriteLastSegment(
        _ segment: inout JournalSegment, marker: [UInt8], isClean: Bool, _ configuration: JournalConfiguration,
        on disk: inout some Disk
    ) throws(JournalError) {
        if isClean {
            // All batches were durable when the marker was written. Only the marker itself may not be.
            try unsafe disk.journalWrite(segment.name, at: JournalFormat.syncMarkerOffset, marker.span.bytes)
            try disk.journalSync(segment.name)
            try disk.journalSyncDirectory(SegmentName.directory)
            return
        }
        let copy = SegmentName.recovery
        var size = configuration.segmentBytes(holding: segment.end - JournalFormat.firstBatchOffset)
        do throws(JournalError) { try writeCopy(copy, of: segment, marker: marker, size: size, on: &disk) } catch {
            guard case .disk(let failure, _, _) = error, failure.reason == .outOfSpace else { throw error }
            // A full disk must not keep a node from starting and voting. Without a free inode, there is no copy.
            try? disk.journalRemove(copy)
            size = min(size, JournalFormat.aligned(segment.end + minFreeSegmentBytes))
            try writeCopy(copy, of: segment, marker: marker, size: size, on: &disk)
        }
        try disk.journalRename(copy, to: segment.name)
        try disk.journalSyncDirectory(SegmentName.directory)
        segment.size = size
    }

    /// The free space in the last segment if the disk is too full for a whole segment, in bytes.
    private static let minFreeSegmentBytes = 64 << 10

    /// Copies the valid batches of a segment to a new file, and makes it durable.
    private static func writeCopy(
        _ copy: String, of segment: JournalSegment, marker: [UInt8], size: Int, on disk: inout some Disk
    ) throws(JournalError) {
        var piece: [UInt8] = []
        try disk.journalCreate(copy)
        var offset = 0
        while offset < segment.end {
            piece.removeAll(keepingCapacity: true)
            let count = min(SegmentCursor.chunkBytes, segment.end - offset)
            try disk.journalRead(segment.name, at: offset, count: count, into: &piece)
            guard piece.count == count else {
                throw .corrupt(
                    file: segment.name, offset: offset, reason: "the file was truncated while it was being read")
            }
            // The copy gets its name only after its sync, so its marker can already cover all its batches.
            if offset == 0 {
                piece.replaceSubrange(JournalFormat.syncMarkerOffset..<JournalFormat.firstBatchOffset, with: marker)
            }
            try unsafe disk.journalWrite(copy, at: offset, piece.span.bytes)
            offset += count
        }
        try disk.journalFill(copy, from: segment.end, to: size)
        try disk.journalSync(copy)
    }

    /// Creates an idle journal that continues the recovered log.
    private init(
        _ state: RecoveryState, _ segments: [JournalSegment], _ configuration: JournalConfiguration, seed: UInt64
    ) {
        self.configuration = configuration
        self.identity = state.identity
        self.segments = segments
        self.lastSyncedBatch = state.lastBatch
        self.terms = state.terms
        self.batchIndex = state.batchIndex
        self.durableLastIndex = state.log.lastIndex
        self.isCleanShutdown = state.isCleanShutdown
        self.random = RandomSource(seed: seed)
        self.marks = state.marks
        self.olderBytes = segments.dropLast().reduce(0) { $0 + $1.size }
        self.snapshot = state.baseSnapshot
        self.latestInstall = state.latestInstall
        self.logResetSegment = state.logResetSegment ?? 0
        self.appendedBytes = state.bytesSinceSnapshot
        self.segmentRemoval = state.baseSnapshot == nil ? .idle : .needed
        if state.baseSnapshot != nil { marks.hit(.snapshotRecovered) }
        pending.reset(to: state.log)
        inFlight.reset(to: state.log)
    }
}
