import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

/// Damaged snapshots never cause a trap, whether they are read, received, or found by recovery.
final class SnapshotMutationTests: XCTestCase {
    private static let rounds = searchSize(debug: 1_000, optimized: 300_000)

    func testMutatedSnapshotFilesDoNotTrap() {
        let (bytes, id) = JournalHarness.file(LogIndex(9), Term(2), count: 70_000)
        let small = JournalHarness.file(LogIndex(3), Term(2)).bytes
        var random = RandomSource(seed: 7)
        var (intact, reported, incomplete) = (0, 0, 0)
        for round in 0..<Self.rounds {
            var damaged = round.isMultiple(of: 50) ? bytes : small
            let parts = [0, 84, damaged.count - 40]
            let part = parts[random.integer(in: 0...2)]
            if !random.chance(1, in: 20) { Self.mutate(&damaged, part, &random) }
            var reader = SnapshotFileReader(name: "f")
            var isEnded = false
            do throws(JournalError) {
                var offset = 0
                while offset < damaged.count {
                    let count = min(
                        damaged.count - offset, random.integer(in: 1...(round.isMultiple(of: 50) ? 9_000 : 500)))
                    reader.feed(damaged.span.bytes.extracting(offset..<offset + count))
                    offset += count
                    while let item = try reader.next() { if case .trailer = item { isEnded = true } }
                }
                if isEnded { intact += 1 } else { incomplete += 1 }
            } catch { reported += 1 }
        }
        XCTAssertGreaterThan(intact, 0)
        XCTAssertGreaterThan(reported, 0)
        XCTAssertGreaterThan(incomplete, 0)
        XCTAssertEqual(id.byteCount, bytes.count)
    }

    /// Changes bytes, mostly in one part, and often corrects the checksum of its header.
    private static func mutate(_ bytes: inout [UInt8], _ part: Int, _ random: inout RandomSource) {
        for _ in 0...random.below(3) {
            let position =
                random.chance(3, in: 4)
                ? min(bytes.count - 1, part + random.integer(in: 0...79)) : random.integer(in: 0...bytes.count - 1)
            bytes[position] = random.chance(1, in: 4) ? 0xFF : UInt8(truncatingIfNeeded: random.next())
        }
        if random.chance(1, in: 8) { bytes.removeLast(random.integer(in: 0...bytes.count / 2)) }
        guard random.chance(2, in: 3), part + 16 <= bytes.count else { return }
        let length = Int(bytes[part + 9]) * 8
        guard length >= 16, part + length <= bytes.count else { return }
        bytes.overwrite(uint32: CRC32C.checksum(Array(bytes[part + 8..<part + length])), at: part + 4)
    }

    func testMutatedInstallRecordsAndHeadersDoNotTrap() throws {
        var harness = try JournalHarness.initialized()
        for _ in 0..<60 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        harness.takeAndInstallSnapshot()
        for _ in 0..<40 {
            harness.append(1, bytes: 100)
            harness.flush()
        }
        let names = harness.journal.segments.map { $0.name } + harness.snapshotFiles
        var random = RandomSource(seed: 8)
        var (reported, intact) = (0, 0)
        for _ in 0..<Self.rounds / 10 {
            var disk = harness.disk
            disk.overwriteDurably(names[random.integer(in: 0...names.count - 1)]) { bytes in
                Self.mutate(&bytes, random.chance(1, in: 2) ? 0 : 128, &random)
            }
            do throws(JournalError) {
                _ = try recovered(from: disk)
                intact += 1
            } catch { reported += 1 }
            guard var inspector = try? JournalInspector(on: &disk) else { continue }
            while inspector.next(on: &disk) != nil {}
        }
        XCTAssertGreaterThan(reported, 0)
        XCTAssertGreaterThan(intact, 0)
    }
}
