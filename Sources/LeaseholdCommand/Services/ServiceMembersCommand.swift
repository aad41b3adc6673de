internal import CommandLineToolkit
internal import LeaseModel
package import LeaseholdBase
package import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let serviceMembers = Subcommand(
        name: "service members",
        parameters: [.required("NAME")],
        flags: [.stale] + Flag.client,
        summary: "Show the members of a service, the oldest first.",
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold acquire services/web --ttl 60s --capacity unlimited --value 10.0.0.7:80
            leasehold service members services/web
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let isStale = arguments.has("stale")
        var session = try ClientSession(arguments)
        let answer = try session.get(arguments.positionals[0], stale: isStale)
        let members = ServiceMembersReport(LeaseReport(answer.lease, answer.metadata, stale: isStale))
        try arguments.output.write(members.json) { members.table }
        return 0
    }
}

/// The members of a service as `service members` writes them.
package struct ServiceMembersReport: Sendable {
    private let report: LeaseReport

    /// Creates a list of the holders of a lease.
    package init(_ report: LeaseReport) { self.report = report }

    /// The JSON form. Each member looks like a holder in `get`.
    package var json: JSON { report.memberJSON }

    /// For people.
    package var table: String {
        if report.lease.holders.isEmpty { return "nobody is registered\n" }
        var table = Table([.text("value"), .text("holder"), .number("claim"), .number("remaining")])
        for holder in report.lease.holders {
            table.append([holder.valueText, holder.label, "\(holder.claimID)", formatRemaining(holder.remaining)])
        }
        return table.text
    }
}
