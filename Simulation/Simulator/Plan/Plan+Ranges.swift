import DiskSimulator

/// The valid ranges of all values.
///
/// A replay file may contain anything. Every plan within these ranges runs to its end without a trap.
/// `Simulation/Reference/ReplayFiles.md` lists them.
extension Plan {
    /// Limit for the fault phase, for start times and for durations, in milliseconds: one day.
    package static let maxTime = 86_400_000

    /// Why the plan cannot be run, or nil if it can.
    package var validationError: String? {
        guard scenario == nil else { return "a scenario needs a file of its own; see simulate scenario --help" }
        if let message = RangeCheck("nodes", nodes, 1...7).message { return message }
        if let message = rangeChecks.firstError ?? intervalChecks.lazy.compactMap(\.message).first {
            return message
        }
        guard core.allSatisfy({ 0..<nodes ~= $0 }), Set(core).count == core.count, core.count > nodes / 2 else {
            return "the core \(core) is not a majority of the nodes"
        }
        for (index, change) in changes.enumerated() {
            if let message = validationError(of: change) { return "changes[\(index)]: \(message)" }
        }
        for (index, change) in (members ?? []).enumerated() {
            if let message = validationError(of: change) { return "members[\(index)]: \(message)" }
        }
        if let message = declared?.validationError(nodes: nodes) { return "declared: \(message)" }
        if restores == true || copiesDisks == true, core.count < nodes {
            return "restores and copiesDisks need all nodes in the core"
        }
        if let message = slowdown?.rangeChecks.firstError { return message }
        if let message = lasting?.rangeChecks(nodes: nodes).firstError { return message }
        if let message = mistakes?.rangeChecks(nodes: nodes).firstError { return message }
        if usesTLS, failover == nil { return "processor.usesTLS needs failover: other clients have no handshakes" }
        if failover != nil, clients > 0 || http != nil { return "a plan with failover has no other clients" }
        guard Set(faults.map(\.number)).count == faults.count else { return "two faults have the same number" }
        for fault in faults {
            if let message = validationError(of: fault) { return "fault #\(fault.number): \(message)" }
        }
        return nil
    }

    /// Values that are checked alone.
    private var rangeChecks: [RangeCheck] {
        [
            RangeCheck("format", format, 1...Plan.format), RangeCheck("clients", clients, 0...64),
            RangeCheck("faultDuration", faultDuration, 0...Plan.maxTime),
            RangeCheck("network.tailPerTenThousand", network.tailPerTenThousand, 0...10_000),
            RangeCheck("network.tail", network.tail, 0...10_000_000),
            RangeCheck("network.fragmentsPerTenThousand", network.fragmentsPerTenThousand, 0...10_000),
            RangeCheck("network.queueBytes", network.queueBytes, 4_096...1 << 30),
            RangeCheck("network.systemBytes", network.systemBytes ?? 65_536, 1_024...1 << 30),
            RangeCheck("network.distance", network.distance ?? 0, 0...1_000_000),
            RangeCheck("disk.journalBytes", disk.journalBytes, 65_536...1 << 40),
            RangeCheck("disk.segmentBytes", disk.segmentBytes, 4_096...1 << 26),
            RangeCheck("disk.logMemoryBytes", disk.logMemoryBytes, 1...1 << 40),
            RangeCheck("clocks.ratePartsPerMillion", clocks.ratePartsPerMillion, 0...900_000),
            RangeCheck("clocks.wallError", clocks.wallError ?? 0, 0...3_600),
            RangeCheck("process.turnDelayAtMost", process.turnDelayAtMost, 0...1_000_000),
            RangeCheck("process.stumblePerTenThousand", process.stumblePerTenThousand, 0...10_000),
            RangeCheck("process.stumble", process.stumble, 0...60_000),
            RangeCheck("process.electionTimeout", process.electionTimeout, 10...60_000),
            RangeCheck("process.heartbeat", process.heartbeat, 1...max(1, process.electionTimeout)),
            RangeCheck("process.uncommittedBytes", process.uncommittedBytes, 1...1 << 40),
            RangeCheck("work.names", work.names, 1...1_000), RangeCheck("upgrade", upgrade ?? 1, 1...1_000),
        ] + snapshotRangeChecks + (work.contention?.rangeChecks ?? []) + (watching?.rangeChecks ?? [])
            + (access?.rangeChecks ?? []) + (identities?.rangeChecks ?? []) + (records?.rangeChecks ?? [])
            + workerRangeChecks
            + (http?.rangeChecks ?? []) + (flood?.rangeChecks ?? []) + processorRangeChecks
    }

    private var workerRangeChecks: [RangeCheck] { (partitionGroup?.rangeChecks ?? []) + (runners?.rangeChecks ?? []) }

    private var processorRangeChecks: [RangeCheck] { (processor?.rangeChecks ?? []) + (failover?.rangeChecks ?? []) }

