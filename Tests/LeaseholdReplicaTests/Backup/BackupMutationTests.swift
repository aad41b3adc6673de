import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import TestSupport
import XCTest

/// Damaged backups and directories never trap, even if their checksums are valid.
final class BackupMutationTests: XCTestCase {
    private static let rounds = searchSize(debug: 100, optimized: 200_000)

    /// Changes a few bytes, mostly to extreme values.
    private static func mutate(_ bytes: inout [UInt8], in range: Range<Int>, _ random: inout RandomSource) {
        for _ in 0...random.below(3) {
            let offset = random.integer(in: range.lowerBound...range.upperBound - 1)
            bytes[offset] =
                switch random.below(4) {
                case 0: 0xFF
                case 1: 0
                case 2: bytes[offset] ^ UInt8(1 << random.below(8))
                default: UInt8(truncatingIfNeeded: random.next())
                }
        }
    }

    func testMutatedStatesDoNotTrap() throws {
        let backup = try ScriptedDirectory.threeLeases().readStoppedNode().backup
        var frozen = backup.machine
        var content: [UInt8] = []
        frozen.beginSnapshot()
        while !frozen.writeSnapshot(atMost: .max, into: &content) {}
        var random = RandomSource(seed: 11)
        var (rejected, accepted) = (0, 0)
        for _ in 0..<Self.rounds {
            var (header, changed) = (backup.header, content)
            if random.chance(1, in: 3) { Self.mutate(&header.membership, in: header.membership.indices, &random) }
            Self.mutate(&changed, in: changed.indices, &random)
            Self.makeWhole(&changed, &random)
            var writer = SnapshotFileWriter(header)
            writer.append(changed.span.bytes)
            _ = writer.finish()
            do throws(JournalError) {
                let read = try Backup(file: writer.output, piece: random.integer(in: 1...2_000))
                assertEmpty(read.machine.violations())
                // A state that loads can be restored and written again.
                var plan = try? Restoration(
                    read, as: RestorationTests.node, at: RestorationTests.clock(60), quarantine: .seconds(86_400),
                    seed: 1)
                var disk = SimulatedDisk()
                try plan?.make(on: &disk, configuration: ScriptedDirectory.configuration)
                accepted += 1
            } catch { rejected += 1 }
        }
        XCTAssertGreaterThan(rejected, 0)
        XCTAssertGreaterThan(accepted, 0)
    }

    /// Repairs most checksums of the state's chunks, as long as their headers are readable.
    private static func makeWhole(_ content: inout [UInt8], _ random: inout RandomSource) {
        var start = 0
        while start + 20 <= content.count {
            let length = Int(content[start + 12]) | Int(content[start + 13]) << 8 | Int(content[start + 14]) << 16
            guard start + 20 + length <= content.count, random.chance(15, in: 16) else { return }
            let payload = Array(content[start + 20..<start + 20 + length])
            content.overwrite(uint32: CRC32C.checksum(payload), at: start + 16)
            content.overwrite(uint32: CRC32C.checksum(Array(content[start + 4..<start + 20])), at: start)
            start += 20 + length
        }
    }

    func testMutatedDirectoriesDoNotTrap() throws {
        let (_, disk) = try RestorationTests.restored(try ScriptedDirectory.threeLeases().readStoppedNode().backup)
        var script = try ScriptedDirectory.threeLeases()
        for number in 0..<30 { script.acquire("more/\(number)") }
        script.commitAll()
        var random = RandomSource(seed: 12)
        var (rejected, accepted) = (0, 0)
        for round in 0..<Self.rounds / 5 {
            var damaged = round.isMultiple(of: 2) ? disk : script.disk
            damaged.endProcess()
            let names = damaged.fileNames.filter { !damaged.contents($0).isEmpty }
            let name = names[random.integer(in: 0...names.count - 1)]
            damaged.overwriteDurably(name) { bytes in
                Self.mutate(&bytes, in: 0..<min(bytes.count, 1_200), &random)
                if random.chance(1, in: 16) { bytes.removeLast(random.integer(in: 0...bytes.count / 2)) }
            }
            do throws(BackupError) {
                let found = try StoppedNode(
                    recoveredFrom: &damaged, seed: 1, includesUncommitted: random.chance(1, in: 2))
                XCTAssertLessThanOrEqual(found.backup.machine.leaseCount, 33)
                accepted += 1
            } catch { rejected += 1 }
        }
        XCTAssertGreaterThan(rejected, 0)
        XCTAssertGreaterThan(accepted, 0)
    }
}
