import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import XCTest

/// Recovery in a second process that has bypassed the lock, while the node keeps writing.
final class ConcurrentRecoveryTests: XCTestCase {
    /// A disk whose contents change after a number of reads, unless recovery has written to it before.
    private struct ChangingDisk: Disk {
        var disk: SimulatedDisk
        var nextContents: SimulatedDisk
        var readsUntilChange: Int
        private(set) var hasChanged = false
        private(set) var wasWritten = false

        private mutating func countRead() {
            if readsUntilChange == 0, !wasWritten { (disk, hasChanged) = (nextContents, true) }
            readsUntilChange -= 1
        }

        mutating func list(_ directory: String) throws(DiskError) -> [String] {
            countRead()
            return try disk.list(directory)
        }
        mutating func read(_ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]) throws(DiskError) {
            countRead()
            try disk.read(file, at: offset, count: count, into: &bytes)
        }
        mutating func create(_ file: String) throws(DiskError) {
            wasWritten = true
            try disk.create(file)
        }
        mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
            wasWritten = true
            try disk.write(file, at: offset, bytes)
        }
        mutating func remove(_ file: String) throws(DiskError) {
            wasWritten = true
            try disk.remove(file)
        }
        mutating func size(_ file: String) throws(DiskError) -> Int { try disk.size(file) }
        mutating func sync(_ file: String) throws(DiskError) { try disk.sync(file) }
        mutating func rename(_ file: String, to name: String) throws(DiskError) { try disk.rename(file, to: name) }
        mutating func makeDirectory(_ directory: String) throws(DiskError) { try disk.makeDirectory(directory) }
        mutating func syncDirectory(_ directory: String) throws(DiskError) { try disk.syncDirectory(directory) }
    }

    /// Recovery reads the last segment twice. It must not keep an install record and remove its snapshot.
    func testSnapshotThatIsInstalledDuringRecoveryLeavesAValidDirectory() throws {
        var harness = try JournalHarness.initialized()
        harness.append(5)
        harness.flush()
        var before = harness.disk
        harness.takeAndInstallSnapshot()
        try before.create(try XCTUnwrap(harness.snapshotFiles.first))
        func recover(_ disk: inout some Disk) throws {
            var visitor = Recovered()
            _ = try Journal.recover(
                from: &disk, node: JournalHarness.node, configuration: harness.journal.configuration, seed: 1,
                visitor: &visitor)
        }
        var refusals = 0
        for reads in 0... {
            var changing = ChangingDisk(disk: before, nextContents: harness.disk, readsUntilChange: reads)
            do { try recover(&changing) } catch { refusals += 1 }
            guard changing.hasChanged else { break }
            changing.disk.endProcess()
            XCTAssertNoThrow(try recover(&changing.disk), "change after \(reads) reads")
        }
        XCTAssertGreaterThan(refusals, 0, "no change fell between the two passes")
    }
}
