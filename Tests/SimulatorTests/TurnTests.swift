import DiskSimulator
import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

/// The turns of processes, and the effect of healing on scheduled turns.
final class TurnTests: XCTestCase {
    /// A process that counts its turns, and optionally pauses in each.
    private final class Counting: SimulatedProcess {
        var begun = 0
        var steps = 0
        var standsFor: UInt64?

        override func beginTurn(_ world: World) {
            begun += 1
            inbox = []
            guard let time = standsFor else { return }
            // Input arrives in the middle of the turn.
            world.deliver(.stopRequested, to: self)
            isInTurn = true
            world.stall(self, for: time)
        }

        override func resumeTurn(_ world: World) {
            steps += 1
            isInTurn = false
            inbox = []
        }
    }

    private func makeWorld() -> (World, Counting) {
        let world = World(Plan(seed: 1))
        let process = Counting(
            processIndex: world.processes.count, label: "it", clock: SimulatedClock(rate: 0, initialReading: 0))
        process.isUp = true
        world.processes.append(process)
        world.network.addProcess()
        return (world, process)
    }

    func testHealedProcessTakesItsScheduledTurn() {
        let (world, process) = makeWorld()
        world.pause(process, for: .seconds(5))
        world.deliver(.stopRequested, to: process)
        world.run(for: .seconds(1))
        XCTAssertEqual(process.begun, 0)
        world.heal()
        world.run(for: .milliseconds(1))
        XCTAssertEqual(process.begun, 1)
        world.run(for: .seconds(10))
        XCTAssertEqual(process.begun, 1)
    }

    /// A signal stops a process, and its successor runs. A suspension stops the machine.
    func testRestartedProcessRunsUnlessSuspended() {
        let world = World(Plan(seed: 1))
        let client = world.addClient()
        world.pause(client, for: .seconds(5))
        XCTAssertTrue(client.isPaused(at: world.now))
        world.crash(client)
        world.start(client)
        XCTAssertFalse(client.isPaused(at: world.now))
        client.suspendedUntil = world.now + 1_000_000_000
        world.pause(client, for: .seconds(5))
        world.crash(client)
        world.start(client)
        XCTAssertTrue(client.isPaused(at: world.now))
        XCTAssertFalse(client.isPaused(at: world.now + 1_000_000_000))
    }

    /// Removing an earlier restart from a plan does not change later random choices.
    func testChoicesAfterRestartDependOnTheFault() {
        let process = { Counting(processIndex: 0, label: "it", clock: SimulatedClock(rate: 0, initialReading: 0)) }
        let (all, fewer) = (process(), process())
        for _ in 0..<3 {
            all.recordStart()
            all.lastFault = 4
        }
        all.recordStart()
        fewer.recordStart()
        for process in [all, fewer] {
            process.lastFault = 9
            process.recordStart()
        }
        XCTAssertEqual(all.startCount, 5)
        XCTAssertEqual(fewer.startCount, 2)
        XCTAssertEqual(all.choiceKey, fewer.choiceKey)
        let key = all.choiceKey
        all.recordStart()
        XCTAssertNotEqual(all.choiceKey, key)
        XCTAssertEqual(all.turnCount, 0)
    }

    func testAbandonedConnectionRequestsAreRemoved() {
        var dials = PendingDials()
        for tag in 0..<10_000 as Range<UInt64> {
            let number = dials.add(process: 1, startCount: 1, tag: tag, address: "a", at: 0)
            XCTAssertEqual(dials[number]?.tag, tag)
            if tag % 2 == 0 { dials.remove(number) } else { dials.removeAll(of: 1, tag: tag) }
            XCTAssertNil(dials[number])
            XCTAssertLessThanOrEqual(dials.count, 64)
        }
        let kept = dials.add(process: 2, startCount: 1, tag: 7, address: "a", at: 0)
        dials.removeAll(of: 1)
        XCTAssertEqual(dials[kept]?.process, 2)
        XCTAssertNil(dials[0])
    }

    func testInputDoesNotEndAPause() {
        let (world, process) = makeWorld()
        process.standsFor = 3_000_000_000
        world.deliver(.stopRequested, to: process)
        world.run(for: .seconds(2))
        XCTAssertEqual(process.begun, 1)
        XCTAssertEqual(process.steps, 0)
        world.run(for: .seconds(2))
        XCTAssertEqual(process.begun, 1)
        XCTAssertEqual(process.steps, 1)
    }

    /// A directory is lost after the bootstrap, before anything is committed. The other nodes continue.
    func testClusterBootstrapsAfterLosingADirectory() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 7)
        plan.core = [0, 1]
        let world = World(plan)
        world.startAll()
        XCTAssertTrue(world.run(for: .seconds(5)) { world.checks.areFoundersInitialized })
        XCTAssertEqual(world.checks.committedIndex, .zero)
        world.crash(world.nodes[2], losingPower: true)
        world.wipe(world.nodes[2])
        XCTAssertFalse(world.atlas.entries.isEmpty)
        XCTAssertEqual(world.checks.committedIndex, .zero)
        var healing = RecoveryPhase(world: world)
        healing.run()
        XCTAssertEqual(healing.livenessFailures, [])
        XCTAssertEqual(world.violations, [])
        XCTAssertGreaterThan(world.checks.committedIndex, .zero)
    }
}
