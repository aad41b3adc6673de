import LeaseholdBase
import Raft
import XCTest

@testable import LeaseholdReplica

final class MembershipOperationsTests: XCTestCase {
    private func requester(_ number: Int) -> Requester {
        Requester(connection: ConnectionID(slot: number, generation: 1), correlation: CorrelationID(1))
    }

    func testOperatorsWaitForTheSameChangeTogether() {
        var operations = MembershipOperations()
        let change = MembershipChange.remove(NodeID(3))
        XCTAssertEqual(operations.join(change, requester(0)), .notInProgress)
        operations.begin(change, isForced: false, requester(0), as: .anonymous, now: .zero)
        XCTAssertEqual(operations.join(.remove(NodeID(4)), requester(1)), .notInProgress)
        for number in 1..<PendingMembershipChange.maxRequesters {
            XCTAssertEqual(operations.join(change, requester(number)), .joined)
        }
        XCTAssertEqual(operations.join(change, requester(99)), .tooManyRequesters)
        XCTAssertEqual(operations.violations(), [])
        let requesters = operations.finishChange()
        XCTAssertEqual(requesters.map(\.connection.slot), Array(0..<PendingMembershipChange.maxRequesters))
        XCTAssertNil(operations.change)
    }

    func testRemovalIsLoggedOnceEachTime() {
        var operations = MembershipOperations()
        let logged = [false, true, true, false, true].map { operations.shouldLogRemoval(isRemoved: $0) }
        XCTAssertEqual(logged, [false, true, false, false, true])
    }
}
