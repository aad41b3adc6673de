internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
package import LeaseholdReports
internal import LeaseholdWire

extension Subcommand {
    static let partitions = Subcommand(
        name: "partitions",
        parameters: [.required("GROUP")],
        flags: Flag.client,
        summary: "Show a group's partition owners and rebalances (preview).",
        details: """
            A worker declines a partition whose work fails or hangs. Only active workers get
            partitions.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold run orders --partitions 4 -- sleep 60 & sleep 1
            leasehold partitions orders
            kill $!
            """
    ) { (arguments) throws(CommandError) -> Int32 in
        let name = arguments.positionals[0]
        var session = try ClientSession(arguments)
        let answer = try session.perform { (core, now) throws(SubmissionError) in
            try core.getAssignment(AssignmentRequest(group: name), now: now)
        }
        guard case .assignment(let response) = answer, let report = GroupReport(name: name, response) else {
            throw ClientSession.unexpectedAnswerError(answer)
        }
        // A pause explains why workers or owners are missing. The group is also worth showing if that read fails.
        let pauses = (try? session.pauses(overlapping: name + "/")) ?? []
        guard !report.group.partitions.isEmpty else {
            let advice = pauses.isEmpty ? ["start one with leasehold run --partitions"] : pauses.map(\.summary)
            throw CommandError(.notFound, "\(name) has no workers; \(advice.joined(separator: "; "))")
        }
        try arguments.output.write(report.json) { report.table + pauses.notice }
        return 0
    }
}

extension GroupReport {
    /// A summary, the workers with their partitions, and the partitions that their targets do not own.
    package var table: String {
        let states = group.partitions.map(Self.state)
        let counts =
            "\(states.count { $0 == .moving }) moving, \(states.count { $0 == .unowned }) without an owner, "
            + "\(states.count { $0 == .failing }) failing"
        let registered = group.registeredCount == 1 ? "1 worker" : "\(group.registeredCount) workers"
        var workers = Table([
            .text("holder"), .number("worker"), .text("state"), .number("declines"), .number("owns"),
            .text("partitions"),
        ])
        for (index, owned) in ownedPartitions.enumerated() {
            let worker = group.workers[index]
            let state = worker.id == .none ? "not a worker" : Self.stateName(of: worker)
            workers.append(
                [
                    worker.label, worker.id == .none ? "-" : "\(worker.id)", state, "\(worker.declinedCount)",
                    "\(owned.count)", Self.ranges(owned),
                ])
        }
        let total = states.count == 1 ? "1 partition" : "\(states.count) partitions"
        let text = "\(name): \(total), \(registered); \(counts)\n\n\(workers.text)"
        return states.allSatisfy { $0 == .owned } ? text : text + "\n" + unsettledTable
    }

    /// One row for consecutive partitions with the same state, owner and target.
    private var unsettledTable: String {
        var table = Table([.text("partitions"), .text("state"), .text("from"), .text("to")])
        var run: [Int] = []
        for (number, partition) in group.partitions.enumerated() where Self.state(of: partition) != .owned {
            run.append(number)
            let next = group.partitions.dropFirst(number + 1).first
            if let next, next.owner == partition.owner, next.target == partition.target,
                next.isFailing == partition.isFailing
            {
                continue
            }
            let labels = [partition.owner, partition.target].map { $0.map { group.workers[$0].label } ?? "-" }
            let state = Self.state(of: partition)
            table.append([Self.ranges(run), state == .unowned ? "no owner" : state.rawValue] + labels)
            run = []
        }
        return table.text
    }

    /// Ascending numbers as ranges, such as `0-7,12`.
    private static func ranges(_ numbers: [Int]) -> String {
        var ranges: [(first: Int, last: Int)] = []
        for number in numbers {
            if ranges.last?.last == number - 1 {
                ranges[ranges.count - 1].last = number
            } else {
                ranges.append((number, number))
            }
        }
        let texts = ranges.map { $0.first == $0.last ? "\($0.first)" : "\($0.first)-\($0.last)" }
        return texts.isEmpty ? "-" : texts.joined(separator: ",")
    }
}
