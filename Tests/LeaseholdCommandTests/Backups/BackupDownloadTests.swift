import CommandLineToolkit
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdCommand
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdSystem
import LeaseholdWire
import Raft
import TestSupport
import XCTest

/// A backup that is downloaded from a running cluster.
final class BackupDownloadTests: XCTestCase {
    private var bytes: [UInt8] = []
    private var reference: SnapshotReference!

    override func setUpWithError() throws {
        let backup = try BackupCommandTests.backup()
        let (_, id) = try BackupCommandTests.read(backup)
        bytes = backup
        reference = SnapshotReference(
            position: LogPosition(index: id.lastIndex, term: id.lastTerm), byteCount: id.byteCount,
            checksum: id.checksum)
    }

    private func began(_ node: UInt64) -> SnapshotDownload.Event { .began(reference, from: NodeID(node)) }

    private func discard(_ download: consuming BackupDownload) {}

    func testCompleteDownloadsAppearUnderTheirName() throws {
        let scratch = try ScratchDirectory()
        var download = try BackupDownload(to: scratch("f"))
        let (half, rest) = (Array(bytes.prefix(500)), Array(bytes.dropFirst(500)))
        // The first node is replaced by a second one, and its data is discarded.
        let first = try download.handleEvents([began(1), .bytes([UInt8](bytes.prefix(1_000)))])
        let second = try download.handleEvents([began(2), .bytes(half)])
        XCTAssertFalse(first)
        XCTAssertFalse(second)
        assertAll(scratch.names) { $0.hasSuffix(".tmp") }
        let isWhole = try download.handleEvents([.bytes(rest), .complete])
        let (_, node) = try download.commit()
        let found = try FileSystem.readAll(scratch("f"))
        XCTAssertTrue(isWhole)
        XCTAssertEqual(node, NodeID(2))
        XCTAssertEqual(scratch.names, ["f"])
        XCTAssertEqual(found, bytes)
    }

    func testDamagedDownloadsAreRepeatedFromAnotherNode() {
        forEachCase([200, 700, -1]) { offset in
            let scratch = try ScratchDirectory()
            var download = try BackupDownload(to: scratch("f"))
            var damaged = bytes
            damaged[offset < 0 ? bytes.count - 1 : offset] ^= 4
            let isWhole = try download.handleEvents([began(3), .bytes(damaged), .complete])
            let (isDamaged, flaw) = (download.isDamaged, download.corruption)
            XCTAssertFalse(isWhole)
            XCTAssertTrue(isDamaged)
            XCTAssertEqual(flaw?.node, NodeID(3))
            XCTAssertEqual(flaw?.error.code, "corrupt")
            download.isDamaged = false
            let isSound = try download.handleEvents([began(1), .bytes(bytes), .complete])
            _ = try download.commit()
            XCTAssertTrue(isSound)
            XCTAssertEqual(scratch.names, ["f"])
        }
    }

    func testSnapshotsWithAnotherChecksumAreRefused() throws {
        let scratch = try ScratchDirectory()
        var download = try BackupDownload(to: scratch("f"))
        var other: SnapshotReference = reference
        other.checksum ^= 1
        let isWhole = try download.handleEvents([.began(other, from: NodeID(1)), .bytes(bytes), .complete])
        let isDamaged = download.isDamaged
        discard(download)
        XCTAssertFalse(isWhole)
        XCTAssertTrue(isDamaged)
        XCTAssertEqual(scratch.names, [])
    }

    func testExistingFilesAreNotOverwritten() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll([1], to: scratch("f"))
        assertThrows(CommandError.self) { _ = try BackupDownload(to: scratch("f")) }
        // The file may also appear during the download.
        var download = try BackupDownload(to: scratch("g"))
        try FileSystem.writeAll([2], to: scratch("g"))
        let isWhole = try download.handleEvents([began(1), .bytes(bytes), .complete])
        var failure: CommandError?
        do throws(CommandError) { _ = try download.commit() } catch { failure = error }
        discard(download)
        let kept = try FileSystem.readAll(scratch("g"))
        XCTAssertTrue(isWhole)
        XCTAssertEqual(failure?.code, .ioError)
        XCTAssertEqual(kept, [2])
        XCTAssertEqual(Set(scratch.names), ["f", "g"])
    }

    /// In a shared directory, another user may have created a link under an expected temporary name.
    func testExistingTemporaryFilesAreNotTouched() throws {
        let scratch = try ScratchDirectory()
        let planted = "f.\(CurrentProcess.id).tmp"
        try FileSystem.writeAll([7], to: scratch(planted))
        var download = try BackupDownload(to: scratch("f"))
        let isWhole = try download.handleEvents([began(1), .bytes(bytes), .complete])
        _ = try download.commit()
        XCTAssertTrue(isWhole)
        XCTAssertEqual(Set(scratch.names), ["f", planted])
        _ = try BackupFile.write(try BackupCommandTests.read(bytes).0, to: scratch("g"))
        XCTAssertEqual(Set(scratch.names), ["f", "g", planted])
        XCTAssertEqual(try FileSystem.readAll(scratch(planted)), [7])
    }

    func testStoppedBackupsLeaveNoFile() throws {
        let scratch = try ScratchDirectory()
        let (backup, _) = try BackupCommandTests.read(bytes)
        let signals = try TerminationSignals()
        try signals.check()
        var seen: [String] = []
        assertThrows(CommandError.self) {
            _ = try BackupFile.write(backup, to: scratch("f")) { () throws(CommandError) in
                seen = scratch.names
                raise(.terminate)
                try signals.check()
            }
        }
        try requireEqual(seen.count, 1)
        assertHasPrefix(seen[0], "f.")
        XCTAssertEqual(scratch.names, [])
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

    func testStreamWritesItsLastChunkOnlyAfterAllChecks() throws {
        let first = Array(bytes.prefix(500))
        let chunks: [SnapshotDownload.Event] = [.bytes(first), .bytes(Array(bytes.dropFirst(500)))]
        assertEqual(try stream([began(1)] + chunks + [.complete]), (bytes, nil), by: ==)
        assertEqual(try stream([began(1)] + chunks), (first, nil), by: ==)
        let other = SnapshotReference(
            position: LogPosition(index: reference.index, term: Term(1)), byteCount: reference.byteCount,
            checksum: ~reference.checksum)
        assertEqual(try stream([.began(other, from: NodeID(1))] + chunks + [.complete]), (first, .corrupt), by: ==)
        var damaged = Array(bytes.dropFirst(500))
        damaged[0] ^= 1
        assertEqual(try stream([began(1), .bytes(first), .bytes(damaged), .complete]), (first, .corrupt), by: ==)
    }

    func testStreamStartsAgainOnlyBeforeItsFirstOutput() throws {
        let (first, again) = (Array(bytes.prefix(500)), [began(2), .bytes(bytes), .complete])
        assertEqual(try stream([began(1)] + again), (bytes, nil), by: ==)
        assertEqual(try stream([began(1), .bytes(first)] + again), (first, .backupInterrupted), by: ==)
    }
}
