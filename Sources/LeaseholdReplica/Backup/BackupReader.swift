internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
package import LeaseholdJournal
internal import Raft

/// Decodes a backup file from chunks of any size. Everything is validated, and no contents of a file can trap.
///
///     var reader = BackupReader(name: path, hashSeed: seed)
///     while !reader.isComplete {
///         // … read the next bytes
///         guard !bytes.isEmpty else { throw reader.truncationError }
///         try reader.feed(bytes)
///     }
///     let (backup, id) = try reader.finish()
///
/// Bytes after the end are ignored, because a recycled file may be longer than its contents. The reader needs memory
/// for the state and one chunk.
package struct BackupReader: Sendable {
    private let name: String
    private var file: SnapshotFileReader
    private var loader: Boxed<SnapshotLoader>
    private var header: SnapshotHeader?
    private var membership = Membership.none
    private var id: SnapshotID?

    /// Creates a reader at the beginning of a file.
    /// - Parameters:
    ///   - name: The name of the file, for errors.
    ///   - hashSeed: A random number for lookup tables.
    ///   - knownLevel: The highest command level to accept, by default that of this version.
    package init(name: String, hashSeed: UInt64, knownLevel: UInt64? = nil) {
        self.name = name
        file = SnapshotFileReader(name: name)
        loader = Boxed(SnapshotLoader(hashSeed: hashSeed, knownLevel: knownLevel ?? Settings.knownLevel))
    }

    /// Whether the header was read. A file without one is not a backup.
    package var hasHeader: Bool { header != nil }

    /// Whether the end of the file was read.
    package var isComplete: Bool { id != nil }

    /// The error for a file that ends here.
    package var truncationError: JournalError { file.truncationError }

    /// Decodes the next bytes. Do not call this again after an error.
    package mutating func feed(_ bytes: RawSpan) throws(JournalError) {
        file.feed(bytes)
        while let item = try nextItem() {
            switch item {
            case .header(let header): try readHeader(header)
            case .content:
                do throws(SnapshotError) { try loader.value.load(file.content) } catch {
                    throw journalError(for: error)
                }
            case .trailer(let id): self.id = id
            }
        }
    }

    /// The backup and the snapshot ID of its file, once ``isComplete`` is true.
    package consuming func finish() throws(JournalError) -> (Backup, SnapshotID) {
        guard let header, let id else { throw file.truncationError }
        let machine: StateMachine
        do throws(SnapshotError) { machine = try loader.value.finish() } catch { throw journalError(for: error) }
        let state = (machine.appliedIndex, machine.logTime, machine.wallTime)
        guard state == (header.lastIndex, header.logTime, header.wallTime) else {
            throw .snapshotCorrupt(file: name, offset: 0, reason: "its header and its state are of different entries")
        }
        return (Backup(header: header, membership: membership, machine: machine), id)
    }

    private mutating func nextItem() throws(JournalError) -> SnapshotFileReader.Item? {
        do throws(JournalError) { return try file.next() } catch {
            guard case .snapshotCorrupt(let name, 0, let reason) = error, header == nil else { throw error }
            // Backups are often compressed on their way to an archive. Such a backup is not lost.
            let advice = "if the file is compressed or encrypted, unpack it first"
            throw .snapshotCorrupt(file: name, offset: 0, reason: "\(reason) (\(advice))")
        }
    }

    private mutating func readHeader(_ header: SnapshotHeader) throws(JournalError) {
        self.header = header
        let offset = SnapshotFileReader.membershipOffset
        do throws(ByteDecodingError) {
            membership = try unsafe Membership(payload: header.membership.span.bytes)
        } catch {
            guard error == .unsupported else {
                throw .snapshotCorrupt(file: name, offset: offset, reason: "its list of nodes is invalid")
            }
            throw .unsupported(
                file: name, offset: offset,
                reason: "its list of nodes has a format that this program does not support: use a later version of it")
        }
        guard membership.clusterID == header.cluster else {
            throw .snapshotCorrupt(file: name, offset: offset, reason: "its list of nodes is that of another cluster")
        }
    }

    /// An error in the content, with its position in the file.
    private func journalError(for error: SnapshotError) -> JournalError {
        switch error {
        case .corrupt(let section, let offset, let reason):
            .snapshotCorrupt(
                file: name, offset: file.offset(ofContent: offset), reason: "in its \(section), \(reason)")
        case .unsupported(let section, let offset, let reason):
            .unsupported(file: name, offset: file.offset(ofContent: offset), reason: "in its \(section), \(reason)")
        }
    }
}
