import CommandLineToolkit
import LeaseholdBase
import Simulator

extension Subcommand {
    static let verifyDeterminism = Subcommand(
        "verify-determinism", parameters: ["FILE|SEED"], flags: [.profile, .time, .timeout] + Flag.plantedBugs,
        summary: "Runs a seed in two processes and compares a hash after each event.",
        details: "Prints the first difference and the events around it from two more runs. The exit status is 13 then.",
        examples: ["simulate verify-determinism 42", "simulate verify-determinism 7 --profile disks"]
    ) { arguments throws(CommandError) in
        let job = try Job(fileOrSeed: arguments).withPlantedBug(from: arguments)
        job.activatePlantedBug()
        let comparison = DeterminismCheck(job: job, timeout: try arguments.time("timeout") ?? 120_000)
        switch try convertingErrors({ try comparison.compare() }) {
        case .same(let hash, let events):
            Terminal.printLine("\(job.title): identical in two processes, \(formatNumber(events)) events")
            Terminal.printLine("hash \(hexadecimal(hash))")
            return 0
        case .failed(let job, let ending):
            var results = FleetResults()
            results.add(job, ending)
            for line in results.failures.first?.report ?? [] { Terminal.printLine(line) }
            return results.worst.exitCode
        case .different(let index, let first, let second):
            Terminal.printLine("\(job.title) is NOT DETERMINISTIC: two processes differ from event \(index + 1)")
            Terminal.printLine("  one has \(Self.describe(first)), the other \(Self.describe(second))")
            // A nondeterministic failure may disappear in the first run, so run it twice.
            for run in 1...2 {
                Terminal.printLine("  run \(run) of two more, around event \(index + 1):")
                for line in Self.events(of: job.resolvedPlan, around: UInt64(index + 1)) {
                    Terminal.printLine("    " + line)
                }
            }
            return Outcome.determinism.exitCode
        }
    }

    private static func describe(_ hash: UInt64?) -> String { hash.map { "hash \(hexadecimal($0))" } ?? "ended before" }

    private static func events(of plan: Plan, around event: UInt64) -> [String] {
        let recorder = TraceRecorder(keepsHashes: true)
        let labels = Simulation.run(plan, recorder: recorder).processLabels
        let index = Int(event) - 1
        let hash = recorder.hashes.indices.contains(index) ? recorder.hashes[index] : nil
        let near = recorder.events.filter { $0.event + 3 >= event && $0.event <= event }.suffix(8)
        return ["event \(event) \(describe(hash))"] + near.map { truncated(FailureReport.line($0, labels: labels)) }
    }
}
