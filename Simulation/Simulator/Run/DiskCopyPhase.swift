import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft

/// An operator starts a clone of a member's disk on a spare machine, and then rolls back a member (property 52).
///
/// The other nodes run until the copy has withdrawn, because their evidence is in memory. After that, any node restarts.
struct DiskCopyPhase {
    private let world: World
    private let list: [Int]
    private var recovery: RecoveryPhase
    private var random: RandomSource

    /// Returns nil if the plan copies no disks.
    init?(_ world: World) {
        guard world.plan.copiesDisks == true, !world.isDiskLow() else { return nil }
        (self.world, list, recovery) = (world, world.plan.nodeLists.finalList, RecoveryPhase(world: world))
        random = world.choices.randomSource(.plan, 412)
    }

    /// Runs the phase, and returns what did not happen.
    mutating func run() -> [String] {
        // A clone of an idle node has all its batches.
        let isIdle = random.chance(1, in: 2)
        if !isIdle { addRunners() }
        if let spare = world.nodes.first(where: { !list.contains($0.processIndex) }) { clone(randomNode(), to: spare) }
        if isIdle { addRunners() }
        if !recovery.hasFailed { rollBack(randomNode()) }
        guard !recovery.hasFailed else { return recovery.livenessFailures }
        world.stopRunners()
        recovery.expectConvergence()
        return recovery.livenessFailures
    }

    private func addRunners() { for _ in 0..<2 { world.addRunner(RunnerPlan()) } }

    private mutating func randomNode() -> SimulatedNode { world.nodes[list[random.integer(in: 0...list.count - 1)]] }

    private mutating func clone(_ original: SimulatedNode, to spare: SimulatedNode) {
        awaitReports()
        let (listing, additions, id) = (spare.listing, world.checks.automation.additions, original.id)
        world.loseDisk(of: spare)
        (spare.listing, spare.declared.list) = (original.listing, list)
        start(spare, from: original.disk.durableCopy(), of: original.declared.incarnation)
        for node in [original, randomNode()] where !recovery.hasFailed { restart([node]) }
        world.run(for: .seconds(2))
        if world.checks.automation.additions != additions || original.id != id {
            world.violate(
                .diskCopiesDoNotVote, by: spare.label, "is added to the cluster", "it is a clone of \(original.label)")
        }
        world.loseDisk(of: spare)
        spare.listing = listing
        if !recovery.hasFailed { recovery.expectConvergence() }
    }

    private mutating func rollBack(_ node: SimulatedNode) {
        let (image, batch) = (node.disk.durableCopy(), node.replica?.journal.lastSyncedBatch ?? 0)
        // The disk may be one batch ahead of its process.
        recovery.expect("a member writes nothing") { [world] in
            node.running?.inPlace { $0.journal.lastSyncedBatch > batch + 1 } == true || world.isDiskLow()
        }
        guard !recovery.hasFailed, !world.isDiskLow() else { return }
        awaitReports()
        world.loseDisk(of: node)
        world.run(for: random.duration(in: .zero...(.seconds(3))))
        start(node, from: image, of: node.declared.incarnation)
        guard !recovery.hasFailed else { return }
        restart(random.chance(1, in: 2) ? list.map { world.nodes[$0] } : [randomNode()])
        recovery.expect("a node that was rolled back has not returned with a new ID") { [world, list] in
            world.hasVoters(list)
        }
    }

    /// Runs until all members are connected, and have exchanged reports.
    private func awaitReports() { world.run(for: .seconds(5)) }

    /// Starts a node with a copy of a directory, and waits until it has withdrawn from consensus.
    private mutating func start(_ node: SimulatedNode, from image: SimulatedDisk, of incarnation: Incarnation) {
        world.markFault(of: node, "gets a copy of a disk")
        (node.disk, node.declared.copiedDirectory, node.declared.hasWithdrawn) = (image, incarnation, false)
        world.start(node)
        world.findings.countEvaluation(of: .diskCopiesDoNotVote)
        guard !world.run(for: .seconds(30), until: { node.declared.hasWithdrawn }), !recovery.hasFailed else { return }
        world.violate(
            .diskCopiesDoNotVote, by: node.label, "does not withdraw from consensus", "its directory is a copy")
    }

    private mutating func restart(_ nodes: [SimulatedNode]) {
        world.checks.recordDisturbance(of: nodes.map(\.processIndex), at: world.now)
        for node in nodes {
            world.markFault(of: node, "crashes")
            world.crash(node, losingPower: random.chance(1, in: 2))
        }
        world.run(for: random.duration(in: .zero...(.seconds(6))))
        for node in nodes { world.start(node) }
    }
}
