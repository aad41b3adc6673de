import DiskSimulator
import Leasehold
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdSystem

/// A one-node cluster in the process of the test: a real replica with real sockets, on a thread of its own, with a disk
/// in memory.
final class TestNode: Sendable {
    /// The address for clients.
    let endpoint: String
    private let control: Monitor<Control>
    private let wakeUp: WakeUp

    /// What happens to the output of the node.
    enum OutputMode: Sendable {
        /// The output is sent.
        case sent
        /// The output is lost.
        case dropped
        /// The output is sent later, when the mode is ``sent`` again.
        case delayed
    }

    private struct Control: Sendable {
        var isStopped = false
        var outputMode = OutputMode.sent
        /// How often the mode was set, and how often the node has applied it.
        var changeCount = 0
        var appliedChangeCount = 0
        /// The number of delayed sends.
        var delayedCount = 0
        var hasEnded = false
        var isLeading = false
    }

    /// Starts a node, and waits until it is the leader.
    init() throws {
        let path = "/tmp/leasehold-test-\(CurrentProcess.id)-\(try SystemRandom.next()).sock"
        let endpoint = "unix:\(path)"
        self.endpoint = endpoint
        let control = Monitor(Control())
        self.control = control
        let wakeUp = try WakeUp()
        self.wakeUp = wakeUp
        let own = DeclaredNode(peerAddress: "127.0.0.1:1", clientAddress: endpoint)
        var configuration = ReplicaConfiguration(Declaration(alone: own))
        configuration.hasSmallTokens = true
        configuration.journalBytesMax = 4 << 20
        let nodeConfiguration = configuration
        _ = try SystemThread(name: "test-node") {
            do {
                var node = try RunningNode.open(nodeConfiguration, at: endpoint, wakeUp)
                try node.run { isLeading, delayed in
                    control.withLockAndNotify { control in
                        control.isLeading = isLeading
                        control.delayedCount = delayed
                        control.appliedChangeCount = control.changeCount
                        return (control.isStopped, control.outputMode)
                    }
                }
            } catch { _ = StandardStream.error.write("the test's node failed: \(error)\n") }
            control.withLockAndNotify { control in control.hasEnded = true }
            try? FileSystem.remove(path)
        }
        let isUp = control.wait { control -> Bool? in control.hasEnded ? false : control.isLeading ? true : nil }
        guard isUp else { throw SystemError(call: .thread, code: .invalidArgument) }
    }

    deinit { stop() }

    /// Stops the node without closing its connections cleanly, like a crash.
    func stop() {
        control.withLock { control in control.isStopped = true }
        wakeUp.signal()
        _ = control.wait { control -> Bool? in control.hasEnded ? true : nil }
    }

    /// Changes what happens to the output of the node, which still executes all requests. Returns when the change is in
    /// effect.
    func setOutput(_ mode: OutputMode) async {
        let change = control.withLock { control in
            control.outputMode = mode
            control.changeCount += 1
            return control.changeCount
        }
        wakeUp.signal()
        await onOwnThread {
            _ = self.control.wait { control -> Bool? in control.appliedChangeCount >= change ? true : nil }
        }
    }

    /// Sends the next delayed output after a time, and returns at once. A thread does the waiting, because a task beside
    /// other tests can be late by more than a TTL.
    func sendDelayedOutput(after delay: Nanoseconds) throws {
        _ = try SystemThread(name: "test-delay") {
            _ = self.control.wait { control -> Bool? in control.delayedCount > 0 ? true : nil }
            SystemClocks.sleep(delay)
            self.control.withLock { $0.outputMode = .sent }
            self.wakeUp.signal()
        }
    }

    /// Waits until some output is delayed.
    func waitForDelayedOutput() async {
        await onOwnThread { _ = self.control.wait { control -> Bool? in control.delayedCount > 0 ? true : nil } }
    }
}

/// A node that many tests share. Each test uses lease names of its own.
enum SharedNode {
    static let started = Result { try TestNode() }

    /// The address for clients.
    static var endpoint: String {
        get throws { try started.get().endpoint }
    }

    /// Creates a client of the shared node.
    static func client(eventHandler: (any LeaseClient.EventHandler)? = nil) throws -> LeaseClient {
        try LeaseClient(endpoints: [endpoint], eventHandlers: eventHandler.map { [$0] } ?? [])
    }
}

/// The state of the node's thread.
private struct RunningNode: ~Copyable {
    var loop: ConnectionLoop
    var replica: Replica
    var disk: SimulatedDisk
    var completions: [(DiskCompletion, isRead: Bool, bytes: [UInt8])] = []
    var outputMode = TestNode.OutputMode.sent
    var delayed: [(ConnectionID, [UInt8])] = []
    let wakeUp: WakeUp