    private var snapshotRangeChecks: [RangeCheck] {
        guard let snapshots else { return [] }
        return [
            RangeCheck("snapshots.logBytes", snapshots.logBytes, 1_024...1 << 40),
            RangeCheck("snapshots.age", snapshots.age, 1...Plan.maxTime),
            RangeCheck("snapshots.tailBytes", snapshots.tailBytes, 0...1 << 40),
            RangeCheck("snapshots.shareBytes", snapshots.shareBytes, 1...1 << 24),
            RangeCheck("snapshots.stepBytes", snapshots.stepBytes, 1...1 << 24),
            RangeCheck("snapshots.chunkBytes", snapshots.chunkBytes, 1...256 << 10),
            RangeCheck("snapshots.bytesPerSecond", snapshots.bytesPerSecond, 1...1 << 40),
        ]
    }

    /// Values that are the bounds of a range.
    private var intervalChecks: [IntervalCheck] {
        [
            IntervalCheck("network.latency", network.latencyAtLeast, network.latencyAtMost, 1_000_000),
            IntervalCheck("disk.time", disk.timeAtLeast, disk.timeAtMost, 1_000_000),
            IntervalCheck("work.ttl", work.ttlAtLeast, work.ttlAtMost, 15_000),
            IntervalCheck("work.hold", work.holdAtLeast, work.holdAtMost, 60_000),
            IntervalCheck("work.rest", work.restAtLeast, work.restAtMost, 60_000),
        ]
    }

    private func validationError(of change: SettingsChange) -> String? {
        guard change.isKnown else { return "unknown setting" }
        guard 0..<clients ~= change.client else {
            return clients == 0
                ? "client is \(change.client), and there are no clients"
                : RangeCheck("client", change.client, 0...clients - 1).message
        }
        return RangeCheck("at", change.at, 0...Plan.maxTime).message
    }

    private func validationError(of change: MemberChange) -> String? {
        guard 0..<clients ~= change.client else {
            return "client is \(change.client), and there are only \(clients) clients"
        }
        // Node indices. A leadership transfer may have −1 for any node.
        return [
            RangeCheck("node", change.node, (change.kind == .transfer ? -1 : 0)...nodes - 1),
            RangeCheck("other", change.other, 0...nodes - 1), RangeCheck("at", change.at, 0...Plan.maxTime),
        ].firstError
    }

    private func validationError(of fault: Fault) -> String? {
        var checks = [
            RangeCheck("number", fault.number, 1...1_000_000), RangeCheck("at", fault.at, 0...Plan.maxTime),
            RangeCheck("lasts", fault.lasts, 0...Plan.maxTime),
            RangeCheck("strength of \(fault.kind.rawValue)", fault.strength, fault.kind.strengthRange),
        ]
        var concerned = fault.others
        switch fault.target {
        case .processIndices(let processIndices): concerned += processIndices
        case .follower(let which): checks.append(RangeCheck("follower", which, 0...6))
        case .leader: break
        }
        if let message = checks.firstError { return message }
        return concerned.allSatisfy { 0..<nodes + clients ~= $0 } ? nil : "unknown process"
    }
}

extension FaultKind {
    /// The valid strengths, in the unit of the kind.
    package var strengthRange: ClosedRange<Int> {
        switch self {
        case .loss, .duplication, .replay, .reordering, .corruption, .shortReads: 0...10_000
        case .delay, .slowness: 0...60_000
        case .flapping: 1...60_000
        case .powerLossAtWrite, .crashAtWrite: 1...1_000_000
        case .slowDisk: 1...1_000
        case .fullDisk: 0...1 << 40
        case .rate: -900_000...1_000_000
        case .wallJump: -1_000_000_000...1_000_000_000
        case .steadyJump: 0...1_000_000
        case .clog, .split, .oneWay, .bridge, .ring, .reset, .crash, .powerLoss, .gracefulStop, .pause, .suspension,
            .wipe, .relocation, .stalledDisk, .writeError, .syncError, .readError, .rot, .misdirectedWrite, .lostWrite,
            .secondProcess, .deletedDirectory, .clientCrash, .clientPause, .clientSuspension:
            0...0
        }
    }
}

/// A value and its valid range.
struct RangeCheck {
    let name: String
    let value: Int
    let range: ClosedRange<Int>

    init(_ name: String, _ value: Int, _ range: ClosedRange<Int>) {
        (self.name, self.value, self.range) = (name, value, range)
    }

    var message: String? {
        if range.contains(value) { return nil }
        let expected =
            range.count == 1 ? "be \(range.lowerBound)" : "be within \(range.lowerBound) to \(range.upperBound)"
        return "\(name) is \(value), but must \(expected)"
    }
}

extension [RangeCheck] {
    fileprivate var firstError: String? { lazy.compactMap(\.message).first }
}

/// Two values, of which the first must not exceed the second.
private struct IntervalCheck {
    let name: String
    let least: Int
    let most: Int
    let limit: Int

    init(_ name: String, _ least: Int, _ most: Int, _ limit: Int) {
        (self.name, self.least, self.most, self.limit) = (name, least, most, limit)
    }

    var message: String? {
        if 0 <= least, least <= most, most <= limit { return nil }
        return "\(name)AtLeast is \(least) and \(name)AtMost \(most): they must be a range within 0 to \(limit)"
    }
}
