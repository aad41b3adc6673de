import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire
import TestSupport
import XCTest

/// Three clients with random network faults and elections. Their three nodes share one state machine. The simulator
/// tests clients with complete clusters.
private struct World {
    enum Event {
        case clientTurn(Int)
        case toClient(Int, ConnectionID, [UInt8])
        case toNode(Int, ConnectionID, [UInt8])
        case dialed(Int, DialID, node: Int)
        case closedAtClient(Int, ConnectionID)
        case newLeader
        case submit(Int)
    }

    struct Link {
        var client: Int
        var node: Int
        var isOpen = true
        var lastToClient = MonotonicTime.zero
        var lastToNode = MonotonicTime.zero
    }

    struct ClientState {
        var core: ClientCore
        /// The client is paused until this time.
        var pausedUntil = MonotonicTime.zero
        var offset: Nanoseconds
        var open: Set<RequestHandle> = []
        var lost: Set<LeaseHandle> = []
        var released: [LeaseHandle] = []
        var completed = 0
        var granted = 0
    }

    var random: RandomSource
    var now = MonotonicTime(10_000_000_000_000)
    var queue: [(time: MonotonicTime, number: Int, event: Event)] = []
    var number = 0
    var clients: [ClientState] = []
    var links: [ConnectionID: Link] = [:]
    var leader: Int? = 0
    var term: UInt64 = 1
    var machine = StateMachine()
    var index: UInt64 = 0
    var output = ApplyOutput()
    var tokens: [String: UInt64] = [:]
    var failures: [String] = []
    /// Faults end at this time. Then all requests must complete.
    let faultsEndAt: MonotonicTime
    let startedAt: MonotonicTime

    init(seed: UInt64) {
        random = RandomSource(seed: seed)
        startedAt = now
        faultsEndAt = now + .seconds(60)
        for client in 0..<3 {
            let offset = Nanoseconds.seconds(Int64(client) * 100)
            var configuration = ClientConfiguration(endpoints: ClientHarness.addresses)
            configuration.attemptTimeout = .milliseconds(500)
            configuration.sendsEarlyAttempts = client > 0
            clients.append(
                ClientState(
                    core: ClientCore(
                        configuration: configuration, instance: ClientInstance(UInt64(client) + 1),
                        seed: random.next(), now: now + offset), offset: offset))
            after(.zero, .submit(client))
        }
        after(.seconds(2), .newLeader)
    }

    mutating func after(_ delay: Nanoseconds, _ event: Event) { at(now + delay, event) }

    mutating func at(_ time: MonotonicTime, _ event: Event) {
        number += 1
        var position = queue.count
        while position > 0, queue[position - 1].time <= time { position -= 1 }
        queue.insert((time, number, event), at: position)
    }

    var hasHealed: Bool { now >= faultsEndAt }

    mutating func chance(_ numerator: UInt64, in denominator: UInt64) -> Bool {
        !hasHealed && random.chance(numerator, in: denominator)
    }

    mutating func latency() -> Nanoseconds {
        chance(1, in: 30)
            ? random.duration(in: .milliseconds(50)...(.seconds(2)))
            : random.duration(in: .microseconds(50)...(.milliseconds(5)))
    }

    mutating func run() {
        var turnsLeft = 2_000_000
        while let next = queue.popLast(), turnsLeft > 0, now < faultsEndAt + .seconds(60) {
            turnsLeft -= 1
            now = max(now, next.time)
            handle(next.event)
            checkExclusion()
        }
        for (index, client) in clients.enumerated() {
            if !client.open.isEmpty {
                failures.append("\(client.open.count) requests of client \(index) never completed")
            }
            if client.core.requestsInFlight != 0 {
                failures.append("client \(index) still cancels \(client.core.requestsInFlight) acquires")
            }
        }
    }

    mutating func handle(_ event: Event) {
        switch event {
        case .clientTurn(let client): if isAwake(client, event) { turn(client) }
        case .toClient(let client, let connection, let bytes):
            guard isAwake(client, event), links[connection]?.isOpen == true else { return }
            let consumed = clients[client].core.received(connection, bytes.span.bytes, now: clock(client))
            if consumed != bytes.count { failures.append("a frame was not consumed") }
            turn(client)
        case .toNode(let node, let connection, let bytes):
            guard links[connection]?.isOpen == true else { return }
            serve(node, connection, bytes)
        case .dialed(let client, let id, let node):
            guard isAwake(client, event) else { return }
            if chance(1, in: 10) {
                clients[client].core.dialFailed(id, now: clock(client))
            } else {
                let connection = ConnectionID(UInt64(number))
                links[connection] = Link(client: client, node: node)
                clients[client].core.connected(id, connection, now: clock(client))
            }
            turn(client)
        case .closedAtClient(let client, let connection):
            guard isAwake(client, event) else { return }
            links[connection]?.isOpen = false
            clients[client].core.closed(connection, now: clock(client))
            turn(client)
        case .newLeader:
            if leader == nil || hasHealed {
                leader = leader ?? random.integer(in: 0...2)
                term += 1
            } else {
                leader = nil
            }
            if !hasHealed {
                after(random.duration(in: .milliseconds(100)...(.seconds(leader == nil ? 1 : 8))), .newLeader)
            }
        case .submit(let client):
            guard isAwake(client, event) else { return }
            submit(client)
            turn(client)
            if !hasHealed { after(random.duration(in: .milliseconds(1)...(.seconds(1))), .submit(client)) }
        }
    }

