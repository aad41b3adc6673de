import LeaseholdBase

/// Finds the snapshot from which recovery starts, and the obsolete ones.
///
/// A snapshot is only valid if the log contains its install record. If a crash came before that record was durable, the
/// file is removed. The latest record is in the last segment or in its header.
struct SnapshotFiles {
    /// The snapshot from which recovery starts.
    private(set) var base: DurableSnapshot?
    /// Snapshot files without an install record, or older than needed.
    private(set) var leftovers: [String] = []
    /// Whether a leftover is newer than the latest install record, so that a running node could still install it.
    private(set) var hasUninstalledSnapshot = false
    /// The latest install record.
    private(set) var latestInstall: SnapshotInstall?
    /// Why recovery starts from an older snapshot than the latest, if it does.
    private(set) var warning: JournalError?

    /// Whether recovery starts from an older snapshot than the latest.
    var usesOlderSnapshot: Bool { warning != nil }

    /// Finds the latest install record, and an intact snapshot that matches it or is older.
    init(_ last: SegmentCursor, on disk: inout some Disk) throws(JournalError) {
        let files = try disk.snapshotFiles()
        latestInstall = try Self.findLatestInstall(in: last, on: &disk)
        guard let latestInstall else {
            leftovers = files.map { $0.name }
            hasUninstalledSnapshot = !files.isEmpty
            return
        }
        let expectedName = SnapshotName.permanent(latestInstall.id.lastIndex)
        do throws(JournalError) {
            let found = try Self.validate(expectedName, on: &disk)
            guard found.id == latestInstall.id else {
                throw .snapshotCorrupt(
                    file: expectedName, offset: 0, reason: "the log refers to another snapshot: \(latestInstall.id)")
            }
            base = found
        } catch {
            guard case .snapshotCorrupt = error else { throw error }
            // Newest first. Snapshots from before a reset of the log cannot be used.
            for file in files.reversed()
            where file.index < latestInstall.id.lastIndex && !latestInstall.resetsLog && base == nil {
                base = try? Self.validate(file.name, on: &disk)
            }
            guard base != nil else { throw error }
            warning = error
        }
        // Keep a damaged snapshot for analysis.
        leftovers = files.map { $0.name }.filter { $0 != base?.name && (warning == nil || $0 != expectedName) }
        hasUninstalledSnapshot = files.contains { $0.index > latestInstall.id.lastIndex }
    }

    /// Returns the latest install record in a segment, including the one in its header.
    static func findLatestInstall(in last: SegmentCursor, on disk: inout some Disk) throws(JournalError)
        -> SnapshotInstall?
    {
        var cursor = last
        var install = cursor.header.latestInstall
        while case .batch = try cursor.next(on: &disk) {
            var reader = ByteReader(cursor.payload)
            // Unreadable records are reported later, when the segments are read in order.
            while let record = try? RecordCodec.next(&reader) {
                if case .snapshotInstall(let found) = record { install = found }
            }
        }
        return install
    }

    /// Reads and validates a whole snapshot file.
    private static func validate(_ name: String, on disk: inout some Disk) throws(JournalError) -> DurableSnapshot {
        var header: SnapshotHeader?
        var id: SnapshotID?
        try readFile(name, on: &disk) { item, _ in
            switch item {
            case .header(let found): header = found
            case .content: break
            case .trailer(let found): id = found
            }
            return true
        }
        guard let header, let id, SnapshotName.permanent(id.lastIndex) == name else {
            throw .snapshotCorrupt(file: name, offset: 0, reason: "the name does not match the contents")
        }
        return DurableSnapshot(header: header, id: id)
    }

