import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// What commands conclude from a probe.
final class ProbeVerdictTests: XCTestCase {
    private typealias Host = ProbeNetwork.Host

    /// Asks these hosts, which have the addresses `n1`, `n2` and so on.
    private func ask(_ question: ProbeState.Question, _ hosts: [Host]) -> ProbeState {
        let endpoints = hosts.indices.map { "n\($0 + 1)" }
        var network = ProbeNetwork(Dictionary(uniqueKeysWithValues: zip(endpoints, hosts)))
        return network.ask(question, at: endpoints)
    }

    // MARK: Failures

    func testEachFailureHasItsCodeAndOnlyWrongSettingsAreMistakes() {
        let cases: [(host: Host, code: ErrorCode, text: String, isMistake: Bool)] = [
            (.down, .unreachable, "n1: no answer", false),
            (.suspended, .unreachable, "n1: no answer", false),
            (.notListening, .unreachable, "n1: connection refused", false),
            (.closing, .unreachable, "n1: closed", false),
            (.replying(Array(repeating: 7, count: 64)), .unreachable, "n1: the answer is not that of a node", false),
            (.refusing(Refusal(.notReady, message: "empty")), .notReady, "n1: empty", false),
            (.refusing(Refusal(.denied, message: "no right")), .denied, "no right", true),
            (.http, .usage, "n1: wrong port", true),
            (.rejecting(.tlsRequired), .tlsRequired, "n1: no", true),
            (.rejecting(.authentication), .unauthenticated, "n1: this identity is refused", true),
        ]
        for (host, code, text, isMistake) in cases {
            let probe = ask(.status, [host])
            XCTAssertEqual(probe.error().code, code, text)
            assertHasPrefix(probe.error().message, text)
            XCTAssertEqual(probe.mistake(), isMistake ? probe.error() : nil, text)
        }
    }

    func testWrongPortIsNoMistakeWhileAnotherEndpointMayWork() {
        XCTAssertNil(ask(.cluster, [.http, .down]).mistake())
        XCTAssertNil(ask(.cluster, [.http, .member(2)]).mistake())
    }

    func testClosedDefaultEndpointsAreAMistakeOnlyIfAllAreClosed() throws {
        let mistake = try XCTUnwrap(ask(.cluster, [.notListening, .notListening]).mistake(areDefault: true))
        assertContains(mistake.message, "leasehold dev")
        XCTAssertNil(ask(.cluster, [.notListening, .down]).mistake(areDefault: true))
    }

    func testSilentNameServerIsToldFromASilentNode() {
        var network = ProbeNetwork(names: ["name": .silent])
        assertHasPrefix(network.ask(.status, at: ["name"]).error().message, "name: the name server does not answer")
    }

    func testNameHasTheMostTellingFailureOfItsAddresses() {
        let names: [String: ProbeNetwork.Lookup] = ["name": .found(["a", "b"])]
        var network = ProbeNetwork(["a": .suspended, "b": .notListening], names: names)
        assertHasPrefix(network.ask(.cluster, at: ["name"]).error().message, "name: no answer")

        network = ProbeNetwork(["a": .notListening, "b": .refusing(Refusal(.notReady))], names: names)
        let probe = network.ask(.statusOfMembers, at: ["name"])
        XCTAssertEqual(probe.failures.map(\.cause), [.notReady])
        XCTAssertEqual(probe.refusals, ["name"])
    }

    func testEachEndpointHasItsOwnLinkError() {
        let probe = ask(.statusOfMembers, [.notListening, .rejecting(.tlsRequired), .down])
        XCTAssertEqual(["n1", "n2", "n3"].map { probe.linkError(at: $0)?.kind }, [.notListening, .refused, nil])
    }

    // MARK: Mixed clusters

