internal import DiskSimulator
internal import LeaseholdBase

/// What an operator who errs does to three nodes. A fourth machine runs clones, and a fifth one an unrelated cluster,
/// the *stranger*. Times are in milliseconds.
package struct MistakePlan: Codable, Hashable, Sendable {
    /// How the cluster has come to its present state, after the images of the disks were taken.
    package enum History: String, Codable, CaseIterable, Sendable {
        case healthy
        /// The last node has been down since.
        case lagging
        /// The first node was the only one.
        case grown
        /// Like `grown`, but the cluster comes from a restore whose quarantine has ended.
        case restored

        var beginsWithOneNode: Bool { self == .grown || self == .restored }

        /// When the first step may begin.
        var duration: Int {
            switch self {
            case .healthy, .lagging: 8_000
            case .grown: 22_000
            case .restored: 28_000
            }
        }
    }

    package struct Step: Codable, Hashable, Sendable {
        package enum Kind: String, Codable, CaseIterable, Sendable {
            /// The node restarts with the early image of its disk.
            case rollBack
            /// The spare machine starts with a copy of the node's disk, and with its name.
            case clone
            /// The node restarts with an empty disk.
            case wipe
            /// The node restarts with a restore of the early backup.
            case restore
            /// The node gets a list with only its own name.
            case listAlone
            /// The stranger is added to the node's list, and takes the node's place among the endpoints of a new client.
            case listStranger
            case stop
            /// The node starts, or restarts if it runs.
            case start
            /// The node loses its state in memory. It is asked to lead five seconds later.
            case corrupt
        }

        package var kind: Kind
        package var node: Int
        /// The time after the step before.
        package var pause = 0
    }

    package var history = History.healthy
    /// Whether the images are from before `init`. Otherwise they are from just after it.
    package var hasEmptyImages = false
    package var steps: [Step] = []
    /// For how long the cluster is watched after the last step.
    package var watch = 10_000

    /// The valid ranges in a replay file.
    func rangeChecks(nodes: Int) -> [RangeCheck] {
        [RangeCheck("nodes", nodes, 5...5), RangeCheck("mistakes.watch", watch, 0...Plan.maxTime)]
            + steps.flatMap {
                [
                    RangeCheck("mistakes.steps.node", $0.node, 0...2),
                    RangeCheck("mistakes.steps.pause", $0.pause, 0...Plan.maxTime),
                ]
            }
    }
}

extension Plan {
    /// Creates a plan of the profile `sequences`. The seed selects one of the ``MistakeSequences``, and its timing.
    init(sequenceSeed seed: UInt64) {
        var (mistakes, random) = (MistakeSequences.case(of: seed), SeededChoices(seed: seed).randomSource(.plan))
        mistakes.hasEmptyImages = random.chance(1, in: 4)
        for index in mistakes.steps.indices.dropFirst() {
            mistakes.steps[index].pause = [0, 0, 1_500, 7_000][random.integer(in: 0...3)]
        }
        self.init(mistakes, profile: .sequences, seed: seed)
    }

    /// Creates a plan of the profile `mistakes`: up to six steps at any time, beside ordinary faults.
    init(mistakeSeed seed: UInt64) {
        var (mistakes, random) = (MistakePlan(), SeededChoices(seed: seed).randomSource(.plan))
        let kinds = MistakePlan.Step.Kind.allCases
        mistakes.history = MistakePlan.History.allCases[random.integer(in: 0...3)]
        mistakes.hasEmptyImages = random.chance(1, in: 4)
        mistakes.steps = (0..<random.integer(in: 1...6)).map { _ in
            MistakePlan.Step(
                kind: kinds[random.integer(in: 0...kinds.count - 1)], node: random.integer(in: 0...2),
                // Some pauses outlast the delays of the automation.
                pause: random.integer(in: 0...[100, 3_000, 10_000, 50_000][random.integer(in: 0...3)]))
        }
        self.init(mistakes, profile: .mistakes, seed: seed)
        faults = (0..<random.integer(in: 0...4)).map { number in
            let (kind, node) = (
                [FaultKind.crash, .powerLoss, .pause, .split][random.integer(in: 0...3)], random.integer(in: 0...2)
            )
            return Fault(
                number: number + 1, kind: kind, at: random.integer(in: mistakes.history.duration + 500...faultDuration),
                lasts: random.integer(in: 200...8_000), target: .processIndices([node]),
                others: kind == .split ? (0..<nodes).filter { $0 != node && ($0 >= 3 || random.chance(3, in: 4)) } : [])
        }
    }

    package init(_ mistakes: MistakePlan, profile: Profile, seed: UInt64) {
        self.init(seed: seed)
        (self.profile, self.mistakes, nodes, core, clients, snapshots) = (profile, mistakes, 5, Array(0..<5), 0, nil)
        declared = DeclaredPlan(list: mistakes.history.beginsWithOneNode ? [0] : [0, 1, 2], nodes: nodes)
        declared?.lists[4] = [4]
        // With the initialization delay, and with tokens from the clock, as in production.
        declared?.repeatsInit = true
        clocks.wallError = 0
        faultDuration = mistakes.steps.reduce(mistakes.history.duration + mistakes.watch) { $0 + $1.pause }
    }
}
