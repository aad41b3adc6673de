import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import Testing

struct ClusterSurveyTests {
    private static let other = ClusterID(high: 9, low: 9)
    private var harness = ClientHarness { ($0.surveysEndpoints, $0.beginsAtFirstEndpoint) = (true, true) }

    /// Begins an acquire, and reaches the leader at the first endpoint.
    private mutating func begin() throws {
        _ = try harness.acquire()
        try answer("n1:7401")
    }

    private mutating func answer(_ address: String, cluster: ClusterID = ClientHarness.cluster, leader: UInt64? = 1)
        throws
    {
        let connection = harness.accept(address)
        harness.welcome(try #require(connection), node: 1, leader: leader, cluster: cluster)
    }

    @Test mutating func firstAcquireWaitsForAllEndpointsAndLaterOnesForNone() throws {
        try begin()
        try answer("n2:7402")
        #expect(harness.requests.isEmpty)
        try answer("n3:7403")
        #expect(harness.requests.count == 1 && harness.closed.count == 2)
        _ = try harness.acquire("jobs/b")
        #expect(harness.requests.count == 2 && harness.dials.count == 3)
    }

    @Test mutating func silentEndpointCosts100Milliseconds() throws {
        try begin()
        harness.run(.milliseconds(99))
        #expect(harness.requests.isEmpty)
        harness.run(.milliseconds(1))
        #expect(harness.requests.count == 1 && harness.abandoned.count == 2)
    }

    @Test(arguments: [1, nil] as [UInt64?]) mutating func onlyAnotherClusterWithALeaderStopsWork(leader: UInt64?) throws
    {
        try begin()
        try answer("n2:7402", cluster: Self.other, leader: leader)
        try answer("n3:7403")
        #expect(harness.results.map(\.result.unreachableCode) == (leader == nil ? [] : [.wrongCluster]))
        #expect(harness.requests.count == (leader == nil ? 1 : 0))
    }

    @Test mutating func eachAddressOfANameIsAsked() throws {
        harness.core.surveyAddresses(["10.0.0.2:7401"])
        try begin()
        try answer("10.0.0.2:7401", cluster: Self.other)
        harness.run(.milliseconds(100))
        #expect(harness.results.map(\.result.unreachableCode) == [.wrongCluster] && harness.requests.isEmpty)
    }

    @Test mutating func renewalDoesNotWaitForTheSurvey() throws {
        try begin()
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10), name: "jobs/b")], now: harness.now)
        harness.turn()
        #expect(harness.requests.map { $0.command?.kind } == [.renew])
    }

    /// A fleet that starts must not cause more handshakes than it needs connections.
    @Test mutating func connectedMembersAreSkippedOnlyByTheirIPAddresses() throws {
        harness.core.surveyAddresses(["10.0.0.2:7401", "[::2]:7401", "10.0.0.4:7401"])
        _ = try harness.acquire()
        #expect(harness.dials.count == 1)
        let connection = harness.accept("n1:7401")
        harness.welcome(
            try #require(connection), node: 1, leader: 1, connectedMembers: ["n2:7402", "10.0.0.2:7401", "[::2]:7401"])
        #expect(harness.dials.map(\.address) == ["n1:7401", "n2:7402", "n3:7403", "10.0.0.4:7401"])
    }

    @Test mutating func outdatedHelloReplacesNoProbe() throws {
        harness.core.surveyAddresses(["10.0.0.2:7401"])
        _ = try harness.core.renew([Renewal(claimID: ClaimID(10), name: "jobs/b")], now: harness.now)
        harness.turn()
        let connection = harness.accept("n1:7401")
        harness.welcome(try #require(connection), node: 1, leader: 1, connectedMembers: ["10.0.0.2:7401"])
        harness.answer(try #require(harness.takeRequests().first), .renewed, statuses: [.unknown])
        harness.run(.seconds(2))
        _ = try harness.acquire()
        #expect(harness.dials.count == 4 && harness.requests.isEmpty)
    }

    @Test mutating func probesGetTheTimeOfTheFirstDialToo() throws {
        _ = try harness.acquire()
        harness.run(.milliseconds(40))
        try answer("n1:7401")
        harness.run(.milliseconds(139))
        #expect(harness.requests.isEmpty)
        harness.run(.milliseconds(1))
        #expect(harness.requests.count == 1)
    }
}
