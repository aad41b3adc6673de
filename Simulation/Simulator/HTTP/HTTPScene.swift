import LeaseholdBase

/// The gateways, proxies and programs of a run. They exist during its fault phase.
final class HTTPScene {
    unowned let world: World
    let plan: HTTPPlan
    var checks: HTTPChecks
    private var separateGateways: [SimulatedGateway] = []
    /// Proxies and programs.
    private var processes: [HTTPProcess] = []

    private static let checkInterval = Nanoseconds.milliseconds(100)

    init(_ plan: HTTPPlan, in world: World) {
        (self.world, self.plan, checks) = (world, plan, HTTPChecks(plan))
    }

    /// Adds and starts all processes. Two instances of each program compete for one lease.
    func start() {
        let machines = (0..<2).map { $0 < world.clients.count ? world.clients[$0] : nil }
        world.httpPorts = world.nodes.map { SimulatedGateway(beside: $0, in: world) }
        separateGateways = machines.map { SimulatedGateway(beside: $0, in: world) }
        let (nodes, local) = (world.httpPorts.map(publicAddress), separateGateways.map(publicAddress))
        for (number, gateway) in separateGateways.enumerated() {
            processes.append(LibraryClient(number, addresses: nodes, beside: gateway, in: self))
            processes.append(ConsulLock(number, address: local[number], beside: gateway, in: self))
            processes.append(PatroniNode(number, address: local[number], beside: gateway, in: self))
            // The proxy knows no streams.
            processes.append(WatchingScript(address: gateway.address, beside: gateway, in: world))
            // Electors share connections only if they use the same proxy.
            let host = plan.hasProxies ? 0 : number
            processes.append(KubernetesElector(number, address: local[host], beside: separateGateways[host], in: self))
            for script in [number, number + 2] {
                processes.append(BlockingScript(script, addresses: nodes, beside: gateway, in: self))
            }
        }
        if plan.usesManyKeys {
            processes.append(PollingScript(address: local[0], beside: separateGateways[0], in: self))
        }
        // Traces number these processes like clients.
        for process in world.httpPorts + separateGateways + processes as [SimulatedProcess] {
            world.record(.log, process.processIndex) { "is \(process.label)" }
        }
        for gateway in world.httpPorts + separateGateways where gateway.node?.isUp != false { gateway.start() }
        for process in processes { process.start() }
        check()
    }

    /// The address at which programs reach a gateway.
    private func publicAddress(of gateway: SimulatedGateway) -> String {
        guard plan.hasProxies else { return gateway.address }
        let proxy = SimulatedProxy(for: gateway, in: world)
        processes.append(proxy)
        return proxy.address
    }

    /// Ends all processes without any cleanup. Their leases must expire.
    func stop() {
        world.http = nil
        for process in processes { process.stop() }
        for gateway in exchange(&world.httpPorts, with: []) + separateGateways { gateway.stop() }
    }

    private func check() {
        checks.checkWaiters(&world.findings)
        checks.checkReadiness(of: separateGateways, world)
        for gateway in world.httpPorts where plan.checksProgress { gateway.checkBlockingAcquires() }
        world.schedule(after: Self.checkInterval) { [unowned world] in world.http?.check() }
    }
}

extension World {
    /// The gateway in the process of a node.
    func httpPort(of process: SimulatedProcess) -> SimulatedGateway? { httpPorts.first { $0.node === process } }

    /// Adds and starts the gateways and their clients, if the plan has them.
    func addHTTP() {
        http = plan.http.map { HTTPScene($0, in: self) }
        http?.start()
    }
}
