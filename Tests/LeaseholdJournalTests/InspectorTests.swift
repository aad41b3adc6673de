import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import TestSupport
import XCTest

final class InspectorTests: XCTestCase {
    private func lines(_ disk: SimulatedDisk) throws -> (counts: [String: Int], damage: [JournalError]) {
        var disk = disk
        var counts: [String: Int] = [:]
        var damage: [JournalError] = []
        var inspector = try JournalInspector(on: &disk)
        while let item = inspector.next(on: &disk) {
            switch item {
            case .segment(_, _, _, let marker):
                counts["segment", default: 0] += 1
                counts["synced"] = marker.map { Int($0.number) }
            case .batch: counts["batch", default: 0] += 1
            case .record(.entry(let header, let position)):
                XCTAssertEqual(
                    inspector.payload(at: position),
                    [UInt8](repeating: UInt8(truncatingIfNeeded: header.index.rawValue), count: position.count))
                counts["entry", default: 0] += 1
            case .record: counts["record", default: 0] += 1
            case .segmentEnd(_, _, let isClear): counts[isClear ? "clear" : "torn", default: 0] += 1
            case .damage(let error): damage.append(error)
            }
        }
        return (counts, damage)
    }

    func testInspectorListsEverything() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        let (counts, damage) = try lines(harness.disk)
        let segments = harness.journal.segments.count
        assertEmpty(damage)
        XCTAssertEqual(
            counts,
            [
                "segment": segments, "clear": segments, "batch": 15, "synced": 15, "record": 1,
                "entry": harness.last.entries.count,
            ])
    }

    func testInspectorAndRecoveryReportTheSameDamage() throws {
        let harness = try DamageTests.journal(hasSyncMarker: true)
        for segment in harness.journal.segments {
            for position in stride(from: 3, to: segment.end, by: 61) {
                var disk = harness.disk
                disk.overwriteDurably(segment.name) { $0[position] ^= 2 }
                do throws(JournalError) { _ = try recovered(from: disk) } catch {
                    XCTAssertEqual(try lines(disk).damage.first, error)
                }
            }
        }
        let (_, damage) = try lines(harness.disk)
        assertEmpty(damage)
    }

    func testInspectorReportsATornEnd() throws {
        let harness = try DamageTests.journal(hasSyncMarker: false)
        let last = harness.journal.segments[harness.journal.segments.count - 1]
        var disk = harness.disk
        disk.overwriteDurably(last.name) { $0.removeLast($0.count - last.end + 20) }
        let (counts, damage) = try lines(disk)
        assertEmpty(damage)
        XCTAssertEqual(counts["torn"], 1)
        XCTAssertEqual(counts["batch"], 14)
    }
}
