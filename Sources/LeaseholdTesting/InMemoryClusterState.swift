internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem
internal import LeaseholdWire

/// A cluster of one node, the simulated network to its clients, and their common clock.
///
/// The node is a real replica with a journal and a state machine. It handles each message before the call that sends it
/// returns.
///
/// The value shares nothing. It is unchecked only because a replica is not declared as sendable.
struct InMemoryClusterState: @unchecked Sendable {
    /// The network side of a client.
    private struct Client {
        var wakeUp: WakeUp?
        var events: [EnvironmentEvent] = []
        var connections: [ConnectionID] = []
        /// When the client is woken without an event; nil while it is working.
        var waitsUntil: MonotonicTime?
        /// When the client's isolation ends by itself; nil if the client is not isolated.
        var isolationEnd: MonotonicTime?
        /// If set, the reply to the next write is lost, and the client is isolated for this time.
        var isolationAfterNextWrite: Nanoseconds?
        var replyDelay = Nanoseconds.zero
        /// What the node has sent and the client has not received yet, the oldest first.
        var inFlight: [(event: EnvironmentEvent, connection: ConnectionID, sentAt: MonotonicTime)] = []

        var isIsolated: Bool { isolationEnd != nil }
        var nextArrival: MonotonicTime { inFlight.first.map { $0.sentAt + replyDelay } ?? .never }
        var nextDeadline: MonotonicTime { min(waitsUntil ?? .never, isolationEnd ?? .never, nextArrival) }
    }

    private(set) var now = MonotonicTime(1_000_000_000)
    /// The wall clock of the node and all clients. It starts at 2026-01-01 00:00:01 UTC.
    var date = WallTime.zero + .seconds(1_767_225_601)
    var sleeps = SleepQueue()
    /// When the outage ends by itself; nil while the cluster is available.
    private var outageEnd: MonotonicTime?
    /// The total length of all outages. The node's clock lags by this time, so its log clock skips them.
    private var downtime = Nanoseconds.zero
    private var replica: Replica
    private var disk = InMemoryDisk()
    private var clients: [Client] = []
    /// The client of each connection, indexed by slot.
    private var owners: [Int?] = []
    private var generation: UInt32 = 0
    /// Incomplete frames that the replica has not consumed.
    private var unconsumed: [ConnectionID: [UInt8]] = [:]
    /// Changes whenever the test acts, or a client acts for it.
    private var actionCount = 0
    /// How many calls of the test have completed, including checks of a lease.
    private var completedCallCount = 0
    /// Tasks of the test that wait for a client, or work under its leases.
    private var waitingTaskCount = 0
    /// How many tasks of the test are advancing the time.
    private var advancingTaskCount = 0
    /// Whether the test has checked a lease or completed a call since the watchdog's last look.
    private var wasUsed = false
    /// How often the watchdog has seen the test use a client or a lease, since the test last advanced the time.
    private var activeLooks = 0
    /// How many of these looks came after the last call that changed the cluster.
    private var pollingLooks = 0
    /// Whether a thread watches for tests that wait for the time to advance.
    var hasWatchdog = false

    /// The only address of the cluster.
    static let address = "127.0.0.1:1"

    /// The log clock advances by at most two heartbeats in a turn. So a long interval makes a simulated day cheap.
    private static let heartbeat: Nanoseconds = .seconds(1)

    init() throws(JournalError) {
        var declaration = Declaration(alone: DeclaredNode(peerAddress: "127.0.0.1:2", clientAddress: Self.address))
        // The list never changes, so the automation has nothing to do.
        declaration.checkInterval = .seconds(3_600)
        var configuration = ReplicaConfiguration(declaration)
        configuration.hasSmallTokens = true
        configuration.heartbeat = Self.heartbeat
        // This is also the shortest TTL that the cluster allows.
        configuration.electionTimeout = Self.heartbeat * 2
        configuration.takeSnapshots(afterLogBytes: 1 << 20)
        configuration.snapshots.age = .seconds(86_400 * 365)
        // Watched events are sent at once, because the time stands still.
        configuration.watchFrameInterval = .zero
        configuration.eventLogBytes = 1 << 20
        replica = try Replica.open(
            configuration, disk: &disk, seed: 1, now: TimeReading(monotonic: now, wall: date))
        replica.initializeAlone(now: reading)
        while !(replica.isLeader && replica.appliedIndex >= LogIndex(2)) { advance(to: replica.deadline) }
    }

