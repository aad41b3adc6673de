internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdServer
internal import LeaseholdSystem

extension Subcommand {
    static let journalInspect = Subcommand(
        name: "journal inspect",
        parameters: [.required("DIR")],
        summary: "Show the journal of a node, and any damage (preview).",
        details: """
            Changes nothing. Shut the node down first, or the end of the log may look
            incomplete. An incomplete last write is normal after a crash. Exits with 65 if
            synced data is damaged.
            """,
        prerequisite: "after leasehold dev has run",
        example: "leasehold journal inspect ~/.local/state/leasehold/dev/1"
    ) { (arguments) throws(CommandError) -> Int32 in
        let path = arguments.positionals[0]
        guard (try? FileSystem.kind(of: path)) == .directory else {
            throw CommandError(.ioError, "\(path) is not a directory that can be read")
        }
        // Two passes, so that an unreadable directory fails before any output.
        let summary: JournalSummary
        var inspector: JournalInspector
        var disk = DataDirectory(path)
        do throws(JournalError) {
            summary = try summarize(&disk)
            inspector = try JournalInspector(on: &disk)
        } catch .notInitialized {
            throw CommandError(.ioError, "\(path) holds no node's data; give the --data directory of leasehold serve")
        } catch { throw CommandError(.ioError, "\(path): \(error.description)") }
        try write(summary, &inspector, on: &disk, to: arguments.output)
        guard summary.damage == nil else {
            throw CommandError(.corrupt, "the journal in \(path) is damaged; see its first damage in the result")
        }
        return 0
    }

    private static func summarize(_ disk: inout DataDirectory) throws(JournalError) -> JournalSummary {
        var inspector = try JournalInspector(on: &disk)
        var summary = JournalSummary(owner: inspector.owner)
        while let item = inspector.next(on: &disk) { try summary.record(item) }
        guard summary.owner != nil || summary.segments > 0 || summary.damage != nil else { throw .notInitialized }
        return summary
    }

    private static func write(
        _ summary: JournalSummary, _ inspector: inout JournalInspector, on disk: inout DataDirectory, to output: Output
    ) throws(CommandError) {
        var writer = JournalReportWriter(format: output.format, summary: summary)
        while let item = inspector.next(on: &disk) {
            var payload: [UInt8] = []
            if case .record(.entry(_, let range)) = item { payload = inspector.payload(at: range) }
            writer.write(item, payload: payload)
            if writer.text.utf8.count >= 1 << 16 { try output.write(writer.takeText()) }
        }
        writer.finish()
        try output.write(writer.takeText())
    }
}
