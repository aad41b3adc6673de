import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import Testing

@testable import LeaseholdReplica

struct OutageTests {
    private func time(_ seconds: Int64) -> MonotonicTime { MonotonicTime(0) + .seconds(seconds) }

    @Test func outageIsReportedOnceAtEachEnd() {
        var outage = Outage(reportAfter: .seconds(2))
        let reports = (0...9).map { second in
            outage.update(isDown: second >= 1 && second < 8, now: time(Int64(second)))
        }
        #expect(reports[3] == .started(lasted: .seconds(2), unreported: 0))
        #expect(reports[8] == .ended(lasted: .seconds(7)))
        #expect(reports.compactMap { $0 }.count == 2)
    }

    @Test func shortOutageIsNotReported() {
        var outage = Outage(reportAfter: .seconds(2))
        let reports = (0...40).map { outage.update(isDown: $0 % 4 < 2, now: time($0)) }
        #expect(reports.allSatisfy { $0 == nil })
    }

    /// A peer that keeps restarting must not flood the log.
    @Test func flappingIsReportedOncePerInterval() {
        var outage = Outage(reportAfter: .seconds(2))
        var reports: [Outage.Report] = []
        for second in 0..<180 as Range<Int64> {
            let report = outage.update(isDown: second % 6 < 5, now: time(second))
            if case .started = report { reports.append(report!) }
        }
        #expect(reports.count == 3)
        guard case .started(_, let unreported) = reports.last else { return }
        #expect(unreported == 9)
    }

    @Test func followerIsNotReadyWhileItsLeaderSaysThatItLags() throws {
        var scene = try ForwardingTests.Scene()
        func isReady(lacking count: UInt64) -> Bool {
            for _ in 0..<10 {
                scene.follower.node.time += 100_000_000
                scene.follower.sendHeartbeat()
                scene.answerProbe(mustStore: scene.follower.node.replica.raft.durableIndex + count)
            }
            return scene.follower.node.now.monotonic < scene.follower.node.replica.readyUntil
        }
        #expect([0, 1, 0].map { isReady(lacking: $0) } == [true, false, true])
    }

    @Test func divergedLeaderLogIsReported() throws {
        var follower = try ScriptedFollower()
        follower.runSeconds(2, leading: true)
        #expect(!follower.node.logged.contains { $0.event == "log_diverged" })
        for _ in 0..<20 {
            follower.contradictCommittedEntry()
            follower.runSeconds(1, leading: true)
        }
        let lines = follower.node.logged.filter { $0.event == "log_diverged" }
        #expect(lines.count == 1 && lines.first?.level == .error)
    }
}
