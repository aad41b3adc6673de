import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

final class BackupFileTests: XCTestCase {
    private var backup: Backup!
    private var bytes: [UInt8] = []

    override func setUpWithError() throws {
        backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        bytes = backup.file().bytes
    }

    /// A file with this header and content, and valid checksums.
    private func file(_ header: SnapshotHeader, _ content: [UInt8]) -> [UInt8] {
        var writer = SnapshotFileWriter(header)
        writer.append(content.span.bytes)
        _ = writer.finish()
        return writer.output
    }

    private func content(of machine: StateMachine) -> [UInt8] {
        var frozen = machine
        var bytes: [UInt8] = []
        frozen.beginSnapshot()
        while !frozen.writeSnapshot(atMost: .max, into: &bytes) {}
        return bytes
    }

    private func error(_ bytes: [UInt8]) -> JournalError? {
        do throws(JournalError) {
            _ = try Backup(file: bytes)
            return nil
        } catch { return error }
    }

    func testBackupIsReadInPiecesOfAnySize() {
        forEachCase([1, 7, 61, 4096, 1 << 20]) { piece in
            let read = try Backup(file: bytes, piece: piece)
            XCTAssertEqual(read.header, backup.header)
            XCTAssertEqual(read.membership, backup.membership)
            XCTAssertEqual(read.machine.digest, backup.machine.digest)
            XCTAssertEqual(read.machine.leaseCount, 3)
            assertEmpty(read.machine.violations())
            XCTAssertEqual(read.file().bytes, bytes)
        }
    }

    func testTrailingBytesAreIgnored() throws {
        XCTAssertEqual(try Backup(file: bytes + [1, 2, 3], piece: 100).machine.digest, backup.machine.digest)
    }

    func testTrap41_everyFlippedByteOfABackupIsDetected() {
        for position in bytes.indices {
            var damaged = bytes
            damaged[position] ^= 1 << UInt8(position % 8)
            guard case .snapshotCorrupt("leases.backup", let offset, let reason)? = error(damaged) else {
                XCTFail("a flipped bit of byte \(position) was not detected")
                continue
            }
            // The error names the beginning of the damaged part, or a later position that revealed the damage.
            assertContains((0...bytes.count), offset)
            XCTAssertLessThanOrEqual(offset, position)
            XCTAssertFalse(reason.isEmpty)
        }
    }

    func testTruncatedFileIsReportedWithItsEnd() {
        for count in stride(from: 0, to: bytes.count, by: 7) {
            XCTAssertEqual(
                error(Array(bytes.prefix(count))),
                .snapshotCorrupt(file: "leases.backup", offset: count, reason: "the file ends early"))
        }
    }

    func testNewerFormatIsNotReportedAsDamage() throws {
        var newerFile = bytes
        newerFile[8] = 4
        let length = Int(newerFile[9]) * 8
        newerFile.overwrite(uint32: CRC32C.checksum(Array(newerFile[8..<length])), at: 4)
        var content = content(of: backup.machine)
        content[4] = 9
        content.overwrite(uint32: CRC32C.checksum(Array(content[4..<20])), at: 0)
        var header = backup.header
        header.membership[0] = 77
        for newer in [newerFile, file(backup.header, content), file(header, self.content(of: backup.machine))] {
            let found = try XCTUnwrap(error(newer))
            XCTAssertEqual(found.code, "not_supported")
            assertContains(found.description, "leases.backup was written by another version, at offset ")
            assertContains(found.description, "use a later version of it")
        }
    }

    func testUnreleasedFormatIsRefused() throws {
        var older = bytes
        older[8] = 1
        older.overwrite(uint32: CRC32C.checksum(Array(older[8..<Int(older[9]) * 8])), at: 4)
        let found = try XCTUnwrap(error(older))
        XCTAssertEqual(found.code, "not_supported")
        assertContains(found.description, "written before the first release")
    }

    func testTrap39_headerOfAnotherStateIsDamage() {
        let content = content(of: backup.machine)
        XCTAssertNil(error(file(backup.header, content)))
        for number in 0..<4 {
            var header = backup.header
            switch number {
            case 0: header.lastIndex = header.lastIndex.next
            case 1: header.logTime = header.logTime + .seconds(1)
            case 2: header.wallTime = header.wallTime + .seconds(1)
            default: header.cluster = ClusterID(high: 1, low: 1)
            }
            XCTAssertEqual(error(file(header, content))?.code, "corrupt")
        }
        var header = backup.header
        header.membership.removeLast()
        XCTAssertEqual(error(file(header, content))?.code, "corrupt")
    }

    func testDamageIsReportedWithItsFileOffset() throws {
        // More than three chunks of the file. The content's own chunks have other boundaries.
        var machine = StateMachine()
        var output = ApplyOutput()
        for number in 1...300 as ClosedRange<UInt64> {
            let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(number))
            let header = RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: .zero)
            var payload: [UInt8] = []
            let value = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: 1000)
            Command(header, .acquire(Acquire(name: "jobs/\(number)", holder: "h", ttl: .seconds(9), value: value)))
                .encode(into: &payload)
            let stamp = EntryStamp(index: LogIndex(number), logTime: LogTime(number), wallTime: WallTime(number))
            try machine.apply(payload.span.bytes, at: stamp, into: &output)
        }
        var header = backup.header
        (header.lastIndex, header.membershipIndex) = (machine.appliedIndex, LogIndex(1))
        (header.logTime, header.wallTime) = (machine.logTime, machine.wallTime)
        let whole = content(of: machine)
        XCTAssertGreaterThan(whole.count, 3 * 65_536)
        XCTAssertNil(error(file(header, whole)))
        // Damages the beginning of each of the content's chunks. The error must name its offset in the file.
        var starts: [Int] = []
        var start = 0
        while start < whole.count {
            starts.append(start)
            start += 20 + Int(whole[start + 12]) + Int(whole[start + 13]) << 8 + Int(whole[start + 14]) << 16
        }
        XCTAssertGreaterThan(starts.count, 5)
        for start in starts {
            var damaged = whole
            damaged[start + 25] ^= 4
            let bytes = file(header, damaged)
            guard case .snapshotCorrupt(_, let offset, _)? = error(bytes) else {
                XCTFail("damage at \(start) was not detected")
                continue
            }
            XCTAssertEqual(bytes[offset], damaged[start])
            XCTAssertEqual(bytes[offset + 1], damaged[start + 1])
            XCTAssertGreaterThan(offset, start)
            XCTAssertLessThan(offset, start + 1024)
        }
    }
}
