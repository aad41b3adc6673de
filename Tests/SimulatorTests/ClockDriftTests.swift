import LeaseholdBase
import LeaseholdReplica
import Raft
import Testing

@testable import Simulator

/// Nodes with permanently wrong clocks and no other faults.
struct ClockDriftTests {
    private func cluster(_ nodes: Int, rates: [Int64], seed: UInt64 = 5) -> World {
        var plan = Plan(seed: seed)
        plan.nodes = nodes
        plan.core = Array(0..<nodes)
        plan.clocks.ratePartsPerMillion = 0
        let world = World(plan)
        for (index, rate) in rates.enumerated() where rate != 0 {
            world.nodes[index].clock.setRate(rate, from: 0)
            world.markClockWrong(of: index)
        }
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        return world
    }

    private func leader(_ world: World) -> Int? { world.nodes.first { $0.replica?.isLeader == true }?.processIndex }

    @Test(arguments: zip([3, 5], [-40_000, 40_000] as [Int64]))
    func leaderWithWrongClockStepsDown(nodes: Int, rate: Int64) {
        let world = cluster(nodes, rates: [])
        guard let first = leader(world) else {
            Issue.record("nobody leads")
            return
        }
        let wrong = nodes == 3 ? [first] : [first, (first + 1) % nodes]
        for index in wrong {
            world.nodes[index].clock.setRate(rate, from: world.now)
            world.markClockWrong(of: index)
        }
        let gone = world.run(for: .seconds(30)) { leader(world).map { !wrong.contains($0) } ?? false }
        #expect(gone)
        world.run(for: .seconds(20))
        #expect(world.violations == [])
        #expect(leader(world).map { !wrong.contains($0) } ?? false)
        for index in wrong {
            #expect(world.nodes[index].replica?.clockStatus == (rate > 0 ? .fast : .slow))
        }
        #expect(world.nodes.filter { $0.replica?.clockStatus == .normal }.count == nodes - wrong.count)
        #expect(world.logLines.contains { $0.contains("clock_wrong this node's clock is") })
        #expect(world.logLines.contains { $0.contains("clock_wrong the clock of node \(first + 1) is") })
    }

    @Test func clocksWithinBoundsAreAccepted() {
        let world = cluster(3, rates: [9_900, -9_900, 0])
        world.run(for: .seconds(50))
        #expect(world.violations == [])
        #expect(world.nodes.allSatisfy { $0.replica?.clockStatus.isOutlier == false })
        #expect(!world.logLines.contains { $0.contains("clock_wrong") })
    }

    @Test func twoNodesCannotIdentifyTheWrongClock() {
        let world = cluster(2, rates: [100_000])
        world.run(for: .seconds(60))
        #expect(world.violations == [])
        #expect(leader(world) != nil)
        #expect(world.nodes.allSatisfy { $0.replica?.clockStatus == .unknown })
        #expect(world.logLines.contains { $0.contains("or this leader's is wrong") })
    }

    /// The leader learns that its clock is wrong, but there is no other node that can lead.
    @Test func wrongClockIsBetterThanNoLeader() {
        let world = cluster(3, rates: [])
        world.nodes[0].clock.setRate(200_000, from: world.now)
        world.markClockWrong(of: 0)
        world.run(for: .seconds(20))
        #expect(world.nodes[0].replica?.clockStatus == .fast)
        world.crash(world.nodes[1], losingPower: true)
        world.run(for: .seconds(10))
        #expect(leader(world) == 2)
        world.start(world.nodes[1])
        world.run(for: .seconds(10))
        world.crash(world.nodes[2], losingPower: true)
        world.run(for: .seconds(10))
        #expect(leader(world) != nil && world.violations == [])
    }

    /// A stopped process keeps its clock. A suspended machine may not.
    @Test func pausesAreNotMistakenForWrongClocks() {
        var plan = Plan(seed: 8)
        plan.clocks.ratePartsPerMillion = 9_000
        for turn in 0..<6 {
            plan.faults.append(
                Fault(
                    number: turn + 1, kind: turn % 2 == 0 ? .suspension : .pause, at: 5_000 + 9_000 * turn,
                    lasts: 300 + 400 * (turn % 5), target: .processIndices([turn % 3])))
        }
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(60))
        #expect(world.violations == [])
        #expect(!world.logLines.contains { $0.contains("clock_wrong") })
    }
}
