import DiskSimulator
import LeaseModel
import LeaseholdBase

/// A change of replicated settings that a client requests.
package struct SettingsChange: Codable, Hashable, Sendable {
    /// A setting and its value.
    package struct Setting: Codable, Hashable, Sendable {
        /// The number of the setting in the log format.
        package var key: UInt16
        /// The new value. Durations are in nanoseconds.
        package var value: UInt64
    }

    /// Time in milliseconds.
    package var at: Int
    /// Index of the client.
    package var client: Int
    /// The settings. All are changed or, if one is invalid, none.
    package var settings: [Setting]

    /// Whether this build knows all settings. A node that applies an unknown one must stop.
    package var isKnown: Bool {
        settings.allSatisfy { setting in
            guard let key = SettingKey(rawValue: setting.key) else { return false }
            return key != .level || setting.value <= Settings.knownLevel
        }
    }

    /// Changes how many ended claims are remembered.
    package static func limitingEndedClaims(to: UInt64, at: Int, client: Int) -> SettingsChange {
        let setting = Setting(key: SettingKey.endedClaims.rawValue, value: to)
        return SettingsChange(at: at, client: client, settings: [setting])
    }

    /// The command to send.
    var command: [SettingChange] { settings.map { SettingChange(key: $0.key, value: $0.value) } }
}

extension Plan {
    /// In half of the runs, lowers limits so that they are reached.
    mutating func drawChanges(_ random: inout RandomSource) {
        guard clients > 0, random.chance(1, in: 2) else { return }
        for _ in 0..<random.integer(in: 1...4) {
            let (at, client) = (random.integer(in: 0...faultDuration * 3 / 4), random.integer(in: 0...clients - 1))
            var own = random.fork()
            let settings = drawSettings(&own)
            if !settings.isEmpty { changes.append(SettingsChange(at: at, client: client, settings: settings)) }
        }
        changes.sort { ($0.at, $0.client) < ($1.at, $1.client) }
    }

    private func drawSettings(_ random: inout RandomSource) -> [SettingsChange.Setting] {
        var settings: [SettingsChange.Setting] = []
        func milliseconds(_ range: ClosedRange<Int>) -> UInt64 { UInt64(random.integer(in: range)) * 1_000_000 }
        func number(_ range: ClosedRange<Int>) -> UInt64 { UInt64(random.integer(in: range)) }
        for key in SettingKey.allCases where key != .automation && key != .jobs {
            // Draw values for every setting, so that a change of one rule does not affect the others.
            let isOn = random.chance(1, in: 3)
            let value: UInt64
            switch key {
            case .level: continue
            case .expirationsPerEntry: value = number(1...2)
            case .ttlMinimum: value = milliseconds(500...1_500)
            case .ttlMaximum: value = milliseconds(1_000...12_000)
            case .retention: value = milliseconds(1_000...(isOn ? 15_000 : 4_000))
            case .pulse: value = milliseconds(50...500)
            case .stateBytes: value = number(1_024...2_048 + 512 * (clients + work.names))
            case .requestsPerInstance: value = number(2...8)
            case .endedClaims: value = number(1...12)
            case .claimsPerLease: value = number(1...work.names)
            case .keyedRequests, .tenuresPerLease, .tenures, .automation, .jobs: continue
            }
            if isOn { settings.append(.init(key: key.rawValue, value: value)) }
        }
        // With a low limit for the state, old clients must be forgotten quickly.
        let limitsState = settings.contains { $0.key == SettingKey.stateBytes.rawValue }
        let retention = milliseconds(1_000...4_000)
        if limitsState {
            settings.removeAll { $0.key == SettingKey.retention.rawValue }
            settings.append(.init(key: SettingKey.retention.rawValue, value: retention))
        }
        return settings
    }

    /// In one run in ten, nodes are up to 250 ms apart in each direction.
    ///
    /// The timing follows: the election timeout is three round trips, twice that on some nodes, and clients ask for
    /// longer leases.
    mutating func drawDistance() {
        var random = choices.randomSource(.plan, 4)
        guard profile == .swarm, nodes > 1, random.chance(1, in: 10) else { return }
        let distance = random.integer(in: 20...250)
        network.distance = distance * 1_000
        process.electionTimeout = max(500, 6 * distance)
        process.heartbeat = random.integer(in: 50...100)
        // With space for only one entry, each would take a round trip.
        process.uncommittedBytes = max(process.uncommittedBytes, 4_096)
        // Each chunk of a snapshot takes a round trip.
        if let bytes = snapshots?.chunkBytes { snapshots?.chunkBytes = max(bytes, 16 << 10) }
        // A connection carries one buffer per round trip. With a small buffer, heartbeats would wait longer and longer
        // behind entries.
        if let bytes = network.systemBytes { network.systemBytes = max(bytes, 128 << 10) }
        if random.chance(1, in: 2) { process.patientNodes = (0..<nodes).filter { _ in random.chance(1, in: 2) } }
        work.ttlAtLeast = process.longestElectionTimeout
        work.ttlAtMost = max(work.ttlAtMost, 3 * process.longestElectionTimeout)
    }

    /// Chooses election timeouts that suit the network and the disks. A leader transfers leadership when a batch takes
    /// half an election timeout (trap 26). A batch that starts a segment takes five disk operations and may wait for
    /// another one.
    mutating func drawTimeouts(_ random: inout RandomSource) {
        let (isOn, timeout, part) = (random.chance(1, in: 3), random.integer(in: 150...500), random.integer(in: 5...12))
        let tail = network.tailPerTenThousand > 0 ? network.tail : 0
        let least = (4 * (network.latencyAtMost + process.turnDelayAtMost) + 12 * disk.timeAtMost + 3 * tail) / 1_000
        if isOn {
            process.electionTimeout = min(500, max(timeout, least))
            process.heartbeat = process.electionTimeout / part
        }
        let (isSmall, bytes) = (random.chance(1, in: 6), 64 << random.integer(in: 0...6))
        if isSmall { process.uncommittedBytes = bytes }
    }
}
