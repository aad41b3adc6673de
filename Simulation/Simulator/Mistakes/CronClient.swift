internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReplica
internal import LeaseholdWire

/// A client with three endpoints that restarts for each acquire, like a cron job. So it chooses a cluster each time.
///
/// One endpoint may lead to the stranger. The client may use the stranger's cluster only if no node with data answers
/// at the other endpoints.
final class CronClient: CoreProcess {
    private static let period: UInt64 = 1_000_000_000
    /// The longest pause of a node whose answer must still count. The client waits 2 s, and the answer needs the rest
    /// of that time.
    private static let maxDelay: UInt64 = 1_800_000_000

    private unowned let scene: MistakeScene
    private let machines: [SimulatedNode]
    /// The nodes with data that were running at the client's endpoints when this process started, except the stranger.
    private var answering: [NodeProcess] = []
    private var floor: MistakeScene.Grant?
    private var hasSubmitted = false
    private var startedAt: UInt64 = 0
    private var endedAt: UInt64?

    init(at machines: [SimulatedNode], in scene: MistakeScene, _ world: World) {
        self.scene = scene
        self.machines = machines
        let label = "the cron job of machines \(machines.map { $0.processIndex + 1 })"
        super.init(label: label, endpoints: machines.map(\.listing.clientAddress), world)
    }

    override var deadline: MonotonicTime { core.deadline }

    /// Restarts the client one period after its acquire has ended. Call it at short intervals.
    func restartIfDue(_ world: World) {
        guard let endedAt, world.now - endedAt >= Self.period else { return }
        self.endedAt = nil
        hasSubmitted = false
        restart(world)
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        guard !exchange(&hasSubmitted, with: true) else { return }
        startedAt = world.now
        floor = scene.highestGrant
        answering = machines.filter { $0 !== world.stranger && $0.facts?.hasData == true }.map(NodeProcess.init)
        let acquire = Acquire(name: "\(processIndex)/\(startCount)", holder: "cron", ttl: .seconds(1))
        _ = try core.acquire(acquire, isManaged: false, timeout: .seconds(3), now: now)
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        guard case .completed(_, let result) = effect else { return }
        endedAt = world.now
        guard case .done(.acquired(let claim)) = result, case .holding(let token, _) = claim.status else { return }
        guard core.clusterID == world.stranger.facts?.cluster else {
            let grant = MistakeScene.Grant(token: token, cluster: core.clusterID, receivedAt: world.now)
            return scene.record(grant, above: floor, through: .endpoints(machines.map(\.processIndex)), by: self)
        }
        if let other = answering.first(where: { !$0.hasEnded && couldAnswerInTime($0.node) }) {
            world.violate(
                .mistakesGiveNoSecondHolder, by: label, "gets a lease from the stranger",
                "\(other.node.label) answers for another cluster")
        }
    }

    /// Whether a node's pause ended early enough for it to answer while the client was choosing a cluster.
    ///
    /// The limit is lower if the node's listen queue was full and dropped the client's connection request. TCP repeats
    /// that request only once within 2 s, so the node must have resumed by then.
    private func couldAnswerInTime(_ node: SimulatedNode) -> Bool {
        let wasDropped = node.lastDroppedDialAt[processIndex].map { $0 >= startedAt } ?? false
        return node.pausedUntil < startedAt + (wasDropped ? World.retryDelays[0] : Self.maxDelay)
    }
}
