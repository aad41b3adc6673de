import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Whom a probe dials, and how long it waits. A round trip takes 10 ms, so a cluster ID takes 20 ms and a status 30 ms.
final class ProbeStateTests: XCTestCase {
    // MARK: Dials

    func testEachValidMemberIsAskedOnce() {
        let members = ["N1", "n2", ""]
        var network = ProbeNetwork(["n1": .member(1, members: members), "n2": .member(2, members: members)])
        XCTAssertEqual(network.ask(.statusOfMembers, at: ["n1", "n1"]).nodeIDs, [1, 2])
        XCTAssertEqual(network.dials, ["n1@0", "n2@30"])
        XCTAssertEqual(network.elapsed, 60)
    }

    func testStatusOfOneNodeGoesNeitherToMembersNorToOtherAddresses() {
        var network = ProbeNetwork(["a": .member(1, members: ["n1", "n2"])], names: ["name": .found(["a", "b"])])
        XCTAssertEqual(network.ask(.status, at: ["name"]).nodeIDs, [1])
        XCTAssertEqual(network.dials, ["name@0"])
    }

    func testEachAddressOfANameIsAskedAndItsNodeKeepsTheName() {
        var network = ProbeNetwork(["a": .member(1), "b": .member(2)], names: ["name": .found(["a", "b"], after: 5)])
        let probe = network.ask(.statusOfMembers, at: ["name"])
        XCTAssertEqual(network.dials, ["name@0", "a@5", "b@5"])
        XCTAssertEqual(probe.nodes.map(\.endpoint), ["name", "b"])
        XCTAssertEqual(probe.dialCount, 3)
    }

    func testDialWithoutRoomDoesNotCount() {
        var network = ProbeNetwork(["n1": .member(1), "n2": .member(2)])
        network.maxConnections = 1
        let probe = network.ask(.status, at: ["n1", "n2"])
        XCTAssertEqual(probe.nodeIDs, [1])
        XCTAssertEqual(probe.dialCount, 1)
        XCTAssertEqual(network.elapsed, 30)
    }

    func testSilentLoneEndpointIsDialedFourTimes() {
        var network = ProbeNetwork(["balancer": .suspended])
        network.ask(.statusOfMembers, at: ["balancer"])
        XCTAssertEqual(network.dials, ["balancer@0", "balancer@1000", "balancer@2000", "balancer@3000"])
        XCTAssertEqual(network.elapsed, 10_000)
    }

    func testAnswerToARedialEndsTheProbe() {
        var network = ProbeNetwork()
        network.hosts["balancer"] = [.suspended, .member(2)]
        XCTAssertEqual(network.ask(.statusOfMembers, at: ["balancer"]).nodeIDs, [2])
        XCTAssertEqual(network.elapsed, 1_030)
    }

    func testOtherProbesDoNotRedial() {
        let cases: [(ProbeState.Question, [String])] = [
            (.statusOfMembers, ["n1", "n2"]), (.status, ["n1"]), (.cluster, ["n1"]),
            (.initialize(InitializeRequest()), ["n1"]),
        ]
        for (question, endpoints) in cases {
            var network = ProbeNetwork()
            XCTAssertEqual(network.ask(question, at: endpoints).dialCount, endpoints.count, "\(question)")
        }
    }

    // MARK: Waiting

    func testWaitForASecondNodeDependsOnHowFarItGets() {
        let cases: [(second: ProbeNetwork.Host, end: Int64)] = [
            (.notListening, 30), (.closing, 30), (.suspended, 10 + 3 * 10 + 250), (.down, 600),
        ]
        for (second, end) in cases {
            var network = ProbeNetwork(["n1": .member(1), "n2": second])
            XCTAssertEqual(network.ask(.statusOfMembers, at: ["n1", "n2"]).nodeIDs, [1], "\(second)")
            XCTAssertEqual(network.elapsed, end, "\(second)")
        }
    }

    func testDistantNodeGetsTimeForItsRoundTrips() {
        var network = ProbeNetwork(["n1": .member(1), "n2": .member(2)])
        network.roundTrips["n2"] = 500
        XCTAssertEqual(network.ask(.statusOfMembers, at: ["n1", "n2"]).nodeIDs, [1, 2])
        XCTAssertEqual(network.elapsed, 1_500)
    }

    func testSilentNodesGetTheAnswerTimeWhileNoneHasAnswered() {
        var network = ProbeNetwork(["n1": .suspended, "n2": .refusing(Refusal(.notReady))])
        network.ask(.statusOfMembers, at: ["n1", "n2"], answerTime: .seconds(2))
        XCTAssertEqual(network.elapsed, 2_000)
    }

