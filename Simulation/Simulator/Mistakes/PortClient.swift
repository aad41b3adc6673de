internal import LeaseholdBase

/// A script that acquires new leases at the HTTP port of one node, and checks that they come from that node's cluster.
final class PortClient: HTTPProcess {
    private unowned let scene: MistakeScene
    private let port: SimulatedGateway
    private var requestCount = 0

    init(of port: SimulatedGateway, in scene: MistakeScene) {
        self.scene = scene
        self.port = port
        super.init("the client of \(port.label)", beside: nil, in: port.world)
    }

    override func run() {
        requestCount += 1
        let body = #"{"name": "\#(processIndex)/\#(requestCount)", "ttl": "1s"}"#
        let floor = scene.highestGrant
        let clusterBefore = port.node?.facts?.cluster
        send("POST /leasehold/v1/acquire", body, to: port.address, timeout: .seconds(2)) { [unowned self] response in
            after(.seconds(1)) { [unowned self] in run() }
            guard let node = port.node, let response, response.status == 200,
                let token = response.json["token"]?.stringValue.flatMap({ UInt64($0) })
            else { return }
            // The node may have joined a cluster or ended while the request was under way.
            let own = [clusterBefore, node.facts?.cluster].compactMap { $0 }
            let named = response.field("Leasehold-Cluster") ?? ""
            guard let cluster = own.first(where: { $0.description == named }) else {
                return world.violate(
                    .mistakesGiveNoSecondHolder, by: port.label, "grants a lease of cluster \(named)",
                    "its node belongs to another cluster")
            }
            let grant = MistakeScene.Grant(token: FencingToken(token), cluster: cluster, receivedAt: world.now)
            scene.record(grant, above: floor, through: .httpPort(node.processIndex), by: self)
        }
    }
}
