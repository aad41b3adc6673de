import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft
import Simulator
import TestSupport
import XCTest

/// The effects of crashes and faults on the simulated disk.
final class SimulatedDiskTests: XCTestCase {
    private func bytes(_ count: Int, _ value: UInt8 = 7) -> [UInt8] { [UInt8](repeating: value, count: count) }

    private func written(_ disk: inout SimulatedDisk, _ content: [UInt8]) throws {
        try disk.create("file")
        try disk.write("file", at: 0, content.span.bytes)
        try disk.sync("file")
        try disk.syncDirectory("")
    }

    func testSyncOfADirectoryDoesNotRestoreAFileThatHasLeftIt() throws {
        var disk = SimulatedDisk()
        for folder in ["old", "new"] { try disk.makeDirectory(folder) }
        try disk.syncDirectory("")
        try disk.create("old/file")
        try disk.rename("old/file", to: "new/file")
        for folder in ["new", "old"] { try disk.syncDirectory(folder) }
        XCTAssertEqual(try disk.durableCopy().list("old"), [])
        XCTAssertEqual(try disk.durableCopy().list("new"), ["file"])
    }

    func testCrashKeepsSyncedData() throws {
        var base = SimulatedDisk(choices: SeededChoices(seed: 3), nodeIndex: 1)
        try written(&base, bytes(2048))
        let later = bytes(1024, 9)
        try base.write("file", at: 512, later.span.bytes)
        var seen: Set<[UInt8]> = []
        for seed in 0..<400 as Range<UInt64> {
            var disk = base
            var random = RandomSource(seed: seed)
            disk.losePower(&random)
            let found = disk.contents("file")
            try requireEqual(found.count, 2048)
            try require(found[..<512].allSatisfy { $0 == 7 })
            try require(found[1536...].allSatisfy { $0 == 7 })
            seen.insert([found[512], found[1023], found[1024], found[1535]])
        }
        // Nothing, everything, one of the sectors, or a torn sector.
        XCTAssertTrue(seen.isSuperset(of: [[7, 7, 7, 7], [9, 9, 9, 9], [9, 9, 7, 7], [7, 7, 9, 9], [9, 7, 7, 7]]))
    }

    func testCrashKeepsAPrefixOfNameChangesPerDirectory() throws {
        var base = SimulatedDisk()
        try base.makeDirectory("journal")
        try base.syncDirectory("")
        try base.create("journal/a")
        try base.create("identity.tmp")
        try base.rename("journal/a", to: "journal/b")
        try base.rename("identity.tmp", to: "identity")
        var seen: Set<[String]> = []
        for seed in 0..<200 as Range<UInt64> {
            var disk = base
            var random = RandomSource(seed: seed)
            disk.losePower(&random)
            seen.insert(disk.fileNames.filter { $0 != "journal" })
        }
        let expected: Set<[String]> = [
            [], ["journal/a"], ["journal/b"], ["identity.tmp"], ["identity"], ["identity.tmp", "journal/a"],
            ["identity.tmp", "journal/b"], ["identity", "journal/a"], ["identity", "journal/b"],
        ]
        XCTAssertEqual(seen, expected)
    }

    func testUnsyncedDirectoryLosesItsFiles() throws {
        var disk = SimulatedDisk()
        try disk.makeDirectory("journal")
        try disk.create("journal/a")
        try disk.syncDirectory("journal")
        XCTAssertEqual(disk.durableCopy().fileNames, [])
        try disk.syncDirectory("")
        try disk.create("journal/b")
        try disk.syncDirectory("journal")
        XCTAssertEqual(disk.durableCopy().fileNames, ["journal", "journal/a", "journal/b"])
    }

    func testFailedSyncMarksDataCleanUntilPowerLoss() throws {
        var lost = 0
        for seed in 0..<20 as Range<UInt64> {
            var disk = SimulatedDisk(choices: SeededChoices(seed: seed))
            try written(&disk, bytes(600))
            let later = bytes(600, 9)
            try disk.write("file", at: 0, later.span.bytes)
            disk.faults.failingSyncs = 1
            assertThrows(DiskError(.failed(code: 5))) { try disk.sync("file") }
            XCTAssertTrue(disk.hasFailed)
            XCTAssertEqual(disk.contents("file"), later)
            try disk.sync("file")
            if disk.durableCopy().contents("file") != later { lost += 1 }
        }
        XCTAssertGreaterThan(lost, 5, "the second sync wrote nothing")
    }

    func testFailedWriteMayBePartial() throws {
        var lengths: Set<Int> = []
        for seed in 0..<40 as Range<UInt64> {
            var disk = SimulatedDisk(choices: SeededChoices(seed: seed))
            try disk.create("file")
            disk.faults.failingWrites = 1
            let content = bytes(1300)
            assertThrows(DiskError(.failed(code: 5))) { try disk.write("file", at: 0, content.span.bytes) }
            lengths.insert(disk.contents("file").count)
        }
        XCTAssertEqual(lengths, [0, 512, 1024, 1300])
    }

