import Foundation
import Simulator
import TestSupport
import XCTest

/// The list of planted bugs, read as text because this build does not contain them.
final class PlantedBugListTests: XCTestCase {
    static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    /// All matches of the pattern's groups.
    static func matches(_ pattern: String, in text: String) throws -> [[String]] {
        let expression = try NSRegularExpression(pattern: pattern, options: [.dotMatchesLineSeparators])
        return expression.matches(in: text, range: NSRange(text.startIndex..., in: text)).map { match in
            (1..<match.numberOfRanges).map { Range(match.range(at: $0), in: text).map { String(text[$0]) } ?? "" }
        }
    }

    static func bugs() throws -> [[String]] {
        try matches(#"case (\w+) = "([a-z0-9-]+)""#, in: text("Sources/LeaseholdBase/Planted/PlantedBug.swift"))
    }

    func testEveryBugHasATrial() throws {
        let trials = try Self.matches(
            #"case \.(\w+):\s+Trial\(\s*\[([\w.,\s]+)\],\s*((?:"\w+",\s*)+)seeds: (\d+),\s*"([^"]+)"\s*\)"#,
            in: Self.text("Simulation/simulate/Mutants/PlantedBug+Trial.swift"))
        let bugs = try Self.bugs()
        XCTAssertGreaterThanOrEqual(bugs.count, 60)
        XCTAssertEqual(trials.map { $0[0] }, bugs.map { $0[0] })
        XCTAssertEqual(Set(bugs.map { $0[1] }).count, bugs.count)
        let propertyNames = Property.allCases.map { String(describing: $0) }
        for trial in trials {
            let properties = trial[1].split { !$0.isLetter }.map(String.init)
            XCTAssertFalse(properties.isEmpty, "\(trial)")
            assertAll(properties, "\(trial)") { propertyNames.contains($0) }
            let profiles = trial[2].split { !$0.isLetter }.map(String.init)
            XCTAssertFalse(profiles.isEmpty, "\(trial)")
            assertAll(profiles, "\(trial)") { Profile(rawValue: $0) != nil }
            assertContains((1...5_000), Int(trial[3]) ?? 0, "\(trial)")
            XCTAssertGreaterThan(trial[4].count, 10, "\(trial)")
        }
    }

    /// A listed bug that is planted nowhere could never be found.
    func testEveryBugIsPlanted() throws {
        var planted: Set<String> = []
        for folder in ["Sources", "Simulation"] {
            guard let walk = FileManager.default.enumerator(atPath: Self.root.appending(path: folder).path()) else {
                continue
            }
            for case let name as String in walk where name.hasSuffix(".swift") {
                for found in try Self.matches(#"planted\(\.(\w+)\)"#, in: Self.text("\(folder)/\(name)")) {
                    planted.insert(found[0])
                }
            }
        }
        XCTAssertEqual(try Self.bugs().map { $0[0] }.filter { !planted.contains($0) }, [])
    }
}