    func testFirstClusterIDLeavesAllOthers100Milliseconds() {
        for lookupTime: Int64 in [0, 50, 5_000] {
            var network = ProbeNetwork(
                ["n1": .member(1), "n2": .member(2), "a": .suspended],
                names: ["name": .found(["a", "b"], after: lookupTime)])
            network.roundTrips["n2"] = 40
            network.ask(.cluster, at: ["n1", "n2", "name"])
            XCTAssertEqual(network.elapsed, 120, "lookup of \(lookupTime) ms")
        }
    }

    // MARK: Slow lookups

    func testLookupDoesNotCountAgainstTheAnswerTime() {
        var network = ProbeNetwork(["a": .member(1)], names: ["slow": .found(["a"], after: 5_000)])
        XCTAssertEqual(network.ask(.statusOfMembers, at: ["slow"], answerTime: .seconds(2)).nodeIDs, [1])
        XCTAssertEqual(network.dials, ["slow@0"])

        network = ProbeNetwork(names: ["slow": .found(["a"], after: 5_000)])
        network.ask(.status, at: ["slow"], answerTime: .seconds(2))
        XCTAssertEqual(network.elapsed, 7_000)
    }

    func testStatusWaitsForALookupUntilTheTimeoutEvenIfAnotherNodeHasAnswered() {
        var network = ProbeNetwork(["n1": .member(1)], names: ["slow": .silent])
        XCTAssertEqual(network.ask(.statusOfMembers, at: ["n1", "slow"], answerTime: .seconds(2)).nodeIDs, [1])
        XCTAssertEqual(network.elapsed, 10_000)
    }

    func testStatusLineAppearsAfterASecondAndOnlyDuringALookup() {
        var network = ProbeNetwork(names: ["slow": .found(["a"], after: 1_500)])
        network.isInteractive = true
        XCTAssertTrue(network.ask(.status, at: ["slow"]).statusLine.isShown)
        let text = "waiting for the name server to resolve slow"
        XCTAssertEqual(
            network.statusLines, [1_000, 1_200, 1_400].map { .showStatus(text, elapsed: .milliseconds($0)) })
    }

    func testStatusLineNeedsATerminalAndASlowLookup() {
        for (isInteractive, lookupTime): (Bool, Int64) in [(false, 5_000), (true, 999)] {
            var network = ProbeNetwork(names: ["name": .found(["a"], after: lookupTime)])
            network.isInteractive = isInteractive
            XCTAssertFalse(network.ask(.status, at: ["name"]).statusLine.isShown)
            assertEmpty(network.statusLines)
        }
    }

    // MARK: Messages

    func testInitializeRequestFollowsTheWholeHelloAndItsResponseIsFinal() {
        let request = InitializeRequest()
        var probe = ProbeState(
            .initialize(request), at: ["n1"], within: .seconds(3), answerTime: nil, isInteractive: false, now: .zero,
            normalize: { $0 })
        let connection = ConnectionID(slot: 0, generation: 1)
        let now = MonotonicTime.zero + .seconds(1)
        var effects: [ProbeEffect] = []
        func receive(_ bytes: [UInt8]) {
            probe.handleInput(bytes.span.bytes, from: connection, now: now, into: &effects)
        }
        probe.start(into: &effects)
        probe.handleDial(of: "n1", connection: connection, isResolving: false, now: .zero)
        probe.handleConnected(connection, now: now, into: &effects)
        let hello = ProbeNetwork.hello(cluster: .uninitialized)
        receive(hello.dropLast())
        XCTAssertEqual(exchange(&effects, with: []), [.dial("n1"), .sendHello(connection)])

        var notice: [UInt8] = []
        LeaderNotice(leader: .none).encodeFrame(into: &notice)
        receive(hello + notice)
        var body: [UInt8] = []
        request.encode(into: &body)
        var frame: [UInt8] = []
        let header = ClientRequestHeader(correlation: CorrelationID(1), timeout: .seconds(2), operation: .initialize)
        XCTAssertTrue(header.encodeFrame(body: body.span.bytes, into: &frame))
        XCTAssertEqual(
            exchange(&effects, with: []),
            [
                .consume(byteCount: hello.count, connection), .send(frame, connection),
                .consume(byteCount: notice.count, connection),
            ])

        let responder = InitializeResponder(name: "n1", process: Incarnation(7))
        var response: [UInt8] = []
        InitializeResponse.wait("for n2")
            .encodeFrame(ProbeNetwork.header(.initialization), from: responder, into: &response)
        receive(response + response)
        probe.handleFailure(of: connection, EndpointFailure(.closed, "closed"), into: &effects)
        XCTAssertNil(probe.beginTurn(now: now, into: &effects))
        XCTAssertEqual(effects, [.close(connection)])
        XCTAssertEqual(probe.initializeResponses, [.wait("for n2")])
        XCTAssertEqual(probe.initializeResponders, [responder])
        assertEmpty(probe.failures)
    }
}