    func testFullDiskAcceptsOverwrites() throws {
        var disk = SimulatedDisk()
        try written(&disk, bytes(1000))
        disk.faults.capacityBytes = 1500
        let content = bytes(900, 3)
        assertThrows(DiskError(.outOfSpace)) { try disk.write("file", at: 1000, content.span.bytes) }
        XCTAssertEqual(disk.contents("file").count, 1500)
        XCTAssertTrue(disk.hasRefusedSpace)
        XCTAssertFalse(disk.hasFailed)
        assertThrows(DiskError(.outOfSpace)) { try disk.create("other") }
        try disk.write("file", at: 100, content.span.bytes)
        disk.faults.capacityBytes = nil
        try disk.create("other")
    }

    func testShortReadsReturnAtLeastOneByte() throws {
        var disk = SimulatedDisk(choices: SeededChoices(seed: 5))
        try written(&disk, bytes(100))
        disk.faults.shortReadsPerTenThousand = 5_000
        func effect(_ number: UInt64, _ operation: DiskEffect.Operation) -> DiskEffect {
            DiskEffect(number: DiskEffectNumber(number), operation: operation)
        }
        _ = disk.perform(effect(1, .open(FileID(1), name: "file")), bytes: [])
        var lengths: Set<Int> = []
        for number in 2..<100 as Range<UInt64> {
            let (completion, read) = disk.perform(effect(number, .read(FileID(1), offset: 10, count: 90)), bytes: [])
            XCTAssertEqual(completion.result, .success)
            lengths.insert(read.count)
        }
        assertContains(lengths, 90)
        XCTAssertGreaterThan(lengths.count, 20)
        assertNotContains(lengths, 0)
    }

    func testStallsAndSlownessDelayEffects() {
        var disk = SimulatedDisk()
        disk.faults.syncTime = .microseconds(100)...(.microseconds(100))
        let sync = DiskEffect(number: DiskEffectNumber(1), operation: .sync(FileID(1)))
        XCTAssertEqual(disk.duration(of: sync, at: 0), 100_000)
        disk.faults.slowFactor = 7
        XCTAssertEqual(disk.duration(of: sync, at: 0), 700_000)
        disk.faults.stalledUntil = 5_000_000
        XCTAssertEqual(disk.duration(of: sync, at: 1_000_000), 4_700_000)
        XCTAssertEqual(disk.duration(of: sync, at: 6_000_000), 700_000)
    }

    func testPowerLossHappensAtTheChosenCall() {
        forEachCase(CrashPoint.Moment.allCases) { moment in
            var disk = SimulatedDisk()
            try written(&disk, bytes(100))
            disk.crashPoints = [CrashPoint(after: 1, moment)]
            let content = bytes(100, 9)
            try disk.write("file", at: 0, content.span.bytes)
            XCTAssertFalse(disk.isCrashDue)
            assertThrows(DiskError(.failed(code: 5))) { try disk.sync("file") }
            XCTAssertTrue(disk.isCrashDue)
            assertThrows(DiskError(.failed(code: 5))) { try disk.syncDirectory("") }
            let durable = disk.durableCopy().contents("file")
            if moment == .before { XCTAssertEqual(durable, bytes(100)) }
            if moment == .after { XCTAssertEqual(durable, content) }
            disk.losePower()
            XCTAssertFalse(disk.isCrashDue)
            try disk.sync("file")
        }
    }

    /// Two faults wait for a write of the same node. The first to be reached ends the process.
    func testFirstOfTwoCrashPointsWins() {
        forEachCase([true, false]) { isSoonerFirst in
            var disk = SimulatedDisk()
            try written(&disk, bytes(100))
            let points = [
                CrashPoint(after: 1, .before, losingPower: false, fault: 1), CrashPoint(after: 4, .before, fault: 2),
            ]
            disk.crashPoints = isSoonerFirst ? points : points.reversed()
            try disk.sync("file")
            assertThrows(DiskError(.failed(code: 5))) { try disk.sync("file") }
            XCTAssertTrue(disk.isCrashDue)
            XCTAssertFalse(disk.isPowerLossDue)
            assertEmpty(disk.crashPoints)
        }
    }

    func testUnusedContentsAreFreed() throws {
        var disk = SimulatedDisk()
        for _ in 0..<100 {
            try disk.create("file.tmp")
            let content = bytes(100)
            try disk.write("file.tmp", at: 0, content.span.bytes)
            try disk.sync("file.tmp")
            try disk.rename("file.tmp", to: "file")
            try disk.syncDirectory("")
        }
        XCTAssertLessThanOrEqual(disk.allocatedBytes, 200)
    }

    func testDisksChooseIndependently() throws {
        func durations(_ disk: inout SimulatedDisk) -> [UInt64] {
            let sync = DiskEffect(number: DiskEffectNumber(1), operation: .sync(FileID(1)))
            return (0..<5).map { _ in disk.duration(of: sync, at: 0) }
        }
        var first = SimulatedDisk(choices: SeededChoices(seed: 1), nodeIndex: 0)
        var second = SimulatedDisk(choices: SeededChoices(seed: 1), nodeIndex: 1)
        let alone = durations(&second)
        second = SimulatedDisk(choices: SeededChoices(seed: 1), nodeIndex: 1)
        let before = durations(&first)
        XCTAssertEqual(durations(&second), alone)
        XCTAssertNotEqual(before, alone)
    }
}
