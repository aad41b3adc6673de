import LeaseModel
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class OutageTests: XCTestCase {
    private func time(_ seconds: Int64) -> MonotonicTime { MonotonicTime(0) + .seconds(seconds) }

    /// The lines of node 1 in three minutes, each with its second.
    private func lines(about code: ProblemCode, of node: UInt64 = 1, while exists: (Int64) -> Bool) -> [String] {
        var (log, problem) = (ProblemLog(), Problem(code, "the cause", next: "the step"))
        problem.node = NodeID(node)
        return (0..<180).flatMap { second in
            log.update(exists(second) ? [problem] : [], at: NodeID(1), now: time(second)).map {
                "\(second) \($0.event) \($0.message)"
            }
        }
    }

    func testProblemIsLoggedOnceAtEachEnd() {
        XCTAssertEqual(
            lines(about: .nodeUnreachable, of: 2) { (1..<8).contains($0) },
            [
                "3 node_unreachable node 2: the cause; the step",
                "8 problem_ended node 2: node_unreachable has ended after 7 s",
            ])
    }

    func testShortOutageAndOwnProblemsOfOtherNodesAreNotLogged() {
        XCTAssertEqual(lines(about: .noQuorum) { $0 % 4 < 2 }, [])
        XCTAssertEqual(lines(about: .diskLow, of: 2) { _ in true }, [])
        XCTAssertEqual(lines(about: .diskLow) { $0 == 0 }.count, 2)
    }

    /// A peer that keeps restarting must not flood the log.
    func testFlappingIsLoggedOnceAMinute() {
        XCTAssertEqual(lines(about: .nodeUnreachable, of: 2) { $0 % 6 < 5 }.count, 6)
    }

    func testOnlyLastingRefusalsOfAnIdentityWithRightsAreAProblem() {
        let cases: [(name: String, counts: Bool)] = [
            ("client/a", true), ("client/stranger", false), ("client/blocked", false),
        ]
        forEachCase(cases) { name, counts in
            var (troubles, rights) = (ClientTroubles(), ClusterRights())
            _ = rights.setRules(
                ["client/a", "client/blocked"].map { RightsRule(identity: $0, right: .hold, prefix: "") }, version: 1)
            let blocked = Array("client/blocked".utf8)
            _ = rights.setBlocked(blocked.span.bytes, true)
            let identity = try XCTUnwrap(Identity(name))
            let seconds = (0..<60 as Range<Int64>).filter { second in
                if second < 10 { troubles.record(.refused(identity, "why"), rights, now: time(second)) }
                return troubles.problems(rights, now: time(second)).map(\.cause) == ["it refuses \(name): why"]
            }
            XCTAssertEqual(seconds, (counts ? Array(5..<40) : []))
        }
    }

    func testWarningComesInProportionToTheLifetime() {
        let cases: [(lifetime: Int64, lead: Int64)] = [(60, 15), (3_600, 900), (365 * 86_400, 30 * 86_400)]
        forEachCase(cases) { lifetime, lead in
            let validity = CertificateValidity(from: .zero, until: .zero + .seconds(lifetime))
            let warnings = [lead, lead - 1].map {
                validity.warning(about: "credential", of: .anonymous, at: .zero + .seconds(lifetime - $0))
            }
            XCTAssertNil(warnings[0])
            XCTAssertNotNil(warnings[1])
        }
    }

    func testFollowerIsNotReadyWhileItsLeaderSaysThatItLags() throws {
        var scene = try ForwardingTests.Scene()
        func isReady(lacking count: UInt64) -> Bool {
            for _ in 0..<10 {
                scene.follower.node.time += 100_000_000
                scene.follower.sendHeartbeat()
                scene.answerProbe(mustStore: scene.follower.node.replica.raft.durableIndex + count)
            }
            return scene.follower.node.now.monotonic < scene.follower.node.replica.readyUntil
        }
        XCTAssertEqual([0, 1, 0].map { isReady(lacking: $0) }, [true, false, true])
    }

    func testDivergedLeaderLogIsReported() throws {
        var follower = try ScriptedFollower()
        follower.runSeconds(2, leading: true)
        assertNone(follower.node.logged) { $0.event == "log_diverged" }
        for _ in 0..<20 {
            follower.contradictCommittedEntry()
            follower.runSeconds(1, leading: true)
        }
        let lines = follower.node.logged.filter { $0.event == "log_diverged" }
        XCTAssertEqual(lines.count, 1)
        XCTAssertEqual(lines.first?.level, .error)
    }
}
