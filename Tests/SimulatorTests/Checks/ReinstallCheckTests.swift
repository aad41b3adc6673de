import LeaseholdBase
import Testing

@testable import Simulator

struct ReinstallCheckTests {
    /// A cluster that begins further ahead than the plan's clock error explains is still a violation.
    @Test(arguments: 1...4 as ClosedRange<UInt64>, [0, 10_000] as [Int64])
    func correctedClockExcusesOnlyItsPlannedError(seed: UInt64, unplannedSeconds: Int64) {
        var plan = Plan(seed: seed)
        plan.clocks.wallError = 3_600
        let world = World(plan)
        for node in world.nodes { node.clock.jumpWall(by: unplannedSeconds) }
        world.startAll()
        world.run(for: .seconds(3))
        for node in world.nodes { node.clock.correctWall() }
        ReinstallCheck.checkAtEnd(of: world)
        #expect(world.violations.map(\.property) == (unplannedSeconds == 0 ? [] : [13]))
    }
}
