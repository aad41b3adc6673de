import DiskSimulator
import LeaseholdBase

extension Plan {
    /// Creates the plan of a seed. All values except the parameters are random.
    ///
    /// - Parameter faultDuration: Duration of the fault phase in milliseconds, or nil for a random one.
    package init(profile: Profile, seed: UInt64, faultDuration: Int? = nil) {
        guard profile != .failover else {
            self.init(failoverSeed: seed)
            declareAllNodes()
            if let faultDuration {
                truncate(to: faultDuration)
                self.faultDuration = faultDuration
            }
            return
        }
        guard profile != .lasting else {
            self.init(lastingSeed: seed)
            return
        }
        guard profile != .schedules else {
            self.init(scheduleSeed: seed, duration: faultDuration)
            return
        }
        guard profile != .mistakes, profile != .sequences else {
            self = profile == .mistakes ? Plan(mistakeSeed: seed) : Plan(sequenceSeed: seed)
            return
        }
        guard profile != .flood else {
            self.init(profile: mix64(seed) % 2 == 0 ? .swarm : .http, seed: seed, faultDuration: faultDuration)
            self.profile = profile
            drawFlood()
            return
        }
        self.init(seed: seed)
        self.profile = profile
        var random = choices.randomSource(.plan)
        nodes = random.chance(1, in: 40) ? 1 : random.chance(1, in: 4) ? 5 : 3
        clients = random.integer(in: 2...8)
        if profile == .http { clients = 2 }
        let drawn =
            switch profile {
            case .smoke: 8_000
            case .quiet, .http, .slowdown: 60_000
            case .declared: 90_000
            default: random.chance(1, in: 8) ? random.integer(in: 60_000...180_000) : 60_000
            }
        self.faultDuration = faultDuration ?? drawn
        core = Self.drawCore(nodes, &random)
        if profile == .membership { drawMembers() }
        drawWork(&random)
        if profile == .declared { drawDeclared() }
        drawContention()
        if choices.below(4, .plan, 120) > 0 { clocks.wallError = [0, 1, 3_600][Int(choices.below(3, .plan, 121))] }
        if profile == .slowdown { drawSlowdown() }
        guard profile != .quiet, profile != .slowdown else {
            declareAllNodes()
            return
        }
        drawConditions(&random)
        if profile == .declared, choices.below(2, .plan, 401) == 0 { restores = true }
        if profile == .declared, restores == nil { copiesDisks = true }
        drawSnapshots()
        let hasHTTP = profile == .http || profile == .declared && choices.below(5, .plan, 135) == 0
        if !hasHTTP { drawFeatures() }
        rules = drawRules(&random)
        faults = rules.flatMap { schedule($0) } + drawLastingRates() + drawLeaderCuts() + drawLongOutages()
        let move = drawCarelessMove()
        faults += move
        faults.sort { ($0.at, $0.kind.rawValue) < ($1.at, $1.kind.rawValue) }
        for position in faults.indices { faults[position].number = position + 1 }
        if hasHTTP { drawHTTP() }
        drawRunners()
        declareAllNodes()
        // By default, a snapshot needs 1 MiB of log. A smaller journal stays full, and the automation rightly waits.
        if snapshots == nil, hasChangingVoters { disk.journalBytes = DiskPlan().journalBytes }
        drawNodeCertificates()
    }

    /// Chooses what native clients and operators use beside leases.
    private mutating func drawFeatures() {
        drawWatches()
        drawAccess()
        drawIdentities()
        drawRecords()
        drawPartitionGroup()
        if members == nil, choices.below(4, .plan, 90) == 0 {
            upgrade = 2 + Int(choices.below(3, .plan, 93))
        }
        // Settings and timeouts use separate random sources.
        var operators = choices.randomSource(.plan, 1)
        drawChanges(&operators)
        assignOperations()
        drawTimeouts(&operators)
        drawDistance()
    }

    /// A majority, or in half of the runs all nodes.
    private static func drawCore(_ nodes: Int, _ random: inout RandomSource) -> [Int] {
        var processIndices = Array(0..<nodes)
        guard random.chance(1, in: 2) else { return processIndices }
        let size = nodes / 2 + 1
        while processIndices.count > size { processIndices.remove(at: Int(random.below(UInt64(processIndices.count)))) }
        return processIndices
    }

    private mutating func drawWork(_ random: inout RandomSource) {
        work.names = random.integer(in: 1...6)
        if random.chance(1, in: 3) { work.ttlAtMost = random.integer(in: 600...12_000) }
        if random.chance(1, in: 3) { work.restAtMost = random.integer(in: 20...2_000) }
        if random.chance(1, in: 3) { work.holdAtMost = random.integer(in: 50...15_000) }
    }

