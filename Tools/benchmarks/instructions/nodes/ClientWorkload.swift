import LeaseModel
import LeaseholdBase
import LeaseholdClientCore

/// The work of client cores with the SDK's settings. In each round, 64 clients acquire or renew one managed lease each.
struct ClientWorkload {
    private struct Client {
        var core: ClientCore
        var sockets: [Int] = []
        var lease: LeaseHandle?
        /// The grants, confirmed renewals and releases so far.
        var answerCount = 0
    }

    private var cluster: LockstepCluster
    private var clients: [Client] = []
    /// Whether the calls of the cores run inside ``runCounted(_:)``.
    private var isCounting = false

    /// Returns the number of counted requests.
    static func run(renews: Bool, rounds: Int) throws -> Int {
        var workload = try ClientWorkload()
        try workload.runRound(Self.acquire)
        // The buffers reach their sizes before the count begins.
        for round in -4..<rounds {
            if !renews { try workload.runRound(Self.release) }
            workload.isCounting = round >= 0
            try workload.runRound(renews ? Self.renew : Self.acquire)
            workload.isCounting = false
        }
        return rounds * workload.clients.count
    }

    private init() throws {
        cluster = try LockstepCluster()
        for _ in 0..<1_000 where cluster.leader == nil { cluster.advance(by: .milliseconds(10)) }
        let configuration = ClientConfiguration.library(endpoints: LockstepCluster.clientAddresses, usesTLS: false)
        for number in 1...64 as ClosedRange<UInt64> {
            let core = ClientCore(
                configuration: configuration, instance: ClientInstance(number), seed: number, now: cluster.now.monotonic
            )
            clients.append(Client(core: core))
        }
    }

    // MARK: Requests

    private static func acquire(_ client: inout Client, now: MonotonicTime) {
        let acquire = Acquire(name: "bench/\(client.core.instance.rawValue)", holder: "worker", ttl: .seconds(60))
        _ = try? client.core.acquire(acquire, isManaged: true, now: now)
        client.core.setNonce(now.rawValue)
    }

    private static func renew(_ client: inout Client, now: MonotonicTime) {
        if let lease = client.lease { client.core.renewNow(lease, now: now) }
    }

    private static func release(_ client: inout Client, now: MonotonicTime) {
        if let lease = client.lease { _ = try? client.core.release(lease, now: now) }
    }

    /// Lets each client submit a request, and waits for all answers. The pause before it keeps the clients from being busy.
    private mutating func runRound(_ submit: (inout Client, MonotonicTime) -> Void) throws {
        for _ in 0..<3 { cluster.advance(by: .milliseconds(50)) }
        for index in clients.indices {
            clients[index].answerCount = 0
            runTurn(of: index, submit)
        }
        for _ in 0..<1_000 {
            cluster.advance(by: .milliseconds(1))
            for index in clients.indices { deliverInput(to: index) }
            if clients.allSatisfy({ $0.answerCount == 1 }) { return }
        }
        throw WorkloadFailure(message: "a request has failed")
    }

    // MARK: The driver

    private mutating func deliverInput(to index: Int) {
        for socket in clients[index].sockets {
            let input = cluster.receive(at: socket)
            guard !input.isEmpty else { continue }
            runTurn(of: index) { client, now in
                _ = client.core.received(ConnectionID(slot: socket, generation: 1), input.span.bytes, now: now)
            }
        }
    }

    private mutating func runTurn(of index: Int, _ report: (inout Client, MonotonicTime) -> Void) {
        let now = cluster.now.monotonic
        step(index) { client in
            report(&client, now)
            client.core.endTurn(now: now)
        }
        var next = 0
        while next < clients[index].core.context.effects.count {
            perform(clients[index].core.context.effects[next], of: index)
            next += 1
        }
        step(index) { $0.core.clearEffects() }
    }

    private mutating func step(_ index: Int, _ body: (inout Client) -> Void) {
        guard isCounting else { return body(&clients[index]) }
        runCounted { body(&clients[index]) }
    }

    private mutating func perform(_ effect: ClientEffect, of index: Int) {
        switch effect {
        case .dial(let dial, let address):
            guard let node = LockstepCluster.clientAddresses.firstIndex(of: address) else { return }
            let socket = cluster.connect(to: node)
            clients[index].sockets.append(socket)
            clients[index].core.connected(dial, ConnectionID(slot: socket, generation: 1), now: cluster.now.monotonic)
        case .send(let connection, let range):
            cluster.send(clients[index].core.context.outgoing[range], from: connection.slot)
        case .completed(_, .done(.acquired(let acquired))):
            clients[index].lease = acquired.lease
            clients[index].answerCount += 1
        case .completed(_, .done(.outcome(.released))), .leaseChanged(_, .held): clients[index].answerCount += 1
        default: break
        }
    }
}
