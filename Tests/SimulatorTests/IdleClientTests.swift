import LeaseholdBase
import Simulator
import TestSupport
import XCTest

final class IdleClientTests: XCTestCase {
    /// An idle connection receives nothing, so the client's view of the log becomes old.
    func testLongIdleClientGetsItsLease() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 9)
        plan.nodes = 1
        let world = World(plan)
        world.startAll()
        var workload = SimulatedClient.Workload()
        workload.operationInterval = .seconds(700)...(.seconds(800))
        workload.hold = .milliseconds(10)...(.milliseconds(20))
        // The first operation of one of them is an acquire.
        let clients = (0..<6).map { _ in world.addClient(workload) }
        world.run(for: .seconds(2_500)) { clients.contains { $0.counters.granted > 0 } }
        XCTAssertEqual(world.violations, [])
        assertAny(clients) { $0.counters.granted > 0 }
        assertAll(clients) { $0.counters.notDone == 0 && $0.counters.outcomeUnknown == 0 }
    }
}
