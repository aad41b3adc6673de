import CommandLineToolkit
import Simulator

extension Subcommand {
    static let stories = Subcommand(
        "stories", parameters: ["DIRECTORY"], flags: [],
        summary: "Writes the transcripts of lost disks, rollbacks, restores and other mistakes.",
        details: "The files in Simulation/Stories are its output. Run it after a change, and read the difference.",
        examples: ["simulate stories /tmp/stories"]
    ) { arguments throws(CommandError) in
        let directory = arguments.positionals[0]
        try TextFile.makeDirectory(directory)
        var hasFailed = false
        for story in Story.all {
            let recorder = TraceRecorder()
            let report = Run(story.plan).run(recorder: recorder)
            let lines = transcript(of: recorder.events) + report.violations.map { "VIOLATED \($0)" }
            try TextFile.write(
                ([story.summary, legend, ""] + lines).joined(separator: "\n") + "\n",
                to: "\(directory)/\(story.name).txt")
            Terminal.printLine("\(story.name): \(lines.count) lines")
            hasFailed = hasFailed || !report.violations.isEmpty
        }
        return hasFailed ? Outcome.safety.exitCode : 0
    }

    private static let legend =
        "* is an operator or a client. Other lines are the log or the status of a machine, whose node ID can change."

    /// Events of the log that a reader does not need.
    private static let noise = [
        "automation ", "peer_un", "refused_by_peer", "snapshot_", "directory_adopted", "nodes_declared", "no_quorum",
        "node_unreachable", "node_cut_off", "node_behind", "link_down", "problem_ended", "bootstrapped", "leader node ",
        "quarantine node",
    ]

    /// What operators and clients do, and what nodes log. A line names the machine, whose node ID may change.
    private static func transcript(of events: [TraceEvent]) -> [String] {
        events.filter { $0.kind == .log }.drop { !$0.text.contains("init initializes") }.flatMap { event -> [String] in
            var words = event.text.split(separator: " ").map(String.init)
            let isOfNode = ["info", "warning", "error", "status"].contains(words.first ?? "")
            if isOfNode, noise.contains(where: words.dropFirst().joined(separator: " ").hasPrefix) { return [] }
            // Cluster IDs are long, and their beginnings differ.
            words = words.map {
                $0.count >= 32 && $0.prefix(32).allSatisfy(\.isHexDigit) ? String($0.prefix(4) + $0.dropFirst(32)) : $0
            }
            let time = "\(event.at / 1_000_000_000).\(event.at / 100_000_000 % 10) s".padding(to: 8)
            var lines = [time + (isOfNode ? "  machine \(event.process + 1):" : "*")]
            for word in words {
                if lines[lines.count - 1].count + word.count >= 120 { lines.append("".padding(to: 20)) }
                lines[lines.count - 1] += " " + word
            }
            return lines
        }
    }
}