    static func open(
        _ configuration: ReplicaConfiguration, at endpoint: String, _ wakeUp: WakeUp
    ) throws -> RunningNode {
        guard let address = Endpoint(endpoint) else { throw SystemError(call: .bind, code: .invalidArgument) }
        var loop = try ConnectionLoop(maxConnections: 1_000)
        var disk = SimulatedDisk()
        var replica = try Replica.open(
            configuration, disk: &disk, seed: try SystemRandom.next(), now: SystemClocks.now)
        replica.initializeAlone(now: SystemClocks.now)
        try loop.listen(try Listener(at: address), tag: 0)
        try loop.watch(wakeUp, tag: 1)
        return RunningNode(loop: loop, replica: replica, disk: disk, wakeUp: wakeUp)
    }

    init(loop: consuming ConnectionLoop, replica: Replica, disk: SimulatedDisk, wakeUp: WakeUp) {
        self.loop = loop
        self.replica = replica
        self.disk = disk
        self.wakeUp = wakeUp
    }

    mutating func run(
        _ report: (_ isLeading: Bool, _ delayed: Int) -> (isStopped: Bool, outputMode: TestNode.OutputMode)
    ) throws {
        var events: [LoopEvent] = []
        replica.endTurn(now: SystemClocks.now)
        performEffects()
        while true {
            let (isStopped, outputMode) = report(replica.isLeader, delayed.count)
            if isStopped { return }
            self.outputMode = outputMode
            if case .sent = outputMode { sendDelayedOutput() }
            try loop.wait(until: replica.deadline, into: &events)
            let now = SystemClocks.now
            for event in events { handle(event, now) }
            replica.endTurn(now: now)
            performEffects()
        }
    }

    private mutating func handle(_ event: LoopEvent, _ now: TimeReading) {
        switch event {
        case .accepted(let connection, _): replica.accepted(connection, on: .client, as: .anonymous, now: now)
        case .received(let connection):
            Self.feed(connection, from: &loop, to: &replica, now)
        case .closed(let connection, _): replica.closed(connection, now: now)
        case .ready: wakeUp.clear()
        case .connected, .dialFailed, .unexpectedProtocol, .handshakeFailed, .readingPaused, .expiring: break
        }
    }

    private static func feed(
        _ connection: ConnectionID, from loop: inout ConnectionLoop, to replica: inout Replica, _ now: TimeReading
    ) {
        let consumed = replica.received(connection, loop.input(of: connection), now: now)
        loop.consume(consumed, of: connection)
    }

    private mutating func sendDelayedOutput() {
        for (connection, bytes) in delayed { loop.send(bytes.span.bytes, to: connection) }
        delayed.removeAll()
    }

    private static func queue(
        _ range: Range<Int>, of replica: borrowing Replica, for connection: ConnectionID, on loop: inout ConnectionLoop
    ) {
        loop.send(replica.outgoing.span.bytes.extracting(range), to: connection)
    }

    private mutating func performEffects() {
        while true {
            for effect in replica.effects {
                switch effect {
                case .send(let connection, let range):
                    switch outputMode {
                    case .sent: Self.queue(range, of: replica, for: connection, on: &loop)
                    case .dropped: break
                    case .delayed: delayed.append((connection, Array(replica.outgoing[range])))
                    }
                case .close(let connection): loop.close(connection)
                case .dial(let node, _): replica.dialFailed(node, now: SystemClocks.now)
                case .disk(let effect): perform(effect)
                case .raiseOutputLimit, .hashCredential, .logRefusal, .recordSeenCluster, .log, .stop: break
                }
            }
            replica.clearEffects()
            guard !completions.isEmpty else { return }
            let now = SystemClocks.now
            for (completion, isRead, bytes) in completions {
                if isRead {
                    replica.diskRead(completion, bytes: bytes.span.bytes, now: now)
                } else {
                    replica.diskCompleted(completion, now: now)
                }
            }
            completions.removeAll(keepingCapacity: true)
            replica.endTurn(now: now)
        }
    }

    private mutating func perform(_ effect: DiskEffect) {
        var bytes: [UInt8] = []
        if case .write(_, _, let range) = effect.operation {
            bytes = replica.journal.batchBytes.extracting(range).withUnsafeBytes { Array($0) }
        }
        let (completion, read) = disk.perform(effect, bytes: bytes)
        var isRead = false
        if case .read = effect.operation { isRead = true }
        completions.append((completion, isRead: isRead, bytes: read))
    }
}