    func testFindingDependsOnMajorityLeadersAndPredecessors() throws {
        let leaderless = Host.member(2, hasLeader: false)
        let empty = Host.member(3, of: .uninitialized, hasLeader: false)
        let restored = Host.member(1, of: Host.stranger, predecessor: Host.production)
        let unrelated = Host.member(3, of: ClusterID(high: 5, low: 6), hasLeader: false)
        let cases: [([Host], ProbeState.Finding)] = [
            ([.member(1), .member(2), .down], .certain(Host.production)),
            ([.member(1), leaderless, unrelated], .certain(Host.production)),
            ([.member(1), .down, .notListening], .nothing),
            ([.member(1), empty, empty], .nothing),
            ([leaderless, leaderless, unrelated], .nothing),
            ([.down, .down], .nothing),
            ([.member(1, of: Host.stranger), leaderless, leaderless], .ambiguous),
            ([leaderless, restored, leaderless], .restored(at: "n2")),
            ([restored, leaderless, unrelated], .ambiguous),
        ]
        for (row, (hosts, finding)) in cases.enumerated() {
            XCTAssertEqual(try ask(.cluster, hosts).finding(areDefault: false), finding, "row \(row)")
        }
    }

    func testSlowNameServerThatHidesAllNodesIsAmbiguous() throws {
        var network = ProbeNetwork(["a": .member(1)], names: ["name": .found(["a"], after: 300)])
        let probe = network.ask(.cluster, at: ["name"], within: ProbeState.quickLookTimeout)
        XCTAssertEqual(try probe.finding(areDefault: false), .ambiguous)
        XCTAssertEqual(network.elapsed, 250)
    }

    func testTwoClustersWithLeadersAreRefusedEvenBehindOneName() {
        let hosts: [String: Host] = ["a": .member(1), "b": .member(1, of: Host.stranger)]
        for endpoints in [["a", "b"], ["name"]] {
            var network = ProbeNetwork(hosts, names: ["name": .found(["a", "b"])])
            let probe = network.ask(.cluster, at: endpoints)
            let error = assertThrows(ProbeState.UnusableEndpoints.self) { try probe.finding(areDefault: false) }
            XCTAssertEqual(error?.refusal.code, .wrongCluster)
        }
    }

    func testRefusedIdentityIsFinalUnlessTheEndpointMayBeALoadBalancer() throws {
        XCTAssertEqual(try ask(.cluster, [.rejecting(.authentication)]).finding(areDefault: false), .nothing)
        let probe = ask(.cluster, [.rejecting(.authentication), .down])
        let error = assertThrows(ProbeState.UnusableEndpoints.self) { try probe.finding(areDefault: false) }
        XCTAssertEqual(error?.refusal.code, .unauthenticated)
    }

    func testStatusesOfDifferentClustersAreRefused() throws {
        let empty = Host.member(4, of: .uninitialized)
        XCTAssertEqual(try ask(.statusOfMembers, [empty, .member(2), .member(3)]).statusesOfSingleCluster().count, 3)
        let probe = ask(.statusOfMembers, [.member(1), .member(1, of: Host.stranger), .member(3), empty])
        let error = assertThrows(ProbeState.UnusableEndpoints.self) { try probe.statusesOfSingleCluster() }
        XCTAssertEqual(error?.refusal.code, .wrongCluster)
        XCTAssertEqual(
            error?.refusal.message,
            "the endpoints belong to different clusters: n1, n3 to cluster \(Host.production); n2 to cluster "
                + "\(Host.stranger); give those of one cluster")
    }

    /// Another cluster may have taken over a member's address, which the user has not given.
    func testOtherClustersAtMemberAddressesAreLeftOut() throws {
        var network = ProbeNetwork(["n1": .member(1, members: ["n1", "n2"]), "n2": .member(2, of: Host.stranger)])
        let probe = network.ask(.statusOfMembers, at: ["n1"])
        XCTAssertEqual(probe.nodeIDs, [1, 2])
        XCTAssertEqual(try probe.statusesOfSingleCluster().map(\.identity.node), [NodeID(1)])
    }

    // MARK: Restores

    /// The evidence for a restore of `n1`, which declares `n1` and `n2`.
    private func evidence(
        _ hosts: [String: Host] = [:], lookup: ProbeNetwork.Lookup? = nil, isConfirmedMissing: Bool = true
    ) -> OldClusterEvidence {
        var network = ProbeNetwork(hosts)
        network.names["n2"] = lookup
        let probe = network.ask(
            .statusOfMembers, at: ["n1", "n2"], within: OldClusterEvidence.timeout,
            answerTime: OldClusterEvidence.answerTime)
        return OldClusterEvidence(probe, ownAddress: "n1") { _ in isConfirmedMissing }
    }

