import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import Testing

struct BackupFileTests {
    private let backup: Backup
    private let bytes: [UInt8]

    init() throws {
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

    @Test(arguments: [1, 7, 61, 4096, 1 << 20]) func backupIsReadInPiecesOfAnySize(piece: Int) throws {
        let read = try Backup(file: bytes, piece: piece)
        #expect(read.header == backup.header && read.membership == backup.membership)
        #expect(read.machine.digest == backup.machine.digest && read.machine.leaseCount == 3)
        #expect(read.machine.violations().isEmpty)
        #expect(read.file().bytes == bytes)
    }

    @Test func trailingBytesAreIgnored() throws {
        #expect(try Backup(file: bytes + [1, 2, 3], piece: 100).machine.digest == backup.machine.digest)
    }

    @Test func trap41_everyFlippedByteOfABackupIsDetected() {
        for position in bytes.indices {
            var damaged = bytes
            damaged[position] ^= 1 << UInt8(position % 8)
            guard case .snapshotCorrupt("leases.backup", let offset, let reason)? = error(damaged) else {
                Issue.record("a flipped bit of byte \(position) was not detected")
                continue
            }
            // The error names the beginning of the damaged part, or a later position that revealed the damage.
            #expect((0...bytes.count).contains(offset) && offset <= position && !reason.isEmpty)
        }
    }

    @Test func truncatedFileIsReportedWithItsEnd() {
        for count in stride(from: 0, to: bytes.count, by: 7) {
            #expect(
                error(Array(bytes.prefix(count)))
                    == .snapshotCorrupt(file: "leases.backup", offset: count, reason: "the file ends early"))
        }
    }

    @Test func newerFormatIsNotReportedAsDamage() throws {
        var newerFile = bytes
        newerFile[8] = 3
        let length = Int(newerFile[9]) * 8
        newerFile.overwrite(uint32: CRC32C.checksum(Array(newerFile[8..<length])), at: 4)
        var content = content(of: backup.machine)
        content[4] = 9
        content.overwrite(uint32: CRC32C.checksum(Array(content[4..<20])), at: 0)
        var header = backup.header
        header.membership[0] = 77
        for newer in [newerFile, file(backup.header, content), file(header, self.content(of: backup.machine))] {
            let found = try #require(error(newer))
            #expect(found.code == "not_supported")
            #expect(found.description.contains("leases.backup was written by another version, at offset "))
            #expect(found.description.contains("use a later version of it"))
        }
    }

    @Test func unreleasedFormatIsRefused() throws {
        var older = bytes
        older[8] = 1
        older.overwrite(uint32: CRC32C.checksum(Array(older[8..<Int(older[9]) * 8])), at: 4)
        let found = try #require(error(older))
        #expect(found.code == "not_supported" && found.description.contains("written before the first release"))
    }

    @Test func trap39_headerOfAnotherStateIsDamage() {
        let content = content(of: backup.machine)
        #expect(error(file(backup.header, content)) == nil)
        for number in 0..<4 {
            var header = backup.header
            switch number {
            case 0: header.lastIndex = header.lastIndex.next
            case 1: header.logTime = header.logTime + .seconds(1)
            case 2: header.wallTime = header.wallTime + .seconds(1)
            default: header.cluster = ClusterID(high: 1, low: 1)
            }
            #expect(error(file(header, content))?.code == "corrupt")
        }
        var header = backup.header
        header.membership.removeLast()
        #expect(error(file(header, content))?.code == "corrupt")
    }

    @Test func damageIsReportedWithItsFileOffset() throws {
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
        #expect(whole.count > 3 * 65_536 && error(file(header, whole)) == nil)
        // Damages the beginning of each of the content's chunks. The error must name its offset in the file.
        var starts: [Int] = []
        var start = 0
        while start < whole.count {
            starts.append(start)
            start += 20 + Int(whole[start + 12]) + Int(whole[start + 13]) << 8 + Int(whole[start + 14]) << 16
        }
        #expect(starts.count > 5)
        for start in starts {
            var damaged = whole
            damaged[start + 25] ^= 4
            let bytes = file(header, damaged)
            guard case .snapshotCorrupt(_, let offset, _)? = error(bytes) else {
                Issue.record("damage at \(start) was not detected")
                continue
            }
            #expect(bytes[offset] == damaged[start] && bytes[offset + 1] == damaged[start + 1])
            #expect(offset > start && offset < start + 1024)
        }
    }
}
