import LeaseholdBase
import Testing

@testable import Simulator

/// A command under `leasehold run` is dead before the next grant (property 49).
struct RunnerTests {
    private let world = World(Plan(seed: 1))
    private let holder: SimulatedRunner

    init() {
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

    @Test(arguments: [true, false]) func eitherProcessEndsTheCommandInTime(pausesRunner: Bool) {
        world.cut([holder.processIndex], Array(world.nodes.indices))
        world.pause(pausesRunner ? holder : holder.guardian, for: .seconds(60))
        #expect(runSuccessor())
        #expect(world.violations == [] && world.findings.evaluations[49] == 1)
    }

    @Test func commandThatNobodyEndsIsAViolation() {
        for process in [holder, holder.guardian] { world.pause(process, for: .seconds(60)) }
        #expect(!runSuccessor())
        #expect(world.violations.map(\.property) == [49])
    }
}
