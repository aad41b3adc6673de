import LeaseholdBase
import Raft
import Testing

@testable import LeaseholdReplica

struct MembershipOperationsTests {
    private func requester(_ number: Int) -> Requester {
        Requester(connection: ConnectionID(slot: number, generation: 1), correlation: CorrelationID(1))
    }

    @Test func operatorsWaitForTheSameChangeTogether() {
        var operations = MembershipOperations()
        let change = MembershipChange.remove(NodeID(3))
        #expect(operations.join(change, requester(0)) == .notInProgress)
        operations.begin(change, isForced: false, requester(0), as: .anonymous, now: .zero)
        #expect(operations.join(.remove(NodeID(4)), requester(1)) == .notInProgress)
        for number in 1..<PendingMembershipChange.maxRequesters {
            #expect(operations.join(change, requester(number)) == .joined)
        }
        #expect(operations.join(change, requester(99)) == .tooManyRequesters)
        #expect(operations.violations() == [])
        let requesters = operations.finishChange()
        #expect(requesters.map(\.connection.slot) == Array(0..<PendingMembershipChange.maxRequesters))
        #expect(operations.change == nil)
    }

    @Test func removalIsLoggedOnceEachTime() {
        var operations = MembershipOperations()
        let logged = [false, true, true, false, true].map { operations.shouldLogRemoval(isRemoved: $0) }
        #expect(logged == [false, true, false, false, true])
    }
}
