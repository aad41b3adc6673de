import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import XCTest

final class StopTests: XCTestCase {
    func testStopWaitsForTheJournal() throws {
        var node = try SingleNode()
        _ = try node.acquire("jobs/a", sequence: 1)
        node.replica.stop(now: node.now)
        for _ in 0..<200 where node.stopReason == nil {
            node.time += 10_000_000
            node.runTurn()
        }
        XCTAssertEqual(node.stopReason, .requested)
    }

    func testStopDoesNotWaitForAStalledDisk() throws {
        var node = try SingleNode()
        _ = try node.acquire("jobs/a", sequence: 1)
        node.isDiskWorking = false
        node.replica.stop(now: node.now)
        let requestedAt = node.time
        var turns = 0
        while node.stopReason == nil, turns < 1_000 {
            // Like a driver: the next turn begins at the node's deadline.
            node.time = max(node.time + 1_000, min(node.replica.deadline.rawValue, node.time + 1_000_000_000))
            node.runTurn()
            turns += 1
        }
        XCTAssertEqual(node.stopReason, .requested)
        XCTAssertLessThan(node.time - requestedAt, 5_000_000_000)
        XCTAssertLessThan(turns, 100)
    }
}
