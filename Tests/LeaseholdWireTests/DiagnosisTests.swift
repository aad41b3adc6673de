import LeaseholdBase
import LeaseholdWire
import Testing

struct DiagnosisTests {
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

    @Test(arguments: [(1, 0), (3, 1), (4, 1), (5, 2)] as [(UInt64, Int)])
    func healthyClusterHasNoProblem(voters: UInt64, tolerated: Int) {
        #expect(Scene(voters: voters).found == [] && Scene(voters: voters).diagnosis.failuresTolerated == tolerated)
    }

    @Test func missingNodeIsOneProblemWithTheMostSpecificError() {
        var scene = Scene()
        scene.conditions.removeLast()
        #expect(scene.found == [] && scene.diagnosis.isUnknown(NodeID(2)))
        scene.cut(0, 2, isOutage: false)
        scene.cut(1, 2, LinkError(.certificate, "wrong CA"))
        #expect(
            scene.diagnosis.problems.map(\.description) == [
                "node 2: nodes 0, 1 cannot reach p2: wrong CA; use valid certificates of one CA (node_unreachable)"
            ])
    }

    @Test func nodeThatIsCutOffDoesNotBlameTheOthers() {
        var scene = Scene()
        for other in 0...1 { scene.cut(2, other) }
        scene.conditions[2].isUpToDate = false
        #expect(scene.found == ["2 node_cut_off"])
        scene.conditions.removeFirst(2)
        #expect(scene.found == ["all no_quorum", "0 node_unreachable", "1 node_unreachable"])
    }

    @Test func nodeThatHasLeftConsensusIsNoNetworkProblem() {
        var scene = Scene()
        scene.cut(0, 2)
        (scene.conditions[2].links, scene.conditions[2].problems) = (
            [], [Problem(.diskRolledBack, "left", next: "wait")]
        )
        #expect(scene.found == ["2 disk_rolled_back"])
    }

    @Test(arguments: [VoterHealth.Defect.silent, .behind, .diskLow, .notReady])
    func voterThatDoesNotCountIsAProblemWhateverItSaysItself(defect: VoterHealth.Defect) {
        var scene = Scene()
        scene.conditions[0].verdict?.nodes[2].defect = defect
        scene.conditions[2].problems = [Problem(.certificateExpires, "soon", next: "renew")]
        #expect(
            scene.diagnosis.problems.map(\.node) == [NodeID(2), NodeID(2)] && scene.diagnosis.failuresTolerated == 0)
    }

    @Test func statusWithoutTheLeadersVerdictIsAProblem() {
        var scene = Scene()
        scene.conditions[0].verdict = nil
        #expect(scene.found == ["all node_unreachable"] && scene.diagnosis.failuresTolerated == 0)
    }

    @Test func votersWithoutALinkAreNoWorkingMajority() throws {
        var scene = Scene()
        scene.cut(1, 2)
        let (health, ids) = (try #require(scene.diagnosis.health), scene.members.map(\.node))
        #expect(ids.allSatisfy { health.counts($0, among: ids) } && health.objection(to: [ids[0], ids[1]]) == nil)
        #expect(health.objection(to: [ids[1], ids[2]])?.contains("node 1: it has no connection with node 2") == true)
    }

    @Test func linkThatKeepsReconnectingIsAProblem() {
        var scene = Scene()
        scene.cut(1, 2, isOutage: false)
        #expect(scene.found == ["1 link_down"] && scene.diagnosis.failuresTolerated == 0)
        scene.cut(1, 2)
        #expect(scene.found == ["2 link_down"])
    }

    @Test func nodeThatOnlyPeersReachIsAProblemIfTheCallerNeedsIt() {
        let scene = Scene()
        let diagnosis = Diagnosis(
            members: scene.members, conditions: scene.conditions, silent: [(NodeID(1), .noAnswer)])
        #expect(diagnosis.problems.map(\.cause) == ["no status from c1: no answer"] && diagnosis.failuresTolerated == 0)
    }

    /// For each set of broken links between five voters, a leader with a majority remains after the promised failures.
    @Test func toleranceIsNeverTooHigh() {
        let pairs = (0..<5).flatMap { one in (0..<one).map { (one, $0) } }
        for broken in 0..<(1 << pairs.count) {
            var scene = Scene(voters: 5)
            for (bit, pair) in pairs.enumerated() where broken >> bit & 1 == 1 { scene.cut(pair.0, pair.1) }
            let tolerated = scene.diagnosis.failuresTolerated
            for failed in 1..<32 where failed.nonzeroBitCount == tolerated {
                let left = scene.conditions.filter { (failed >> Int($0.node.rawValue)).isMultiple(of: 2) }
                let followers = left.map { leader in left.count { $0.reaches(leader.node) && leader.reaches($0.node) } }
                #expect(followers.max() ?? 0 >= 2, "links \(broken), nodes \(failed)")
            }
        }
    }

    @Test func conditionsRoundTripAndMutationsDoNotTrap() throws {
        var (scene, status, bytes) = (Scene(), ClientMessageTests.status, [UInt8]())
        scene.cut(1, 2, LinkError(.unresolvable, "no name"))
        scene.conditions[1].problems = [Problem(.diskLow, "full", next: "free")]
        status.conditions = scene.conditions
        status.encode(into: &bytes)
        let decoded = try NodeStatus(decoding: bytes.span.bytes)
        #expect(decoded == status)
        let tally = Mutation.run(seed: 1, corpus: [bytes]) { input in
            let status = try NodeStatus(decoding: input)
            let diagnosis = Diagnosis(members: status.members, conditions: status.conditions)
            _ = (diagnosis.problems, diagnosis.failuresTolerated)
        }
        #expect(tally.refused > 0 && tally.accepted > 0)
    }
}
