import LeaseholdBase
import LeaseholdPeerWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class DirectoryEvidenceTests: XCTestCase {
    /// Process 1 has started at batch 5, and has answered at its name at batch 10.
    private var evidence: DirectoryEvidence!

    override func setUp() {
        evidence = DirectoryEvidence(progress(1, 5...5), of: Incarnation(7))
        _ = evidence.recordResponse(progress(1, 5...10), requestedAt: .zero, isAtName: true)
    }

    private func judge(_ progress: DirectoryProgress) -> DirectoryEvidence.Verdict {
        evidence.recordRequest(progress, now: MonotonicTime(100))
    }

    func testOlderDirectoryIsRefusedHoweverMuchItWrites() {
        let isAccepted = evidence.recordHandshake(progress(2, 9...50), expected: 10, isAtName: true)
        XCTAssertFalse(isAccepted)
        XCTAssertEqual(judge(progress(2, 9...50)), .rolledBack)
    }

    func testDelayedMessagesAreNoRollback() {
        XCTAssertEqual(judge(progress(1, 5...6)), .current)
        XCTAssertEqual(judge(progress(2, 12...12)), .undecided)
        _ = evidence.recordResponse(progress(1, 5...11), requestedAt: MonotonicTime(100), isAtName: true)
        let isAccepted = evidence.recordHandshake(progress(2, 12...12), expected: 11, isAtName: true)
        let isCounted = evidence.recordMessage(progress(1, 5...12))
        _ = evidence.recordResponse(progress(2, 12...13), requestedAt: MonotonicTime(200), isAtName: true)
        XCTAssertTrue(isAccepted)
        XCTAssertFalse(isCounted)
        XCTAssertEqual(judge(progress(2, 12...12)), .current)
    }

    func testCloneThatIsAheadDoesNotDisplaceItsOriginal() {
        let isCounted = evidence.recordMessage(progress(2, 90...99))
        XCTAssertFalse(isCounted)
        XCTAssertEqual(judge(progress(2, 90...99)), .undecided)
        _ = evidence.recordResponse(progress(1, 5...10), requestedAt: MonotonicTime(101), isAtName: true)
        XCTAssertEqual(judge(progress(2, 90...99)), .rolledBack)
        XCTAssertEqual(judge(progress(1, 5...10)), .current)
    }

    func testCloneThatWasReachedFirstGivesWayToTheName() {
        evidence = DirectoryEvidence(progress(2, 8...8), of: Incarnation(7))
        XCTAssertEqual(judge(progress(1, 5...10)), .undecided)
        let asksName = evidence.recordResponse(progress(2, 8...8), requestedAt: MonotonicTime(101), isAtName: false)
        let redials = evidence.recordResponse(progress(1, 5...10), requestedAt: MonotonicTime(102), isAtName: true)
        let isAccepted = evidence.recordHandshake(progress(1, 5...10), expected: 8, isAtName: true)
        XCTAssertTrue(asksName)
        XCTAssertTrue(redials)
        XCTAssertTrue(isAccepted)
        XCTAssertEqual(judge(progress(2, 8...8)), .rolledBack)
    }

    func testConnectedProcessGivesWayOnlyToTheName() {
        let cases: [(address: String, isKept: Bool)] = [("10.0.0.9:7501", true), ("b:7501", false)]
        forEachCase(cases) { address, isKept in
            var link = PeerLink(id: NodeID(2), address: "b:7501", incarnation: Incarnation(7), driftPartsPerMillion: 0)
            link.completeHandshake(on: ConnectionID(slot: 1, generation: 1), now: .zero)
            link.addresses.handshakeStarted(at: address)
            XCTAssertEqual(link.keepsProcess(Incarnation(1), against: Incarnation(2)), isKept)
            XCTAssertFalse(link.keepsProcess(Incarnation(1), against: Incarnation(1)))
            var random = RandomSource(seed: 1)
            link.recordOpenConnectionLoss(now: .zero, random: &random)
            XCTAssertFalse(link.keepsProcess(Incarnation(1), against: Incarnation(2)))
        }
    }

    func testCloneOfARunningMachineDoesNotStopItsOriginal() {
        let isAccepted = evidence.recordHandshake(progress(1, 5...8), expected: 10, isAtName: false)
        XCTAssertFalse(isAccepted)
        XCTAssertEqual(judge(progress(1, 5...10)), .current)
    }

    func testProcessFromTheSnapshotOfAMachineIsRefused() {
        let isAccepted = evidence.recordHandshake(progress(1, 5...8), expected: 10, isAtName: true)
        XCTAssertFalse(isAccepted)
        XCTAssertEqual(judge(progress(1, 5...20)), .rolledBack)
    }
}

private func progress(_ process: UInt64, _ batches: ClosedRange<UInt64>) -> DirectoryProgress {
    var progress = DirectoryProgress(process: Incarnation(process), batch: batches.lowerBound)
    progress.syncedBatch = batches.upperBound
    return progress
}
