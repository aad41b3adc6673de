import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

/// How connections are opened and closed.
final class ConnectionTests: XCTestCase {
    /// A world with a leader that is connected to both followers, and one of these.
    private func world(_ seed: UInt64, _ plan: (inout Plan) -> Void = { _ in }) -> (World, SimulatedNode, SimulatedNode)
    {
        var drawn = Plan(seed: seed)
        plan(&drawn)
        let world = World(drawn)
        world.startAll()
        let isReady = world.run(for: .seconds(10)) {
            world.nodes.contains { $0.replica?.isLeader == true && $0.replica?.connectedPeers.count == 2 }
        }
        XCTAssertTrue(isReady)
        let leader = world.nodes.first { $0.replica?.isLeader == true } ?? world.nodes[0]
        let follower = world.nodes.first { $0.id != leader.id } ?? world.nodes[1]
        world.run(for: .seconds(1))
        return (world, leader, follower)
    }

    private func isLinked(_ node: SimulatedNode, to other: SimulatedNode) -> Bool {
        node.replica?.connectedPeers.contains(other.id) == true
    }

    func testPeersLearnImmediatelyThatAProcessEnded() {
        let (world, leader, follower) = world(21)
        world.crash(follower, losingPower: false)
        XCTAssertTrue(world.run(for: .milliseconds(100)) { !isLinked(leader, to: follower) })
        XCTAssertEqual(world.violations, [])
    }

    func testPathIsUnhealthyUntilADamagedLengthHasEndedItsConnection() throws {
        let (world, leader, follower) = world(21)
        // The first connection between two nodes serves their discovery, and the last one Raft.
        let link = try XCTUnwrap(
            world.network.links.lastIndex {
                $0.sides.allSatisfy(\.isOpen)
                    && $0.sides.map(\.process) == [follower.processIndex, leader.processIndex]
            })
        let isOpen = { world.network.links[link].sides[1].isOpen }
        // The header of a Raft message of half a mebibyte.
        world.scheduleArrival(link, 1, [0, 0, 8, 0, 0, 0, 0, 0, 1, 4, 0, 0, 0, 0, 0, 0], at: world.now)
        world.network.recordDamage(on: link, toward: 1, arrival: world.now, now: world.now)
        world.run(for: .milliseconds(100))
        XCTAssertTrue(isOpen())
        XCTAssertFalse(world.clusterHealth.isFlawless)
        XCTAssertTrue(world.run(for: .seconds(2)) { !isOpen() })
        XCTAssertTrue(world.clusterHealth.isFlawless)
    }

    func testPathIsHealthyAfterTheTimeoutOfAProbeEvenIfDamageIsUnnoticed() {
        let (world, _, _) = world(21)
        for link in world.network.links.indices {
            world.network.recordDamage(on: link, toward: 1, arrival: world.now, now: world.now)
        }
        XCTAssertFalse(world.clusterHealth.isFlawless)
        world.run(for: .seconds(3))
        XCTAssertTrue(world.clusterHealth.isFlawless)
    }

    func testPeersAreNotNotifiedOfPowerLoss() {
        let (world, leader, follower) = world(22)
        world.crash(follower, losingPower: true)
        world.run(for: .milliseconds(900))
        XCTAssertTrue(isLinked(leader, to: follower))
        // The leader notices it when a heartbeat is not answered.
        XCTAssertTrue(world.run(for: .seconds(2)) { !isLinked(leader, to: follower) })
        XCTAssertEqual(world.violations, [])
    }

    func testRestartedMachineResetsOldConnections() {
        let (world, leader, follower) = world(23)
        world.crash(follower, losingPower: true)
        world.run(for: .milliseconds(300))
        XCTAssertTrue(isLinked(leader, to: follower))
        world.start(follower)
        // The leader may replace the old connection before it learns that it has ended.
        XCTAssertTrue(world.run(for: .seconds(2)) { isLinked(leader, to: follower) && isLinked(follower, to: leader) })
        XCTAssertEqual(world.violations, [])
    }

    /// A machine without power does not answer. A running machine without a listener refuses the connection.
    func testRunningMachineRefusesConnectionsWithoutListener() throws {
        try skipUnlessOptimized()
        forEachCase([true, false]) { losesPower in
            let (world, _, follower) = world(24)
            world.crash(follower, losingPower: losesPower)
            world.run(for: .seconds(3))
            let before = world.network.dials.totalCount
            world.run(for: .seconds(4))
            let dials = world.network.dials.totalCount - before
            // Each of two nodes dials at most eight times for consensus, and eight times for reports.
            XCTAssertTrue(losesPower ? dials <= 32 : dials > 26, "\(dials) dials")
            XCTAssertEqual(world.violations, [])
        }
    }

    func testSuspendedMachineReceivesPacketsLater() throws {
        try skipUnlessOptimized()
        forEachCase([FaultKind.suspension, .pause]) { (kind: FaultKind) in
            let (world, leader, follower) = world(25) { plan in
                plan.faults = [
                    Fault(number: 1, kind: kind, at: 4_000, lasts: 900, target: .follower(0), strength: 0)
                ]
            }
            guard world.now < 4_000_000_000 else { return }
            world.run(for: .milliseconds(4_000 - Int64(world.now / 1_000_000) + 1_500))
            // The suspension is too short to lose a connection.
            assertAll(world.nodes) { $0.id == leader.id || isLinked(leader, to: $0) }
            XCTAssertEqual(world.statistics.lostPackets, 0)
            XCTAssertTrue(follower.isUp)
            XCTAssertEqual(world.violations, [])
        }
    }

