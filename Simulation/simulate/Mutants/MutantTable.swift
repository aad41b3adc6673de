#if PLANTED_BUGS
import LeaseholdBase
import Simulator

/// The results of all rounds as a Markdown table with one row per bug.
struct MutantTable {
    /// The table.
    let lines: [String]
    /// Bugs that were missed in a round, with details.
    let missed: [String]
    /// Bugs that some rounds did not search for, because the hunt was interrupted.
    let unreached: [String]
    /// Bugs that caused unexpected failures.
    let strays: [String]

    init(_ bugs: [PlantedBug], rounds: Int, _ searches: [MutantSearch]) {
        var lines = [
            "| bug | effect | expected properties | found by | seeds per round | median | limit |",
            "|---|---|---|---|---|---|---|",
        ]
        var missed: [String] = []
        var unreached: [String] = []
        var strays: [String] = []
        for bug in bugs {
            let own = searches.filter { $0.bug == bug }
            let taken = own.map { $0.finder == nil ? .max : $0.taken }
            let median = taken.isEmpty ? Int.max : taken.sorted()[(taken.count - 1) / 2]
            let finders = Set(own.compactMap(\.finder)).sorted { $0.rawValue < $1.rawValue }
            let row = [
                "`\(bug.rawValue)`", bug.trial.summary + (bug.hasScript ? " (with its own plan)" : ""),
                Self.list(bug.trial.properties), Self.list(finders),
                taken.map(Self.count).joined(separator: ", "), Self.count(median), "\(bug.trial.seeds)",
            ]
            lines.append("| " + row.joined(separator: " | ") + " |")
            if let first = own.first(where: { $0.finder == nil }) {
                missed.append(first.line)
            } else if own.count < rounds {
                unreached.append("\(bug.rawValue): \(own.count) of \(formatCount(rounds, "round")) completed")
            }
            let others = own.flatMap(\.strays)
            if let first = others.first {
                strays.append(
                    "\(bug.rawValue): \(others.count) of \(own.map(\.taken).reduce(0, +)) seeds failed in another way, "
                        + "first \(first.profile) \(first.seed): \(first.what)")
            }
        }
        self.lines = lines
        (self.missed, self.unreached) = (missed, unreached)
        self.strays = strays
    }

    /// The numbers of the properties, separated by commas.
    private static func list(_ properties: [Property]) -> String {
        properties.map { String($0.rawValue) }.joined(separator: ", ")
    }

    private static func count(_ seeds: Int) -> String { seeds == .max ? "none" : "\(seeds)" }

    /// The properties, profiles and limit of a bug in one line.
    static func description(of bug: PlantedBug) -> String {
        let trial = bug.trial
        let properties = list(trial.properties)
        let profiles = trial.profiles.map(\.rawValue).joined(separator: ", ")
        return "\(bug.rawValue): \(trial.summary) (property \(properties); \(profiles); \(trial.seeds) seeds)"
    }
}
#endif
