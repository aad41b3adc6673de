internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let list = Subcommand(
        name: "list",
        parameters: [.optional("PREFIX")],
        flags: [.stale] + Flag.client,
        summary: "Show held leases whose names start with PREFIX.",
        details: """
            The list includes leases that only have a lock-delay or a queue. The column
            RECORD is the version of the lease's record.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold list jobs/"
    ) { (arguments) throws(CommandError) -> Int32 in
        let isStale = arguments.has("stale")
        var session = try ClientSession(arguments)
        var listing = LeaseListWriter(format: arguments.output.format)
        let prefix = arguments.positionals.first ?? ""
        var after = ""
        while true {
            let answer = try session.list(prefix, after: after, stale: isStale)
            for lease in answer.page.leases {
                listing.append(LeaseReport(lease, answer.metadata, stale: isStale, pauses: answer.pauses))
            }
            listing.pauses = answer.pauses
            guard answer.page.hasMore, let last = answer.page.leases.last else { break }
            after = last.name
        }
        if listing.count == 0 { arguments.output.warnIfPattern(prefix: prefix) }
        try arguments.output.write(listing.text)
        return 0
    }
}

extension ClientSession {
    /// Reads the page of leases after a name.
    mutating func list(
        _ prefix: String, after: String, stale: Bool, wantsIdentities: Bool = false
    ) throws(CommandError) -> LeasePageResponse {
        let timeout = remaining
        let answer = try perform { (core, now) throws(SubmissionError) in
            try core.list(
                prefix: prefix, after: after, stale: stale, wantsIdentities: wantsIdentities,
                timeout: timeout,
                now: now)
        }
        guard case .page(let page) = answer else { throw Self.unexpectedAnswerError(answer) }
        return page
    }
}

/// Writes a list of leases one by one, so that a million leases need no tree in memory.
package struct LeaseListWriter: Sendable {
    private let format: OutputFormat
    private var lines: [UInt8] = []
    private var table = Table(LeaseReport.listColumns)
    private(set) var count = 0
    /// The pauses that follow the table.
    var pauses: [Pause] = []

    /// Creates an empty list.
    package init(format: OutputFormat) { self.format = format }

    /// Appends a lease.
    package mutating func append(_ report: LeaseReport) {
        switch format {
        case .table: for row in report.rows { table.append(row) }
        case .json:
            if count > 0 { lines.append(text: ", ") }
            report.json.write(to: &lines)
        case .jsonl:
            report.json.write(to: &lines)
            lines.append(text: "\n")
        }
        count += 1
    }

    /// The complete text.
    package var text: String {
        switch format {
        case .table: (table.isEmpty ? "no lease is held\n" : table.text) + pauses.notice
        case .json: "[" + String(decoding: lines, as: UTF8.self) + "]\n"
        case .jsonl: String(decoding: lines, as: UTF8.self)
        }
    }
}
