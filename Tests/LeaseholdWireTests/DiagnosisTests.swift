import LeaseholdBase
import LeaseholdWire
import TestSupport
import XCTest

final class DiagnosisTests: XCTestCase {
    /// Healthy voters with the IDs 0, 1 and so on.
    private struct Scene {
        let members: [MemberStatus]
        var conditions: [NodeCondition]

        init(voters: UInt64 = 3) {
            let ids = (0..<voters).map { NodeID($0) }
            members = ids.map { MemberStatus(node: $0, isVoter: true, peerAddress: "p\($0)", clientAddress: "c\($0)") }
            conditions = ids.map { id in
                var condition = NodeCondition(node: id, role: .follower)
                (condition.isUpToDate, condition.isReady) = (true, true)
                condition.links = ids.filter { $0 != id }.map { NodeCondition.Link(to: $0) }
                return condition
            }
            conditions[0].verdict = VoterHealth(
                term: Term(1), nodes: ids.map { id in .init(id, links: ids.filter { $0 != id }) })
        }

        mutating func cut(_ from: Int, _ to: Int, _ error: LinkError = .noAnswer, isOutage: Bool = true) {
            conditions[from].links[to < from ? to : to - 1] = NodeCondition.Link(
                to: members[to].node, error: error, isOutage: isOutage)
        }

        var diagnosis: Diagnosis { Diagnosis(members: members, conditions: conditions) }
        var found: [String] { diagnosis.problems.map { "\($0.node?.description ?? "all") \($0.code.rawValue)" } }
    }

    func testHealthyClusterHasNoProblem() {
        let cases: [(voters: UInt64, tolerated: Int)] = [(1, 0), (3, 1), (4, 1), (5, 2)]
        forEachCase(cases) { voters, tolerated in
            XCTAssertEqual(Scene(voters: voters).found, [])
            XCTAssertEqual(Scene(voters: voters).diagnosis.failuresTolerated, tolerated)
        }
    }

    func testOutageOfTheNewestLeaderIsAProblemOfTheCluster() {
        var scene = Scene()
        scene.conditions[0].problems = [Problem(.notGranting, "full", next: "free some space")]
        XCTAssertEqual(scene.found, ["all not_granting"])
        scene.conditions[1].verdict = scene.conditions[0].verdict.map { VoterHealth(term: Term(2), nodes: $0.nodes) }
        XCTAssertEqual(scene.found, [])
    }

    func testMissingNodeIsOneProblemWithTheMostSpecificError() {
        var scene = Scene()
        scene.conditions.removeLast()
        XCTAssertEqual(scene.found, [])
        XCTAssertTrue(scene.diagnosis.isUnknown(NodeID(2)))
        scene.cut(0, 2, isOutage: false)
        scene.cut(1, 2, LinkError(.certificate, "wrong CA"))
        XCTAssertEqual(
            scene.diagnosis.problems.map(\.description),
            [
                "node 2: nodes 0, 1 cannot reach p2: wrong CA; use valid certificates of one CA (node_unreachable)"
            ])
    }

    func testNodeThatIsCutOffDoesNotBlameTheOthers() {
        var scene = Scene()
        for other in 0...1 { scene.cut(2, other) }
        scene.conditions[2].isUpToDate = false
        XCTAssertEqual(scene.found, ["2 node_cut_off"])
        scene.conditions.removeFirst(2)
        XCTAssertEqual(scene.found, ["all no_quorum", "0 node_unreachable", "1 node_unreachable"])
    }

    func testNodeThatHasLeftConsensusIsNoNetworkProblem() {
        var scene = Scene()
        scene.cut(0, 2)
        (scene.conditions[2].links, scene.conditions[2].problems) = (
            [], [Problem(.diskRolledBack, "left", next: "wait")]
        )
        XCTAssertEqual(scene.found, ["2 disk_rolled_back"])
    }