    func testRestoreIsSafeBesideNodesThatCannotGrant() {
        let hosts: [Host] = [
            .down, .notListening, .suspended, .closing, .http, .refusing(Refusal(.notReady)),
            .member(2, hasLeader: false), .member(2, staleness: .seconds(4)),
        ]
        for host in hosts {
            let found = evidence(["n2": host], isConfirmedMissing: false)
            XCTAssertNil(found.workingNode, "\(host)")
            assertEmpty(found.refusingNodes, "\(host)")
            XCTAssertNil(found.hiddenEndpoint, "\(host)")
        }
    }

    func testRestoreFindsALeaderAtAnyNodeThatItCanReach() {
        XCTAssertEqual(evidence(["n1": .member(1)]).workingNode?.clientAddress, "n1")
        let behindLookup = evidence(["a": .member(2)], lookup: .found(["a"], after: 29_000))
        XCTAssertEqual(behindLookup.workingNode?.clientAddress, "n2")
        let atSecondAddress = evidence(["b": .member(2)], lookup: .found(["a", "b"]))
        XCTAssertEqual(atSecondAddress.workingNode?.clientAddress, "n2")
        let undeclared = evidence(["n2": .member(2, hasLeader: false, members: ["n1", "n2", "n3"]), "n3": .member(3)])
        XCTAssertEqual(undeclared.workingNode?.clientAddress, "n3")
    }

    func testRestoredNodeIsNeitherASurvivorNorARefusingNode() {
        let running = evidence(["n1": .member(1, hasLeader: false), "n2": .member(2, hasLeader: false)])
        XCTAssertEqual(running.survivors.map(\.clientAddress), ["n2"])
        for code: ConnectionErrorCode in [.tlsRequired, .authentication, .protocolUnsupported] {
            let refusing = evidence(["n1": .rejecting(code), "n2": .rejecting(code)])
            XCTAssertEqual(refusing.refusingNodes.map(\.address), ["n2"], "\(code)")
        }
    }

    func testNameHidesANodeUnlessItResolvesInTimeOrIsConfirmedToBeGone() {
        let cases: [(lookup: ProbeNetwork.Lookup, isConfirmedMissing: Bool, isHidden: Bool)] = [
            (.silent, true, true), (.failed, true, true), (.missing, false, true), (.missing, true, false),
            (.found(["a"], after: 30_000), false, false), (.found(["a"], after: 30_001), true, true),
        ]
        for (lookup, isConfirmedMissing, isHidden) in cases {
            let found = evidence(lookup: lookup, isConfirmedMissing: isConfirmedMissing)
            XCTAssertEqual(found.hiddenEndpoint, isHidden ? "n2" : nil, "\(lookup), \(isConfirmedMissing)")
        }
    }

    // MARK: Confirmations

    func testSilenceAndOtherClustersConfirmNothing() {
        for host in [Host.suspended, .member(1, of: Host.stranger, members: ["n1"], applied: 9)] {
            var confirmation = ApplyConfirmation(of: LogIndex(5), in: Host.production)
            XCTAssertEqual(confirmation.record(ask(.statusOfMembers, [host])), .milliseconds(200))
            assertEmpty(confirmation.applied)
            XCTAssertFalse(confirmation.isComplete)
        }
    }

    func testConfirmationsAddUpOverProbes() {
        func member(_ id: UInt64, applied: UInt64) -> Host { .member(id, members: ["n1", "n2"], applied: applied) }
        var confirmation = ApplyConfirmation(of: LogIndex(5), in: Host.production)
        let lagging = ask(.statusOfMembers, [member(1, applied: 4), member(2, applied: 5)])
        XCTAssertEqual(confirmation.record(lagging), .milliseconds(20))
        XCTAssertEqual(confirmation.record(lagging), .milliseconds(20))
        XCTAssertEqual(confirmation.record(ask(.statusOfMembers, [.down, .down])), .milliseconds(200))
        XCTAssertEqual(confirmation.missing, [NodeID(1)])
        XCTAssertFalse(confirmation.isComplete)
        XCTAssertNil(confirmation.record(ask(.statusOfMembers, [member(1, applied: 5), .down])))
        XCTAssertEqual(confirmation.applied, [NodeID(1), NodeID(2)])
        XCTAssertTrue(confirmation.isComplete)
    }
}
