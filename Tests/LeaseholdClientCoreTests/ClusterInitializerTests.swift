import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import XCTest

final class ClusterInitializerTests: XCTestCase {
    private let cluster = ClusterID(high: 1, low: 1)
    private let ticket = InitializeRequest.Ticket(process: Incarnation(1), issuedAt: .zero)

    func testRunFollowsARedirectAndActsOnce() {
        var run = ClusterInitializer(endpoints: ["b"])
        XCTAssertNil(run.record([.redirect(clientAddress: "a")]))
        XCTAssertNil(run.record([.redirect(clientAddress: "a"), .confirm(ticket)]))
        XCTAssertEqual(run.endpoints, ["b", "a"])
        XCTAssertEqual(run.request.ticket, ticket)
        for response in [InitializeResponse.initializing(cluster), .confirm(ticket), .exists(cluster, isReady: false)] {
            XCTAssertNil(run.record([response]))
            XCTAssertNil(run.request.ticket)
            XCTAssertEqual(run.outcomeAtTimeout, .unknown)
        }
        XCTAssertEqual(run.record([.exists(cluster, isReady: true)]), .initialized(cluster))
    }

    func testAnyEndpointCanPreventTheConfirmation() {
        let other = InitializeRequest.Ticket(process: Incarnation(2), issuedAt: .zero)
        let cases: [(InitializeResponse, ClusterInitializer.Outcome)] = [
            (.exists(cluster, isReady: false), .exists(cluster, isReady: false)),
            (.seen(cluster, by: "b"), .seen(cluster, by: "b")), (.confirm(other), .ambiguous),
        ]
        for (response, outcome) in cases {
            var run = ClusterInitializer(endpoints: ["a", "b"])
            XCTAssertEqual(run.record([.confirm(ticket), response]), outcome)
        }
    }

    func testOutcomeIsUnknownOnlyAfterAnUnansweredTicket() {
        var run = ClusterInitializer(endpoints: ["a"])
        for responses in [[], [InitializeResponse.confirm(ticket)], [.wait("b is down")]] { _ = run.record(responses) }
        XCTAssertEqual(run.outcomeAtTimeout, .notInitialized("b is down"))
        for responses in [[InitializeResponse.confirm(ticket)], []] { _ = run.record(responses) }
        XCTAssertEqual(run.outcomeAtTimeout, .unknown)
    }

    func testSeveralNodesAtOneNameInitializeNothing() {
        let (one, other) = (InitializeResponder(name: "a", process: Incarnation(1)), Incarnation(2))
        var run = ClusterInitializer(endpoints: ["a"])
        XCTAssertNil(run.record([.wait("")], from: [one, one, InitializeResponder(name: "b", process: other)]))
        XCTAssertEqual(
            run.record([.confirm(ticket)], from: [one, InitializeResponder(name: "a", process: other)]),
            .sharedName("a"))
    }
}
