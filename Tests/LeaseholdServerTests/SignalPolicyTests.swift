import LeaseholdServer
import LeaseholdSystem
import TestSupport
import XCTest

final class SignalPolicyTests: XCTestCase {
    func testHangupStopsOnlyNodesWithATerminal() {
        XCTAssertEqual(SignalPolicy(hasTerminal: true).response(to: .hangUp), .stop)
        XCTAssertEqual(SignalPolicy(hasTerminal: false).response(to: .hangUp), .reload)
    }

    func testOnlyTerminateAndInterruptAlwaysStop() {
        forEachCase([true, false]) { hasTerminal in
            let policy = SignalPolicy(hasTerminal: hasTerminal)
            XCTAssertEqual(policy.response(to: .terminate), .stop)
            XCTAssertEqual(policy.response(to: .interrupt), .stop)
            XCTAssertNotEqual(policy.response(to: .user1), .stop)
            XCTAssertNotEqual(policy.response(to: .user2), .stop)
        }
    }
}
