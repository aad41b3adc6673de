import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdWire
import TestSupport
import XCTest

final class GatewayStreamTests: XCTestCase {
    func testStreamStaysOpenOnlyWhileALeaderAnswers() {
        forEachCase([true, false]) { isAnswered in
            let gateway = GatewayHarness()
            gateway.introduce("client/watcher")
            let watcher = gateway.connect("client/watcher", sending: GatewayHarness.request("GET /leasehold/v1/watch"))
            for second in 0..<6 {
                gateway.turn()
                XCTAssertEqual(gateway.connections[watcher].isOpen, (isAnswered || second < 3))
                // Any answer to the probe proves that a leader exists.
                if isAnswered { gateway.answerChecks(.accepted) }
                gateway.now = gateway.now + .seconds(1)
            }
        }
    }
}
