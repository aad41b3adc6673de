import LeaseholdBase
import TestSupport
import XCTest

@testable import Simulator

/// The enumeration of lasting faults, its oracle, and the states that once stopped a cluster.
final class LastingFaultTests: XCTestCase {
    /// The states are generated here without symmetry.
    func testEveryStateOfThreeNodesIsEnumerated() {
        let cases = Set(
            Enumeration.cases.filter { $0.nodes == 3 && !$0.isStaggered && $0.command == nil }.map { Set($0.faults) })
        var states: [[LastingFault]] = [[]]
        for subject in 1..<7 {
            let faults = LastingFault.all(nodes: 3).filter { $0.subject == subject }
            states += states.flatMap { state in faults.map { state + [$0] } }
        }
        for state in states {
            let isListed = [state, state.map { $0.permuted([0, 2, 1]) }].contains { cases.contains(Set($0)) }
            XCTAssertEqual(isListed, Damage(subjects: state.map(\.subject)).leavesMajority(of: 0b111), "\(state)")
        }
        XCTAssertEqual(Set((0..<UInt64(Enumeration.count)).map(Enumeration.case)), Set(Enumeration.cases))
    }

    func testToleranceFollowsFromTheFaults() {
        let cases: [(subjects: [Int], tolerated: Int)] = [
            ([], 2), ([0b1], 1), ([0b11], 1), ([0b11, 0b1100], 0), ([0b1, 0b11], 1), ([1, 2, 4], 0),
        ]
        forEachCase(cases) { subjects, tolerated in
            XCTAssertEqual(Damage(subjects: subjects).failuresTolerated(by: 0b11111), tolerated)
        }
    }

    func testHealthyMajorityServes() throws {
        try skipUnlessOptimized()
        let cases: [Enumeration.Case] = [
            Enumeration.Case(nodes: 3, faults: [.node(0, .hungDisk), .cut(0, 1)]),
            Enumeration.Case(nodes: 5, faults: [.node(4, .hungDisk), .cut(0, 1), .cut(0, 2)]),
            Enumeration.Case(nodes: 3, faults: [.node(1, .hungDisk)], command: .remove, targets: [2]),
            Enumeration.Case(nodes: 3, faults: [.cut(1, 2)], command: .remove, targets: [0]),
            Enumeration.Case(nodes: 3, faults: [.node(1, .hungDisk)], command: .backup),
        ]
        forEachCase(cases) { state in
            let report = Run(Plan(state, seed: 1)).run()
            XCTAssertEqual(report.violations, [])
            XCTAssertEqual(report.statistics.evaluations[Property.healthyMajorityServes.rawValue], 1)
        }
    }

    func testOneAddressAndRunnersSurviveTheFailureOfOneNode() throws {
        try skipUnlessOptimized()
        forEachCase(Enumeration.failuresOfOneNode.filter { $0.nodes == 3 }) { state in
            let report = Run(Plan(state, seed: 1)).run()
            XCTAssertEqual(report.violations, [])
            XCTAssertEqual(report.statistics.evaluations[Property.healthyMajorityServes.rawValue], 1)
        }
    }

    func testBalancerDropsTheNodesOutsideEveryHealthyMajority() {
        let cases: [(subjects: [Int], failed: [Int])] = [([], []), ([0b1], [0]), ([0b11], []), ([0b11, 0b101], [0])]
        forEachCase(cases) { subjects, failed in
            XCTAssertEqual(Damage(subjects: subjects).failedNodes(of: 0b111), failed)
        }
    }

    /// Long election timeouts stand in for a cluster that recovers too late.
    func testLateRecoveryIsAViolation() throws {
        try skipUnlessOptimized()
        var plan = Plan(Enumeration.Case(nodes: 3, faults: [.node(0, .hungDisk), .cut(0, 1)]), seed: 1)
        plan.process.electionTimeout = 2_600
        let report = Run(plan).run()
        XCTAssertEqual(report.violations.first?.property, .healthyMajorityServes)
        XCTAssertEqual(report.verdict, .liveness)
    }
}
