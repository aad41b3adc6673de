/// A fault that begins at a given time and lasts for a while.
package struct Fault: Codable, Hashable, Sendable {
    /// The affected processes.
    package enum Target: Codable, Hashable, Sendable {
        /// Processes by index: first the nodes, then the clients.
        case processIndices([Int])
        /// The current leader. The fault is skipped if there is none for two seconds.
        case leader
        /// The n-th follower.
        case follower(Int)
    }

    /// Number of the fault in the original plan. It stays the same when other faults are removed.
    package var number: Int
    /// The kind of fault.
    package var kind: FaultKind
    /// Start in milliseconds of true time.
    package var at: Int
    /// Duration in milliseconds.
    package var lasts: Int
    /// The affected processes.
    package var target: Target
    /// For network faults between two groups: the processes on the other side. Empty for all others.
    package var others: [Int]
    /// The strength, in the unit of the kind.
    package var strength: Int

    /// Creates a fault.
    package init(
        number: Int, kind: FaultKind, at: Int, lasts: Int, target: Target, others: [Int] = [], strength: Int = 0
    ) {
        self.number = number
        self.kind = kind
        self.at = at
        self.lasts = lasts
        self.target = target
        self.others = others
        self.strength = strength
    }

    /// Whether a blocked packet is lost. Otherwise it waits until the path is open again.
    var losesPackets: Bool {
        switch kind {
        case .loss: true
        case .split, .oneWay, .bridge, .ring, .flapping: number % 2 == 0
        default: false
        }
    }

    /// Whether a clock violates the configured bounds.
    var disturbsClock: Bool {
        kind.violatesClockAssumptions && (kind != .rate || strength.magnitude > ClaimLedger.maxDriftPPM)
    }

    /// Whether it ends processes.
    var stopsProcesses: Bool {
        switch kind {
        case .crash, .powerLoss, .crashAtWrite, .powerLossAtWrite, .gracefulStop, .wipe, .clientCrash: true
        case .rot, .lostWrite, .misdirectedWrite, .writeError, .syncError, .readError: true
        case .secondProcess, .deletedDirectory: true
        default: false
        }
    }

    /// For example `#12 split at 4200 ms for 1500 ms: node 2 | nodes 1 3, client 4`. `nodes` is the size of the
    /// cluster.
    package func description(nodes: Int) -> String {
        let targetText =
            switch target {
            case .processIndices(let processIndices): Self.describe(processIndices, nodes)
            case .leader: "the leader"
            case .follower: "a follower"
            }
        let rest = others.isEmpty ? "" : " | " + Self.describe(others, nodes)
        let degree = kind.describe(strength: strength)
        return "#\(number) \(kind.rawValue) at \(at) ms for \(lasts) ms: \(targetText)\(rest)"
            + (degree.isEmpty ? "" : ", \(degree)")
    }

    /// For example `nodes 1 3, client 2`.
    private static func describe(_ processIndices: [Int], _ nodes: Int) -> String {
        func group(_ name: String, _ numbers: [Int]) -> [String] {
            if numbers.isEmpty { return [] }
            return [([numbers.count == 1 ? name : name + "s"] + numbers.map(String.init)).joined(separator: " ")]
        }
        let clients = processIndices.filter { $0 >= nodes }.map { $0 - nodes + 1 }
        return (group("node", processIndices.filter { $0 < nodes }.map { $0 + 1 }) + group("client", clients))
            .joined(separator: ", ")
    }
}

/// How often a kind of fault occurs, and how strong it is.
package struct FaultRule: Codable, Hashable, Sendable {
    /// The kind of fault.
    package var kind: FaultKind
    /// Probability per second of the run, in thousandths.
    package var perThousandSeconds: Int
    /// Minimum duration in milliseconds.
    package var lastsAtLeast: Int
    /// Maximum duration in milliseconds.
    package var lastsAtMost: Int
    /// Minimum time in milliseconds between two faults of this kind.
    package var cooldown: Int
    /// Minimum strength.
    package var strengthAtLeast: Int
    /// Maximum strength.
    package var strengthAtMost: Int

    /// Creates a rule.
    package init(
        _ kind: FaultKind, perThousandSeconds: Int, lasts: ClosedRange<Int>, cooldown: Int = 0,
        strength: ClosedRange<Int> = 0...0
    ) {
        self.kind = kind
        self.perThousandSeconds = perThousandSeconds
        self.lastsAtLeast = lasts.lowerBound
        self.lastsAtMost = lasts.upperBound
        self.cooldown = cooldown
        self.strengthAtLeast = strength.lowerBound
        self.strengthAtMost = strength.upperBound
    }
}
