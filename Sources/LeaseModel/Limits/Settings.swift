package import LeaseholdBase

/// The settings of a cluster. They are replicated: a log entry changes them on every node.
///
/// A new cluster starts with ``initial``.
package struct Settings: Hashable, Sendable {
    /// The level of commands. An administrator can raise it once every node supports the next one. It never drops.
    package var level: UInt64
    /// The maximum number of due expirations that one entry records, not counting those of the leases that its command
    /// accesses (trap 50).
    package var expirationsPerEntry: UInt64
    /// The shortest TTL that an acquire may request.
    package var ttlMinimum: Nanoseconds
    /// The longest TTL that an acquire may request.
    package var ttlMaximum: Nanoseconds
    /// How long inactive client instances and ended claims are kept, in log time.
    package var retention: Nanoseconds
    /// The maximum log time between two entries while any deadline is pending. The leader appends an empty entry when
    /// it has passed.
    package var pulse: Nanoseconds
    /// The total ``StateWeight`` at which new state is refused (trap 51). Reserves and history add three eighths.
    ///
    /// The default is for a node with 2 GiB. Each kind of state keeps the most memory that it has needed, and a
    /// received snapshot and a scheduled backup are further copies. It cannot be lowered below the present state.
    package var stateBytes: UInt64
    /// The maximum number of stored requests with a key of their own (`RequestSequence.keyed`). No client acknowledges
    /// them, so a script that polls would otherwise fill the state.
    package var keyedRequests: UInt64
    /// The maximum number of stored requests of one client instance.
    package var requestsPerInstance: UInt64
    /// The maximum number of stored ended claims. The oldest is removed first.
    package var endedClaims: UInt64
    /// The maximum number of claims of one lease, waiting and holding. A lease is scanned and saved as a unit.
    package var claimsPerLease: UInt64
    /// The maximum number of past tenures kept for one lease. The oldest is removed first.
    package var tenuresPerLease: UInt64
    /// The maximum number of past tenures kept for all leases. The oldest is removed first.
    package var tenures: UInt64
    /// 1 if the leader changes the membership to match the declared nodes, 0 if that is paused.
    package var automation: UInt64
    /// The maximum number of scheduled jobs and their runs, if half of ``stateBytes`` holds as many. A new job takes the
    /// place of one that has not run for a period and a quarter. If there is none, it is refused. Lowering the limit
    /// removes no job.
    package var jobs: UInt64

    package static let initial = Settings(
        level: 1, expirationsPerEntry: 500, ttlMinimum: .milliseconds(500), ttlMaximum: .seconds(86_400),
        retention: .seconds(600), pulse: .milliseconds(500), stateBytes: 96 << 20, keyedRequests: 100_000,
        requestsPerInstance: 16_384, endedClaims: 262_144, claimsPerLease: 20_000,
        tenuresPerLease: 16, tenures: 100_000, automation: 1, jobs: 100_000)
}

/// The number of a setting in encoded commands and snapshots. Numbers are never reused.
package enum SettingKey: UInt16, Sendable, CaseIterable {
    case level = 1
    case expirationsPerEntry = 2
    case ttlMinimum = 3
    case ttlMaximum = 4
    case retention = 5
    case pulse = 6
    case requestsPerInstance = 9
    case endedClaims = 10
    case claimsPerLease = 11
    case tenuresPerLease = 13
    case tenures = 14
    case automation = 17
    case jobs = 18
    case stateBytes = 19
    case keyedRequests = 20

    /// The name on the command line and in the audit log.
    package var name: String {
        switch self {
        case .level: "level"
        case .expirationsPerEntry: "expirations-per-entry"
        case .ttlMinimum: "ttl-minimum"
        case .ttlMaximum: "ttl-maximum"
        case .retention: "retention"
        case .pulse: "pulse"
        case .stateBytes: "state-bytes"
        case .keyedRequests: "idempotency-keys"
        case .requestsPerInstance: "requests-per-client"
        case .endedClaims: "ended-claims"
        case .claimsPerLease: "claims-per-lease"
        case .tenuresPerLease: "tenures-per-lease"
        case .tenures: "tenures"
        case .automation: "automation"
        case .jobs: "jobs"
        }
    }

    /// Whether the value is a duration in nanoseconds.
    package var isDuration: Bool {
        switch self {
        case .ttlMinimum, .ttlMaximum, .retention, .pulse: true
        default: false
        }
    }

    /// Whether the value is 1 for `on`, or 0 for `off`.
    package var isSwitch: Bool { self == .automation }

    /// The exact text of a value.
    package func describe(_ value: UInt64) -> String {
        if isSwitch { return value == 0 ? "off" : "on" }
        return isDuration ? "\(Nanoseconds(Int64(clamping: value)))" : "\(value)"
    }

    /// The range of the setting. Durations are in nanoseconds.
    package var range: ClosedRange<UInt64> {
        switch self {
        case .level: 1...UInt64(UInt32.max)
        case .expirationsPerEntry: 1...100_000
        case .ttlMinimum, .ttlMaximum:
            Limits.ttl.lowerBound.rawValue.magnitude...Limits.ttl.upperBound.rawValue.magnitude
        case .retention: 1_000_000_000...604_800_000_000_000
        case .pulse: 10_000_000...60_000_000_000
        case .stateBytes: 1 << 10...1 << 38
        case .keyedRequests: 1...100_000_000
        case .requestsPerInstance: 1...1_000_000
        case .endedClaims: 1...100_000_000
        case .claimsPerLease: 1...1_000_000
        case .tenuresPerLease: 0...1_000
        case .tenures: 0...10_000_000
        case .automation: 0...1
        case .jobs: 1...100_000
        }
    }
}

extension Settings {
    /// The value of a setting. Durations are in nanoseconds, and never negative.
    package subscript(key: SettingKey) -> UInt64 {
        get {
            switch key {
            case .level: level
            case .expirationsPerEntry: expirationsPerEntry
            case .ttlMinimum: UInt64(max(0, ttlMinimum.rawValue))
            case .ttlMaximum: UInt64(max(0, ttlMaximum.rawValue))
            case .retention: UInt64(max(0, retention.rawValue))
            case .pulse: UInt64(max(0, pulse.rawValue))
            case .stateBytes: stateBytes
            case .keyedRequests: keyedRequests
            case .requestsPerInstance: requestsPerInstance
            case .endedClaims: endedClaims
            case .claimsPerLease: claimsPerLease
            case .tenuresPerLease: tenuresPerLease
            case .tenures: tenures
            case .automation: automation
            case .jobs: jobs
            }
        }
        set {
            let time = Nanoseconds(Int64(clamping: newValue))
            switch key {
            case .level: level = newValue
            case .expirationsPerEntry: expirationsPerEntry = newValue
            case .ttlMinimum: ttlMinimum = time
            case .ttlMaximum: ttlMaximum = time
            case .retention: retention = time
            case .pulse: pulse = time
            case .stateBytes: stateBytes = newValue
            case .keyedRequests: keyedRequests = newValue
            case .requestsPerInstance: requestsPerInstance = newValue
            case .endedClaims: endedClaims = newValue
            case .claimsPerLease: claimsPerLease = newValue
            case .tenuresPerLease: tenuresPerLease = newValue
            case .tenures: tenures = newValue
            case .automation: automation = newValue
            case .jobs: jobs = newValue
            }
        }
    }

    /// Whether every setting is in its range, and the TTL range is not empty.
    package var areValid: Bool {
        for key in SettingKey.allCases where !key.range.contains(self[key]) { return false }
        return ttlMinimum <= ttlMaximum
    }
}
