import CommandLineToolkit
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdSystem
import LeaseholdWire
import Raft
import Testing

/// A backup that is downloaded from a running cluster.
struct BackupDownloadTests {
    private let bytes: [UInt8]
    private let reference: SnapshotReference

    init() throws {
        let backup = try BackupCommandTests.backup()
        let (_, id) = try BackupCommandTests.read(backup)
        bytes = backup
        reference = SnapshotReference(
            position: LogPosition(index: id.lastIndex, term: id.lastTerm), byteCount: id.byteCount,
            checksum: id.checksum)
    }

    private func began(_ node: UInt64) -> SnapshotDownload.Event { .began(reference, from: NodeID(node)) }

    private func discard(_ download: consuming BackupDownload) {}

    @Test func completeDownloadsAppearUnderTheirName() throws {
        let scratch = try ScratchDirectory()
        var download = try BackupDownload(to: scratch("f"))
        let (half, rest) = (Array(bytes.prefix(500)), Array(bytes.dropFirst(500)))
        // The first node is replaced by a second one, and its data is discarded.
        let first = try download.handleEvents([began(1), .bytes([UInt8](bytes.prefix(1_000)))])
        let second = try download.handleEvents([began(2), .bytes(half)])
        #expect(!first && !second && scratch.names.allSatisfy { $0.hasSuffix(".tmp") })
        let isWhole = try download.handleEvents([.bytes(rest), .complete])
        let (_, node) = try download.commit()
        let found = try FileSystem.readAll(scratch("f"))
        #expect(isWhole && node == NodeID(2) && scratch.names == ["f"] && found == bytes)
    }

    @Test(arguments: [200, 700, -1]) func damagedDownloadsAreRepeatedFromAnotherNode(offset: Int) throws {
        let scratch = try ScratchDirectory()
        var download = try BackupDownload(to: scratch("f"))
        var damaged = bytes
        damaged[offset < 0 ? bytes.count - 1 : offset] ^= 4
        let isWhole = try download.handleEvents([began(3), .bytes(damaged), .complete])
        let (isDamaged, flaw) = (download.isDamaged, download.corruption)
        #expect(!isWhole && isDamaged && flaw?.node == NodeID(3) && flaw?.error.code == "corrupt")
        download.isDamaged = false
        let isSound = try download.handleEvents([began(1), .bytes(bytes), .complete])
        _ = try download.commit()
        #expect(isSound && scratch.names == ["f"])
    }

    @Test func snapshotsWithAnotherChecksumAreRefused() throws {
        let scratch = try ScratchDirectory()
        var download = try BackupDownload(to: scratch("f"))
        var other = reference
        other.checksum ^= 1
        let isWhole = try download.handleEvents([.began(other, from: NodeID(1)), .bytes(bytes), .complete])
        let isDamaged = download.isDamaged
        discard(download)
        #expect(!isWhole && isDamaged && scratch.names == [])
    }

    @Test func existingFilesAreNotOverwritten() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll([1], to: scratch("f"))
        #expect(throws: CommandError.self) { _ = try BackupDownload(to: scratch("f")) }
        // The file may also appear during the download.
        var download = try BackupDownload(to: scratch("g"))
        try FileSystem.writeAll([2], to: scratch("g"))
        let isWhole = try download.handleEvents([began(1), .bytes(bytes), .complete])
        var failure: CommandError?
        do throws(CommandError) { _ = try download.commit() } catch { failure = error }
        discard(download)
        let kept = try FileSystem.readAll(scratch("g"))
        #expect(isWhole && failure?.code == .ioError && kept == [2] && Set(scratch.names) == ["f", "g"])
    }

    /// In a shared directory, another user may have created a link under an expected temporary name.
    @Test func existingTemporaryFilesAreNotTouched() throws {
        let scratch = try ScratchDirectory()
        let planted = "f.\(CurrentProcess.id).tmp"
        try FileSystem.writeAll([7], to: scratch(planted))
        var download = try BackupDownload(to: scratch("f"))
        let isWhole = try download.handleEvents([began(1), .bytes(bytes), .complete])
        _ = try download.commit()
        #expect(isWhole && Set(scratch.names) == ["f", planted])
        _ = try BackupFile.write(try BackupCommandTests.read(bytes).0, to: scratch("g"))
        #expect(Set(scratch.names) == ["f", "g", planted])
        #expect(try FileSystem.readAll(scratch(planted)) == [7])
    }

    @Test func stoppedBackupsLeaveNoFile() throws {
        let scratch = try ScratchDirectory()
        let (backup, _) = try BackupCommandTests.read(bytes)
        let signals = try TerminationSignals()
        try signals.check()
        var seen: [String] = []
        #expect(throws: CommandError.self) {
            _ = try BackupFile.write(backup, to: scratch("f")) { () throws(CommandError) in
                seen = scratch.names
                raise(.terminate)
                try signals.check()
            }
        }
        #expect(seen.count == 1 && seen[0].hasPrefix("f.") && scratch.names == [])
    }

    /// Streams a download to a file. Returns the output, and the code of the error if there is one.
    private func stream(_ events: [SnapshotDownload.Event]) throws -> (output: [UInt8], error: ErrorCode?) {
        let scratch = try ScratchDirectory()
        let file = try File(scratch("output"), .create)
        var stream = BackupStream(to: StandardStream(descriptor: file.number))
        var code: ErrorCode?
        do throws(CommandError) { _ = try stream.handleEvents(events) } catch { code = error.code }
        var output: [UInt8] = []
        try file.read(at: 0, count: try file.size(), appendingTo: &output)
        return (output, code)
    }

    @Test func streamWritesItsLastChunkOnlyAfterAllChecks() throws {
        let first = Array(bytes.prefix(500))
        let chunks: [SnapshotDownload.Event] = [.bytes(first), .bytes(Array(bytes.dropFirst(500)))]
        #expect(try stream([began(1)] + chunks + [.complete]) == (bytes, nil))
        #expect(try stream([began(1)] + chunks) == (first, nil))
        let other = SnapshotReference(
            position: LogPosition(index: reference.index, term: Term(1)), byteCount: reference.byteCount,
            checksum: ~reference.checksum)
        #expect(try stream([.began(other, from: NodeID(1))] + chunks + [.complete]) == (first, .corrupt))
        var damaged = Array(bytes.dropFirst(500))
        damaged[0] ^= 1
        #expect(try stream([began(1), .bytes(first), .bytes(damaged), .complete]) == (first, .corrupt))
    }

    @Test func streamStartsAgainOnlyBeforeItsFirstOutput() throws {
        let (first, again) = (Array(bytes.prefix(500)), [began(2), .bytes(bytes), .complete])
        #expect(try stream([began(1)] + again) == (bytes, nil))
        #expect(try stream([began(1), .bytes(first)] + again) == (first, .backupInterrupted))
    }
}
