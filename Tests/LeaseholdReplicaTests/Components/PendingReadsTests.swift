import LeaseholdBase
import Raft
import XCTest

@testable import LeaseholdReplica

final class PendingReadsTests: XCTestCase {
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

    func testIdentitiesTakeTurnsByTheCostOfTheirReads() {
        var reads = PendingReads()
        for number in 1...6 as ClosedRange<UInt64> { reads.add(read(number, owner: number <= 3 ? 1 : 2)) }
        confirm(&reads, through: 6)
        var order: [UInt64] = []
        while let read = reads.nextConfirmed() {
            order.append(read.number.rawValue)
            reads.charge(read.number.rawValue <= 3 ? ReplicaLimits.readQuantumBytes : 100)
        }
        XCTAssertEqual(order, [1, 4, 5, 6, 2, 3])
        XCTAssertEqual(reads.count, 0)
    }

    func testUrgentReadsDoNotWaitForOtherReadsOfTheirIdentity() {
        var reads = PendingReads()
        for number in 1...4 as ClosedRange<UInt64> {
            var read = read(number)
            read.ticket.isUrgent = number == 4
            reads.add(read)
        }
        confirm(&reads, through: 4)
        _ = reads.nextConfirmed()
        reads.charge(ReplicaLimits.readQuantumBytes)
        XCTAssertEqual(reads.nextConfirmed()?.number, ReadNumber(4))
    }

    func testReadsWaitForTheirConfirmationAndTheirIndex() {
        var reads = PendingReads()
        for number in 1...3 as ClosedRange<UInt64> { reads.add(read(number)) }
        reads.recordApplied(LogIndex(6))
        XCTAssertFalse(reads.hasConfirmed)
        reads.confirm(through: ReadNumber(2), at: LogIndex(7))
        reads.recordApplied(LogIndex(6))
        XCTAssertFalse(reads.hasConfirmed)
        reads.recordApplied(LogIndex(7))
        let confirmed = [reads.nextConfirmed(), reads.nextConfirmed(), reads.nextConfirmed()]
        XCTAssertEqual(confirmed.map { $0?.number.rawValue }, [1, 2, nil])
        XCTAssertEqual(reads.count, 1)
    }

    func testPausedReadsAreResumedByConnection() {
        var reads = PendingReads()
        for number in 1...4 as ClosedRange<UInt64> { reads.add(read(number, on: number == 2 ? 1 : 0)) }
        confirm(&reads, through: 3)
        for _ in 1...2 {
            if let read = reads.nextConfirmed() {
                reads.pause(read, waitingFor: read.requester.connection, now: MonotonicTime(5))
            }
        }
        XCTAssertEqual(reads.pausedCount, 2)
        XCTAssertEqual(reads.count, 4)
        XCTAssertEqual(reads.connectionPaused(before: MonotonicTime(6)), connections[0])
        XCTAssertNil(reads.connectionPaused(before: MonotonicTime(5)))
        reads.resume(waitingFor: connections[1])
        let next = [reads.nextConfirmed(), reads.nextConfirmed(), reads.nextConfirmed()]
        XCTAssertEqual(next.map { $0?.number.rawValue }, [3, 2, nil])
        XCTAssertEqual(reads.removeAll().map(\.number.rawValue), [1, 4])
        XCTAssertEqual(reads.violations(isLeader: false), [])
    }

    func testTurnHasALimitForResponses() {
        var reads = PendingReads()
        reads.charge(ReplicaLimits.readBytesPerTurn - 1)
        XCTAssertTrue(reads.hasRoomThisTurn)
        reads.charge(1)
        XCTAssertFalse(reads.hasRoomThisTurn)
        reads.beginTurn()
        XCTAssertTrue(reads.hasRoomThisTurn)
        XCTAssertEqual(reads.bytesThisTurn, 0)
    }
}
