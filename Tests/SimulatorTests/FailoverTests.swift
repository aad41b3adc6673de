import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

/// Processor time, and many clients through a failover.
final class FailoverTests: XCTestCase {
    /// Twenty TLS clients with a short TTL, and one kill.
    private static func plan(percent: Int, clientWeight: Int) -> Plan {
        var processor = ProcessorPlan()
        (processor.percent, processor.clientWeight, processor.usesTLS) = (percent, clientWeight, true)
        var plan = Plan(seed: 1, nodes: 3, failoverClients: 20, processor)
        plan.failover?.ttl = 4_000
        plan.killLeaders([.crash], every: 6_000, downtime: 2_000)
        return plan
    }

    func testClientsKeepTheirLeasesThroughAFailover() throws {
        try skipUnlessOptimized()
        let report = Run(Self.plan(percent: 50, clientWeight: 20)).run()
        XCTAssertEqual(report.verdict, .passed, "\(report.violations)")
        XCTAssertEqual(report.failovers.map(\.holders), [20, 20])
        XCTAssertEqual(report.failovers.map(\.elections), [1, 1])
        let margin = try XCTUnwrap(report.failovers.last?.smallestMargin)
        XCTAssertGreaterThan(margin, .zero)
        XCTAssertLessThan(margin, .seconds(3))
    }

    /// Two of the three nodes are down for longer than the TTL.
    func testLostLeasesAreReported() throws {
        try skipUnlessOptimized()
        var plan = Self.plan(percent: 50, clientWeight: 20)
        plan.killLeaders([.crash, .crash], every: 6_000, downtime: 14_000)
        XCTAssertEqual(Run(plan).run().violations.first?.property, .noLeaseIsLostAtFailover)
    }

    func testPacketsLeaveAfterTheWorkBeforeThem() throws {
        var plan = Plan(seed: 1)
        plan.processor = ProcessorPlan()
        plan.processor?.percent = 25
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(2))
        let node = world.nodes[0]
        let slot = try XCTUnwrap(world.network.slots[0].compactMap(\.self).first)
        let connection = world.network.links[slot.link].sides[slot.side].connection
        let start = max(world.now, node.busyUntil)
        for _ in 0..<1_000 { node.processor?.chargeWrite(to: connection, world) }
        XCTAssertEqual(node.busyUntil, start + 4 * 1_000 * ProcessorCosts.write)
        world.send(from: 0, connection, [0])
        XCTAssertGreaterThan(world.network.links[slot.link].sides[1 - slot.side].lastArrival, node.busyUntil)
    }

    func testReadyConnectionsTakeTurnsWithTheListener() {
        let ids = (0..<5).map { ConnectionID(slot: $0, generation: 1) }
        var ready = ReadyConnections()
        var plan = ProcessorPlan()
        // A turn has room for two newcomers, and accepts one.
        plan.clientWeight = 128
        let accepted = ids[1...2].map { ProcessInput.accepted($0, .client, as: .anonymous) }
        for input in [.received(ids[0], [1])] + accepted + [.received(ids[4], [1]), .closed(ids[0])] {
            ready.append(input, now: .zero) { _ in .newcomer }
        }
        XCTAssertEqual(ready.poll(plan, now: .zero).map(\.count), [2, 1])
        XCTAssertEqual(ready.backlogCount, 1)
        guard case .received(ids[4], _)? = ready.poll(plan, now: .zero).first?.first else {
            XCTFail("the listener has overtaken a connection")
            return
        }
        XCTAssertTrue(ready.isEmpty)
    }

    func testEndedConnectionDoesNotAffectItsSuccessor() {
        let (old, new) = (ConnectionID(slot: 3, generation: 1), ConnectionID(slot: 3, generation: 2))
        var map = ConnectionMap<Int>()
        map[old] = 1
        map[new] = 2
        map[old] = nil
        XCTAssertNil(map[old])
        XCTAssertEqual(map[new], 2)
    }

    func testFleetMustHoldAgainAMinuteAfterALongPause() {
        let pause = Fault(number: 1, kind: .pause, at: 0, lasts: 20_000, target: .leader)
        let cases: [(holders: Int, time: Int, properties: [Property])] = [
            (9, 79_999, []), (9, 80_000, [.overloadEndsWithItsCause]), (10, 80_000, []),
        ]
        forEachCase(cases) { holders, time, properties in
            var findings = Findings()
            FailoverFigures(fault: pause, clients: 10, holders: holders).checkRecovery(at: time, &findings)
            XCTAssertEqual(findings.violations.map(\.property), properties)
        }
    }

    func testFiguresAreChecked() {
        let cases: [(losses: Int, elections: Int, dials: Int, properties: [Property])] = [
            (0, 1, 30, [Property]()), (1, 1, 30, [.noLeaseIsLostAtFailover]), (0, 2, 30, [.oneElectionPerFailover]),
            (0, 1, 31, [.failoverCausesFewDials]),
        ]
        forEachCase(cases) { losses, elections, dials, properties in
            var figures = FailoverFigures(
                fault: Fault(number: 1, kind: .crash, at: 0, lasts: 1, target: .leader), clients: 10)
            (figures.losses, figures.elections, figures.dials) = (losses, elections, dials)
            var findings = Findings()
            figures.check(&findings)
            XCTAssertEqual(findings.violations.map(\.property), properties)
        }
    }
}