    /// Packets for a suspended machine are sent again, and arrive after packets that were in transit.
    func testSuspensionPreservesStreamOrder() throws {
        try skipUnlessOptimized()
        let (world, _, _) = world(28) { $0.watching = WatchPlan() }
        let client = world.addClient()
        world.run(for: .seconds(2))
        let link = try XCTUnwrap(world.network.links.lastIndex { $0.isStream && $0.sides[0].isOpen })
        world.pause(client, for: .seconds(60))
        let packets: [[UInt8]] = [[1, 1, 1], [2, 2, 2]]
        world.transmit(link, 0, packets[0])
        world.network.links[link].sides[0].lastArrival = world.now + 500_000_000
        world.transmit(link, 0, packets[1])
        client.suspensionCount = 1
        world.run(for: .milliseconds(300))
        client.suspensionCount = 0
        world.releaseBlockedPackets()
        world.run(for: .seconds(3))
        let arrived = client.inbox.compactMap { input -> [UInt8]? in
            if case .received(_, let bytes) = input, packets.contains(bytes) { bytes } else { nil }
        }
        XCTAssertEqual(arrived, packets)
    }

    /// Faults with an odd number delay packets, those with an even number lose them.
    func testSplitLosesOrDelaysPackets() throws {
        try skipUnlessOptimized()
        forEachCase([1, 2]) { number in
            let (world, _, _) = world(26) { plan in
                plan.faults = [
                    Fault(
                        number: number, kind: .split, at: 4_000, lasts: 400, target: .processIndices([0]), strength: 0)
                ]
            }
            guard world.now < 4_000_000_000 else { return }
            world.run(for: .milliseconds(4_000 - Int64(world.now / 1_000_000) + 3_000))
            XCTAssertEqual((world.statistics.lostPackets == 0), (number == 1))
            XCTAssertEqual(world.violations, [])
        }
    }
}

/// Connections whose peer does not read.
final class FlowTests: XCTestCase {
    private func world(_ systemBytes: Int, _ queueBytes: Int) -> (World, SimulatedNode, SimulatedNode) {
        var plan = Plan(seed: 27)
        plan.network.systemBytes = systemBytes
        plan.network.queueBytes = queueBytes
        let world = World(plan)
        world.startAll()
        world.run(for: .seconds(10)) { world.nodes.contains { $0.replica?.isLeader == true } }
        world.run(for: .seconds(1))
        let leader = world.nodes.first { $0.replica?.isLeader == true } ?? world.nodes[0]
        return (world, leader, world.nodes.first { $0.id != leader.id } ?? world.nodes[1])
    }

    /// Number of bytes that wait on each connection of a process.
    private func waiting(_ world: World, _ process: Int) -> [Int] {
        world.network.slots[process].compactMap { slot in
            slot.map { world.network.links[$0.link].sides[$0.side].output.count }
        }
    }

    func testOutputWaitsForSocketBufferSpace() {
        let (world, leader, follower) = world(512, 1 << 20)
        world.pause(follower, for: .milliseconds(900))
        world.run(for: .milliseconds(800))
        XCTAssertGreaterThan(world.statistics.shortWrites, 0)
        assertAny(waiting(world, leader.processIndex)) { $0 > 0 }
        XCTAssertTrue(world.run(for: .seconds(2)) { waiting(world, leader.processIndex).allSatisfy { $0 == 0 } })
        XCTAssertEqual(world.statistics.overflows, 0)
        XCTAssertEqual(leader.replica?.connectedPeers.count, 2)
        XCTAssertEqual(world.violations, [])
    }

    func testConnectionToAStalledReaderIsClosed() {
        let (world, _, follower) = world(256, 1_024)
        world.pause(follower, for: .milliseconds(1_400))
        world.run(for: .milliseconds(1_300))
        XCTAssertGreaterThan(world.statistics.overflows, 0)
        XCTAssertTrue(world.run(for: .seconds(5)) { follower.replica?.connectedPeers.count == 2 })
        XCTAssertEqual(world.violations, [])
    }

    /// A process reads again when most of its output is sent, and loses nothing.
    func testDeferredInputIsDeliveredLater() {
        let world = World(Plan(seed: 28))
        let (one, other) = (world.nodes[0], world.nodes[1])
        world.startAll()
        world.run(for: .seconds(2)) { one.replica?.connectedPeers.contains(other.id) == true }
        guard let slot = world.network.slots[0].firstIndex(where: { $0 != nil }),
            let entry = world.network.slots[0][slot]
        else { return XCTAssertTrue(Bool(false), "there is a connection") }
        let connection = world.network.links[entry.link].sides[entry.side].connection
        world.network.links[entry.link].sides[entry.side].flow.recordWrite(remainingBytes: 3 << 20)
        XCTAssertNil(world.read(0, connection, [1, 2], unconsumed: 0))
        XCTAssertNil(world.read(0, connection, [3], unconsumed: 0))
        world.network.links[entry.link].sides[entry.side].flow.recordWrite(remainingBytes: 0)
        XCTAssertEqual(world.read(0, connection, [], unconsumed: 0), [1, 2, 3])
    }
}

final class FaultTimeTests: XCTestCase {
    /// There is no leader when the fault begins, so it affects the first one.
    func testLeaderFaultWaitsForALeader() {
        var plan = Plan(seed: 29)
        plan.faults = [Fault(number: 1, kind: .crash, at: 0, lasts: 500, target: .leader)]
        let world = World(plan)
        world.startAll()
        world.run(for: .milliseconds(10))
        XCTAssertEqual(world.statistics.faults, 0)
        XCTAssertTrue(world.run(for: .seconds(3)) { world.statistics.faults == 1 })
        XCTAssertEqual(world.violations, [])
    }
}
