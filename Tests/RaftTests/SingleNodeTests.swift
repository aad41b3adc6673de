import LeaseholdBase
import XCTest

@testable import Raft

final class SingleNodeTests: XCTestCase {
    func testSingleNodeElectsItselfAndCommitsDurableEntries() throws {
        var bench = ScriptedNode(1, try recovery(membership([1])))
        bench.tick()
        XCTAssertEqual(bench.raft.currentRole, .candidate)
        bench.persistAll()
        XCTAssertEqual(bench.raft.currentRole, .leader)
        XCTAssertNil(bench.committed)
        bench.persistAll()
        XCTAssertEqual(bench.committed, LogIndex(2))
        XCTAssertEqual(bench.propose(), .appended(LogIndex(3), Term(2)))
        bench.persistAll()
        XCTAssertEqual(bench.committed, LogIndex(3))
    }

    func testLeaderOfThreeCommitsWithOneFollower() throws {
        var bench = ScriptedNode(1, try recovery(membership([1, 2, 3])))
        bench.elect(by: [2])
        bench.accept(2, term: 2, from: 2)
        XCTAssertEqual(bench.committed, LogIndex(2))
        _ = bench.propose()
        bench.persistAll()
        bench.accept(3, term: 2, from: 3)
        XCTAssertEqual(bench.committed, LogIndex(3))
    }
}
