internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdSystem
internal import LeaseholdWire

/// Verifies a log of acknowledged operations against the cluster.
extension Subcommand {
    static func verify(_ path: String, _ arguments: Arguments) throws(CommandError) -> Int32 {
        var history = AcknowledgedHistory()
        var violation = try read(path, into: &history)
        var checked = 0
        if violation == nil {
            var session = try ClientSession(arguments)
            violation = try session.compare(history, &checked)
        }
        let result = JSON.object([
            ("file", .string(path)), ("lines", .number(history.lines)), ("names", .number(history.nameCount)),
            ("acquires", .number(history.acquires)), ("renewals", .number(history.renewals)),
            ("releases", .number(history.releases)), ("unknown", .number(history.unknown)),
            ("must_be_held", .number(checked)), ("first_violation", .nullable(violation.map(JSON.string))),
        ])
        try arguments.output.write(result) {
            fieldTable([
                ("file", path), ("lines", "\(history.lines)"), ("names", "\(history.nameCount)"),
                ("acquires", "\(history.acquires)"), ("renewals", "\(history.renewals)"),
                ("releases", "\(history.releases)"), ("unknown", "\(history.unknown)"),
                ("must be held", "\(checked)"), ("first violation", violation ?? "none"),
            ])
        }
        return violation == nil ? 0 : 1
    }

    private static var chunkBytes: Int { 1 << 20 }

    /// Reads a log line by line. Returns the first violation within the log.
    private static func read(
        _ path: String, into history: inout AcknowledgedHistory
    ) throws(CommandError) -> String? {
        var buffer: [UInt8] = []
        var offset = 0
        do throws(SystemError) {
            let file = try File(path, .read)
            reading: while true {
                let count = try file.read(at: offset, count: chunkBytes, appendingTo: &buffer)
                // A last line without its end was cut off, and guarantees nothing.
                guard count > 0 else { return nil }
                offset += count
                var start = 0
                while let end = buffer[start...].firstIndex(of: UInt8(ascii: "\n")) {
                    guard let line = OperationLog.Record(buffer[start..<end]) else {
                        guard history.lines > 0 else { break reading }
                        return "line \(history.lines + 1) is not a line of a bench log"
                    }
                    if let violation = history.record(line) { return violation }
                    start = end + 1
                }
                buffer.removeFirst(start)
            }
        } catch { throw CommandError(.ioError, "\(path): \(error)") }
        throw CommandError(.usage, "\(path) is not a bench log: its first line is invalid")
    }
}

extension ClientSession {
    /// Reads all leases of the history, in pages, and compares them. Returns the first violation.
    fileprivate mutating func compare(
        _ history: AcknowledgedHistory, _ checked: inout Int
    ) throws(CommandError) -> String? {
        guard history.nameCount > 0 else { return nil }
        let names = history.allNames.sorted()
        let prefix = history.commonPrefix
        var nameIndex = 0
        var after = ""
        while true {
            resetDeadline()
            let asked = SystemClocks.monotonic
            let answer = try list(prefix, after: after, stale: false)
            let answered = SystemClocks.monotonic
            // Up to the last name of the page, a name that is missing is not held.
            let last = answer.page.hasMore ? answer.page.leases.last?.name : nil
            var leaseIndex = 0
            while nameIndex < names.count {
                let name = names[nameIndex]
                if let last, last.utf8.lexicographicallyPrecedes(name.utf8) { break }
                while leaseIndex < answer.page.leases.count,
                    answer.page.leases[leaseIndex].name.utf8.lexicographicallyPrecedes(name.utf8)
                { leaseIndex += 1 }
                let view = leaseIndex < answer.page.leases.count ? answer.page.leases[leaseIndex] : nil
                let holder = view?.name == name ? view?.holders.first : nil
                if history.mustBeHeld(name, at: answered) { checked += 1 }
                if let violation = history.verify(
                    name, isHeldBy: holder.map { ($0.claimID, $0.token) }, asked: asked, answered: answered)
                {
                    return violation
                }
                nameIndex += 1
            }
            guard let last, nameIndex < names.count else { return nil }
            after = last
        }
    }
}