    func testVoterThatDoesNotCountIsAProblemWhateverItSaysItself() {
        let cases: [VoterHealth.Defect] = [VoterHealth.Defect.silent, .behind, .diskLow, .notReady]
        forEachCase(cases) { defect in
            var scene = Scene()
            scene.conditions[0].verdict?.nodes[2].defect = defect
            scene.conditions[2].problems = [Problem(.certificateExpires, "soon", next: "renew")]
            XCTAssertEqual(scene.diagnosis.problems.map(\.node), [NodeID(2), NodeID(2)])
            XCTAssertEqual(scene.diagnosis.failuresTolerated, 0)
        }
    }

    func testStatusWithoutTheLeadersVerdictIsAProblem() {
        var scene = Scene()
        scene.conditions[0].verdict = nil
        XCTAssertEqual(scene.found, ["all node_unreachable"])
        XCTAssertEqual(scene.diagnosis.failuresTolerated, 0)
    }

    func testVotersWithoutALinkAreNoWorkingMajority() throws {
        var scene = Scene()
        scene.cut(1, 2)
        let (health, ids) = (try XCTUnwrap(scene.diagnosis.health), scene.members.map(\.node))
        assertAll(ids) { health.counts($0, among: ids) }
        XCTAssertNil(health.objection(to: [ids[0], ids[1]]))
        XCTAssertEqual(
            health.objection(to: [ids[1], ids[2]])?.contains("node 1: it has no connection with node 2"), true)
    }

    func testLinkThatKeepsReconnectingIsAProblem() {
        var scene = Scene()
        scene.cut(1, 2, isOutage: false)
        XCTAssertEqual(scene.found, ["1 link_down"])
        XCTAssertEqual(scene.diagnosis.failuresTolerated, 0)
        scene.cut(1, 2)
        XCTAssertEqual(scene.found, ["2 link_down"])
    }

    func testNodeThatOnlyPeersReachIsAProblemIfTheCallerNeedsIt() {
        let scene = Scene()
        let diagnosis = Diagnosis(
            members: scene.members, conditions: scene.conditions, silent: [(NodeID(1), .noAnswer)])
        XCTAssertEqual(diagnosis.problems.map(\.cause), ["no status from c1: no answer"])
        XCTAssertEqual(diagnosis.failuresTolerated, 0)
    }

    /// For each set of broken links between five voters, a leader with a majority remains after the promised failures.
    func testToleranceIsNeverTooHigh() {
        let pairs = (0..<5).flatMap { one in (0..<one).map { (one, $0) } }
        for broken in 0..<(1 << pairs.count) {
            var scene = Scene(voters: 5)
            for (bit, pair) in pairs.enumerated() where broken >> bit & 1 == 1 { scene.cut(pair.0, pair.1) }
            let tolerated = scene.diagnosis.failuresTolerated
            for failed in 1..<32 where failed.nonzeroBitCount == tolerated {
                let left = scene.conditions.filter { (failed >> Int($0.node.rawValue)).isMultiple(of: 2) }
                let followers = left.map { leader in left.count { $0.reaches(leader.node) && leader.reaches($0.node) } }
                XCTAssertGreaterThanOrEqual(followers.max() ?? 0, 2, "links \(broken), nodes \(failed)")
            }
        }
    }

    func testConditionsRoundTripAndMutationsDoNotTrap() throws {
        var (scene, status, bytes) = (Scene(), ClientMessageTests.status, [UInt8]())
        scene.cut(1, 2, LinkError(.unresolvable, "no name"))
        scene.conditions[1].problems = [Problem(.diskLow, "full", next: "free")]
        status.conditions = scene.conditions
        status.encode(into: &bytes)
        let decoded = try NodeStatus(decoding: bytes.span.bytes)
        XCTAssertEqual(decoded, status)
        let tally = Mutation.run(seed: 1, corpus: [bytes]) { input in
            let status = try NodeStatus(decoding: input)
            let diagnosis = Diagnosis(members: status.members, conditions: status.conditions)
            _ = (diagnosis.problems, diagnosis.failuresTolerated)
        }
        XCTAssertGreaterThan(tally.refused, 0)
        XCTAssertGreaterThan(tally.accepted, 0)
    }
}
