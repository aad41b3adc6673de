import LeaseholdBase
package import Simulator

/// Creates the view of a recorded run.
package struct TimelineBuilder {
    private var timeline: Timeline
    private let plan: Plan
    private let story: ScenarioStory?
    private var upSince: [Int?]
    private var roleSince: [(at: Int, role: Int, term: Int)?]
    private var open: [Holding] = []
    private var textIndices: [String: Int] = [:]
    private var faultIndices: [Int: [Int]] = [:]

    /// Further processes are not shown.
    private static let maxLanes = 64

    private struct Holding {
        var lane: Int
        var nameIndex: Int
        var token: Int
        var from: Int
        var to: Int
    }

    /// Creates the view of a recorded job.
    static func timeline(of seen: RecordedRun, command: String) -> Timeline {
        timeline(of: seen.report, outcome: seen.outcome, recorder: seen.recorder, command: command)
    }

    /// Creates the view. `outcome` is nil to use the report's verdict.
    package static func timeline(
        of report: Report, outcome: Outcome? = nil, recorder: TraceRecorder, command: String
    ) -> Timeline {
        var builder = TimelineBuilder(
            report: report, outcome: outcome ?? Outcome(report.verdict), events: recorder.events, command: command)
        builder.timeline.dropped = recorder.droppedCount
        for event in recorder.events { builder.add(event) }
        builder.finish()
        return builder.timeline
    }

    /// The hash of a run as text.
    package static func hashText(_ report: Report) -> String { hexadecimal(report.hash) }

    private init(report: Report, outcome: Outcome, events: [TraceEvent], command: String) {
        plan = report.plan
        story = report.story
        let lanes = report.processLabels.prefix(Self.maxLanes)
        let processes = lanes.count
        let last = max(
            events.last?.at ?? 0, report.violations.first?.detectedAt ?? 0,
            report.statistics.simulatedMilliseconds * 1_000_000)
        let lines =
            outcome == .passed
            ? report.statistics.lines
            : FailureReport(report, outcome: outcome, events: events, command: command).lines
        let nodes = plan.nodes
        timeline = Timeline(
            title: "seed \(plan.seed), profile \(plan.profile.rawValue)", verdict: outcome.rawValue,
            hash: Self.hashText(report), command: command,
            size: Self.size(report, faultCount: events.count { $0.kind == .faultBegan }), report: lines,
            violation: FailureReport.headline(report),
            violationAt: report.violations.first.map { Int($0.detectedAt / 1_000) },
            end: Int(last / 1_000), lanes: Array(lanes),
            nodes: nodes)
        upSince = Array(repeating: nil, count: processes)
        roleSince = Array(repeating: nil, count: processes)
        if outcome != .passed {
            let contradiction = FailureReport(report, events: [], command: "").contradiction
            timeline.facts = contradiction.map { String($0.drop { $0 == " " }) }
        }
        timeline.violationLanes = FailureReport(report, events: [], command: "").involvedProcesses
        guard let story, let scenario = plan.scenario else { return }
        timeline.title = "\(scenario.name), seed \(plan.seed)"
        let conclusion = story.obstacle.map { [$0] } ?? ScenarioReport.conclusion(of: report)
        timeline.story = Timeline.Story(about: scenario.about, lines: story.lines, conclusion: conclusion)
        if outcome == .passed, story.obstacle != nil { timeline.verdict = "incomplete" }
        if outcome == .passed, !story.breachedAssumptions.isEmpty { timeline.verdict = "beyond the guarantees" }
    }

    private static func size(_ report: Report, faultCount: Int) -> String {
        let statistics = report.statistics
        return [
            formatCount(report.plan.nodes, "node"), formatCount(report.plan.clients, "client"),
            "\(seconds(statistics.simulatedMilliseconds * 1_000_000)) of true time",
            formatCount(faultCount, "fault"),
            formatCount(statistics.packets, "packet"),
        ].joined(separator: ", ")
    }

    private func hasLane(_ lane: Int) -> Bool { timeline.lanes.indices.contains(lane) }

    private mutating func add(_ event: TraceEvent) {
        let at = Int(event.at / 1_000)
        let lane = event.process
        let value = Int(clamping: event.value)
        switch event.kind {
        case .faultBegan: faultBegan(value, at: at, lane: lane, text: event.text)
        case .faultEnded:
            for position in faultIndices.removeValue(forKey: value) ?? [] { timeline.faults[position][2] = at }
        case .violated: break
        case _ where !hasLane(lane): break
        case .started: upSince[lane] = at
        case .ended: endProcess(lane, at: at, text: event.text)
        case .paused: timeline.paused.append([lane, at, at + value / 1_000])
        case .role: beginRole(roleIndex(of: event.text), term: value, lane: lane, at: at)
        case .committed: timeline.commits.append([lane, at, value])
        case .sent where hasLane(event.peer):
            timeline.messages.append([lane, event.peer, at, at + value / 1_000, textIndex(of: event.text)])
        case .lost where hasLane(event.peer):
            timeline.messages.append([lane, event.peer, at, -1, textIndex(of: event.text)])
        case .sent, .lost: break
        case .disk: timeline.notes.append([lane, at, textIndex(of: event.text), 2])
        case .log: timeline.notes.append([lane, at, textIndex(of: event.text), 1])
        case .client: timeline.notes.append([lane, at, textIndex(of: event.text), 0])
        case .holds:
            endHold(lane, nameIndex(of: event.text), at: at)
            open.append(Holding(lane: lane, nameIndex: nameIndex(of: event.text), token: value, from: at, to: at))
        case .extendsHold:
            for index in open.indices where open[index].lane == lane && isNamed(open[index].nameIndex, event.text) {
                open[index].to = value / 1_000
            }
        case .endsHold: endHold(lane, nameIndex(of: event.text), at: at)
        case .refusedWrite: timeline.refusedWrites.append([lane, at, nameIndex(of: event.text), value])
        }
    }

    private func isNamed(_ name: Int, _ text: String) -> Bool { text.isEmpty || timeline.names[name] == text }

    private mutating func textIndex(of text: String) -> Int {
        if let position = textIndices[text] { return position }
        textIndices[text] = timeline.words.count
        timeline.words.append(text)
        return timeline.words.count - 1
    }

    private mutating func nameIndex(of text: String) -> Int {
        if let position = timeline.names.firstIndex(of: text) { return position }
        timeline.names.append(text)
        return timeline.names.count - 1
    }

    private mutating func roleIndex(of text: String) -> Int {
        if let position = timeline.roleNames.firstIndex(of: text) { return position }
        timeline.roleNames.append(text)
        return timeline.roleNames.count - 1
    }

    private mutating func beginRole(_ role: Int, term: Int, lane: Int, at: Int) {
        endRole(lane, at: at)
        roleSince[lane] = (at, role, term)
    }

    private mutating func endRole(_ lane: Int, at: Int) {
        guard let since = roleSince[lane] else { return }
        timeline.roles.append([lane, since.at, at, since.role, since.term])
        roleSince[lane] = nil
    }

    private mutating func endProcess(_ lane: Int, at: Int, text: String) {
        if let since = upSince[lane] { timeline.up.append([lane, since, at, textIndex(of: text)]) }
        upSince[lane] = nil
        endRole(lane, at: at)
        for holding in open where holding.lane == lane { addHold(holding, until: at) }
        open.removeAll { $0.lane == lane }
    }

    private mutating func faultBegan(_ number: Int, at: Int, lane: Int, text: String) {
        var lanes = [lane]
        var group = "others"
        if let position = plan.faults.firstIndex(where: { $0.number == number }) {
            let fault = plan.faults[position]
            if case .processIndices(let processIndices) = fault.target {
                lanes = story?.targets[position] ?? processIndices
            }
            group = fault.kind.category
        }
        let groupIndex: Int
        if let position = timeline.groups.firstIndex(of: group) {
            groupIndex = position
        } else {
            groupIndex = timeline.groups.count
            timeline.groups.append(group)
        }
        faultIndices[number, default: []].append(timeline.faults.count)
        timeline.faults.append([number, at, timeline.end, textIndex(of: text), groupIndex] + lanes.filter(hasLane))
    }

    /// Records that a client no longer holds a lease, because it was notified or the validity has ended.
    private mutating func endHold(_ lane: Int, _ name: Int, at: Int) {
        for holding in open where holding.lane == lane && holding.nameIndex == name { addHold(holding, until: at) }
        open.removeAll { $0.lane == lane && $0.nameIndex == name }
    }

    private mutating func addHold(_ holding: Holding, until at: Int) {
        // If the end of the validity is unknown, the client holds the lease until it is notified.
        let end = holding.to > holding.from ? min(holding.to, at) : at
        timeline.holdings.append([holding.lane, holding.nameIndex, holding.token, holding.from, end])
    }

    private mutating func finish() {
        let end = timeline.end
        for lane in timeline.lanes.indices {
            if let since = upSince[lane] { timeline.up.append([lane, since, end, -1]) }
            endRole(lane, at: end)
        }
        // Leases held at the end of the run continue to its end.
        for holding in open {
            let until = holding.to > holding.from ? holding.to : end
            timeline.holdings.append([holding.lane, holding.nameIndex, holding.token, holding.from, until])
        }
        timeline.holdings.sort { ($0[3], $0[0]) < ($1[3], $1[0]) }
        timeline.roles.sort { ($0[1], $0[0]) < ($1[1], $1[0]) }
        timeline.up.sort { ($0[1], $0[0]) < ($1[1], $1[0]) }
        findOverlaps()
    }

    private mutating func findOverlaps() {
        for name in timeline.names.indices {
            let own = timeline.holdings.filter { $0[1] == name }
            for (index, later) in own.enumerated() {
                // Intervals are sorted by start, so an earlier one may overlap.
                for earlier in own[..<index] where earlier[0] != later[0] && earlier[4] > later[3] {
                    let to = min(earlier[4], max(later[4], later[3] + 1))
                    timeline.overlaps.append([name, later[3], to, earlier[0], later[0]])
                }
            }
        }
    }
}
