internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReplica
internal import LeaseholdWire

/// A client that knows the address of only one machine, and uses whichever cluster answers there. That exposes it to
/// every second cluster.
///
/// All such clients compete for one shared lease, which tests mutual exclusion. Each also acquires new leases
/// regularly, which tests that tokens rise.
final class MachineClient: CoreProcess {
    static let ttl = Nanoseconds.seconds(4)
    private static let pause = Nanoseconds.milliseconds(300)

    private unowned let scene: MistakeScene
    private let machine: SimulatedNode
    /// The requests in flight. `floor` is the grant with the highest token at the time of the request.
    private var requests: [(handle: RequestHandle, isShared: Bool, floor: MistakeScene.Grant?)] = []
    private var nextRequest = MonotonicTime.zero
    private var requestCount = 0
    private var held: (grant: MistakeScene.Grant, until: MonotonicTime)?

    /// Whether the client's machine now belongs to another cluster than the client. The client may still reach its own
    /// cluster, at addresses that it has discovered.
    var isStranded: Bool {
        let cluster = machine.facts?.cluster ?? .uninitialized
        return cluster != .uninitialized && core.clusterID != .uninitialized && cluster != core.clusterID
    }

    init(at machine: SimulatedNode, in scene: MistakeScene, _ world: World) {
        self.scene = scene
        self.machine = machine
        super.init(label: "client \(machine.processIndex + 1)", endpoints: [machine.listing.clientAddress], world)
    }

    /// Returns the client's grant of the shared lease, if the client considers that grant valid at this true time.
    func holding(at time: UInt64) -> MistakeScene.Grant? {
        held.flatMap { reading(at: time).monotonic < $0.until ? $0.grant : nil }
    }

    override var deadline: MonotonicTime { min(nextRequest, core.deadline) }

    override func restart(_ world: World) {
        requests = []
        held = nil
        super.restart(world)
    }

    override func submitRequests(_ now: MonotonicTime, _ world: World) throws(SubmissionError) {
        guard now >= nextRequest else { return }
        (nextRequest, requestCount) = (now + Self.pause, requestCount + 1)
        for isShared in [true, false]
        where !requests.contains(where: { $0.isShared == isShared }) && !(isShared && held != nil) {
            let acquire = Acquire(
                name: isShared ? "shared" : "\(processIndex)/\(requestCount)", holder: label,
                ttl: isShared ? Self.ttl : .seconds(1))
            let handle = try core.acquire(acquire, isManaged: isShared, timeout: .seconds(1), now: now)
            requests.append((handle, isShared, scene.highestGrant))
        }
    }

    override func handleEffect(_ effect: ClientEffect, _ now: MonotonicTime, _ world: World) {
        switch effect {
        case .completed(let handle, let result):
            guard let index = requests.firstIndex(where: { $0.handle == handle }) else { return }
            let request = requests.remove(at: index)
            guard case .done(.acquired(let claim)) = result, case .holding(let token, _) = claim.status else { return }
            let grant = MistakeScene.Grant(token: token, cluster: core.clusterID, receivedAt: world.now)
            scene.record(grant, above: request.floor, through: .clientPort(machine.processIndex), by: self)
            if request.isShared { scene.checkExclusion(of: grant, by: self) }
            if claim.lease != nil { held = (grant, claim.heldUntil) }
        case .leaseChanged(_, .held(let until)): held?.until = until
        case .leaseChanged(_, .lost):
            held = nil
            world.record(.log, processIndex) { "\(label) loses the lease" }
        default: break
        }
    }
}