    // MARK: Time

    private var reading: TimeReading { TimeReading(monotonic: now - downtime, wall: date) }

    private var nextDeadline: MonotonicTime {
        let nodeDeadline = outageEnd ?? (replica.deadline + downtime)
        return clients.reduce(min(nodeDeadline, sleeps.nextDeadline)) { min($0, $1.nextDeadline) }
    }

    /// Whether the thread of any client is still running.
    var hasRunningClients: Bool { clients.contains { $0.wakeUp != nil } }

    /// Whether all clients have handled their events, and wait.
    var isIdle: Bool { clients.allSatisfy { $0.waitsUntil != nil || $0.wakeUp == nil } }

    /// Whether all clients wait for the time to advance, and the test does not advance it.
    var isStuck: Bool { !isAdvancing && isIdle }

    /// Whether the test is advancing the time.
    var isAdvancing: Bool { advancingTaskCount > 0 }

    /// Whether a task of the test waits for a client, works under a lease, or sleeps.
    var isAwaited: Bool { waitingTaskCount > 0 || sleeps.count > 0 }

    /// While this value does not change, the test only waits. A loop that wakes and sleeps again does not change it.
    var activity: (actions: Int, sleeps: Int) { (actionCount, sleeps.count) }

    /// Like ``activity``, but it also changes when a call completes, before the calling task has run.
    var events: (actions: Int, sleeps: Int, calls: Int) { (actionCount, sleeps.count, completedCallCount) }

    /// Records that tasks of the test start or stop advancing the time.
    mutating func addAdvancingTasks(_ count: Int) {
        advancingTaskCount += count
        activeLooks = 0
        pollingLooks = 0
        recordActivity()
    }

    /// Records that the test has checked a lease, or completed a call that changed nothing.
    mutating func recordPoll() {
        wasUsed = true
        completedCallCount &+= 1
    }

    /// Records that a call has changed the cluster. A test that makes such calls is busy, and does not wait for the time.
    mutating func recordProgress() {
        recordPoll()
        pollingLooks = 0
    }

    /// Counts a look of the watchdog, if the test has used a client or a lease since the last one. Returns the counts of
    /// such looks; nil if this one does not count.
    mutating func countLook() -> (active: Int, polling: Int)? {
        defer { wasUsed = false }
        guard wasUsed, isStuck else { return nil }
        activeLooks += 1
        pollingLooks += 1
        return (activeLooks, pollingLooks)
    }

    /// Records that the test has done something.
    mutating func recordActivity() { actionCount &+= 1 }

    /// Records that tasks of the test start or stop waiting for a client.
    mutating func addWaitingTasks(_ count: Int) {
        waitingTaskCount += count
        recordActivity()
    }

    /// Advances the time to the next deadline, or to the limit if that is earlier. Returns false at the limit.
    mutating func step(upTo limit: MonotonicTime) -> Bool {
        let next = max(now, nextDeadline)
        advance(to: min(next, limit))
        return next < limit
    }

    private mutating func advance(to time: MonotonicTime) {
        let elapsed: Nanoseconds = max(now, time) - now
        now = now + elapsed
        date = date + elapsed
        if let end = outageEnd {
            downtime = downtime + elapsed
            if end <= now { outageEnd = nil }
        }
        if outageEnd == nil { runReplica() }
        for client in clients.indices {
            if let end = clients[client].isolationEnd, end <= now { endIsolation(of: client) }
            deliverArrivals(to: client)
            if let time = clients[client].waitsUntil, time <= now { wake(client) }
        }
    }

    // MARK: Clients

