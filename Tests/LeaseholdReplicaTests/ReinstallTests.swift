import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

/// A cluster whose data is lost, and that is installed again.
final class ReinstallTests: XCTestCase {
    private static let second: UInt64 = 1_000_000_000
    private static let installedAt = 1_750_000_000 * second

    private func install(at wall: UInt64, on disk: SimulatedDisk = SimulatedDisk()) throws -> SingleNode {
        try SingleNode(on: disk, wallOffset: wall) { $0.hasSmallTokens = false }
    }

    private func token(of node: inout SingleNode, sequence: UInt64) throws -> UInt64 {
        let response = try XCTUnwrap(try node.acquire("db/\(sequence)", sequence: sequence))
        guard case .acquired(_, .holding(let token, _)) = try response.outcome().0 else { return 0 }
        return token.rawValue
    }

    func testTrap45_reinstalledClusterIssuesHigherTokens() throws {
        var old = try install(at: Self.installedAt)
        let before = try (1...5).map { try token(of: &old, sequence: $0) }
        var new = try install(at: Self.installedAt + Self.second)
        let after = try token(of: &new, sequence: 1)
        assertAll(before) { $0 > 0 && $0 < after }
    }

    func testRestartKeepsTheFirstIndexWhateverTheClockSays() throws {
        var node = try install(at: Self.installedAt)
        let before = try token(of: &node, sequence: 1)
        var restarted = try install(at: 0, on: node.disk)
        assertContains((before + 1..<before + 9), try token(of: &restarted, sequence: 2))
        XCTAssertEqual(restarted.replica.bootstrap.payload, node.replica.bootstrap.payload)
    }

    /// Without the wall time, a restore would add the time since 1970 to an index that already contains it.
    func testBackupOfTheBootstrapEntryIsRestoredAtTheClock() throws {
        let node = try install(at: Self.installedAt)
        let header = try XCTUnwrap(node.replica.raft.header(at: node.replica.raft.log.index(after: .zero)))
        var (machine, output) = (StateMachine(), ApplyOutput())
        machine.applyEmpty(
            at: EntryStamp(index: header.index, logTime: header.logTime, wallTime: header.wallTime), into: &output)
        let later = WallTime(Self.installedAt + 86_400 * Self.second)
        let base = try machine.restore(at: later, quarantine: .zero)
        XCTAssertEqual(base, LogIndex(ticksAt: later))
    }

    func testRestoreRefusesAFirstIndexAbove2To52() throws {
        var (last, late) = (StateMachine(), StateMachine())
        let end = (1 << 32) * Self.second
        let base = try last.restore(at: WallTime(end - 1), quarantine: .zero)
        XCTAssertEqual(base.next, LogIndex(1 << 52))
        assertThrows(RestoreError.exhausted) { try late.restore(at: WallTime(end), quarantine: .zero) }
    }

    func testUnsetClockIsLoggedAndCreatesNoCluster() throws {
        let node = try install(at: 0)
        XCTAssertFalse(node.replica.isInitialized)
    }

    func testWatchPositionOfAnEarlierClusterNeedsAResync() throws {
        let node = try install(at: Self.installedAt)
        let first = node.replica.raft.log.index(after: .zero)
        for log in [node.replica.watches.log, try install(at: 0, on: node.disk).replica.watches.log] {
            XCTAssertEqual(log.resyncPosition(after: .end(of: LogIndex(2_182))), .end(of: first))
            XCTAssertNil(log.resyncPosition(after: .end(of: first)))
            XCTAssertNil(log.resyncPosition(after: .end(of: LogIndex(1))))
        }
    }
}
