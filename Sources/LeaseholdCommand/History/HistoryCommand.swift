internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let history = Subcommand(
        name: "history",
        parameters: [.required("NAME")],
        flags: Flag.client,
        summary: "Show past holders, newest first, and why each tenure ended.",
        details: """
            Times are in UTC, from the clocks of the leaders at that time. The cluster keeps a limited number of past
            tenures per lease and in total. "succeeded" marks successful runs of scheduled jobs. Use leasehold
            get for the current holder.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            claim=$(leasehold acquire jobs/yearly --ttl 60s -o json | sed 's/.*"claim": "//; s/".*//')
            leasehold release jobs/yearly --claim $claim
            leasehold history jobs/yearly
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.getHistory(of: name, now: now)
        }
        guard case .history(let history) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        let report = HistoryReport(tenures: history.tenures)
        try arguments.output.write(report.json) { report.table }
        return 0
    }
}

extension HistoryReport {
    package var table: String {
        guard !tenures.isEmpty else { return "no past tenures are known\n" }
        // Without TLS, nobody has an identity.
        let hasIdentities = tenures.contains { !$0.identity.isEmpty }
        var columns: [Table.Column] = [.text("from (UTC)"), .number("lasted"), .text("holder")]
        if hasIdentities { columns.append(.text("identity")) }
        columns += [.number("token"), .text("ended")]
        var table = Table(columns)
        for tenure in tenures {
            var cells = [calendarTime(tenure.grantedAt), formatRemaining(tenure.duration), tenure.holder]
            if hasIdentities { cells.append(tenure.identity) }
            cells += ["\(tenure.token)", Self.describeEnd(tenure) + Self.describeCircumstances(tenure)]
            table.append(cells)
        }
        return table.text
    }

    /// What tells a holder that has stopped renewing from an outage of the cluster.
    private static func describeCircumstances(_ tenure: TenureView) -> String {
        var text = ""
        if tenure.reason == .expired, let renewedAt = tenure.renewedAt {
            text += " \(formatRemaining(tenure.endedAt - renewedAt)) after its last renewal"
        }
        if tenure.timeWithoutLeader > .zero { text += "; no leader for \(formatRemaining(tenure.timeWithoutLeader))" }
        return text
    }

    private static func describeEnd(_ tenure: TenureView) -> String {
        guard let note = tenure.note else { return "\(tenure.reason.code)" }
        if note == .succeeded { return "\(tenure.reason.code), succeeded" }
        if note.successor.rawValue > 0 { return "\(tenure.reason.code) to claim \(note.successor)" }
        return "\(tenure.reason.code) by \(note.by)" + (note.note.isEmpty ? "" : ": \(note.note)")
    }
}