    /// Chooses the speed and reliability of network, disks, clocks and processes between faults.
    private mutating func drawConditions(_ random: inout RandomSource) {
        if random.chance(1, in: 3) {
            network.latencyAtLeast = random.integer(in: 20...2_000)
            network.latencyAtMost = network.latencyAtLeast * random.integer(in: 1...10)
        }
        network.tailPerTenThousand = random.chance(1, in: 2) ? 0 : random.integer(in: 1...300)
        network.tail = random.integer(in: 1_000...200_000)
        if random.chance(1, in: 2) { network.fragmentsPerTenThousand = random.integer(in: 1...3_000) }
        if random.chance(1, in: 4) { network.queueBytes = 1 << random.integer(in: 18...21) }
        if choices.below(3, .plan, 88) == 0 { network.systemBytes = 2_048 << Int(choices.below(4, .plan, 89)) }
        disk.timeAtMost = disk.timeAtLeast + (random.chance(1, in: 2) ? 400 : random.integer(in: 100...30_000))
        // Sometimes so small that entries are read from disk and segments are replaced.
        disk.logMemoryBytes = 2_048 << random.integer(in: 0...7)
        if random.chance(1, in: 16) { disk.journalBytes = 512 << 10 }
        disk.segmentBytes = 1 << random.integer(in: 12...17)
        clocks.ratePartsPerMillion = random.chance(1, in: 4) ? 0 : random.integer(in: 1...9_000)
        process.turnDelayAtMost = random.chance(1, in: 2) ? 20 : random.integer(in: 1...2_000)
        if random.chance(1, in: 2) {
            // Long pauses are rare, or the process would do nothing else.
            process.stumble = random.integer(in: 1...1_500)
            process.stumblePerTenThousand = random.integer(in: 1...max(2, 2_000 / process.stumble))
        }
    }

    /// Chooses when nodes take snapshots and how they send them. One run in eight has none.
    private mutating func drawSnapshots() {
        var random = choices.randomSource(.plan, 2)
        guard !random.chance(1, in: 8) else { return snapshots = nil }
        var drawn = SnapshotPlan()
        drawn.logBytes = 1 << random.integer(in: 12...17)
        drawn.age = random.integer(in: 500...60_000)
        if random.chance(1, in: 2) { drawn.tailBytes = 1 << random.integer(in: 10...16) }
        drawn.shareBytes = 1 << random.integer(in: 7...14)
        drawn.stepBytes = 1 << random.integer(in: 9...15)
        drawn.chunkBytes = 1 << random.integer(in: 7...15)
        drawn.bytesPerSecond = 1 << random.integer(in: 14...24)
        snapshots = drawn
    }

    private func drawRules(_ random: inout RandomSource) -> [FaultRule] {
        // A learner is promoted only after ten quiet seconds.
        let often = random.integer(in: 3...25) / (profile == .declared ? 3 : 1)
        var rules: [FaultRule] = []
        for kind in FaultKind.allCases {
            // Draw values for every kind, so that a change of one rule does not affect the others.
            let (isOn, bad) = (random.chance(1, in: 2), random.integer(in: 1...10))
            guard isOn, isApplicable(kind) else { continue }
            rules.append(.standard(kind).scaled(frequency: often, severity: bad))
        }
        return rules
    }

    /// Whether the profile includes this kind of fault and the cluster supports it.
    private func isApplicable(_ kind: FaultKind) -> Bool {
        if kind.violatesClockAssumptions { return profile == .clocks }
        switch kind {
        case .bridge: if nodes < 3 { return false }
        // In a ring of three nodes, every node reaches both others.
        case .ring: if nodes < 5 { return false }
        case .split, .oneWay, .flapping: if nodes < 2 { return false }
        case .wipe, .rot, .misdirectedWrite, .lostWrite, .deletedDirectory: if core.count == nodes { return false }
        default: break
        }
        switch profile {
        case .clocks: return kind.category != "disks" || kind == .stalledDisk
        // This profile moves nodes with `dnsCache`.
        case .declared: return kind != .relocation
        case .disks: return ["disks", "crashes", "clients"].contains(kind.category)
        default: return true
        }
    }

