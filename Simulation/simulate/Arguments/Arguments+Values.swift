package import CommandLineToolkit
import Foundation
internal import Simulator

/// Flag values of `simulate`.
extension Arguments {
    /// The value of `--jobs`.
    func jobs() throws(CommandError) -> Int {
        try integer("jobs", in: 1...256) ?? ProcessInfo.processInfo.activeProcessorCount
    }

    /// The value of `--events`.
    func eventBudget() throws(CommandError) -> Int? { try integer("events", in: 1...Int.max) }

    /// The value of `--failures`. Creates the directory.
    func failureDirectory() throws(CommandError) -> String? {
        guard let directory = text("failures") else { return nil }
        try TextFile.makeDirectory(directory)
        return directory
    }

    /// Default limit for durations: a million hours, which fit into nanoseconds.
    package static let maxTime = 3_600_000_000_000

    /// The duration of a flag in milliseconds, or nil if it is missing.
    package func time(_ name: String, in range: ClosedRange<Int> = 1...maxTime) throws(CommandError) -> Int? {
        guard let text = text(name) else { return nil }
        guard let value = milliseconds(text), value > 0 || range.contains(value) else {
            throw CommandError("--\(name) must be a duration such as 500ms, 1.5s, 1m30s or 7d, not '\(text)'")
        }
        guard value <= range.upperBound else {
            throw CommandError("--\(name) must be at most \(range.upperBound / 3_600_000)h, not '\(text)'")
        }
        return value
    }

    /// Duration of the fault phase in milliseconds, if given.
    package func faultDuration() throws(CommandError) -> Int? { try time("time", in: 1...Plan.maxTime) }
}
