package import CommandLineToolkit
package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdWire

/// Damage in the data from a node.
package struct DownloadCorruption {
    /// The node that sent the data.
    package var node: NodeID
    /// The error.
    package var error: JournalError
}

/// Where a download puts its bytes.
protocol BackupDestination: ~Copyable {
    /// The last damage, if any.
    var corruption: DownloadCorruption? { get }
    /// Whether the current download is damaged.
    var isDamaged: Bool { get set }

    /// Handles events of the snapshot download. Returns true when the backup is complete and valid.
    mutating func handleEvents(_ events: [SnapshotDownload.Event]) throws(CommandError) -> Bool
}

/// A backup file that is being downloaded. It is checked as it arrives, and appears under its name only when it is
/// complete.
package struct BackupDownload: ~Copyable, BackupDestination {
    private let path: String
    private var file: AtomicFile
    private var reader: BackupReader?
    private var progress: ProgressLine
    private var offset = 0
    private var sender = NodeID(0)
    private var byteCount = 0
    private var checksum: UInt32 = 0
    private var report: BackupReport?
    /// The last damage, if any.
    package private(set) var corruption: DownloadCorruption?
    /// Whether the current download is damaged.
    package var isDamaged = false

    /// Creates the download.
    package init(to path: String) throws(CommandError) {
        try BackupFile.requireAbsent(path)
        file = try AtomicFile(for: path)
        self.path = path
        progress = ProgressLine("saving \(path)")
    }

    /// Handles events of the snapshot download. Returns true when the file is complete and valid.
    package mutating func handleEvents(_ events: [SnapshotDownload.Event]) throws(CommandError) -> Bool {
        var isWhole = false
        for item in events where !isDamaged {
            switch item {
            case .began(let reference, let node):
                try file.truncate()
                (offset, sender, report) = (0, node, nil)
                (byteCount, checksum) = (reference.byteCount, reference.checksum)
                reader = BackupReader(
                    name: path, hashSeed: try CommandError.randomBits(), knownLevel: Dispatcher.knownLevel)
                progress.end()
                progress = ProgressLine("saving \(path) from node \(node)", total: reference.byteCount)
            case .bytes(let bytes):
                unsafe try file.write(bytes.span.bytes, at: offset)
                offset += bytes.count
                progress.advance(bytes.count)
                do throws(JournalError) { unsafe try reader?.feed(bytes.span.bytes) } catch { damaged(error) }
            case .complete: isWhole = finish()
            case .failed: break
            }
        }
        return isWhole
    }

    private mutating func damaged(_ error: JournalError) {
        corruption = DownloadCorruption(node: sender, error: error)
        isDamaged = true
        reader = nil
    }

    private mutating func finish() -> Bool {
        guard let reader = reader.take() else { return false }
        do throws(JournalError) {
            let (backup, id) = try reader.finish()
            guard id.byteCount == byteCount, id.checksum == checksum else {
                throw .snapshotCorrupt(
                    file: path, offset: 0,
                    reason: "size or checksum differ from those the node announced")
            }
            report = BackupReport(path, id, backup)
            return true
        } catch {
            damaged(error)
            return false
        }
    }

    /// Moves the file to its final path.
    package mutating func commit() throws(CommandError) -> (BackupReport, NodeID) {
        progress.end()
        guard let report else { throw CommandError(.internal, "\(path) was not saved") }
        try file.commit()
        return (report, sender)
    }
}

extension BackupDestination where Self: ~Copyable {
    /// The error for a failed download.
    func failure(_ failure: SnapshotDownloadError, of session: borrowing ClientSession) -> CommandError {
        switch failure {
        case .damaged where corruption != nil:
            guard let corruption else { return CommandError(NotDone.abandoned) }
            return CommandError(
                corruption.error.code == "not_supported" ? .notSupported : .corrupt,
                "nothing was saved: the data from node \(corruption.node) is damaged, and other nodes had no better: "
                    + "\(corruption.error)")
        case .damaged(let node):
            return CommandError(.internal, "nothing was saved: node \(node) sent an outdated snapshot")
        case .notDone(let reason): return CommandError(reason)
        case .unknownNode(let node):
            return CommandError(
                .notFound,
                "nothing was saved: the cluster has no node \(node); leasehold node list shows the nodes")
        case .unresponsive(let node):
            return CommandError(
                .unreachable,
                "nothing was saved: node \(node) does not answer; leave out --node, or choose another node")
        case .creationTimedOut(let node):
            return CommandError(
                .inProgress,
                "nothing was saved: node \(node) takes too long to create a snapshot; try another node"
            )
        case .tooManyRestarts(let node):
            return CommandError(
                .backupInterrupted,
                "nothing was saved: node \(node) replaces its snapshots faster than they can be downloaded; try again "
                    + "when the cluster is less busy, or over a faster network")
        case .clusterChanged(let old, let new):
            return CommandError(
                .wrongCluster,
                "nothing was saved: the endpoints belonged to cluster \(old) and now belong to cluster \(new); run the "
                    + "command again to save the new cluster")
        }
    }
}
