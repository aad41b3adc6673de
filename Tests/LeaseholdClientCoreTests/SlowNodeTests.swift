import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

/// A client adds little to the load of a node that is slow.
final class SlowNodeTests: XCTestCase {
    /// A holder with a TTL of 15 s whose first renewal has no answer yet.
    private func renewing() throws -> (harness: ClientHarness, renewal: SentRequest) {
        var harness = ClientHarness { $0.connectsEagerly = true }
        _ = harness.lead()
        _ = try harness.holding()
        harness.run(.milliseconds(5_500))
        let renewal = harness.takeRequests().first
        return (harness, try XCTUnwrap(renewal))
    }

    func testRenewalWaitsForAFifthOfTheTTLBeforeItTriesAnotherNode() throws {
        var (harness, renewal) = try renewing()
        harness.run(until: renewal.sentAt + .milliseconds(2_999))
        XCTAssertEqual(harness.dials.count, 1)
        assertEmpty(harness.takePings())
        harness.run(.milliseconds(100))
        XCTAssertEqual(harness.dials.count, 2)
    }

    func testSilentConnectionStaysOpenForHalfOfTheTTL() throws {
        var (harness, renewal) = try renewing()
        harness.run(until: renewal.sentAt + .milliseconds(7_499))
        assertEmpty(harness.closed)
        harness.run(.milliseconds(100))
        XCTAssertEqual(harness.closed, [renewal.connection])
    }

    func testNodeThatAnswersPingsGetsNoSecondAttempt() throws {
        var (harness, _) = try renewing()
        harness.runAnsweringPings(.seconds(6))
        assertEmpty(harness.takeRequests())
    }

    func testLateAnswerMakesTheUnsentSuccessorNeedless() throws {
        var (harness, renewal) = try renewing()
        harness.runAnsweringPings(renewal.sentAt + .milliseconds(3_500) - harness.now)
        harness.extend(renewal, tokens: [10], for: .seconds(15))
        harness.runAnsweringPings(.milliseconds(900))
        assertEmpty(harness.takeRequests())
    }

    func testGatewayDoesNotRepeatARenewalOnTheSameConnection() throws {
        var harness = ClientHarness { $0.connectsEagerly = true }
        _ = harness.lead()
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10))], now: harness.now)
        harness.turn()
        harness.runAnsweringPings(.seconds(7))
        let attempts = harness.takeRequests()
        XCTAssertEqual(attempts.count, 1)
        harness.extend(try XCTUnwrap(attempts.first), tokens: [10], for: .seconds(15))
        XCTAssertEqual(harness.renewed.count, 1)
    }
}