    mutating func addClient() -> Int {
        clients.append(Client())
        return clients.count - 1
    }

    mutating func attach(_ client: Int, _ wakeUp: WakeUp) { clients[client].wakeUp = wakeUp }

    mutating func detach(_ client: Int) {
        recordActivity()
        for connection in clients[client].connections { close(connection, of: client) }
        clients[client] = Client()
    }

    mutating func takeEvents(of client: Int, waitingUntil time: MonotonicTime) -> [EnvironmentEvent] {
        defer { clients[client].events = [] }
        clients[client].waitsUntil = clients[client].events.isEmpty && time > now ? time : nil
        return clients[client].events
    }

    private mutating func deliver(_ event: EnvironmentEvent, to client: Int) {
        clients[client].events.append(event)
        wake(client)
    }

    private mutating func wake(_ client: Int) {
        guard clients[client].waitsUntil != nil else { return }
        clients[client].waitsUntil = nil
        clients[client].wakeUp?.signal()
    }

    // MARK: Network

    /// Sends an event from the node to a client. The event arrives after the client's reply delay.
    private mutating func transmit(_ event: EnvironmentEvent, over connection: ConnectionID, to client: Int) {
        clients[client].inFlight.append((event, connection, now))
        deliverArrivals(to: client)
    }

    private mutating func deliverArrivals(to client: Int) {
        while clients[client].nextArrival <= now {
            deliver(clients[client].inFlight.removeFirst().event, to: client)
        }
    }

    /// Opens a connection. Returns nil during an outage.
    mutating func dial(_ client: Int) -> ConnectionID? {
        guard outageEnd == nil else { return nil }
        let slot = owners.firstIndex { $0 == nil } ?? owners.count
        if slot == owners.count { owners.append(nil) }
        generation += 1
        let connection = ConnectionID(slot: slot, generation: generation)
        owners[slot] = client
        clients[client].connections.append(connection)
        // The dial of an isolated client times out.
        guard !clients[client].isIsolated else { return connection }
        replica.accepted(connection, on: .client, as: .anonymous, now: reading)
        deliver(.connected(connection), to: client)
        return connection
    }

    mutating func send(_ bytes: [UInt8], over connection: ConnectionID, of client: Int) {
        guard !clients[client].isIsolated, clients[client].connections.contains(connection) else { return }
        var all = unconsumed.removeValue(forKey: connection) ?? []
        all += bytes
        if let time = clients[client].isolationAfterNextWrite, Self.containsWrite(all) {
            clients[client].isolationAfterNextWrite = nil
            isolate(client, until: now + time)
        }
        let consumed = unsafe replica.received(connection, all.span.bytes, now: reading)
        if consumed < all.count { unconsumed[connection] = Array(all[consumed...]) }
        runReplica()
        if let end = clients[client].isolationEnd, end <= now { endIsolation(of: client) }
    }

    /// Whether the frames contain a command other than a renewal.
    private static func containsWrite(_ frames: [UInt8]) -> Bool {
        var rest = frames
        while case .frame(let header, let range, let consumed) = unsafe FrameParser.next(in: rest.span.bytes) {
            let body = Array(rest[range])
            rest.removeFirst(consumed)
            let isRequest = header.kind == .request || header.kind == .forwardableRequest
            if isRequest, unsafe isWrite(body.span.bytes) { return true }
        }
        return false
    }

    private static func isWrite(_ frameBody: RawSpan) -> Bool {
        guard let request = try? ClientRequestView(decoding: frameBody), request.operation == .command else {
            return false
        }
        return CommandKind(ofEncoded: request.body) != .renew
    }

    mutating func close(_ connection: ConnectionID, of client: Int) {
        clients[client].inFlight.removeAll { $0.connection == connection }
        removeConnection(connection)
        replica.closed(connection, now: reading)
        runReplica()
    }

