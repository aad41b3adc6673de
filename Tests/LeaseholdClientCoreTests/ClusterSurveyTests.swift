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

    /// Answers the probes of the second endpoint as another cluster without a leader. The third endpoint is silent.
    private func runBesideLeaderlessCluster(seconds: Int) {
        for _ in 0..<seconds * 10 {
            if let dial = harness.dials.last(where: { $0.address == "n2:7402" }), harness.core.isDialing(dial.id) {
                try? answer("n2:7402", cluster: Self.other, leader: nil)
            }
            harness.run(.milliseconds(100))
        }
    }

    func testFirstAcquireWaitsForMostEndpointsAndLaterOnesForNone() throws {
        try begin()
        assertEmpty(harness.requests)
        try answer("n2:7402")
        XCTAssertEqual(harness.requests.count, 1)
        XCTAssertEqual(harness.closed.count, 1)
        XCTAssertEqual(harness.abandoned.count, 1)
        _ = try harness.acquire("jobs/b")
        XCTAssertEqual(harness.requests.count, 2)
        XCTAssertEqual(harness.dials.count, 3)
    }

    func testSilentMajorityCostsTwoSecondsEvenIfTheTimeoutIsShorter() throws {
        let acquire = Acquire(name: "a", holder: "h", ttl: .seconds(10))
        _ = try harness.core.acquire(acquire, isManaged: true, timeout: .seconds(1), now: harness.now)
        harness.turn()
        try answer("n1:7401")
        harness.run(.milliseconds(1_999))
        assertEmpty(harness.requests)
        harness.run(.milliseconds(1))
        XCTAssertEqual(harness.requests.count, 1)
        assertEmpty(harness.results)
    }

    func testOnlyALeaderOfAnotherClusterStopsAMajority() {
        forEachCase([1, nil] as [UInt64?]) { leader in
            try begin()
            harness.run(.milliseconds(300))
            try answer("n2:7402", cluster: Self.other, leader: leader)
            try answer("n3:7403")
            XCTAssertEqual(harness.results.map(\.result.unreachableCode), (leader == nil ? [] : [.wrongCluster]))
            XCTAssertEqual(harness.requests.count, (leader == nil ? 1 : 0))
        }
    }

    func testEmptyNodesDoNotCount() throws {
        try begin()
        try answer("n2:7402", cluster: .uninitialized, leader: nil)
        assertEmpty(harness.requests)
        try answer("n3:7403", cluster: .uninitialized, leader: nil)
        XCTAssertEqual(harness.requests.count, 1)
    }

    func testMinorityWaitsBesideAClusterWithoutALeaderAndSaysWhy() throws {
        try begin()
        runBesideLeaderlessCluster(seconds: 3)
        assertEmpty(harness.results)
        // The other cluster still counts while its nodes restart.
        harness.run(.seconds(7))
        assertEmpty(harness.requests)
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.unreachable])
        assertContains("\(harness.results)", "different clusters")
    }

    func testOnlyThePredecessorStopsCountingAfterTenSecondsWithoutALeader() {
        forEachCase([true, false]) { isRestored in
            let acquire = Acquire(name: "a", holder: "h", ttl: .seconds(10))
            _ = try harness.core.acquire(acquire, isManaged: true, timeout: .seconds(60), now: harness.now)
            harness.turn()
            let connection = try XCTUnwrap(harness.accept("n1:7401"))
            harness.welcome(connection, node: 1, leader: 1, predecessor: isRestored ? Self.other : .uninitialized)
            runBesideLeaderlessCluster(seconds: 10)
            assertEmpty(harness.requests)
            runBesideLeaderlessCluster(seconds: 5)
            XCTAssertEqual(harness.requests.isEmpty, !isRestored)
        }
    }

    func testEachAddressOfANameIsAsked() throws {
        harness.core.surveyAddresses([["10.0.0.1:7401", "10.0.0.2:7401"]])
        try begin()
        try answer("10.0.0.1:7401")
        try answer("10.0.0.2:7401", cluster: Self.other)
        XCTAssertEqual(harness.results.map(\.result.unreachableCode), [.wrongCluster])
        assertEmpty(harness.requests)
    }

    func testNameHasOneVoteAndItsFailedAddressesHaveNone() {
        let endpoints = [["a4", "a6"], ["b4", "b6"], ["c1", "c2", "c3", "c4", "c5"]]
        var answers = SurveyAnswers()
        for address in endpoints[2] { answers.record(Self.other, hasLeader: false, at: address) }
        for address in ["a4", "b4"] { answers.record(ClientHarness.cluster, hasLeader: true, at: address) }
        for address in ["a6", "b6"] { answers.recordFailure(at: address) }
        XCTAssertFalse(answers.isNamedByMajority(Self.other, of: endpoints))
        XCTAssertTrue(answers.isNamedByMajority(ClientHarness.cluster, of: endpoints))
    }

    func testClientWithAKnownClusterUsesNoOther() {
        forEachCase(["pinned", "pinned to none", "chosen"]) { knowledge in
            switch knowledge {
            case "pinned": harness.core.pin(to: Self.other)
            case "pinned to none": harness.core.pin(to: .uninitialized)
            default: harness.core.skipSurvey(choosing: Self.other)
            }
            try begin()
            assertEmpty(harness.requests)
            XCTAssertEqual(harness.closed.count, 1)
        }
    }

    func testRenewalDoesNotWaitForTheSurvey() throws {
        try begin()
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10), name: "jobs/b")], now: harness.now)
        harness.turn()
        XCTAssertEqual(harness.requests.map { $0.command?.kind }, [.renew])
    }

    /// A fleet that starts must not cause more handshakes than it needs connections.
    func testConnectedMembersAreSkippedOnlyByTheirIPAddresses() throws {
        harness.core.surveyAddresses([["n2:7402"], ["n3:7403"], ["10.0.0.2:7401", "[::2]:7401", "10.0.0.4:7401"]])
        _ = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 1)
        let connection = harness.accept("n1:7401")
        harness.welcome(
            try XCTUnwrap(connection), node: 1, leader: 1, connectedMembers: ["n2:7402", "10.0.0.2:7401", "[::2]:7401"])
        XCTAssertEqual(harness.dials.map(\.address), ["n1:7401", "n2:7402", "n3:7403", "10.0.0.4:7401"])
    }

    func testOutdatedHelloReplacesNoProbe() throws {
        harness.core.surveyAddresses([["10.0.0.2:7401"]])
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10), name: "jobs/b")], now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try XCTUnwrap(connection), node: 1, leader: 1, connectedMembers: ["10.0.0.2:7401"])
        harness.answer(try XCTUnwrap(harness.takeRequests().first), .renewed, statuses: [.unknown])
        harness.run(.seconds(2))
        _ = try harness.acquire()
        XCTAssertEqual(harness.dials.count, 2)
        assertEmpty(harness.requests)
    }
}