    /// Reads a snapshot file. Returns whether the body accepted all of it.
    @discardableResult private static func readFile(
        _ name: String, on disk: inout some Disk, _ body: (SnapshotFileReader.Item, RawSpan) -> Bool
    ) throws(JournalError) -> Bool {
        let size: Int
        do { size = try disk.size(name) } catch {
            guard error.reason == .notFound else { throw .disk(error, call: "size", file: name) }
            throw .snapshotCorrupt(file: name, offset: 0, reason: "the file is missing")
        }
        var reader = SnapshotFileReader(name: name)
        var piece: [UInt8] = []
        var offset = 0
        while true {
            while let item = try reader.next() {
                guard body(item, reader.content) else { return false }
                if case .trailer = item { return true }
            }
            guard offset < size else { throw reader.truncationError }
            piece.removeAll(keepingCapacity: true)
            try disk.journalRead(name, at: offset, count: min(SegmentCursor.chunkBytes, size - offset), into: &piece)
            guard !piece.isEmpty else { throw reader.truncationError }
            offset += piece.count
            unsafe reader.feed(piece.span.bytes)
        }
    }

    /// Checks that the log continues the snapshot.
    func validateLog(of state: RecoveryState, in name: String) throws(JournalError) {
        guard let install = state.latestInstall else { return }
        guard let base else {
            // The record was written after the first pass over the segment, so its snapshot counts as a leftover.
            throw .corrupt(file: name, offset: 0, reason: "another process installed a snapshot during recovery")
        }
        guard state.identity.cluster == .uninitialized || state.identity.cluster == base.header.cluster else {
            throw .wrongIdentity(
                file: base.name, expected: "cluster \(state.identity.cluster)", found: "cluster \(base.header.cluster)")
        }
        guard state.terms.lastIndex >= base.id.lastIndex, install == self.latestInstall else {
            throw .corrupt(
                file: name, offset: 0, reason: "the log ends before the snapshot of index \(base.id.lastIndex)")
        }
        guard !state.startsAfterGap else {
            if let warning { throw warning }
            throw .corrupt(
                file: name, offset: 0, reason: "the log starts after the snapshot of index \(base.id.lastIndex)")
        }
        guard let term = state.terms.term(at: base.id.lastIndex), term > .zero else { return }
        guard term == base.id.lastTerm else {
            throw .snapshotCorrupt(
                file: base.name, offset: 0,
                reason: "its last entry has term \(base.id.lastTerm), but term \(term) in the log")
        }
    }

    /// Passes the snapshot to the visitor, followed by the term and the vote in the header of the first segment.
    func replay(
        to visitor: inout some JournalVisitor, cluster: ClusterID?, first: SegmentHeader, on disk: inout some Disk
    ) throws(JournalError) {
        guard let base else { return }
        guard base.header.group == first.identity.group, cluster == nil || base.header.cluster == cluster else {
            throw .wrongIdentity(
                file: base.name, expected: "cluster \(cluster ?? first.identity.cluster)",
                found: "cluster \(base.header.cluster)")
        }
        let passes = try Self.readFile(base.name, on: &disk) { item, content in
            switch item {
            case .header: visitor.visitSnapshot(base)
            case .content: visitor.visitSnapshotContent(content)
            case .trailer: visitor.visitSnapshotEnd()
            }
        }
        guard passes else {
            throw .rejected(index: base.id.lastIndex, reason: "the state machine did not accept the snapshot")
        }
        if first.term > .zero { visitor.visitHardState(term: first.term, votedFor: first.votedFor) }
    }
}

/// A file with the name of a snapshot.
struct SnapshotFileEntry {
    var name: String
    var index: LogIndex
}

extension Disk {
    /// Returns all snapshot files, the oldest first.
    mutating func snapshotFiles() throws(JournalError) -> [SnapshotFileEntry] {
        let names: [String]
        do { names = try list(SegmentName.directory) } catch {
            if error.reason == .notFound { return [] }
            throw .disk(error, call: "list", file: SegmentName.directory)
        }
        var files: [SnapshotFileEntry] = []
        for name in names.sorted() {
            guard let digits = name.removingSuffix(SnapshotName.suffix), digits.utf8.count == 16,
                let index = UInt64(digits, radix: 16)
            else { continue }
            files.append(SnapshotFileEntry(name: SegmentName.directory + "/" + name, index: LogIndex(index)))
        }
        return files
    }
}