    private mutating func removeConnection(_ connection: ConnectionID) {
        guard connection.slot < owners.count, let client = owners[connection.slot],
            let index = clients[client].connections.firstIndex(of: connection)
        else { return }
        clients[client].connections.remove(at: index)
        owners[connection.slot] = nil
        unconsumed[connection] = nil
    }

    // MARK: Faults

    /// Drops all messages between a client and the cluster from now on, without telling either side.
    mutating func isolate(_ client: Int, until end: MonotonicTime = .never) {
        clients[client].isolationEnd = end
        clients[client].inFlight = []
        recordActivity()
    }

    /// Closes the old connections of an isolated client. New ones work again.
    mutating func reconnect(_ client: Int) {
        recordActivity()
        if clients[client].isIsolated { endIsolation(of: client) }
    }

    private mutating func endIsolation(of client: Int) {
        clients[client].isolationEnd = nil
        closeConnections(of: client)
    }

    /// Begins an outage, or extends the current one.
    mutating func beginOutage(until end: MonotonicTime) {
        recordActivity()
        if end > now { outageEnd = max(outageEnd ?? now, end) }
        // An isolated client notices nothing. Its connections are closed when its isolation ends.
        for client in clients.indices where !clients[client].isIsolated { closeConnections(of: client) }
    }

    mutating func endOutage() {
        recordActivity()
        outageEnd = nil
    }

    /// Ends the outage and the faults of all clients, including a lost reply that has not happened yet.
    mutating func endAllFaults() {
        endOutage()
        for client in clients.indices {
            clients[client].isolationAfterNextWrite = nil
            reconnect(client)
            delayReplies(to: client, by: .zero)
        }
    }

    mutating func loseNextReply(to client: Int, thenIsolateFor time: Nanoseconds) {
        recordActivity()
        clients[client].isolationAfterNextWrite = time
    }

    mutating func delayReplies(to client: Int, by delay: Nanoseconds) {
        recordActivity()
        clients[client].replyDelay = delay
        deliverArrivals(to: client)
    }

    private mutating func closeConnections(of client: Int) {
        for connection in clients[client].connections {
            close(connection, of: client)
            deliver(.closed(connection), to: client)
        }
    }

    // MARK: The node

    /// Ends the turn of the replica and performs its effects, until there are none.
    private mutating func runReplica() {
        replica.endTurn(now: reading)
        while true {
            var completions: [(DiskCompletion, read: [UInt8]?)] = []
            let effects = replica.effects
            for effect in effects { perform(effect, &completions) }
            replica.clearEffects()
            guard !completions.isEmpty else { return }
            for (completion, read) in completions {
                if let read {
                    unsafe replica.diskRead(completion, bytes: read.span.bytes, now: reading)
                } else {
                    replica.diskCompleted(completion, now: reading)
                }
            }
            replica.endTurn(now: reading)
        }
    }

    private static func perform(
        _ effect: DiskEffect, of journal: borrowing Journal, on disk: inout InMemoryDisk
    ) -> (DiskCompletion, read: [UInt8]) {
        disk.perform(effect, journal.bytes(of: effect))
    }

    private mutating func perform(
        _ effect: ReplicaEffect, _ completions: inout [(DiskCompletion, read: [UInt8]?)]
    ) {
        switch effect {
        case .send(let connection, let range):
            guard connection.slot < owners.count, let client = owners[connection.slot], !clients[client].isIsolated,
                clients[client].connections.contains(connection)
            else { return }
            transmit(.received(connection, Array(replica.outgoing[range])), over: connection, to: client)
        case .close(let connection):
            guard connection.slot < owners.count, let client = owners[connection.slot] else { return }
            removeConnection(connection)
            if !clients[client].isIsolated { transmit(.closed(connection), over: connection, to: client) }
        case .disk(let effect):
            let (completion, read) = Self.perform(effect, of: replica.journal, on: &disk)
            if case .read = effect.operation {
                completions.append((completion, read))
            } else {
                completions.append((completion, nil))
            }
        case .raiseOutputLimit, .hashCredential, .logRefusal, .recordSeenCluster, .dial, .log, .stop: break
        }
    }
}
