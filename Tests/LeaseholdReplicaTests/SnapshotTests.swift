import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class ReplicaSnapshotTests: XCTestCase {
    private func useSmallFiles(_ configuration: inout ReplicaConfiguration) {
        configuration.segmentBytes = 4_096
        configuration.retainedTailBytes = 0
        configuration.snapshots = SnapshotPolicy(logBytes: 8_192, age: .seconds(60), minLogBytes: 1_024)
        configuration.snapshotBytesPerTurn = 256
        configuration.snapshotStepBytes = 512
    }

    /// A node that has granted this many leases.
    private func nodeWithLeases(_ leases: UInt64, on disk: SimulatedDisk = SimulatedDisk()) throws -> SingleNode {
        var node = try SingleNode(on: disk, useSmallFiles)
        for number in 1...leases {
            node.time += 5_000_000
            let response = try XCTUnwrap(try node.acquire("jobs/\(number)", ttl: .seconds(600), sequence: number))
            XCTAssertEqual(response.header.kind, .outcome)
        }
        for _ in 0..<50 {
            node.time += 20_000_000
            node.runTurn()
        }
        return node
    }

    func testSnapshotsCompactTheLog() throws {
        try skipUnlessLongTestsRun()
        let node = try nodeWithLeases(500)
        XCTAssertNil(node.stopReason)
        XCTAssertEqual(node.replica.violations(), [])
        XCTAssertGreaterThan(node.replica.raft.log.compactedPosition.index, LogIndex(300))
        XCTAssertEqual(node.replica.journal.firstIndex, node.replica.raft.log.compactedPosition.index.next)
        XCTAssertEqual(node.disk.fileNames.filter { $0.hasSuffix(".snap") }.count, 1)
        XCTAssertLessThan(node.replica.journal.usedBytes, 160 << 10)
    }

    func testRestartFromASnapshotRestoresTheState() throws {
        let node = try nodeWithLeases(300)
        let before = node.replica
        var disk = node.disk
        disk.endProcess()
        var configuration = before.configuration
        configuration.processID = 2
        let after = try Replica.open(configuration, disk: &disk, seed: 3, now: node.now)
        XCTAssertGreaterThan(after.raft.log.compactedPosition.index, .zero)
        XCTAssertEqual(after.appliedIndex, after.raft.commitIndex)
        XCTAssertEqual(after.raft.lastIndex, before.raft.lastIndex)
        XCTAssertEqual(after.raft.membership, before.raft.membership)
        XCTAssertEqual(after.machine.claimCount, 300)
        XCTAssertEqual(after.violations(), [])
        // New tokens are higher than all earlier ones.
        var next = try SingleNode(on: disk, useSmallFiles)
        let response = try XCTUnwrap(try next.acquire("jobs/again", sequence: 1_000))
        guard case .acquired(_, .holding(let token, _)) = try response.outcome().0 else {
            XCTFail("not granted")
            return
        }
        XCTAssertGreaterThan(token.rawValue, before.raft.lastIndex.rawValue)
    }

    /// Each turn writes a limited part of the snapshot.
    func testRequestsAreServedDuringASnapshot() throws {
        var node = try SingleNode { useSmallFiles(&$0) }
        var maxBytesPerTurn = 0
        for number in 1...300 as ClosedRange<UInt64> {
            let before = node.replica.journal.snapshotBytes.byteCount
            XCTAssertNotNil(try node.acquire("jobs/\(number)", ttl: .seconds(600), sequence: number))
            maxBytesPerTurn = max(maxBytesPerTurn, node.replica.journal.snapshotBytes.byteCount - before)
            node.time += 5_000_000
        }
        XCTAssertNotNil(node.replica.journal.snapshot)
        XCTAssertLessThanOrEqual(maxBytesPerTurn, 4_096 + 64 << 10)
    }

    func testFailedSnapshotIsRetried() throws {
        var node = try SingleNode { useSmallFiles(&$0) }
        node.disk.faults.capacityBytes = node.disk.fileNames.count * 64 << 10
        for number in 1...200 as ClosedRange<UInt64> {
            _ = try node.acquire("jobs/\(number)", ttl: .seconds(600), sequence: number)
            node.time += 5_000_000
        }
        node.disk.faults.capacityBytes = nil
        for _ in 0..<20 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        XCTAssertNil(node.stopReason)
        XCTAssertEqual(node.replica.violations(), [])
        XCTAssertNotNil(try node.acquire("jobs/later", ttl: .seconds(600), sequence: 1_000))
        for _ in 0..<20 {
            node.time += 1_000_000_000
            node.runTurn()
        }
        XCTAssertNotNil(node.replica.journal.snapshot)
    }
}
