package import CommandLineToolkit
package import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

extension Subcommand {
    static let settingsList = Subcommand(
        name: "settings list",
        flags: Flag.client,
        summary: "Show the limits and durations of the whole cluster.",
        prerequisite: "while leasehold dev runs",
        example: "leasehold settings list"
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let settings = try session.readSettings().settings
        let members = SettingKey.offered.map { (key: $0.jsonName, value: $0.json(settings[$0])) }
        try arguments.output.write(.object(members)) {
            var table = Table([.text("setting"), .number("value"), .text("meaning")])
            for key in SettingKey.offered { table.append([key.name, key.text(settings[key]), key.meaning ?? ""]) }
            return table.text
        }
        return 0
    }

    static let settingsSet = Subcommand(
        name: "settings set",
        parameters: [.required("SETTING"), .required("VALUE")],
        flags: Flag.client,
        summary: "Change a setting of the whole cluster.",
        details: """
            No restart is needed. leasehold settings list shows all settings. The settings
            idempotency-keys, retention and tenures are previews.
            """,
        prerequisite: "while leasehold dev runs",
        example: "leasehold settings set tenures-per-lease 32",
        synonyms: ["settings put"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let words = arguments.positionals
        let key = try SettingKey(named: words[0])
        let value = try key.parseValue(words[1])
        var session = try ClientSession(arguments)
        let before = try session.readSettings().settings[key]
        let answer: RequestAnswer
        do throws(CommandError) {
            answer = try session.perform { (core, now) throws(SubmissionError) in
                try core.submit(.settings([SettingChange(key, value)]), now: now)
            }
        } catch {
            guard error.code == .stateFull, key == .stateBytes else { throw error }
            throw CommandError(
                .stateFull,
                "nothing was done: the state is above that limit, or one identity above half of it; release leases and "
                    + "delete records first, or stop the growth with leasehold quota set")
        }
        guard case .outcome(.settingsChanged) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        if before == value { arguments.output.warnOfNoChange("\(key.name) was already \(key.text(value))") }
        try arguments.output.write(
            .object([(key.jsonName, key.json(value))]), done: "\(key.name) is \(key.text(value))"
        ) { fieldTable([(key.name, key.text(value))]) }
        return 0
    }
}

extension ClientSession {
    mutating func readSettings() throws(CommandError) -> SettingsResponse {
        let answer = try perform { (core, now) throws(SubmissionError) in try core.getSettings(now: now) }
        guard case .settings(let response) = answer else { throw Self.unexpectedAnswerError(answer) }
        return response
    }
}

extension SettingKey {
    /// The settings that operators see and change.
    fileprivate static var offered: [SettingKey] { allCases.filter { $0.meaning != nil } }

    /// Nil for the settings that only tests change, to reach limits quickly.
    fileprivate var meaning: String? {
        switch self {
        case .level: "command level; see leasehold node raise-level"
        case .ttlMinimum: "shortest TTL that clients can request"
        case .ttlMaximum: "longest TTL that clients can request"
        case .retention: "how long clients and ended claims are remembered"
        case .stateBytes: "size at which new state is refused; half for one identity"
        case .keyedRequests: "remembered requests with an Idempotency-Key"
        case .claimsPerLease: "claims of one lease, holding and waiting"
        case .tenuresPerLease: "past tenures kept for one lease"
        case .tenures: "past tenures kept for all leases"
        case .jobs: "remembered scheduled jobs"
        case .automation: "on: nodes follow --nodes; off: paused"
        case .expirationsPerEntry, .pulse, .requestsPerInstance, .endedClaims: nil
        }
    }

    fileprivate var jsonName: String {
        name.replacingEach("-", with: "_") + (isDuration ? "_ms" : "")
    }

    fileprivate func json(_ value: UInt64) -> JSON {
        isSwitch ? .string(text(value)) : .number(isDuration ? value / 1_000_000 : value)
    }

    fileprivate func text(_ value: UInt64) -> String {
        isDuration ? formatDuration(Nanoseconds(Int64(clamping: value))) : describe(value)
    }

    /// The setting with that name.
    package init(named name: String) throws(CommandError) {
        guard let key = Self.offered.first(where: { $0.name == name }) else {
            let hint = closestMatch(to: name, among: Self.offered.map(\.name)).map { "did you mean \($0)?" }
            throw CommandError(
                .usage, "unknown setting '\(name)'; \(hint ?? "leasehold settings list lists them")")
        }
        self = key
    }

    /// Parses a value for this setting.
    package func parseValue(_ text: String) throws(CommandError) -> UInt64 {
        if isSwitch {
            guard let value = range.first(where: { describe($0) == text }) else {
                throw CommandError(.usage, "\(name) takes on or off, not '\(text)'")
            }
            return value
        }
        let value = isDuration ? parseDuration(text).map { UInt64(max(0, $0.rawValue)) } : UInt64(text)
        guard let value, range.contains(value) else {
            throw CommandError(
                .usage,
                "\(name) takes a \(isDuration ? "duration" : "number") from \(self.text(range.lowerBound)) to "
                    + "\(self.text(range.upperBound)), not '\(text)'")
        }
        return value
    }
}
