import CommandLineToolkit
import Foundation
import LeaseholdBase
import Simulator

/// A scenario, and the file that it was read from.
struct ScenarioFile {
    private let path: String
    private var scenario: Scenario

    private static let maxBytes = 1 << 20

    init(path: String) throws(CommandError) {
        try self.init(try TextFile.read(path, maxBytes: Self.maxBytes), path: path)
    }

    fileprivate init(_ bytes: [UInt8], path: String) throws(CommandError) {
        guard bytes.count <= Self.maxBytes else {
            throw CommandError("\(path) is no replay file, and exceeds the limit of 1 MiB for a scenario")
        }
        self.path = path
        let json: JSON
        do throws(JSON.SyntaxError) { json = try JSON(parsing: bytes[...]) } catch {
            let line = 1 + bytes.prefix(error.offset).count { $0 == UInt8(ascii: "\n") }
            let isAfterNumber = bytes.prefix(error.offset).last?.isDigit == true
            let hint = isAfterNumber ? #"; write times and shares in quotes, as in "2.5s" and "20%""# : ""
            throw CommandError("\(path), line \(line): \(error)\(hint)")
        }
        do throws(Scenario.Mistakes) { scenario = try Scenario(json) } catch {
            let list = error.messages.flatMap { wrapped(printable($0), indent: "  ", maxLines: 8) }
            let heading = "\(path) has \(formatCount(error.messages.count, "mistake")):"
            throw CommandError(([heading] + list).joined(separator: "\n"))
        }
        scenario.name = URL(filePath: path).deletingPathExtension().lastPathComponent
    }

    func job(seed: UInt64) -> Job {
        var job = Job(plan: Plan(scenario, seed: seed))
        job.replayCommand = "simulate scenario \(shellQuoted(path)) --seed \(seed)"
        return job
    }
}

extension Job {
    /// Creates the job for a scenario, a replay file or a seed. Only a replay file has a format number.
    init(anyRun arguments: Arguments) throws(CommandError) {
        let word = arguments.positionals[0]
        // A pipe can be read only once.
        let bytes: [UInt8]?
        do { bytes = Self.isSeed(word) ? nil : try TextFile.read(word, maxBytes: ReplayFile.maxBytes) } catch {
            // These flags suggest that the word is a mistyped seed.
            try Self.refuseFlagsOfSeeds(arguments)
            throw error
        }
        guard let bytes, ReplayFile.format(of: Data(bytes)) == nil else {
            guard arguments.text("seed") == nil else { throw CommandError("--seed needs the file of a scenario") }
            if let bytes {
                try Self.refuseFlagsOfSeeds(arguments)
                self.init(plan: try ReplayFile.decode(Data(bytes), name: word), from: word)
            } else {
                try self.init(arguments)
            }
            return
        }
        for flag in ["profile", "time"] where arguments.text(flag) != nil {
            throw CommandError("--\(flag) does not apply to a scenario")
        }
        self = try ScenarioFile(bytes, path: word).job(seed: try simulate.seed(arguments.text("seed") ?? "1"))
    }
}