    /// Creates the faults of a rule. Each kind uses its own random source.
    private func schedule(_ rule: FaultRule) -> [Fault] {
        let index = FaultKind.allCases.firstIndex(of: rule.kind) ?? 0
        var random = choices.randomSource(.schedule, index)
        var faults: [Fault] = []
        var free = 0
        for second in 0..<faultDuration / 1_000 {
            // Use the same number of draws with and without a fault.
            let (roll, offset) = (random.below(1_000), random.integer(in: 0...999))
            var own = random.fork()
            let at = second * 1_000 + offset
            guard roll < UInt64(rule.perThousandSeconds), at >= free else { continue }
            let lasts = Self.randomSkewed(rule.lastsAtLeast...max(rule.lastsAtLeast, rule.lastsAtMost), &own)
            let strength = own.integer(in: rule.strengthAtLeast...max(rule.strengthAtLeast, rule.strengthAtMost))
            var fault = Fault(
                number: 0, kind: rule.kind, at: at, lasts: lasts, target: .leader, strength: strength)
            chooseTargets(of: &fault, &own)
            faults.append(fault)
            free = at + lasts + rule.cooldown
        }
        return faults
    }

    /// Half of the runs of the clocks profile have a node whose clock is so wrong for so long that the others must
    /// detect it.
    private func drawLastingRates() -> [Fault] {
        var random = choices.randomSource(.plan, 3)
        guard profile == .clocks, nodes >= 3, faultDuration >= 30_000, random.chance(1, in: 2) else { return [] }
        let strength = random.integer(in: 150_000...600_000)
        var fault = Fault(
            number: 0, kind: .rate, at: random.integer(in: 3_000...faultDuration - 20_000),
            lasts: random.integer(in: 15_000...45_000), target: .leader,
            strength: random.chance(1, in: 2) ? strength : -strength)
        if random.chance(1, in: 3) { fault.target = .processIndices([random.integer(in: 0...nodes - 1)]) }
        return [fault]
    }

    /// Prefers short durations.
    private static func randomSkewed(_ range: ClosedRange<Int>, _ random: inout RandomSource) -> Int {
        let width = range.upperBound - range.lowerBound
        return range.lowerBound + random.integer(in: 0...max(0, random.integer(in: 0...width)))
    }

    private func chooseTargets(of fault: inout Fault, _ random: inout RandomSource) {
        let everyone = Array(0..<nodes + clients)
        switch fault.kind.category {
        case "packets":
            fault.target = .processIndices(random.chance(1, in: 2) ? everyone : [random.integer(in: 0...nodes - 1)])
            if case .processIndices(let processIndices) = fault.target, processIndices.count == everyone.count {
                fault.others = everyone
            }
        case "clients": fault.target = .processIndices([nodes + random.integer(in: 0...clients - 1)])
        case "clocks": fault.target = .processIndices([random.integer(in: 0...nodes + clients - 1)])
        default: chooseNodes(for: &fault, &random)
        }
    }

    private func chooseNodes(for fault: inout Fault, _ random: inout RandomSource) {
        let one = random.integer(in: 0...nodes - 1)
        switch fault.kind {
        case .split, .flapping, .clog:
            let size = nodes < 3 ? 1 : random.integer(in: 1...nodes - 1)
            var left = [Int](), right = [Int]()
            for node in 0..<nodes {
                if (node - one + nodes) % nodes < size { left.append(node) } else { right.append(node) }
            }
            for client in nodes..<nodes + clients {
                switch random.below(3) {
                case 0: left.append(client)
                case 1: right.append(client)
                default: break
                }
            }
            fault.target = .processIndices(left)
            fault.others = right
        case .oneWay:
            if random.chance(1, in: 2) { fault.target = .processIndices([one]) }
            if random.chance(1, in: 2) { fault.others = [(one + 1) % nodes] }
        case .bridge:
            fault.target = .processIndices([one])
            fault.others = [(one + 1 + random.integer(in: 0...nodes - 2)) % nodes]
        case .ring: fault.target = .processIndices([0])
        // Every second time all nodes move, like a site that returns with new addresses.
        case .relocation: fault.target = .processIndices(random.chance(1, in: 2) ? Array(0..<nodes) : [one])
        case .wipe, .rot, .misdirectedWrite, .lostWrite, .deletedDirectory:
            let lost = (0..<nodes).filter { !core.contains($0) }
            fault.target = .processIndices([lost.isEmpty ? one : lost[one % lost.count]])
        default:
            switch random.below(5) {
            case 0, 1: fault.target = .leader
            case 2: fault.target = .follower(one)
            default: fault.target = .processIndices([one])
            }
        }
    }
}

extension RandomSource {
    /// Returns a new generator that is independent of this one.
    mutating func fork() -> RandomSource { RandomSource(seed: next()) }
}
