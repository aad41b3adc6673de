import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

final class RestoreTargetTests: XCTestCase {
    private static let day = Nanoseconds.seconds(86_400)

    /// The directory of a surviving node, a backup from before its last acquire, and a backup of all its data.
    private func survivor() throws -> (disk: SimulatedDisk, older: Backup, newest: Backup) {
        var script = try ScriptedDirectory.threeLeases()
        let older = try script.readStoppedNode(includesUncommitted: true).backup
        script.acquire("late", ttl: .seconds(3_600))
        let newest = try script.readStoppedNode(includesUncommitted: true).backup
        script.disk.endProcess()
        return (script.disk, older, newest)
    }

    /// Does what `backup restore --force` does.
    private func restore(_ backup: Backup, on disk: inout SimulatedDisk, quarantine: Nanoseconds = day) throws {
        var plan = try Restoration(
            backup, as: RestorationTests.node, at: RestorationTests.clock(3_600), quarantine: quarantine, seed: 5)
        let keepsCurrent = RestoreTarget(seed: 1) { disk }.keepsCurrent
        try DirectoryReplacement.stage(on: &disk, keepsCurrent: keepsCurrent) { (staged) throws(JournalError) in
            try plan.make(on: &staged, configuration: ScriptedDirectory.configuration)
        }
        try DirectoryReplacement.complete(on: &disk)
    }

    /// Lets the node of a restored directory append an entry.
    private func start(_ disk: inout SimulatedDisk, endingQuarantine: Bool = false) throws {
        let header = try StoppedNode.newest(seed: 1) { disk }.backup.header
        var script = try ScriptedDirectory(
            goingOnWith: disk, node: NodeID(1), after: header.lastIndex, term: header.lastTerm)
        script.milliseconds = header.logTime.rawValue / 1_000_000
        script.append(.empty, [], hardState: true)
        if endingQuarantine {
            var request = script.header()
            request.request = RequestID(instance: ClientInstance(10), sequence: request.request.sequence)
            script.append(.command, script.bytes(Command(request, .endQuarantine)))
        }
        disk = script.disk
        disk.endProcess()
    }

    private func risks(of backup: Backup, on disk: SimulatedDisk, quarantine: Nanoseconds = day) -> [String] {
        RestoreTarget(seed: 1) { disk }.risks(ofRestoring: backup, quarantine: quarantine).map { risk in
            switch risk {
            case .newerData: "data"
            case .newerPrevious: "previous"
            case .shortQuarantine(let longestHold): formatDuration(longestHold)
            }
        }
    }

    private func previous(of disk: SimulatedDisk) throws -> SnapshotHeader {
        try StoppedNode.newest(seed: 1) { PreviousDirectory(of: disk) }.backup.header
    }

    func testOnlyAnOlderBackupOfTheSameClusterIsARisk() throws {
        let (disk, older, newest) = try survivor()
        XCTAssertEqual(risks(of: older, on: disk), ["data"])
        XCTAssertEqual(risks(of: newest, on: disk), [])
        XCTAssertEqual(risks(of: older, on: SimulatedDisk()), [])
        let restored = try RestorationTests.restored(older).disk
        XCTAssertEqual(risks(of: try StoppedNode.newest(seed: 1) { restored }.backup, on: disk), [])
    }

    func testLaterTermIsNewerThanALongerLog() throws {
        var script = try ScriptedDirectory.threeLeases()
        let common = script.index
        for name in ["a", "b"] { script.acquire(name) }
        var longer = script.disk
        longer.endProcess()
        let fromLonger = try script.readStoppedNode(includesUncommitted: true).backup
        script.truncate(after: common)
        script.append(.empty, [])
        XCTAssertEqual(risks(of: try script.readStoppedNode(includesUncommitted: true).backup, on: longer), [])
        script.disk.endProcess()
        XCTAssertEqual(risks(of: fromLonger, on: script.disk), ["data"])
    }

    func testRestoredDirectoryCountsAsDataOfItsPredecessor() throws {
        let (_, older, newest) = try survivor()
        var disk = SimulatedDisk()
        try restore(newest, on: &disk)
        XCTAssertEqual(risks(of: older, on: disk), ["data"])
        XCTAssertEqual(risks(of: newest, on: disk), [], "a restore can be repeated until its node has started")
        try start(&disk)
        XCTAssertEqual(risks(of: newest, on: disk), ["data"])
    }

    func testDirectoryInQuarantineDoesNotDisplacePrevious() throws {
        var (disk, older, newest) = try survivor()
        try restore(older, on: &disk)
        XCTAssertEqual(risks(of: older, on: disk), [])
        try restore(older, on: &disk)
        try start(&disk)
        try restore(older, on: &disk)
        XCTAssertEqual(try previous(of: disk), newest.header)
    }

    func testDirectoryWithoutAQuarantineDoesNotDisplacePreviousBeforeItsStart() throws {
        var (disk, older, newest) = try survivor()
        try restore(older, on: &disk, quarantine: .zero)
        try restore(older, on: &disk)
        XCTAssertEqual(try previous(of: disk), newest.header)
    }

    func testDirectoryInQuarantineMovesToAnEmptyPrevious() throws {
        let (_, older, newest) = try survivor()
        var disk = SimulatedDisk()
        try restore(newest, on: &disk)
        let first = try StoppedNode.newest(seed: 1) { disk }.backup.header
        try restore(older, on: &disk)
        XCTAssertEqual(try previous(of: disk), first)
    }

    func testDirectoryThatHasLeftItsQuarantineDisplacesPreviousOnlyByForce() throws {
        var (disk, older, _) = try survivor()
        try restore(older, on: &disk)
        try start(&disk, endingQuarantine: true)
        let used = try StoppedNode.newest(seed: 1) { disk }.backup.header
        XCTAssertEqual(risks(of: older, on: disk), ["data", "previous"])
        try restore(older, on: &disk)
        XCTAssertEqual(try previous(of: disk), used)
    }

    func testQuarantineMustCoverEveryKnownTTL() throws {
        let (disk, older, _) = try survivor()
        XCTAssertEqual(risks(of: older, on: SimulatedDisk(), quarantine: .seconds(60)), [])
        XCTAssertEqual(risks(of: older, on: SimulatedDisk(), quarantine: .seconds(59)), ["1m"])
        XCTAssertEqual(risks(of: older, on: disk, quarantine: .seconds(60)), ["data", "1h"])
    }

    func testUnreadableDirectoryIsNoRiskAndIsKept() throws {
        var (disk, older, _) = try survivor()
        try disk.write("identity", at: 0, [UInt8](repeating: 7, count: 16).span.bytes)
        XCTAssertEqual(risks(of: older, on: disk), [])
        XCTAssertTrue(RestoreTarget(seed: 1) { disk }.keepsCurrent)
    }
}
