import LeaseholdBase
import LeaseholdWire
import Testing

@testable import LeaseholdClientCore

struct ConnectionPoolTests {
    private var context = ClientContext(seed: 1, now: MonotonicTime(1_000_000_000))

    private mutating func pool(_ endpoints: [String] = ["n1:1", "n2:2", "n3:3"]) -> ConnectionPool {
        ConnectionPool(ClientConfiguration(endpoints: endpoints), instance: ClientInstance(1), &context.random)
    }

    /// Connects an endpoint to the node with the next number.
    private mutating func connect(_ index: Int, in pool: inout ConnectionPool) {
        pool.dial(index, &context)
        let connection = ConnectionID(UInt64(index) + 1)
        pool.beginHandshake(index, over: connection, cluster: .uninitialized, &context)
        let welcome = ServerHello(
            cluster: ClusterID(high: 1, low: 1), node: NodeID(UInt64(index) + 1),
            logTime: .zero, leader: hint(nil, 0))
        pool.open(index, connection, welcome, now: context.now)
        pool.recordContact(with: index, now: context.now)
        #expect(pool.brokenInvariant == nil)
    }

    private func hint(_ node: UInt64?, _ term: UInt64) -> LeaderHint {
        LeaderHint(node: node.map { NodeID($0) }, clientAddress: node.map { "n\($0):\($0)" } ?? "", term: Term(term))
    }

    @Test mutating func discoveredAddressIsNoAlternativeToALoadBalancer() {
        var (balanced, listed) = (pool(["balancer:1"]), pool())
        _ = balanced.endpoint(at: "n2:2") { _ in false }
        #expect(balanced.endpoints.count == 2 && !balanced.canHedge && listed.canHedge)
    }

    @Test mutating func reportWithTheHigherTermWins() {
        var pool = pool()
        for index in 0..<3 { connect(index, in: &pool) }
        let first = pool.handleReport(hint(2, 5), from: 0, isPinned: { _ in false }, &context)
        #expect(first == .leaderChanged && pool.leader == 1)
        // The old leader does not know yet that its term has ended.
        let late = pool.handleReport(hint(3, 4), from: 2, isPinned: { _ in false }, &context)
        #expect(late == .unchanged && pool.leader == 1)
        let unknown = pool.handleReport(hint(nil, 5), from: 1, isPinned: { _ in false }, &context)
        #expect(unknown == .leaderUnknown && pool.leader == nil && pool.brokenInvariant == nil)
    }

    @Test mutating func adjacentBytesBecomeOneSend() {
        var pool = pool()
        connect(0, in: &pool)
        context.clearOutput()
        pool.finishSends()
        for byte in UInt8(1)...3 {
            let start = context.outgoing.count
            context.outgoing.append(byte)
            pool.queueSend(from: start, to: 0, &context)
        }
        guard context.effects.count == 1, case .send(_, 0..<3) = context.effects[0] else {
            Issue.record("\(context.effects)")
            return
        }
        // The driver has processed the effect. Later bytes need another one.
        pool.finishSends()
        context.outgoing.append(4)
        pool.queueSend(from: 3, to: 0, &context)
        #expect(context.effects.count == 2)
    }

    @Test mutating func fullPoolReplacesOnlyUnusedDiscoveredEndpoints() {
        var pool = pool(["n1:1"])
        for number in 2...ClientLimits.endpoints {
            #expect(pool.endpoint(at: "n\(number):1", isPinned: { _ in false }) == number - 1)
        }
        let replaced = pool.endpoint(at: "new:1", isPinned: { $0 == 1 })
        #expect(replaced == 2 && pool.endpoints[2].address == "new:1")
        let none = pool.endpoint(at: "newer:1", isPinned: { _ in true })
        #expect(none == nil && pool.endpoints.count == ClientLimits.endpoints)
    }

    @Test mutating func dialIsPostponedAfterADisconnection() {
        var pool = pool(["n1:1"])
        connect(0, in: &pool)
        pool.markDisconnected(0, at: context.now, shortestTTL: nil, &context)
        #expect(pool.endpoints[0].isIdle && pool.endpoints[0].nextDialAt >= context.now)
        #expect(pool.leader == nil && pool.brokenInvariant == nil)
    }
}
