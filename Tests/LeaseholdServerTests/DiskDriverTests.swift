import LeaseholdBase
import LeaseholdJournal
import LeaseholdSystem
import TestSupport
import XCTest

@testable import LeaseholdServer

/// Other processes change the data directory of a running node.
final class DiskDriverTests: XCTestCase {
    var path = ""

    override func setUpWithError() throws {
        path = "/tmp/leasehold-disk-\(CurrentProcess.id)-\(try SystemRandom.next())"
        try FileSystem.makeDirectory("\(path)/journal")
    }

    override func tearDown() { try? FileSystem.removeTree(path) }

    private var number: UInt64 = 0

    /// Performs an effect and waits for its completion.
    private func perform(_ operation: DiskEffect.Operation, on driver: inout DiskDriver) -> DiskCompletion.Result {
        number += 1
        let bytes = [UInt8](repeating: 7, count: 100)
        driver.submit(DiskEffect(number: DiskEffectNumber(number), operation: operation), buffer: bytes)
        driver.flush()
        for _ in 0..<1_000 where driver.finished.isEmpty {
            SystemClocks.sleep(.milliseconds(5))
            driver.collectFinished(now: .zero)
        }
        let completion = driver.finished.first?.completion
        driver.finished = []
        return completion?.number == DiskEffectNumber(number)
            ? completion?.result ?? .failed(code: 0) : .failed(code: 0)
    }

    private func driver() throws -> DiskDriver {
        var driver = try DiskDriver(try DirectoryLock(path))
        XCTAssertEqual(perform(.create(FileID(1), name: "journal/spare.tmp"), on: &driver), .success)
        XCTAssertEqual(perform(.write(FileID(1), offset: 0, bytes: 0..<100), on: &driver), .success)
        XCTAssertEqual(perform(.sync(FileID(1)), on: &driver), .success)
        XCTAssertEqual(
            perform(.rename(FileID(1), from: "journal/spare.tmp", to: "journal/1.seg"), on: &driver), .success)
        XCTAssertEqual(perform(.syncDirectory("journal"), on: &driver), .success)
        XCTAssertEqual(perform(.verify(FileID(1)), on: &driver), .success)
        return driver
    }

    func testSyncOfAReplacedSegmentFails() throws {
        var driver = try driver()
        try FileSystem.writeAll([1], to: "\(path)/journal/copy")
        try FileSystem.rename("\(path)/journal/copy", to: "\(path)/journal/1.seg")
        XCTAssertEqual(perform(.write(FileID(1), offset: 100, bytes: 0..<100), on: &driver), .success)
        XCTAssertEqual(perform(.sync(FileID(1)), on: &driver), .replaced(.file))
        XCTAssertEqual(perform(.verify(FileID(1)), on: &driver), .replaced(.file))
    }

    func testSyncInADeletedDirectoryFails() throws {
        var driver = try driver()
        try FileSystem.removeTree(path)
        XCTAssertEqual(perform(.sync(FileID(1)), on: &driver), .replaced(.directory))
        XCTAssertEqual(perform(.verify(nil), on: &driver), .replaced(.directory))
        XCTAssertEqual(try FileSystem.kind(of: path), .missing)
    }

    /// Two processes that create the same temporary file must neither write to the same file nor rename each other's.
    func testFilesOfOtherProcessesAreNotTruncatedOrRenamed() throws {
        var driver = try driver()
        let spare = "\(path)/journal/spare.tmp"
        let other = try File(spare, .create)
        try other.write(([1, 2, 3] as [UInt8]).span.bytes, at: 0)
        XCTAssertEqual(perform(.create(FileID(2), name: "journal/spare.tmp"), on: &driver), .success)
        XCTAssertEqual(try other.size(), 3)
        try FileSystem.remove(spare)
        try FileSystem.writeAll([4], to: spare)
        let rename = DiskEffect.Operation.rename(FileID(2), from: "journal/spare.tmp", to: "journal/2.seg")
        XCTAssertEqual(perform(rename, on: &driver), .replaced(.file))
        XCTAssertEqual(try FileSystem.readAll(spare), [4])
    }

    func testSegmentLockedByAnotherProcessIsNotWritten() throws {
        let driver = try driver()
        // A copy of the directory with hard links to the same files.
        var directory = DataDirectory(try Directory(path))
        XCTAssertEqual(try directory.segmentLockedElsewhere(), "journal/1.seg")
        _ = consume driver
        XCTAssertNil(try directory.segmentLockedElsewhere())
    }

    func testRecoveryRenamesOnlyItsOwnFile() throws {
        var directory = DataDirectory(path)
        try directory.create("journal/recovery.tmp")
        try directory.write("journal/recovery.tmp", at: 0, ([1] as [UInt8]).span.bytes)
        try directory.sync("journal/recovery.tmp")
        try FileSystem.remove("\(path)/journal/recovery.tmp")
        try FileSystem.writeAll([9], to: "\(path)/journal/recovery.tmp")
        assertThrows(DiskError(.notFound)) { try directory.rename("journal/recovery.tmp", to: "journal/1.seg") }
        XCTAssertEqual(try FileSystem.list("\(path)/journal"), ["recovery.tmp"])
    }
}
