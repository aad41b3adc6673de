import LeaseholdBase
import Testing

@testable import Raft

/// Several members get new addresses in one step.
struct AddressChangeTests {
    private func moved(_ id: UInt64, to port: UInt64) -> Member {
        var member = members([id])[0]
        (member.peerAddress, member.clientAddress) = ("127.0.0.1:\(7500 + port)", "127.0.0.1:\(7400 + port)")
        return member
    }

    @Test func nodesCanSwapAddresses() throws {
        let next = try membership([1, 2, 3]).updatingAddresses(of: [moved(1, to: 2), moved(2, to: 1)])
        #expect(next.members == [moved(1, to: 2), moved(2, to: 1), moved(3, to: 3)])
        #expect(next.voters == membership([1, 2, 3]).voters && !next.isJoint)
    }

    @Test func addressOfAnotherMemberIsNotReassigned() throws {
        let before = membership([1, 2, 3])
        let next = try before.updatingAddresses(of: [moved(1, to: 2), moved(3, to: 9)])
        #expect(next.members == [moved(1, to: 1), moved(2, to: 2), moved(3, to: 9)])
        #expect(throws: MembershipRefusal.unchanged) { _ = try before.updatingAddresses(of: [moved(1, to: 2)]) }
        #expect(throws: MembershipRefusal.unchanged) {
            _ = try before.updatingAddresses(of: [moved(1, to: 1), moved(7, to: 8)])
        }
        var other = moved(1, to: 9)
        other.incarnation = Incarnation(5)
        #expect(throws: MembershipRefusal.unchanged) { _ = try before.updatingAddresses(of: [other]) }
    }
}
