import LeaseholdBase

@testable import Raft

/// Nodes with the same node list and a network that loses and delays messages. Their data directories can be wiped. A
/// crash loses what was not stored. The incarnation belongs to the directory.
final class BootstrapCluster {
    struct Node {
        var bootstrap: Bootstrap?
        var incarnation: Incarnation
        var stored: BootstrapEntry?
        var storing: BootstrapEntry?
        var refusals: [BootstrapRefusal] = []
        var completed: BootstrapEntry?
    }

    enum Event {
        case deliver(from: NodeID, to: NodeID, BootstrapMessage)
        case stored(NodeID, Incarnation, life: Int)
    }

    var nodes: [NodeID: Node] = [:]
    var lives: [NodeID: Int] = [:]
    let ids: [NodeID]
    var queue = EventQueue<Event>()
    var time: UInt64 = 1_000_000
    var random: RandomSource
    var loss: UInt64 = 0
    /// What the wall clock of a node shows at time zero.
    var wallSeconds: [NodeID: UInt64] = [:]
    var hasSmallTokens = false
    /// After how many effects a node crashes, possibly in the middle of a step.
    var effectsUntilCrash: [NodeID: Int] = [:]

    init(_ count: UInt64, seed: UInt64) {
        ids = (1...count).map { NodeID($0) }
        random = RandomSource(seed: seed)
        for id in ids { nodes[id] = Node(bootstrap: nil, incarnation: incarnation(id.rawValue)) }
    }

    var now: TimeReading { now(at: ids[0]) }

    func now(at id: NodeID) -> TimeReading {
        let wall = wallSeconds[id, default: 1_750_000_000] * 1_000_000_000 + time
        return TimeReading(monotonic: MonotonicTime(time), wall: WallTime(wall))
    }

    var clusters: Set<ClusterID> { Set(ids.compactMap { nodes[$0]?.stored?.membership.clusterID }) }

    func start(_ id: NodeID, listed: [UInt64]? = nil) {
        guard let node = nodes[id], node.bootstrap == nil else { return }
        lives[id, default: 0] += 1
        if node.stored != nil { return }
        let configuration = BootstrapConfiguration(
            id: id, incarnation: node.incarnation, listed: members(listed ?? ids.map(\.rawValue)),
            hasSmallTokens: hasSmallTokens)
        nodes[id]?.bootstrap = Bootstrap(configuration: configuration, seed: random.next(), now: now)
    }

    func startAll() { for id in ids { start(id) } }

    func crash(_ id: NodeID) {
        lives[id, default: 0] += 1
        nodes[id]?.bootstrap = nil
        nodes[id]?.storing = nil
        nodes[id]?.completed = nil
    }

    func wipe(_ id: NodeID) {
        crash(id)
        nodes[id]?.stored = nil
        nodes[id]?.refusals = []
        nodes[id]?.incarnation = Incarnation(random.next() | 1)
    }

    func run(_ milliseconds: UInt64) {
        let end = time + milliseconds * 1_000_000
        while true {
            var next = queue.nextTime ?? .max
            for id in ids { if let deadline = nodes[id]?.bootstrap?.deadline { next = min(next, deadline.rawValue) } }
            guard next <= end else { break }
            time = max(time, next)
            if let id = ids.first(where: { (nodes[$0]?.bootstrap?.deadline ?? .never).rawValue <= time }) {
                step(id, .tick)
            } else if let event = queue.next() {
                switch event {
                case .deliver(let from, let to, let message): receive(message, from: from, to: to)
                case .stored(let id, _, let life):
                    guard lives[id] == life, let entry = nodes[id]?.storing else { break }
                    nodes[id]?.stored = entry
                    step(id, .stored)
                }
            }
        }
        time = end
    }

    private func receive(_ message: BootstrapMessage, from: NodeID, to: NodeID) {
        if nodes[to]?.bootstrap != nil { return step(to, .received(from: from, message)) }
        // A restarted node with a bootstrap entry answers like any member of the cluster.
        if let stored = nodes[to]?.stored, case .announcement(_, let incarnation, _) = message {
            send(
                Bootstrap.response(
                    toAnnouncementOf: from, incarnation, membership: stored.membership, bootstrapPayload: stored.payload
                ),
                from: to, to: from)
        }
    }

    private func step(_ id: NodeID, _ event: BootstrapEvent) {
        var effects: [BootstrapEffect] = []
        nodes[id]?.bootstrap?.step(event, now: now(at: id), into: &effects)
        for effect in effects {
            if let left = effectsUntilCrash[id] {
                effectsUntilCrash[id] = left - 1
                if left == 0 {
                    effectsUntilCrash[id] = nil
                    return crash(id)
                }
            }
            switch effect {
            case .send(let to, let message): send(message, from: id, to: to)
            case .store(let entry):
                nodes[id]?.storing = entry
                queue.add(
                    .stored(id, nodes[id]?.incarnation ?? .unknown, life: lives[id] ?? 0), at: time + 1_000_000)
            case .completed(let entry): nodes[id]?.completed = entry
            case .refused(_, let refusal): nodes[id]?.refusals.append(refusal)
            }
        }
    }

    private func send(_ message: BootstrapMessage, from: NodeID, to: NodeID) {
        if loss > 0, random.chance(loss, in: 100) { return }
        queue.add(.deliver(from: from, to: to, message), at: time + UInt64(random.integer(in: 50_000...40_000_000)))
    }
}
