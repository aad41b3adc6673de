import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

final class RestorePhaseTests: XCTestCase {
    func testCloneStaysOutsideAndARolledBackNodeReturns() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 1)
        (plan.nodes, plan.core) = (4, [0, 1, 2, 3])
        (plan.declared, plan.copiesDisks) = (DeclaredPlan(list: [0, 1, 2], nodes: 4), true)
        (plan.clients, plan.faultDuration, plan.process.heartbeat) = (1, 3_000, 200)
        plan.declared?.dnsCache = 1
        let report = Run(plan).run()
        XCTAssertEqual(report.violations, [])
        XCTAssertEqual(report.livenessFailures, [])
        XCTAssertEqual(report.statistics.evaluations[Property.diskCopiesDoNotVote.rawValue], 2)
    }

    func testNodesAndClientsFollowARestoredCluster() throws {
        try skipUnlessOptimized()
        var marks: [String] = []
        // In some runs, every client restarts before it meets the restored cluster.
        for seed in UInt64(1)...6 {
            var plan = Plan(seed: seed)
            (plan.declared, plan.restores) = (DeclaredPlan(list: [0, 1, 2], nodes: 3), true)
            (plan.clients, plan.faultDuration, plan.process.heartbeat) = (1, 3_000, 200)
            let report = Run(plan).run()
            XCTAssertEqual(report.violations, [])
            XCTAssertEqual(report.livenessFailures, [])
            XCTAssertEqual(report.statistics.evaluations[Property.Part.progressAfterRestore.rawValue], 1)
            marks += report.coverage.markNames
        }
        assertContains(marks, "client.clusterChanged")
    }
}
