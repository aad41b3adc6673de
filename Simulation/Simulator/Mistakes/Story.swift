/// An example run of mistakes. Its transcript is stored in `Simulation/Stories`, to show readers how the nodes react.
package struct Story: Sendable {
    private typealias Step = MistakePlan.Step

    package let name: String
    /// A short description of what the story shows.
    package let summary: String
    package let plan: Plan

    private init(
        _ name: String, _ history: MistakePlan.History = .healthy, _ steps: [Step], watch: Int, _ summary: String
    ) {
        (self.name, self.summary) = (name, summary)
        plan = Plan(MistakePlan(history: history, steps: steps, watch: watch), profile: .mistakes, seed: 1)
    }

    package static let all = [
        Story(
            "lost-disk", .healthy, [Step(kind: .wipe, node: 2)], watch: 40_000,
            "A node returns with an empty disk. It joins with a new ID, and replaces the old one after 30 s of silence."
        ),
        Story(
            "clone", .healthy, [Step(kind: .clone, node: 1)], watch: 10_000,
            "A copy of a running node starts on another machine. It withdraws, and the original stays."),
        Story(
            "rollback", .healthy, [Step(kind: .rollBack, node: 2)], watch: 40_000,
            "One disk returns to an earlier state. The others have seen a later one, so the node withdraws and is replaced."
        ),
        Story(
            "rollback-beside-lagging-node", .lagging, [Step(kind: .rollBack, node: 1), Step(kind: .start, node: 2)],
            watch: 10_000,
            "A rolled-back node and one that was down are a majority without the last writes. The objection comes first."
        ),
        Story(
            "rollback-before-growth", .grown, [Step(kind: .stop, node: 2), Step(kind: .rollBack, node: 0)],
            watch: 10_000,
            "A disk returns to when its node was the only voter. A node that it does not know suspends it."),
        Story(
            "rollback-without-witness", .healthy, (0..<3).map { Step(kind: .rollBack, node: $0) }, watch: 10_000,
            "All disks return to an earlier state. No node has seen a later one, so nothing is guaranteed."),
        Story(
            "changed-list", .healthy, [Step(kind: .listAlone, node: 2), Step(kind: .wipe, node: 2)], watch: 10_000,
            "A node loses its disk, and lists only itself. The others dial it, so init initializes no second cluster."),
        Story(
            "restore", .healthy,
            [Step(kind: .wipe, node: 1), Step(kind: .wipe, node: 2), Step(kind: .restore, node: 0, pause: 2_000)],
            watch: 20_000, "Two disks are lost. A backup is restored on one node, and the others join it."),
        Story(
            "restore-on-every-node", .healthy,
            (0..<3).map { Step(kind: .restore, node: $0) } + [
                Step(kind: .wipe, node: 1, pause: 15_000), Step(kind: .wipe, node: 2),
            ],
            watch: 20_000, "Three restores make three clusters. None grants a lease until two of them are emptied."),
        Story(
            "diverged-node", .healthy, [Step(kind: .corrupt, node: 1)], watch: 40_000,
            "The state of one node differs. The majority outvotes it, and it is replaced like a lost disk."),
    ]
}
