import LeaseholdBase
import Testing

@testable import Simulator

struct RestorePhaseTests {
    @Test func cloneStaysOutsideAndARolledBackNodeReturns() {
        var plan = Plan(seed: 1)
        (plan.nodes, plan.core) = (4, [0, 1, 2, 3])
        (plan.declared, plan.copiesDisks) = (DeclaredPlan(list: [0, 1, 2], nodes: 4), true)
        (plan.clients, plan.faultDuration, plan.process.heartbeat) = (1, 3_000, 200)
        plan.declared?.dnsCache = 1
        let report = Run(plan).run()
        #expect(report.violations == [] && report.livenessFailures == [])
        #expect(report.statistics.evaluations[52] == 2)
    }

    @Test func nodesAndClientsFollowARestoredCluster() throws {
        var plan = Plan(seed: 1)
        (plan.declared, plan.restores) = (DeclaredPlan(list: [0, 1, 2], nodes: 3), true)
        (plan.clients, plan.faultDuration, plan.process.heartbeat) = (1, 3_000, 200)
        let report = Run(plan).run()
        #expect(report.violations == [] && report.livenessFailures == [])
        #expect(report.statistics.evaluations[Property.Part.progressAfterRestore.rawValue] == 1)
        #expect(report.coverage.markNames.contains("client.clusterChanged"))
    }
}
