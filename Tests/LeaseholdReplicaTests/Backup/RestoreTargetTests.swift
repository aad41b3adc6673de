import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class RestoreTargetTests: XCTestCase {
    private static let day = Nanoseconds.seconds(86_400)
    /// Gives each restored cluster another ID.
    private var restoreCount: UInt64 = 0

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
        restoreCount += 1
        var plan = try Restoration(
            backup, as: RestorationTests.node, at: RestorationTests.clock(3_600), quarantine: quarantine,
            seed: restoreCount)
        let keepsCurrent = RestoreTarget(seed: 1) { disk }.keepsCurrent
        try DirectoryReplacement.stage(on: &disk, keepsCurrent: keepsCurrent) { (staged) throws(JournalError) in
            try plan.make(on: &staged, configuration: ScriptedDirectory.configuration)
        }
        try DirectoryReplacement.complete(on: &disk)
    }

    private static let write = Command.Operation.writeRecord(RecordWrite(name: "r", content: [1], version: 0))

    private func state(of disk: SimulatedDisk) throws -> Backup { try StoppedNode.newest(seed: 1) { disk }.backup }

    /// Lets the node of a restored directory append an empty entry, and commands.
    private func start(
        _ disk: inout SimulatedDisk, applying operations: [Command.Operation] = [], takingSnapshot: Bool = false
    ) throws {
        let header = try state(of: disk).header
        var script = try ScriptedDirectory(
            goingOnWith: disk, node: NodeID(1), after: header.lastIndex, term: header.lastTerm)
        script.milliseconds = header.logTime.rawValue / 1_000_000
        script.append(.empty, [], hardState: true)
        for operation in operations {
            var request = script.header()
            request.request = RequestID(
                instance: ClientInstance(.init(script.index)), sequence: request.request.sequence)
            script.append(.command, script.bytes(Command(request, operation)))
        }
        if takingSnapshot { try script.takeSnapshot() }
        disk = script.disk
        disk.endProcess()
    }

    private func risks(of backup: Backup, on disk: SimulatedDisk, quarantine: Nanoseconds = day) -> [String] {
        RestoreTarget(seed: 1) { disk }.risks(ofRestoring: backup, quarantine: quarantine).map { risk in
            switch risk {
            case .current(_, let difference): difference == .newer ? "data" : "data: \(difference)"
            case .previous(_, let difference): difference == .newer ? "previous" : "previous: \(difference)"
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
        XCTAssertEqual(risks(of: newest, on: disk), [])
        try start(&disk)
        XCTAssertEqual(risks(of: older, on: disk), ["data"])
        XCTAssertEqual(risks(of: newest, on: disk), [], "a restore can be repeated until a client changes something")
        try start(&disk, applying: [Self.write])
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
        try start(&disk, applying: [.endQuarantine, Self.write])
        let used = try StoppedNode.newest(seed: 1) { disk }.backup.header
        XCTAssertEqual(risks(of: older, on: disk), ["data", "previous"])
        try restore(older, on: &disk)
        XCTAssertEqual(try previous(of: disk), used)
    }

    func testOnlyChangesOfClientsCountAfterARestore() throws {
        var (disk, older, newest) = try survivor()
        try restore(older, on: &disk)
        let refused = Command.Operation.writeRecord(RecordWrite(name: "r", content: [1], version: 7))
        try start(&disk, applying: [refused, .holdQuarantine(restarts: false)])
        XCTAssertEqual(risks(of: older, on: disk), [])
        XCTAssertEqual(risks(of: newest, on: disk), [])
        try start(&disk, applying: [Self.write])
        XCTAssertEqual(risks(of: older, on: disk), ["data"])
        XCTAssertEqual(risks(of: newest, on: disk), ["data: otherHistory"])
    }

    func testPreviousBeyondThePointOfTheRestoreIsAnotherHistory() throws {
        var (disk, older, newest) = try survivor()
        try restore(older, on: &disk)
        try start(&disk, applying: [.endQuarantine])
        XCTAssertEqual(risks(of: try state(of: disk), on: disk), ["previous: otherHistory"])
        XCTAssertEqual(risks(of: newest, on: disk), [])
    }

    func testPreviousThatWasRestoredCompletelyIsNoRisk() throws {
        var (disk, _, newest) = try survivor()
        try restore(newest, on: &disk)
        try start(&disk, applying: [.endQuarantine, Self.write])
        XCTAssertEqual(risks(of: try state(of: disk), on: disk), [])
    }

    func testSnapshotAfterARestoreMayHideChanges() throws {
        var (disk, older, newest) = try survivor()
        try restore(older, on: &disk)
        try start(&disk, applying: [.endQuarantine, Self.write], takingSnapshot: true)
        XCTAssertEqual(risks(of: newest, on: disk), ["data: otherHistory"])
        XCTAssertEqual(risks(of: try state(of: disk), on: disk), ["previous: otherHistory"])
    }

    func testDataOfUnknownLineageIsDeletedOnlyByForce() throws {
        var (disk, older, _) = try survivor()
        try restore(older, on: &disk)
        try start(&disk, applying: [Self.write])
        XCTAssertEqual(risks(of: try state(of: disk), on: disk), [])
        try restore(try state(of: disk), on: &disk)
        XCTAssertEqual(risks(of: older, on: disk), ["data: unknownLineage"])
        try start(&disk, applying: [.endQuarantine])
        XCTAssertEqual(risks(of: try state(of: disk), on: disk), ["previous: unknownLineage"])
        XCTAssertEqual(risks(of: older, on: disk), ["data: unknownLineage", "previous"])
    }

    func testRunningNodeIsAheadByItsUncommittedEntriesToo() throws {
        let backup = try survivor().older.header
        func isAhead(cluster: ClusterID? = nil, term: Term? = nil, last: LogIndex) -> Bool {
            let status = NodeStatus(
                cluster: cluster ?? backup.cluster,
                identity: NodeIdentity(node: NodeID(1), incarnation: Incarnation(1)),
                role: .candidate, term: term ?? backup.lastTerm, leader: nil, last: last, commit: .zero, applied: .zero,
                process: 1, clientAddress: "a:1", peerAddress: "a:2", digestHigh: 0, digestLow: 0, members: [])
            return RestoreTarget.mayBeAhead(status, of: backup)
        }
        XCTAssertTrue(isAhead(last: backup.lastIndex.next))
        XCTAssertFalse(isAhead(term: Term(9), last: backup.lastIndex), "a failed election adds no data")
        XCTAssertFalse(isAhead(term: Term(0), last: backup.lastIndex.next))
        XCTAssertFalse(isAhead(cluster: ClusterID(high: 1, low: 1), last: backup.lastIndex.next))
    }

    func testLongestHoldOfPreviousCountsDuringTheQuarantine() throws {
        var (disk, older, _) = try survivor()
        try restore(older, on: &disk)
        for backup in [older, try state(of: disk)] {
            XCTAssertEqual(RestoreTarget(seed: 1) { disk }.longestHold(restoring: backup), .seconds(3_600))
        }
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
