import LeaseholdBase
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class DateComparisonTests: XCTestCase {
    /// The dates of two other voters are given in hours after this node's. Nil is a voter that does not answer.
    func testOnlyAMajorityCorrectsADate() {
        let cases: [(hours: [Int64?], isConfirmed: Bool, correction: Int64)] = [
            ([0, 0], true, 0), ([0, 9], true, 0), ([9, 9], false, 9), ([-9, -9], false, -9), ([9, -9], false, 0),
            ([9, nil], false, 0), ([nil, nil], false, 0),
        ]
        forEachCase(cases) { hours, isConfirmed, correction in
            let membership = DeclaredScene(list: "abc", voters: "abc").membership
            let now = TimeReading(monotonic: DeclaredScene.now, wall: .zero + .seconds(1_750_000_000))
            var peers = Peers(
                configuration: ReplicaConfiguration(Declaration(alone: SingleNode.own)), incarnation: Incarnation(1))
            _ = peers.setLinks(to: membership.members)
            for (index, offset) in hours.enumerated() {
                peers[index].date = offset.map { (now.wall + .seconds($0 * 3_600), now.monotonic) }
            }
            let comparison = DateComparison(peers, membership, now: now)
            XCTAssertEqual(comparison.isConfirmed, isConfirmed)
            XCTAssertEqual(comparison.correction, .seconds(correction * 3_600))
            XCTAssertEqual(comparison.outvoting.isEmpty, (correction == 0))
        }
    }
}
