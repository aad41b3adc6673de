import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

final class ClusterSurveyTests: XCTestCase {
    private static let other = ClusterID(high: 9, low: 9)
    private var harness: ClientHarness!

    override func setUp() {
        harness = ClientHarness { ($0.surveysEndpoints, $0.beginsAtFirstEndpoint) = (true, true) }
    }

    /// Begins an acquire, and reaches the leader at the first endpoint.
    private func begin() throws {
        _ = try harness.acquire()
        try answer("n1:7401")
    }

    private func answer(_ address: String, cluster: ClusterID = ClientHarness.cluster, leader: UInt64? = 1)
        throws
    {
        let connection = harness.accept(address)
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: leader, cluster: cluster)
    }

    func testFirstAcquireWaitsForAllEndpointsAndLaterOnesForNone() throws {
        try begin()
        try answer("n2:7402")
        assertEmpty(harness.requests)
        try answer("n3:7403")
        XCTAssertEqual(harness.requests.count, 1)
        XCTAssertEqual(harness.closed.count, 2)
        _ = try harness.acquire("jobs/b")
        XCTAssertEqual(harness.requests.count, 2)
        XCTAssertEqual(harness.dials.count, 3)
    }

    func testSilentEndpointCosts100Milliseconds() throws {
        try begin()
        harness.run(.milliseconds(99))
        assertEmpty(harness.requests)
        harness.run(.milliseconds(1))
        XCTAssertEqual(harness.requests.count, 1)
        XCTAssertEqual(harness.abandoned.count, 2)
    }

    func testOnlyAnotherClusterWithALeaderStopsWork() {
        forEachCase([1, nil] as [UInt64?]) { leader in
            try begin()
            try answer("n2:7402", cluster: Self.other, leader: leader)
            try answer("n3:7403")
            XCTAssertEqual(harness.results.map(\.result.unreachableCode), (leader == nil ? [] : [.wrongCluster]))
            XCTAssertEqual(harness.requests.count, (leader == nil ? 1 : 0))
        }
    }

    func testEachAddressOfANameIsAsked() throws {
        harness.core.surveyAddresses(["10.0.0.2:7401"])
        try begin()
        try answer("10.0.0.2:7401", cluster: Self.other)
        harness.run(.milliseconds(100))
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.wrongCluster])
        assertEmpty(harness.requests)
    }

    func testRenewalDoesNotWaitForTheSurvey() throws {
        try begin()
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10), name: "jobs/b")], now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.requests.map { $0.command?.kind }, [.renew])
    }

    /// A fleet that starts must not cause more handshakes than it needs connections.
    func testConnectedMembersAreSkippedOnlyByTheirIPAddresses() throws {
        harness.core.surveyAddresses(["10.0.0.2:7401", "[::2]:7401", "10.0.0.4:7401"])
        _ = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 1)
        let connection = harness.accept("n1:7401")
        harness.welcome(
            try XCTUnwrap(connection), node: 1, leader: 1, connectedMembers: ["n2:7402", "10.0.0.2:7401", "[::2]:7401"])
        XCTAssertEqual(harness.dials.map(\.address), ["n1:7401", "n2:7402", "n3:7403", "10.0.0.4:7401"])
    }

    func testOutdatedHelloReplacesNoProbe() throws {
        harness.core.surveyAddresses(["10.0.0.2:7401"])
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10), name: "jobs/b")], now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1, connectedMembers: ["10.0.0.2:7401"])
        harness.answer(try XCTUnwrap(harness.takeRequests().first), .renewed, statuses: [.unknown])
        harness.run(.seconds(2))
        _ = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 4)
        assertEmpty(harness.requests)
    }

    func testProbesGetTheTimeOfTheFirstDialToo() throws {
        _ = try harness.acquire()
        harness.run(.milliseconds(40))
        try answer("n1:7401")
        harness.run(.milliseconds(139))
        assertEmpty(harness.requests)
        harness.run(.milliseconds(1))
        XCTAssertEqual(harness.requests.count, 1)
    }
}
