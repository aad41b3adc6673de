import Foundation
import LeaseholdBase
import Simulator
import TestSupport
import XCTest

/// Plans with extreme values are rejected or run without a trap.
final class PlanRangeTests: XCTestCase {
    static let extremes: [NSNumber] = [
        Int.min, Int.min + 1, -1 << 32, -1, 0, 1, 1 << 31, 1 << 40, 1 << 62, Int.max,
    ].map { NSNumber(value: $0) }

    /// A random plan with at most one fault of each kind. All faults begin within a moment.
    static func plan(_ profile: Profile) -> Plan {
        var plan = Plan(profile: profile, seed: 4_711, faultDuration: 20_000)
        plan.faultDuration = 300
        plan.rules = []
        var kinds: [FaultKind] = []
        plan.faults.removeAll { fault in
            defer { kinds.append(fault.kind) }
            return kinds.contains(fault.kind)
        }
        for position in plan.faults.indices {
            plan.faults[position].at = position * 7 % 100
            plan.faults[position].lasts = min(plan.faults[position].lasts, 100)
        }
        plan.changes = plan.changes.prefix(1).map { change in
            var change = change
            change.at = 20
            return change
        }
        return plan
    }

    /// Runs the plan for some hundred milliseconds and formats its description.
    static func run(_ plan: Plan) -> UInt64 {
        let world = World(plan)
        world.startAll()
        for _ in 0..<plan.clients { world.addClient() }
        world.run(for: .milliseconds(150))
        _ = world.activeFaultDescriptions
        world.discardEvents()
        return world.eventCount
    }

    /// The paths of all numbers in a JSON value.
    static func numbers(_ value: Any, _ path: [Any] = []) -> [[Any]] {
        if let object = value as? [String: Any] {
            return object.sorted { $0.key < $1.key }.flatMap { numbers($0.value, path + [$0.key]) }
        }
        if let list = value as? [Any] { return list.enumerated().flatMap { numbers($0.element, path + [$0.offset]) } }
        return value is NSNumber ? [path] : []
    }

    static func setting(_ path: ArraySlice<Any>, of value: Any, to number: NSNumber) -> Any {
        guard let first = path.first else { return number }
        if var object = value as? [String: Any], let key = first as? String {
            object[key] = object[key].map { setting(path.dropFirst(), of: $0, to: number) }
            return object
        }
        if var list = value as? [Any], let position = first as? Int {
            list[position] = setting(path.dropFirst(), of: list[position], to: number)
            return list
        }
        return value
    }

    /// One number in so many is changed.
    private static let stride = searchSize(debug: 60, optimized: 1)

    func testExtremeValuesDoNotTrap() {
        forEachCase(Profile.allCases) { profile in
            let plan = Self.plan(profile)
            XCTAssertNil(plan.validationError)
            let value = try JSONSerialization.jsonObject(with: JSONEncoder().encode(plan))
            var (refused, ran) = (0, 0)
            for (index, path) in Self.numbers(value).enumerated() where index % Self.stride == 0 {
                for number in Self.extremes {
                    let changed = Self.setting(path[...], of: value, to: number)
                    guard let data = try? JSONSerialization.data(withJSONObject: changed),
                        let mutant = try? JSONDecoder().decode(Plan.self, from: data), mutant.validationError == nil
                    else {
                        refused += 1
                        continue
                    }
                    ran += 1
                    XCTAssertGreaterThan(Self.run(mutant), 0)
                }
            }
            XCTAssertGreaterThan(refused, 100 / Self.stride, "\(refused) \(ran)")
            XCTAssertGreaterThan(ran, 10 / Self.stride, "\(refused) \(ran)")
        }
    }

    /// Uses both ends of every strength range with all kinds together.
    func testExtremeStrengthsDoNotTrap() {
        forEachCase([3, 5]) { nodes in
            for isMost in [false, true] {
                var plan = Plan(seed: 3)
                plan.nodes = nodes
                plan.core = Array(0..<nodes)
                plan.faults = FaultKind.allCases.enumerated().map { position, kind in
                    let strength = isMost ? kind.strengthRange.upperBound : kind.strengthRange.lowerBound
                    let target = kind.category == "clients" ? nodes : position % nodes
                    return Fault(
                        number: 1_000_000 - position, kind: kind, at: position * 4, lasts: 100,
                        target: .processIndices([target]),
                        strength: strength)
                }
                XCTAssertNil(plan.validationError)
                XCTAssertGreaterThan(Self.run(plan), 20)
            }
        }
    }

    func testRepeatedClockJumpsDoNotOverflow() throws {
        try skipUnlessOptimized()
        var plan = Plan(seed: 3)
        plan.faults = (1...200).map { number in
            let kind = number % 2 == 0 ? FaultKind.wallJump : .steadyJump
            return Fault(
                number: number, kind: kind, at: number / 2, lasts: 0, target: .processIndices([0, 1, 2, 3]),
                strength: kind.strengthRange.upperBound)
        }
        XCTAssertNil(plan.validationError)
        XCTAssertGreaterThan(Self.run(plan), 20)
    }

    func testRandomPlansAreValid() {
        for seed in 0..<searchSize(debug: 5 as UInt64, optimized: 200) {
            for profile in Profile.allCases {
                XCTAssertNil(Plan(profile: profile, seed: seed).validationError)
            }
        }
    }
}
