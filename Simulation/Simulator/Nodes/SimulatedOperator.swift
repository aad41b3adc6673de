import DiskSimulator
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdReplica
import LeaseholdWire

/// Runs `leasehold init` until the cluster exists. If the plan says so, it repeats the command during all faults.
///
/// It works at the machines of the nodes, so partitions do not affect it. Its requests can be late, its responses can be
/// lost, and its command can be interrupted.
final class SimulatedOperator {
    private unowned let world: World
    private var random: RandomSource
    private var command: ClusterInitializer?
    private var commandEndsAt: UInt64 = 0
    private var round = 0
    private var responses: [InitializeResponse] = []
    /// Requests that wait for the next turn of their node.
    private var requests: [(node: Int, round: Int, request: InitializeRequest)] = []

    /// A founder accepts responses for 2 s. So it must know what another node has known for this long.
    private static let reportAge: UInt64 = 3_000_000_000

    init(_ world: World) {
        self.world = world
        random = world.choices.randomSource(.plan, 132)
        scheduleRound(after: ClusterInitializer.retryInterval)
    }

    private var isCareless: Bool { world.plan.declared?.repeatsInit == true && !world.faultEngine.hasStopped }

    private func scheduleRound(after delay: Nanoseconds) { world.schedule(after: delay) { self.runRound() } }

    /// Ends the command, and its requests in flight.
    func cancelCommand() { (command, requests) = (nil, []) }

    private func runRound() {
        let outcome = command?.record(responses)
        (responses, round) = ([], round + 1)
        if command != nil, outcome != nil || world.now >= commandEndsAt {
            command = nil
            return scheduleRound(after: .milliseconds(Int64(random.integer(in: 1...1_000))))
        }
        if command == nil {
            guard isCareless || world.checks.automation.cluster == nil else { return }
            // Lasting faults begin at a fixed time, so no command may be wasted on a machine that is not declared yet.
            let last = world.plan.lasting == nil ? world.nodes.count - 1 : 0
            let node = world.nodes[random.integer(in: 0...last)]
            command = ClusterInitializer(endpoints: [node.listing.clientAddress])
            commandEndsAt = world.now + UInt64(random.integer(in: (isCareless ? 50 : 2_000)...3_000)) * 1_000_000
        }
        guard let command else { return }
        for node in world.nodes where node.isUp && command.endpoints.contains(node.listing.clientAddress) {
            requests.append((node.processIndex, round, command.request))
            world.scheduleTurn(node)
        }
        scheduleRound(after: ClusterInitializer.retryInterval)
    }

    /// Passes its requests to a node at the beginning of a turn. They may have been sent to an earlier process.
    func deliverRequests(to node: SimulatedNode, now: TimeReading) {
        guard !requests.isEmpty else { return }
        for pending in requests where pending.node == node.processIndex && !isBeyondGuarantee(at: node) {
            guard let response = node.running?.replica.initialize(pending.request, now: now) else { continue }
            if pending.round == round, !(isCareless && random.chance(1, in: 10)) { responses.append(response) }
        }
        requests.removeAll { $0.node == node.processIndex }
    }

    /// Whether a cluster may exist, and no directory in a node's list has ever known one. The command then initializes
    /// a second cluster, as the manual warns.
    private func isBeyondGuarantee(at node: SimulatedNode) -> Bool {
        guard world.checks.automation.cluster != nil || world.nodes.contains(where: \.declared.belongsToCluster) else {
            return false
        }
        return node.declared.knowsClusterSince == nil
            && !node.declared.list.contains { index in
                world.nodes[index].declared.knowsClusterSince.map { $0 + Self.reportAge < world.now } ?? false
            }
    }
}
