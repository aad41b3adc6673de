import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

final class ReinstallCheckTests: XCTestCase {
    /// A cluster that begins further ahead than the plan's clock error explains is still a violation.
    func testCorrectedClockExcusesOnlyItsPlannedError() throws {
        try skipUnlessOptimized()
        forEachCase(1...4 as ClosedRange<UInt64>, [0, 10_000] as [Int64]) { seed, unplannedSeconds in
            var plan = Plan(seed: seed)
            plan.clocks.wallError = 3_600
            let world = World(plan)
            for node in world.nodes { node.clock.jumpWall(by: unplannedSeconds) }
            world.startAll()
            world.run(for: .seconds(3))
            for node in world.nodes { node.clock.correctWall() }
            ReinstallCheck.checkAtEnd(of: world)
            XCTAssertEqual(world.violations.map(\.property), (unplannedSeconds == 0 ? [] : [.tokensIncrease]))
        }
    }
}
