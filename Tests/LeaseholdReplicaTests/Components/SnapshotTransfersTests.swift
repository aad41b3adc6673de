import LeaseholdBase
import LeaseholdJournal
import XCTest

@testable import LeaseholdReplica

final class SnapshotTransfersTests: XCTestCase {
    private let id = SnapshotID(lastIndex: LogIndex(5), lastTerm: Term(1), byteCount: 100, checksum: 1)

    private func requester(_ slot: Int) -> Requester {
        Requester(connection: ConnectionID(slot: slot, generation: 1), correlation: CorrelationID(1))
    }

    func testEachNodeHasOneTransfer() {
        var outgoing = OutgoingSnapshots()
        outgoing[NodeID(2)] = OutgoingSnapshot(to: NodeID(2), id, now: MonotonicTime(5))
        outgoing[NodeID(3)] = OutgoingSnapshot(to: NodeID(3), id, now: MonotonicTime(7))
        outgoing[NodeID(2)] = OutgoingSnapshot(to: NodeID(2), id, now: MonotonicTime(6))
        XCTAssertEqual(outgoing.count, 2)
        XCTAssertEqual(outgoing.deadline, MonotonicTime(6))
        XCTAssertEqual(outgoing.dueNodes(now: MonotonicTime(6)), [NodeID(2)])
        XCTAssertEqual(outgoing.dueNodes(now: MonotonicTime(7)), [NodeID(3), NodeID(2)])
        outgoing[NodeID(2)]?.beginReading()
        XCTAssertEqual(outgoing.dueNodes(now: MonotonicTime(7)), [NodeID(3)])
        outgoing[NodeID(3)] = nil
        XCTAssertEqual(outgoing.count, 1)
        XCTAssertNil(outgoing[NodeID(3)])
    }

    func testReceiversShareTheRate() {
        var snapshots = SnapshotTransfers(
            configuration: ReplicaConfiguration(Declaration(alone: SingleNode.own)), startedAt: .zero)
        XCTAssertEqual(snapshots.bytesPerSecondEach(ofTotal: 90, now: .zero), 90)
        XCTAssertFalse(snapshots.isSending(now: .zero))
        for node in 2...3 as ClosedRange<UInt64> {
            snapshots.outgoing[NodeID(node)] = OutgoingSnapshot(to: NodeID(node), id, now: .zero)
        }
        let isAdmitted = snapshots.downloads.admit(requester(1).connection, now: .zero)
        XCTAssertTrue(isAdmitted)
        XCTAssertEqual(snapshots.bytesPerSecondEach(ofTotal: 90, now: .zero), 30)
        XCTAssertTrue(snapshots.isSending(now: .zero))
        XCTAssertEqual(snapshots.violations(isLeader: true), [])
        XCTAssertFalse(snapshots.violations(isLeader: false).isEmpty, "a follower sends no snapshots")
    }

    func testOneChunkIsReadAtATimeWithinTheRateLimit() {
        var downloads = SnapshotDownloads()
        for slot in 1...2 {
            let request = SnapshotDownloads.ChunkRequest(requester: requester(slot), id: id, offset: 0, count: 10)
            let isQueued = downloads.enqueue(request)
            XCTAssertTrue(isQueued)
        }
        let reads = [downloads.beginReading(now: .zero), downloads.beginReading(now: .zero)]
        XCTAssertEqual(reads.map { $0?.requester.connection.slot }, [1, nil])
        _ = downloads.finishReading(next: MonotonicTime(50))
        let early = downloads.beginReading(now: MonotonicTime(49))
        XCTAssertNil(early)
        XCTAssertEqual(downloads.deadline, MonotonicTime(50))
        downloads.removeClient(requester(2).connection)
        XCTAssertEqual(downloads.count, 0)
        XCTAssertEqual(downloads.deadline, .never)
    }
}
