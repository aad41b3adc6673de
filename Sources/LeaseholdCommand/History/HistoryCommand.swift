internal import CommandLineToolkit
package import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let history = Subcommand(
        name: "history",
        parameters: [.required("NAME")],
        flags: Flag.client,
        summary: "Show a lease's holders, newest first, and why each tenure ended.",
        details: "Times are in UTC. The cluster keeps only a limited number of past tenures.",
        prerequisite: "while leasehold dev runs",
        example: """
            claim=$(leasehold acquire jobs/yearly --ttl 60s -o json | sed 's/.*"claim": "//; s/".*//')
            leasehold release jobs/yearly --claim $claim
            leasehold history jobs/yearly
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        var session = try ClientSession(arguments)
        // In this order, a tenure that ends between the two reads is among the past ones.
        let holders = arguments.output.format == .table ? try session.get(name, stale: false).lease.holders : []
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.getHistory(of: name, now: now)
        }
        guard case .history(let history) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        let report = HistoryReport(tenures: history.tenures)
        try arguments.output.write(report.json) { report.table(after: holders) }
        return 0
    }
}

extension HistoryReport {
    /// The text form.
    /// - Parameter holders: The current holders, which come first.
    package func table(after holders: [LeaseView.Holder] = []) -> String {
        let current = holders.filter { holder in !tenures.contains { $0.claimID == holder.claimID } }
        let rows = current.sorted { $0.token > $1.token }.map(Self.cells) + tenures.map(Self.cells)
        guard !rows.isEmpty else { return "no past tenures are known\n" }
        let columns: [Table.Column] = [
            .text("from (UTC)"), .number("lasted"), .text("holder"), .text("identity"), .number("token"),
            .text("occurrence"), .text("ended"),
        ]
        // Without TLS, nobody has an identity, and only jobs have occurrences.
        let shown = columns.indices.filter { column in rows.contains { !$0[column].isEmpty } }
        var table = Table(shown.map { columns[$0] })
        for row in rows { table.append(shown.map { row[$0] }) }
        return table.text
    }

    private static func cells(of holder: LeaseView.Holder) -> [String] {
        let details = holder.details
        return [
            details.map { calendarTime($0.grantedAt) } ?? "", details.map { formatRemaining($0.duration) } ?? "",
            holder.label, details?.identity ?? "", "\(holder.token)", details?.occurrence ?? "",
            "still held" + (details?.revocation.map { ", but revoked" + $0.attribution } ?? ""),
        ]
    }

    private static func cells(of tenure: TenureView) -> [String] {
        [
            calendarTime(tenure.grantedAt), formatRemaining(tenure.duration), tenure.holder, tenure.identity,
            "\(tenure.token)", tenure.details.occurrence,
            describeEnd(tenure) + describeCircumstances(tenure) + describeResult(tenure),
        ]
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
        var text = tenure.reason.code
        if let successor = tenure.note?.successor, successor.rawValue > 0 { text += " to claim \(successor)" }
        if let revocation = tenure.revocation {
            text += (tenure.reason == .revoked ? "" : " after a revocation") + revocation.attribution
        }
        return text
    }

    private static func describeResult(_ tenure: TenureView) -> String {
        guard let result = tenure.result else { return "" }
        let reason = tenure.details.failureReason
        return ", \(result.rawValue)" + (reason.isEmpty ? "" : " (\(reason))")
    }
}
