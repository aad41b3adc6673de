import LeaseholdBase
import LeaseholdReplica
import TestSupport
import XCTest

@testable import Simulator

/// Three nodes, two gateways and a caller, in virtual time. All code between the bytes of HTTP and the disks is real.
final class GatewayScene {
    /// A request in flight.
    final class Pending {
        var response: HTTPMessage?
    }

    let world: World
    let gateways: [SimulatedGateway]
    /// Each keeps its own connections.
    let callers: [HTTPProcess]

    /// - Parameters:
    ///   - isDirect: Whether the gateways have `--http-direct`.
    ///   - isInNodes: Whether each node has one. Otherwise there are two separate gateways.
    init(isDirect: Bool = true, isInNodes: Bool = false) {
        var plan = Plan(seed: 1)
        (plan.clients, plan.network.tailPerTenThousand, plan.process.heartbeat) = (0, 0, 100)
        plan.http = HTTPPlan()
        plan.http?.hasProxies = !isDirect
        let world = World(plan)
        self.world = world
        world.startAll()
        gateways = (isInNodes ? world.nodes as [SimulatedNode?] : [nil, nil]).map {
            SimulatedGateway(beside: $0, in: world)
        }
        callers = (0..<2).map { HTTPProcess("caller \($0)", beside: nil, in: world) }
        world.run(for: .seconds(5)) {
            world.checks.committedIndex > .zero && world.nodes.contains { $0.replica?.isLeader == true }
        }
        for gateway in gateways { gateway.start() }
        for caller in callers { caller.start() }
        world.run(for: .milliseconds(500))
    }

    deinit {
        assertEmpty(world.violations)
        for caller in callers { caller.stop() }
        for gateway in gateways { gateway.stop() }
        world.discardEvents()
    }

    var leader: SimulatedNode { world.nodes.first { $0.replica?.isLeader == true } ?? world.nodes[0] }

    /// Sends a request such as `GET /readyz`. A path without a leading slash belongs to the JSON API.
    func begin(_ line: String, _ body: String = "", fields: [String] = [], at gateway: Int = 0, by caller: Int = 0)
        -> Pending
    {
        let (pending, parts) = (Pending(), line.split(separator: " "))
        let target = parts[1].hasPrefix("/") ? line : "\(parts[0]) /leasehold/v1/\(parts[1])"
        callers[caller].send(target, body, fields: fields, to: gateways[gateway].address, timeout: nil) {
            pending.response = $0
        }
        return pending
    }

    /// Runs until a response arrives. Returns it with the time that this has taken.
    func finish(_ pending: Pending) -> (response: HTTPMessage, milliseconds: Int) {
        let start = world.now
        world.run(for: .seconds(30)) { pending.response != nil }
        return (pending.response ?? HTTPMessage("HTTP/1.1 000 None"), Int((world.now - start) / 1_000_000))
    }

    /// Sends a request, and waits for its response.
    @discardableResult
    func call(_ line: String, _ body: String = "", fields: [String] = [], at gateway: Int = 0, by caller: Int = 0)
        -> HTTPMessage
    {
        finish(begin(line, body, fields: fields, at: gateway, by: caller)).response
    }
}
