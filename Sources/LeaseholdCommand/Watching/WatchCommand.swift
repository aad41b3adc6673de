internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

extension Subcommand {
    static let watch = Subcommand(
        name: "watch",
        parameters: [.optional("PREFIX")],
        flags: [
            .boolean("exact", "watch only the lease with exactly this name"),
            .boolean(
                "holders", "show all holders of exactly this lease, initially and after each change"),
            .boolean("records", "show changes of records instead of claims"),
            .boolean("wide", "with --records: show the contents too"),
            .value("after", "POSITION", "resume after an event's position or a read's index (default now)"),
            .value("count", "N", "exit after N lines (default never)"),
        ] + Flag.client,
        summary: "Show events of the leases whose names start with PREFIX.",
        details: """
            Prints each event once and in order, even across failovers. If older events have
            been discarded, the watch reports resync_required; run leasehold list to get the
            current state.

            --timeout limits only the start. After that, the watch waits silently through
            outages.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold acquire jobs/watched --ttl 1s\nleasehold watch jobs/watched --after 1 --count 2"
    ) { (arguments) throws(CommandError) -> Int32 in
        let text = arguments.positionals.first ?? ""
        let scope = WatchScope(text, isPrefix: !arguments.has("exact"), isOfRecords: arguments.has("records"))
        let showsContent = arguments.has("wide")
        if showsContent, !scope.isOfRecords { throw CommandError(.usage, "--wide needs --records") }
        if arguments.has("holders") { return try watchHolders(arguments) }
        var position: EventPosition?
        if let text = arguments.text("after") {
            position = EventPosition(text)
            guard position != nil else {
                throw CommandError(.usage, "--after takes a position such as 1234.0 or a log index, not '\(text)'")
            }
        }
        var lines = LineStreamWriter(arguments.output.format, limit: try arguments.integer("count", in: 1...Int.max))
        var session = try ClientSession(arguments)
        try session.watch(scope, after: position) { (update, events) throws(CommandError) -> Bool in
            switch update {
            case .events(let range):
                for event in events[range] where !lines.isFull {
                    lines.append(EventReport(event, showsContent: showsContent))
                }
            case .begins(let position, let isResync):
                if isResync { lines.append(EventReport(resyncRequiredAt: position)) }
            case .refused(let error): throw CommandError(error)
            }
            return try lines.flush()
        }
        return 0
    }
}

extension ClientSession {
    /// How long a watch that was served outlasts refusals. Its next connection may use a new credential.
    private static var credentialReplacementTime: Nanoseconds { .seconds(2) }

    /// Watches leases until the body returns false. Throws if no node serves the watch within the command's timeout.
    mutating func watch(
        _ scope: WatchScope, after position: EventPosition?,
        _ body: (WatchUpdate, [WatchedEvent]) throws(CommandError) -> Bool
    ) throws(CommandError) {
        let watch: WatchHandle
        do throws(SubmissionError) {
            watch = try loop.cores[coreIndex].watch(scope, after: position, now: SystemClocks.monotonic)
        } catch { throw CommandError(error) }
        loop.scheduleTurn(of: coreIndex)
        var isServed = false
        var failsAt = MonotonicTime.never
        while true {
            do throws(SystemError) {
                try loop.runTurn(until: isServed ? .never : SystemClocks.monotonic + max(remaining, .milliseconds(1)))
            } catch { throw CommandError(error) }
            for coreEvent in loop.coreEvents {
                guard case .watchUpdated(watch, let update) = coreEvent.effect else { continue }
                guard try body(update, loop.cores[coreIndex].watchedEvents) else { return }
            }
            if loop.cores[coreIndex].watchServer != nil {
                (isServed, failsAt) = (true, .never)
            } else if let failure = loop.cores[coreIndex].identityRefusal {
                let now = SystemClocks.monotonic
                guard isServed, now < failsAt else {
                    throw CommandError(Refusal([failure], endpointCount: 1, areDefault: false))
                }
                failsAt = min(failsAt, now + Self.credentialReplacementTime)
            }
            if !isServed, remaining == .zero || loop.cores[coreIndex].settingsRefusal != nil {
                throw CommandError(loop.cores[coreIndex].unreachableReason)
            }
        }
    }
}
