/// Decides whether a fleet hit enough coverage marks. A branch that no run takes is not tested.
package struct CoverageVerdict: Hashable, Sendable {
    /// Number of seeds of all profiles after which every mark without an exception is required.
    package static let minSeeds = 2_000

    /// Number of marks that can be hit.
    package let expectedCount: Int
    /// Those of them that were not hit.
    package let missed: [String]
    /// Marks that were hit although an exception calls them unreachable. The exception is outdated.
    package let unexpected: [String]

    /// Evaluates the marks of a fleet.
    package init(_ coverage: Coverage) {
        let hit = coverage.markNames
        let protectedNodes = CoverageException.all.filter { $0.minSeeds == nil }.map(\.mark)
        let due = Coverage.allMarks.markNames.filter { !protectedNodes.contains($0) }
        expectedCount = due.count
        missed = due.filter { !hit.contains($0) }
        unexpected = protectedNodes.filter { hit.contains($0) }
    }

    /// Marks that this many seeds of all profiles should have hit.
    package func missing(after seeds: Int) -> [String] {
        missed.filter { mark in
            let exception = CoverageException.all.first { $0.mark == mark }
            return seeds >= exception?.minSeeds ?? Self.minSeeds
        }
    }

    /// One line for a summary.
    package var summary: String {
        var line = "\(expectedCount - missed.count) of \(expectedCount) reached"
        if !missed.isEmpty { line += "; not reached: " + missed.joined(separator: " ") }
        if !unexpected.isEmpty { line += "; reached unexpectedly: " + unexpected.joined(separator: " ") }
        return line
    }
}
