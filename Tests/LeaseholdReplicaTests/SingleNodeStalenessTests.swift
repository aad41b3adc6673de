import LeaseholdBase
import XCTest

final class SingleNodeStalenessTests: XCTestCase {
    func testSingleNodeIsNeverStale() throws {
        var node = try SingleNode()
        XCTAssertEqual(try node.replica.reportedStaleness(at: node.time + 60_000_000_000), .zero)
    }
}
