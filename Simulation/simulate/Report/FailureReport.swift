package import Simulator

/// The report of a failed run: at most 25 lines with at most 110 columns.
package struct FailureReport {
    /// Maximum number of lines.
    package static let maxLines = 25
    private let report: Report
    private let outcome: Outcome
    private let events: [TraceEvent]
    private let command: String

    /// Creates a report.
    /// - Parameters:
    ///   - outcome: How the run ended, or nil to use the verdict.
    ///   - events: The recorded events, oldest first. May be empty.
    ///   - command: The command that repeats the run.
    package init(_ report: Report, outcome: Outcome? = nil, events: [TraceEvent], command: String) {
        self.report = report
        self.outcome = outcome ?? Outcome(report.verdict)
        self.events = events
        self.command = command
    }

    /// The first violation in one line, or an empty string.
    package static func headline(_ report: Report) -> String {
        if let first = report.violations.first {
            return "property \(first.property.rawValue), \(first.property.title): \(first.process) \(first.fact)"
        }
        return report.livenessFailures.first ?? ""
    }

    /// The report.
    package var lines: [String] {
        var lines = ["seed \(report.plan.seed) profile \(report.plan.profile.rawValue) FAILED: \(outcome.rawValue)"]
        lines += contradiction
        lines += report.nodeSummaries.prefix(5).map { truncated("  " + $0) }
        let faults = report.activeFaults.prefix(4)
        lines.append(faults.isEmpty ? "  no active faults" : "  active faults (\(report.activeFaults.count)):")
        lines += faults.map { truncated("    " + $0) }
        let last = recentEvents(max: Self.maxLines - lines.count - 2)
        if !last.isEmpty { lines += ["  last events:"] + last }
        return lines + ["  run again: \(command)"]
    }

    /// The contradicting facts, or what did not happen.
    package var contradiction: [String] {
        if let first = report.violations.first {
            let heading =
                "  property \(first.property.rawValue), \(first.property.title), at "
                + "\(seconds(first.detectedAt)), event "
                + "\(first.event)"
            return [truncated(heading)] + wrapped("\(first.process) \(first.fact)", indent: "  ", maxLines: 3)
                + (first.conflictingFact.isEmpty
                    ? [] : wrapped("but \(first.conflictingFact)", indent: "  ", maxLines: 3))
        }
        if !report.livenessFailures.isEmpty {
            return report.livenessFailures.prefix(6).flatMap { wrapped($0, indent: "  ", maxLines: 2) }.prefix(8).map {
                $0
            }
        }
        return [truncated("  " + Self.headline(report))]
    }

    /// The latest events of the processes in the violation. If it names none: the latest starts, stops, role changes,
    /// faults and log messages.
    private func recentEvents(max room: Int) -> [String] {
        guard room > 0 else { return [] }
        guard !events.isEmpty else { return report.recentLogLines.suffix(room).map { truncated("    " + $0) } }
        let concerned = self.involvedProcesses
        var chosen: [String] = []
        var index = events.count
        while index > 0, chosen.count < room {
            index -= 1
            let event = events[index]
            let isNear =
                concerned.isEmpty
                ? Self.isRare(event.kind)
                : event.process < 0 || concerned.contains(event.process) || concerned.contains(event.peer)
            guard isNear, Self.isInformative(event), event.event <= report.violations.first?.event ?? .max else {
                continue
            }
            let line = truncated("    " + Self.line(event, labels: report.processLabels))
            if chosen.last != line { chosen.append(line) }
        }
        return chosen.reversed()
    }

    /// Indices of the processes that the violation names.
    package var involvedProcesses: [Int] {
        guard let first = report.violations.first else { return [] }
        let text = "\(first.process) \(first.fact) \(first.conflictingFact) "
        return report.processLabels.indices.filter { index in
            [" ", ",", ":"].contains { text.contains(report.processLabels[index] + $0) }
        }
    }

    private static func isInformative(_ event: TraceEvent) -> Bool {
        switch event.kind {
        case .extendsHold, .disk, .violated: false
        // Heartbeats and their answers would fill the report.
        case .sent, .lost: !["heartbeat", "accepted", "ping", "pong"].contains { event.text.hasPrefix($0) }
        default: true
        }
    }

    private static func isRare(_ kind: TraceEvent.Kind) -> Bool {
        switch kind {
        case .started, .ended, .paused, .role, .faultBegan, .faultEnded, .log: true
        default: false
        }
    }

    /// Formats an event without a line feed.
    /// - Parameter labels: The name of each process.
    package static func line(_ event: TraceEvent, labels: [String]) -> String {
        func label(_ index: Int) -> String {
            index < 0 ? "world" : index < labels.count ? labels[index] : "process \(index)"
        }
        let (who, other) = (label(event.process), label(event.peer))
        let what =
            switch event.kind {
            case .started: "starts"
            case .ended: "stops: \(event.text)"
            case .paused: "is paused for \(seconds(event.value))"
            case .role: "is \(event.text) in term \(event.value)"
            case .committed: "commits \(event.value)"
            case .sent: "-> \(other): \(event.text)"
            case .lost: "-> \(other), lost: \(event.text)"
            case .disk: "disk: \(event.text)"
            case .holds: "holds \(event.text), token \(event.value)"
            case .extendsHold: "holds it until \(seconds(event.value))"
            case .endsHold: "no longer holds \(event.text)"
            case .refusedWrite: "writes under \(event.text) with the old token \(event.value), and is refused"
            case .client: event.text
            case .faultBegan: "fault begins: \(event.text)"
            case .faultEnded: "fault #\(event.value) ends"
            case .log: event.text
            case .violated: "VIOLATED: \(event.text)"
            }
        return "\(seconds(event.at)) #\(event.event) \(who) \(what)"
    }
}
