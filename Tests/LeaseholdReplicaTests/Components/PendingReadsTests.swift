import LeaseholdBase
import Raft
import Testing

@testable import LeaseholdReplica

struct PendingReadsTests {
    private let connections = (0..<3).map { ConnectionID(slot: $0, generation: 1) }

    private func read(_ number: UInt64, on connection: Int = 0, owner: UInt64 = 0) -> PendingReads.Read {
        PendingReads.Read(
            number: ReadNumber(number),
            requester: Requester(connection: connections[connection], correlation: CorrelationID(number)),
            query: .settings(reader: []),
            ticket: Admission.Ticket(owner: FairShare.Owner(number: owner), units: 1, resource: .reads))
    }

    private func confirm(_ reads: inout PendingReads, through number: UInt64) {
        reads.confirm(through: ReadNumber(number), at: .zero)
        reads.recordApplied(.zero)
    }

    @Test func identitiesTakeTurnsByTheCostOfTheirReads() {
        var reads = PendingReads()
        for number in 1...6 as ClosedRange<UInt64> { reads.add(read(number, owner: number <= 3 ? 1 : 2)) }
        confirm(&reads, through: 6)
        var order: [UInt64] = []
        while let read = reads.nextConfirmed() {
            order.append(read.number.rawValue)
            reads.charge(read.number.rawValue <= 3 ? ReplicaLimits.readQuantumBytes : 100)
        }
        #expect(order == [1, 4, 5, 6, 2, 3] && reads.count == 0)
    }

    @Test func urgentReadsDoNotWaitForOtherReadsOfTheirIdentity() {
        var reads = PendingReads()
        for number in 1...4 as ClosedRange<UInt64> {
            var read = read(number)
            read.ticket.isUrgent = number == 4
            reads.add(read)
        }
        confirm(&reads, through: 4)
        _ = reads.nextConfirmed()
        reads.charge(ReplicaLimits.readQuantumBytes)
        #expect(reads.nextConfirmed()?.number == ReadNumber(4))
    }

    @Test func readsWaitForTheirConfirmationAndTheirIndex() {
        var reads = PendingReads()
        for number in 1...3 as ClosedRange<UInt64> { reads.add(read(number)) }
        reads.recordApplied(LogIndex(6))
        #expect(!reads.hasConfirmed)
        reads.confirm(through: ReadNumber(2), at: LogIndex(7))
        reads.recordApplied(LogIndex(6))
        #expect(!reads.hasConfirmed)
        reads.recordApplied(LogIndex(7))
        let confirmed = [reads.nextConfirmed(), reads.nextConfirmed(), reads.nextConfirmed()]
        #expect(confirmed.map { $0?.number.rawValue } == [1, 2, nil] && reads.count == 1)
    }

    @Test func pausedReadsAreResumedByConnection() {
        var reads = PendingReads()
        for number in 1...4 as ClosedRange<UInt64> { reads.add(read(number, on: number == 2 ? 1 : 0)) }
        confirm(&reads, through: 3)
        for _ in 1...2 {
            if let read = reads.nextConfirmed() {
                reads.pause(read, waitingFor: read.requester.connection, now: MonotonicTime(5))
            }
        }
        #expect(reads.pausedCount == 2 && reads.count == 4)
        #expect(reads.connectionPaused(before: MonotonicTime(6)) == connections[0])
        #expect(reads.connectionPaused(before: MonotonicTime(5)) == nil)
        reads.resume(waitingFor: connections[1])
        let next = [reads.nextConfirmed(), reads.nextConfirmed(), reads.nextConfirmed()]
        #expect(next.map { $0?.number.rawValue } == [3, 2, nil])
        #expect(reads.removeAll().map(\.number.rawValue) == [1, 4] && reads.violations(isLeader: false) == [])
    }

    @Test func turnHasALimitForResponses() {
        var reads = PendingReads()
        reads.charge(ReplicaLimits.readBytesPerTurn - 1)
        #expect(reads.hasRoomThisTurn)
        reads.charge(1)
        #expect(!reads.hasRoomThisTurn)
        reads.beginTurn()
        #expect(reads.hasRoomThisTurn && reads.bytesThisTurn == 0)
    }
}