    func clock(_ client: Int) -> MonotonicTime { now + clients[client].offset }

    /// Postpones an event of a paused client.
    mutating func isAwake(_ client: Int, _ event: Event) -> Bool {
        if now >= clients[client].pausedUntil, chance(1, in: 2_000) {
            clients[client].pausedUntil = now + random.duration(in: .milliseconds(10)...(.seconds(5)))
        }
        guard now < clients[client].pausedUntil else { return true }
        at(clients[client].pausedUntil, event)
        return false
    }

    mutating func submit(_ client: Int) {
        let name = "lease/\(random.below(3))"
        let time = clock(client)
        let held = clients[client].core.managedLeases
        do {
            let handle: RequestHandle?
            switch random.below(6) {
            case 0...2:
                handle = try clients[client].core.acquire(
                    Acquire(
                        name: name, holder: "client \(client)",
                        ttl: random.duration(in: .milliseconds(500)...(.seconds(5)))),
                    isManaged: true, timeout: random.duration(in: .milliseconds(10)...(.seconds(4))), now: time)
            case 3 where !held.isEmpty:
                let lease = held[random.integer(in: 0...held.count - 1)]
                handle = try clients[client].core.release(lease, timeout: .seconds(2), now: time)
                clients[client].released.append(lease)
            case 4: handle = try clients[client].core.list(prefix: "lease/", stale: random.chance(1, in: 2), now: time)
            default: handle = try clients[client].core.get(name: name, now: time)
            }
            if let handle {
                clients[client].open.insert(handle)
                if random.chance(1, in: 20) { clients[client].core.abandon(handle, now: time) }
            }
        } catch {
            failures.append("a request was refused: \(error)")
        }
    }

    mutating func turn(_ client: Int) {
        clients[client].core.endTurn(now: clock(client))
        var next = 0
        while next < clients[client].core.effects.count {
            perform(clients[client].core.effects[next], of: client)
            next += 1
        }
        clients[client].core.clearEffects()
        let deadline = clients[client].core.deadline
        guard deadline != .never else { return }
        if deadline <= clock(client) { failures.append("client \(client) asks for the past") }
        at(deadline - clients[client].offset, .clientTurn(client))
    }

    mutating func perform(_ effect: ClientEffect, of client: Int) {
        switch effect {
        case .dial(let id, let address):
            let wait = latency()
            after(wait, .dialed(client, id, node: ClientHarness.addresses.firstIndex(of: address) ?? 0))
        case .cancelDial: break
        case .close(let connection): links[connection]?.isOpen = false
        case .send(let connection, let range):
            guard var link = links[connection], link.isOpen else { return }
            if chance(1, in: 100) { return breakConnection(connection, link) }
            link.lastToNode = max(link.lastToNode, now + latency())
            links[connection] = link
            at(link.lastToNode, .toNode(link.node, connection, Array(clients[client].core.outgoing[range])))
        case .completed(let handle, let result):
            if clients[client].open.remove(handle) == nil { failures.append("a request ended twice") }
            clients[client].completed += 1
            check(result, of: client)
        case .watchUpdated: failures.append("nobody watches")
        case .clusterChanged: failures.append("there is one cluster only")
        case .leaseChanged(let lease, let state):
            if clients[client].lost.contains(lease) { failures.append("something was reported of a lost lease") }
            if case .lost = state { clients[client].lost.insert(lease) }
        }
    }

    mutating func check(_ result: RequestResult, of client: Int) {
        guard case .done(.acquired(let acquired)) = result, acquired.lease != nil else { return }
        clients[client].granted += 1
        if acquired.heldUntil > clock(client) + .seconds(5) { failures.append("a belief beyond its TTL") }
    }

    /// Breaks a connection. Bytes in flight are lost, and the client notices later.
    mutating func breakConnection(_ connection: ConnectionID, _ link: Link) {
        links[connection]?.isOpen = false
        let wait = latency()
        after(wait, .closedAtClient(link.client, connection))
    }

    mutating func serve(_ node: Int, _ connection: ConnectionID, _ bytes: [UInt8]) {
        var rest = bytes
        var answers: [UInt8] = []
        while case .frame(let header, let range, let consumed) = FrameParser.next(in: rest.span.bytes) {
            let body = Array(rest[range])
            rest.removeFirst(consumed)
            do {
                try serve(node, header.kind, body, into: &answers)
            } catch {
                failures.append("a node could not read a frame: \(error)")
            }
        }
        guard var link = links[connection], !answers.isEmpty else { return }
        if chance(1, in: 100) { return breakConnection(connection, link) }
        link.lastToClient = max(link.lastToClient, now + latency())
        links[connection] = link
        at(link.lastToClient, .toClient(link.client, connection, answers))
    }

