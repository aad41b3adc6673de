package import Simulator

/// The story and the verdict of a scenario, for people.
package enum ScenarioReport {
    /// Of a longer story, only the beginning and the end are shown.
    private static let maxLines = 80

    /// The lines for one run. A failed run gets no verdict here, because its failure report follows.
    package static func lines(of report: Report) -> [String] {
        guard let scenario = report.plan.scenario, let story = report.story else { return [] }
        var events = story.lines.map { line in
            let time = roundedSeconds(line.at)
            return String(repeating: " ", count: max(0, 7 - time.count)) + time + (line.isFault ? " * " : "   ")
                + line.text
        }
        if events.count > maxLines {
            let omitted = maxLines / 2..<events.count - maxLines / 2
            events.replaceSubrange(
                omitted, with: ["          … \(omitted.count) more lines; simulate view shows the whole run"])
        }
        let introduction = scenario.about.isEmpty ? [] : wrapped(scenario.about, indent: "", maxLines: 8) + [""]
        return introduction + events + [""] + conclusion(of: report)
    }

    /// The figures of each lease, and the verdict. A run that has failed or has met an obstacle has none.
    static func conclusion(of report: Report) -> [String] {
        guard let scenario = report.plan.scenario, let story = report.story else { return [] }
        guard story.obstacle == nil, report.verdict == .passed else { return [] }
        let figures = story.leases.map { describe($0, duration: scenario.duration) }
        return figures + verdict(breaching: story.breachedAssumptions)
    }

    /// The verdict of runs that have violated no property.
    static func verdict(breaching assumptions: [String]) -> [String] {
        guard !assumptions.isEmpty else { return ["PASSED: never two holders, and no write after a newer holder's."] }
        return assumptions.map { "BEYOND THE GUARANTEES: \($0)." }
            + ["Fencing still worked: the resource accepted no write after a newer holder's."]
    }

    private static func describe(_ lease: ScenarioStory.Lease, duration: Int) -> String {
        var text = "\(lease.name) had no working holder for \(roundedSeconds(lease.timeWithoutHolder))"
        text += " of \(roundedSeconds(duration))"
        if lease.timeWithTwoHolders > 0 { text += ", and two holders for \(roundedSeconds(lease.timeWithTwoHolders))" }
        if lease.refusedWrites > 0 { text += ". Its resource refused \(formatCount(lease.refusedWrites, "write"))" }
        return text + "."
    }
}
