import LeaseholdBase
import Raft
import Testing

@testable import LeaseholdReplica

struct PendingReadsTests {
    private let connections = (0..<3).map { ConnectionID(slot: $0, generation: 1) }

    private func read(_ number: UInt64, on connection: Int = 0) -> PendingReads.Read {
        PendingReads.Read(
            number: ReadNumber(number),
            requester: Requester(connection: connections[connection], correlation: CorrelationID(number)),
            query: .settings(reader: []))
    }

    @Test func confirmedUrgentReadsComeFirst() {
        var reads = PendingReads()
        for number in 1...4 as ClosedRange<UInt64> {
            var read = read(number)
            read.isUrgent = number % 2 == 0
            reads.add(read)
        }
        reads.confirm(through: ReadNumber(3))
        #expect((0..<4).map { _ in reads.nextConfirmed()?.number.rawValue } == [2, 1, 3, nil])
        let last = reads.next()
        #expect(last?.number == ReadNumber(4) && reads.count == 0)
    }

    @Test func onlyConfirmedReadsAreReturned() {
        var reads = PendingReads()
        for number in 1...3 as ClosedRange<UInt64> { reads.add(read(number)) }
        let early = reads.nextConfirmed()
        #expect(early == nil)
        reads.confirm(through: ReadNumber(2))
        let confirmed = [reads.nextConfirmed(), reads.nextConfirmed(), reads.nextConfirmed()]
        #expect(confirmed.map { $0?.number.rawValue } == [1, 2, nil] && reads.count == 1)
        // An earlier confirmation does not take back a later one.
        reads.confirm(through: ReadNumber(3))
        reads.confirm(through: ReadNumber(1))
        #expect(reads.isNextConfirmed)
    }

    @Test func resumedReadsAreTheNextOnes() {
        var reads = PendingReads()
        for number in 1...4 as ClosedRange<UInt64> { reads.add(read(number, on: number == 2 ? 1 : 0)) }
        reads.confirm(through: ReadNumber(4))
        for _ in 1...2 {
            if let read = reads.nextConfirmed() { reads.pause(read, now: MonotonicTime(5)) }
        }
        #expect(reads.pausedCount == 2 && reads.count == 4)
        #expect(reads.connectionPaused(before: MonotonicTime(6)) == connections[0])
        #expect(reads.connectionPaused(before: MonotonicTime(5)) == nil)
        reads.resume { $0 == connections[1] }
        let next = [reads.next(), reads.next(), reads.next()]
        #expect(next.map { $0?.number.rawValue } == [2, 3, 4])
        #expect(reads.count == 1 && reads.violations(isLeader: true) == [])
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
