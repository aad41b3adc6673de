/// Decides to which nodes a TCP load balancer sends new connections, in turn. By default it has no health checks.
struct SimulatedBalancer {
    /// The indices of the nodes that have failed.
    var failedNodes: [Int] = []
    /// The true time at which the balancer stops offering them.
    var dropsAt: UInt64 = 0

    /// Until it drops the failed nodes, the balancer is as unlucky as it can be, and offers only those.
    func offeredNodes(of count: Int, at now: UInt64) -> [Int] {
        let isUnlucky = now < dropsAt && !failedNodes.isEmpty
        return isUnlucky ? failedNodes : (0..<count).filter { !failedNodes.contains($0) }
    }
}