    var logTime: LogTime { LogTime(1) + (now - startedAt) }

    mutating func serve(_ node: Int, _ kind: FrameKind, _ body: [UInt8], into answers: inout [UInt8]) throws {
        // A node may report the wrong leader.
        let reported = chance(1, in: 20) ? random.integer(in: 0...2) : leader
        let hint = ClientHarness.hint(reported.map { UInt64($0) + 1 }, term)
        switch kind {
        case .clientHello:
            ServerHello(cluster: ClientHarness.cluster, node: NodeID(UInt64(node) + 1), logTime: logTime, leader: hint)
                .encodeFrame(into: &answers)
        case .ping:
            Pong(correlation: try Ping(decoding: body.span.bytes).correlation, logTime: logTime, leader: hint)
                .encodeFrame(into: &answers)
        case .request, .forwardableRequest:
            let request = try ClientRequestView(decoding: body.span.bytes)
            var header = ResponseHeader(correlation: request.correlation, logTime: logTime, kind: .outcome)
            let isForwarded = node != leader && leader != nil && kind == .forwardableRequest
            if isForwarded, chance(1, in: 20) {
                // The follower loses the leader, which may have executed the request.
                hint.encodeAttemptOutcomeUnknownFrame(header, into: &answers)
                guard request.operation == .command, random.chance(1, in: 2) else { return }
                index += 1
                let stamp = EntryStamp(index: LogIndex(index), logTime: logTime, wallTime: .zero)
                try machine.apply(request.body, at: stamp, into: &output)
                return checkToken()
            }
            guard node == leader || isForwarded || request.operation == .list else {
                hint.encodeFrame(header, into: &answers)
                return
            }
            if chance(1, in: 20) {
                Refusal(.overloaded, retryAfter: .milliseconds(30)).encodeFrame(header, into: &answers)
                return
            }
            if chance(1, in: 50) {
                header.kind = .unknown
                _ = FrameWriter.finish(at: header.begin(in: &answers), in: &answers)
                if random.chance(1, in: 2) { return }
            }
            let isAnswered = header.kind != .unknown
            header.kind = request.operation == .get ? .lease : request.operation == .list ? .page : .outcome
            var scratch: [UInt8] = []
            var details: [UInt8] = []
            if request.operation != .command { [Pause]().encode(into: &details) }
            let start = header.begin(in: &scratch)
            switch request.operation {
            case .command:
                index += 1
                let stamp = EntryStamp(index: LogIndex(index), logTime: logTime, wallTime: .zero)
                try machine.apply(request.body, at: stamp, into: &output)
                output.encodeOutcome(into: &scratch)
                checkToken()
            case .get:
                ReadMetadata(index: LogIndex(index)).encode(into: &scratch)
                machine.encodeLease(
                    named: try GetRequest(decoding: request.body).name, into: &scratch, details: &details)
            default:
                ReadMetadata(index: LogIndex(index)).encode(into: &scratch)
                let list = try ListRequest(decoding: request.body)
                machine.encodeList(
                    prefix: list.prefix, after: list.after, limit: list.limit, into: &scratch, details: &details)
            }
            ResponseHeader.finish(at: start, details: details, in: &scratch)
            if isAnswered { answers += scratch }
        default: throw ByteDecodingError.unsupported
        }
    }

    mutating func checkToken() {
        for event in output.events where event.kind == .granted {
            let name = output.name(of: event)
            if event.token.rawValue <= tokens[name, default: 0] { failures.append("a token did not grow") }
            tokens[name] = event.token.rawValue
        }
    }

    /// At any moment, at most one client holds each lease.
    mutating func checkExclusion() {
        var holders: [String: Int] = [:]
        for client in clients.indices {
            for lease in clients[client].core.managedLeases where clients[client].core.isHeld(lease, at: clock(client))
            {
                if let name = clients[client].core.lease(lease)?.name { holders[name, default: 0] += 1 }
            }
        }
        for (name, count) in holders where count > 1 { failures.append("\(name) is held \(count) times") }
    }
}

final class ChaosTests: XCTestCase {
    static let seeds = searchSize(debug: UInt64(1)...1, optimized: UInt64(1)...30)

    func testFaultsNeverCompleteARequestTwiceOrGrantALeaseTwice() {
        forEachCase(Self.seeds) { seed in
            var world = World(seed: seed)
            world.run()
            XCTAssertEqual(world.failures.prefix(5), [])
            XCTAssertGreaterThan(world.clients.reduce(0) { $0 + $1.completed }, 100)
            XCTAssertGreaterThan(world.clients.reduce(0) { $0 + $1.granted }, 20)
            assertAny(world.clients) { !$0.lost.isEmpty }
        }
    }
}
