import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

@testable import Simulator

/// A command under `leasehold run` is dead before the next grant (property 49), and only finished work succeeds (56).
final class RunnerTests: XCTestCase {
    private var world: World!
    private var holder: SimulatedRunner!

    override func setUp() {
        world = World(Plan(seed: 1))
        world.startAll()
        holder = world.addRunner(RunnerPlan())
        holder.hasFaults = false
        world.run(for: .seconds(10)) { [holder] in holder.command != nil }
    }

    private func runSuccessor() -> Bool {
        let successor = world.addRunner(RunnerPlan())
        successor.hasFaults = false
        return world.run(for: .seconds(10)) { successor.command != nil }
    }

    func testEitherProcessEndsTheCommandInTime() {
        forEachCase([true, false]) { pausesRunner in
            world.cut([holder.processIndex], Array(world.nodes.indices))
            world.pause(pausesRunner ? holder : holder.guardian, for: .seconds(60))
            XCTAssertTrue(runSuccessor())
            XCTAssertEqual(world.violations, [])
            XCTAssertEqual(world.findings.evaluations[Property.commandIsDeadBeforeNextGrant.rawValue], 1)
        }
    }

    func testCommandEndsInTimeIfBothProcessesAreStopped() {
        holder.stopWithGuardian(for: .seconds(60), world)
        XCTAssertTrue(runSuccessor())
        XCTAssertEqual(world.violations, [])
    }

    func testSuccessWithAWorkerThatWasCutOffIsAViolation() throws {
        let isWaiting = world.run(for: .seconds(600)) { [holder] in
            holder.command?.status == .exited(0) && holder.command?.hasWorker == true
        }
        XCTAssertTrue(isWaiting)
        let command = try XCTUnwrap(holder.command)
        let evaluations = world.findings.evaluations[Property.onlyFinishedWorkSucceeds.rawValue]
        holder.guardian.terminate(world)
        world.run(for: .milliseconds(100)) { false }
        XCTAssertEqual(world.findings.evaluations[Property.onlyFinishedWorkSucceeds.rawValue], evaluations + 1)
        XCTAssertEqual(world.violations, [])
        command.checkOutcome(.ended(.exited(0)), world)
        XCTAssertEqual(world.violations.map(\.property), [.onlyFinishedWorkSucceeds])
    }

    func testOnlyAGraceAddsTimeUnderALongTTL() throws {
        try skipUnlessOptimized()
        for (grace, addsTime) in [(Nanoseconds.zero, false), (.seconds(300), true)] {
            let world = World(Plan(seed: 1))
            world.startAll()
            var plan = RunnerPlan()
            plan.ttl = 240_000
            let holder = world.addRunner(plan)
            holder.hasFaults = false
            // A command can end by itself before its first renewal.
            for _ in 0..<10 where holder.hasAddedTime == nil {
                let previous = holder.command
                world.run(for: .seconds(60)) { holder.command !== previous }
                holder.revoke(grace: grace, world)
                world.run(for: .seconds(100)) { holder.hasAddedTime != nil }
            }
            XCTAssertEqual(holder.hasAddedTime, addsTime)
            XCTAssertEqual(world.violations, [])
        }
    }

    func testCommandThatNobodyEndsIsAViolation() {
        for process in [holder, holder.guardian] as [SimulatedProcess] { world.pause(process, for: .seconds(60)) }
        XCTAssertFalse(runSuccessor())
        XCTAssertEqual(world.violations.map(\.property), [.commandIsDeadBeforeNextGrant])
    }
}
