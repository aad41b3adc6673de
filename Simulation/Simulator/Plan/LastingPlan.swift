internal import DiskSimulator
internal import LeaseholdBase

/// A short run whose faults do not end, with one command of an operator at most. Times are in milliseconds.
package struct LastingPlan: Codable, Hashable, Sendable {
    package struct Command: Codable, Hashable, Sendable {
        package enum Kind: String, Codable, CaseIterable, Sendable {
            /// `replace` exchanges a node for the last machine of the plan, which is a learner.
            case remove, replace, transfer, shortenList, backup
        }

        package var kind: Kind
        package var at: Int
        /// Indices of the nodes that it names, or drops from the list.
        package var nodes: [Int]
    }

    /// Until this time, the cluster is initialized, the first node takes the lead, and the holders get their leases.
    static let setupTime = 8_000

    package var command: Command?
    /// The only address of further holders and newcomers.
    package var loneEndpoint: LoneEndpoint?
    /// Whether further holders stop their work as early as `leasehold run` does.
    package var hasRunners: Bool?

    /// The valid ranges in a replay file.
    func rangeChecks(nodes: Int) -> [RangeCheck] {
        guard let command else { return [] }
        return [RangeCheck("lasting.command.at", command.at, 0...Plan.maxTime)]
            + command.nodes.map { RangeCheck("lasting.command.nodes", $0, 0...max(0, nodes - 1)) }
    }
}

extension Plan {
    /// Creates a plan of the profile `lasting`. The seed selects a case of the ``Enumeration``, and its timing.
    init(lastingSeed seed: UInt64) { self.init(Enumeration.case(of: seed), seed: seed) }

    /// Creates a plan of that profile in which one node fails under runners and clients with a lone endpoint.
    package init(failureOfOneNode seed: UInt64) {
        let cases = Enumeration.failuresOfOneNode
        self.init(cases[Int(seed % UInt64(cases.count))], seed: seed)
    }

    init(_ state: Enumeration.Case, seed: UInt64) {
        self.init(seed: seed)
        var random = choices.randomSource(.plan)
        (profile, clients, snapshots, lasting) = (.lasting, 0, nil, LastingPlan())
        nodes = state.nodes + (state.command == .replace ? 1 : 0)
        core = Array(0..<nodes)
        declared = DeclaredPlan(list: Array(0..<state.nodes), nodes: nodes)
        if nodes > state.nodes { declared?.changes = core.map { .init(at: 5_500, node: $0, list: core) } }
        // A slow disk takes a thousand times as long. Small segments let a full disk matter within seconds.
        (disk.timeAtLeast, disk.timeAtMost, disk.segmentBytes, disk.journalBytes) = (3_000, 3_000, 4_096, 8 << 30)
        var time = LastingPlan.setupTime + random.integer(in: 0...1_500)
        for (position, fault) in state.faults.enumerated() {
            if state.isStaggered, position > 0 { time += random.integer(in: 500...5_000) }
            // An odd number makes a stalled disk hang in every call, and not only in syncs.
            faults.append(Fault(fault, number: 2 * position + random.integer(in: 1...2), at: time, &random))
        }
        if let kind = state.command {
            time += random.integer(in: 3_000...5_000)
            lasting?.command = LastingPlan.Command(kind: kind, at: time, nodes: state.targets)
        }
        let anyEndpoint = LoneEndpoint.allCases[random.integer(in: 0...LoneEndpoint.allCases.count - 1)]
        lasting?.loneEndpoint = state.loneEndpoint ?? anyEndpoint
        if state.loneEndpoint != nil { lasting?.hasRunners = true }
        faultDuration = time + 1
    }
}

extension Fault {
    fileprivate init(_ fault: LastingFault, number: Int, at time: Int, _ random: inout RandomSource) {
        self.init(number: number, kind: .split, at: time, lasts: 600_000, target: .leader)
        switch fault {
        case .cut(let one, let other): (target, others) = (.processIndices([one]), [other])
        case .oneWay(let from, let to): (kind, target, others) = (.oneWay, .processIndices([from]), [to])
        case .node(let index, let sickness):
            target = .processIndices([index])
            switch sickness {
            case .down: kind = random.chance(1, in: 2) ? .crash : .powerLoss
            case .frozen: kind = .pause
            case .hungDisk: kind = .stalledDisk
            case .slowDisk: (kind, strength) = (.slowDisk, 1_000)
            case .fullDisk: kind = .fullDisk
            }
        }
    }
}
