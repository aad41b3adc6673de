import LeaseholdBase
import LeaseholdJournal
import Testing

@testable import LeaseholdReplica

struct SnapshotTransfersTests {
    private let id = SnapshotID(lastIndex: LogIndex(5), lastTerm: Term(1), byteCount: 100, checksum: 1)

    private func requester(_ slot: Int) -> Requester {
        Requester(connection: ConnectionID(slot: slot, generation: 1), correlation: CorrelationID(1))
    }

    @Test func eachNodeHasOneTransfer() {
        var outgoing = OutgoingSnapshots()
        outgoing[NodeID(2)] = OutgoingSnapshot(to: NodeID(2), id, now: MonotonicTime(5))
        outgoing[NodeID(3)] = OutgoingSnapshot(to: NodeID(3), id, now: MonotonicTime(7))
        outgoing[NodeID(2)] = OutgoingSnapshot(to: NodeID(2), id, now: MonotonicTime(6))
        #expect(outgoing.count == 2 && outgoing.deadline == MonotonicTime(6))
        #expect(outgoing.dueNodes(now: MonotonicTime(6)) == [NodeID(2)])
        #expect(outgoing.dueNodes(now: MonotonicTime(7)) == [NodeID(3), NodeID(2)])
        outgoing[NodeID(2)]?.beginReading()
        #expect(outgoing.dueNodes(now: MonotonicTime(7)) == [NodeID(3)])
        outgoing[NodeID(3)] = nil
        #expect(outgoing.count == 1 && outgoing[NodeID(3)] == nil)
    }

    @Test func receiversShareTheRate() {
        var snapshots = SnapshotTransfers(
            configuration: ReplicaConfiguration(Declaration(alone: SingleNode.own)), startedAt: .zero)
        #expect(snapshots.bytesPerSecondEach(ofTotal: 90, now: .zero) == 90 && !snapshots.isSending(now: .zero))
        for node in 2...3 as ClosedRange<UInt64> {
            snapshots.outgoing[NodeID(node)] = OutgoingSnapshot(to: NodeID(node), id, now: .zero)
        }
        let isAdmitted = snapshots.downloads.admit(requester(1).connection, now: .zero)
        #expect(isAdmitted && snapshots.bytesPerSecondEach(ofTotal: 90, now: .zero) == 30)
        #expect(snapshots.isSending(now: .zero) && snapshots.violations(isLeader: true) == [])
        #expect(!snapshots.violations(isLeader: false).isEmpty, "a follower sends no snapshots")
    }

    @Test func oneChunkIsReadAtATimeWithinTheRateLimit() {
        var downloads = SnapshotDownloads()
        for slot in 1...2 {
            let request = SnapshotDownloads.ChunkRequest(requester: requester(slot), id: id, offset: 0, count: 10)
            let isQueued = downloads.enqueue(request)
            #expect(isQueued)
        }
        let reads = [downloads.beginReading(now: .zero), downloads.beginReading(now: .zero)]
        #expect(reads.map { $0?.requester.connection.slot } == [1, nil])
        _ = downloads.finishReading(next: MonotonicTime(50))
        let early = downloads.beginReading(now: MonotonicTime(49))
        #expect(early == nil && downloads.deadline == MonotonicTime(50))
        downloads.removeClient(requester(2).connection)
        #expect(downloads.count == 0 && downloads.deadline == .never)
    }
}
