internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

/// The options of `leasehold run`.
struct RunOptions {
    /// How long to wait if another client holds the lease.
    enum WaitLimit: Hashable {
        case none
        case upTo(Nanoseconds)
        case forever
    }

    private(set) var acquire: Acquire
    let waitLimit: WaitLimit
    let grace: Nanoseconds
    let sendsTerminateFirst: Bool
    let endpoints: [Endpoint]
    let command: [[UInt8]]

    init(_ arguments: Arguments) throws(CommandError) {
        let ttl = try arguments.duration("ttl") ?? .seconds(15)
        let period = try Self.period(arguments)
        acquire = Acquire(
            name: arguments.positionals[0],
            holder: arguments.text("holder") ?? "\(CurrentProcess.hostName):\(CurrentProcess.id)", ttl: ttl,
            value: arguments.bytes("value") ?? [], budget: try arguments.budget(forLease: arguments.positionals[0]),
            oncePer: period)
        // With a default of one period, at most two processes of a job pile up on a machine.
        waitLimit = try Self.waitLimit(arguments, default: period.map(WaitLimit.upTo) ?? .none)
        sendsTerminateFirst = try Self.readsTerminateFirst(arguments)
        grace = sendsTerminateFirst ? try arguments.duration("grace") ?? CommandDeadlines.defaultGrace(ttl: ttl) : .zero
        guard grace <= CommandDeadlines.maxGrace(ttl: ttl) else {
            throw CommandError(
                .usage,
                "--grace can be at most half of --ttl, here \(formatDuration(CommandDeadlines.maxGrace(ttl: ttl))): "
                    + "renewals need the rest")
        }
        endpoints = try arguments.endpoints()
        command = arguments.commandLine
        acquire.wantsRecord = arguments.has("record")
    }

    private static func period(_ arguments: Arguments) throws(CommandError) -> Nanoseconds? {
        guard let text = arguments.text("once-per") else { return nil }
        guard let period = parseDuration(text), Limits.oncePer.contains(period) else {
            throw CommandError(.usage, "--once-per takes a duration from 1m to 24h, not '\(text)'")
        }
        return period
    }

    private static func waitLimit(_ arguments: Arguments, default defaultLimit: WaitLimit) throws(CommandError)
        -> WaitLimit
    {
        switch arguments.text("wait") {
        case nil: return defaultLimit
        case "forever"?: return .forever
        case let text?:
            guard let time = parseDuration(text) else {
                throw CommandError(.usage, "--wait takes a duration such as 30s or 5m, or forever, not '\(text)'")
            }
            return .upTo(time)
        }
    }

    private static func readsTerminateFirst(_ arguments: Arguments) throws(CommandError) -> Bool {
        switch arguments.text("on-lost") {
        case nil, "term"?: return true
        case "kill"?:
            guard arguments.text("grace") == nil else {
                throw CommandError(.usage, "--grace is the time after TERM, which --on-lost kill does not send")
            }
            return false
        case let text?: throw CommandError(.usage, "--on-lost takes term or kill, not '\(text)'")
        }
    }

    /// The environment variables of the command.
    func environment(_ lease: HeldLease, recordPath: String?) -> [(name: String, value: String)] {
        [
            ("LEASE_NAME", acquire.name), ("LEASE_TOKEN", "\(lease.token)"), ("LEASE_CLAIM", "\(lease.claim)"),
            ("LEASE_HOLDER", acquire.holder), ("LEASE_TTL_MS", "\(acquire.ttl.milliseconds)"),
            ("LEASE_ENDPOINTS", endpoints.map(\.description).joined(separator: ",")),
        ] + (recordPath.map { [("LEASE_RECORD", $0)] } ?? [])
    }
}
