import LeaseholdBase

@testable import Raft

/// The faults of a run.
struct Faults {
    var loss: UInt64 = 0
    var duplication: UInt64 = 0
    var latency: ClosedRange<Int> = 50_000...400_000
    var diskLatency: ClosedRange<Int> = 80_000...300_000
    /// How many of a thousand messages or writes take a hundred times as long.
    var tail: UInt64 = 0
    var diskTail: UInt64 = 0
    var holdTurn: UInt64 = 0
}

/// Several nodes in virtual time. The network loses, duplicates, delays and reorders messages, and a crash loses all
/// incomplete disk writes. Checks properties that concern all nodes.
final class SimulatedCluster {
    enum Event {
        case deliver(from: NodeID, to: NodeID, RaftMessage, EntryBatch)
        case written(NodeID, life: Int, count: Int)
        case endTurn(NodeID, life: Int)
        case apply(NodeID, life: Int, LogIndex)
        case readBack(NodeID, life: Int, peer: NodeID, from: LogIndex, maxBytes: Int)
        case connectionLost(NodeID, life: Int, peer: NodeID)
        case snapshot(NodeID, life: Int, SnapshotEvent)
    }

    struct Node {
        var raft: RaftNode?
        var disk: DiskImage
        var life = 0
        var pendingWrites: [PendingWrite] = []
        var writesInFlight = 0
        var isDiskStalled = false
        var isTurnOpen = false
        var batch = EntryBatch()
        var applied = AppliedState()
        /// The last received snapshot.
        var received: DiskImage.StoredSnapshot?
        /// The highest commit index when each read started.
        var reads: [ReadNumber: LogIndex] = [:]
    }

    var nodes: [NodeID: Node] = [:]
    private(set) var ids: [NodeID]
    var queue = EventQueue<Event>()
    var time: UInt64 = 1_000_000
    var random: RandomSource
    var faults = Faults()
    var blockedLinks: Set<[NodeID]> = []
    var configure: (inout RaftConfiguration) -> Void
    var logMemoryBytes = 1 << 20
    var checker = SafetyChecker()
    var failures: [String] = []
    var effects: [RaftEffect] = []
    var steps = 0
    var elections = 0
    var readsAnswered = 0
    /// Whether processes crash at critical moments.
    var injectsCrashes = false
    var snapshotsTaken = 0
    var snapshotsInstalled = 0

    /// Creates a cluster with some voters, and further nodes that are running and empty.
    init(
        _ count: UInt64, spares: UInt64 = 0, seed: UInt64, logMemoryBytes: Int = 1 << 20,
        configure: @escaping (inout RaftConfiguration) -> Void = { _ in }
    ) throws {
        ids = (1...count + spares).map { NodeID($0) }
        random = RandomSource(seed: seed)
        self.configure = configure
        self.logMemoryBytes = logMemoryBytes
        let bootstrapEntry = EntryBatch(membership(Array(1...count)), at: 1, term: 1)
        var bytes: [UInt8] = []
        bytes.append(bytes: bootstrapEntry.payload(at: 0))
        let first = DiskImage.StoredEntry(header: bootstrapEntry.headers[0], payload: bytes)
        checker.recordEntry(first, after: .zero)
        for id in ids {
            var disk = DiskImage()
            if id.rawValue <= count {
                disk.hardState = HardState(term: Term(1), votedFor: nil)
                disk.entries = [first]
            }
            nodes[id] = Node(raft: nil, disk: disk)
            try start(id)
        }
    }

    var now: TimeReading { TimeReading(monotonic: MonotonicTime(time), wall: WallTime(time)) }

    var leader: NodeID? {
        ids.filter { nodes[$0]?.raft?.isLeader == true }
            .max { (nodes[$0]?.raft?.term ?? .zero) < (nodes[$1]?.raft?.term ?? .zero) }
    }

    func raft(_ id: NodeID) -> RaftNode? { nodes[id]?.raft }

    func reportFailure(_ text: String) { if failures.count < 5 { failures.append("at \(time): \(text)") } }

    // MARK: Starts and crashes

    func start(_ id: NodeID) throws {
        guard var node = nodes[id], node.raft == nil else { return }
        var recovery = RaftRecovery(logMemoryBytes: logMemoryBytes)
        try recovery.recordHardState(term: node.disk.hardState.term, votedFor: node.disk.hardState.votedFor)
        if node.disk.base != .zero { try recovery.startLog(after: node.disk.base) }
        for entry in node.disk.entries { try recovery.append(entry.header, payload: entry.payload.span.bytes) }
        // The commit index on disk may be from before a reset of the log.
        try recovery.commit(through: min(node.disk.commit, node.disk.lastIndex))
        try recovery.finish(with: node.disk.snapshot?.point)
        recovery.markApplied(through: recovery.commitIndex)
        let commit = recovery.commitIndex
        node.applied = AppliedState()
        if let stored = node.disk.snapshot {
            let point = stored.point
            node.applied = AppliedState(index: point.index, logTime: point.logTime, digest: stored.digest)
        }
        var configuration = RaftConfiguration(id: id, incarnation: incarnation(id.rawValue))
        configure(&configuration)
        node.life += 1
        node.raft = RaftNode(configuration: configuration, recovery: recovery, seed: random.next(), now: now)
        nodes[id] = node
        apply(id, through: commit)
    }

    /// Crashes a process. The disk write in progress may or may not complete.
    func crash(_ id: NodeID) {
        guard var node = nodes[id], node.raft != nil else { return }
        if node.writesInFlight > 0, random.chance(1, in: 2) {
            for write in node.pendingWrites.prefix(node.writesInFlight) { node.disk.write(write) }
        }
        node.raft = nil
        node.life += 1
        node.pendingWrites = []
        node.writesInFlight = 0
        node.reads = [:]
        node.isTurnOpen = false
        nodes[id] = node
        // Peers notice the closed connection after the last message that was sent over it.
        for peer in ids where peer != id {
            let seen = time + UInt64(faults.latency.upperBound) + delay()
            queue.add(.connectionLost(peer, life: nodes[peer]?.life ?? 0, peer: id), at: seen)
        }
    }

    /// Starts a new node with an empty data directory.
    func addNode() throws -> NodeID {
        let id = NodeID(UInt64(ids.count) + 1)
        ids.append(id)
        nodes[id] = Node(raft: nil, disk: DiskImage())
        try start(id)
        return id
    }

    func delay() -> UInt64 {
        var delay = UInt64(random.integer(in: faults.latency))
        if faults.tail > 0, random.chance(faults.tail, in: 1000) { delay *= 100 }
        return delay
    }

    func isBlocked(from: NodeID, to: NodeID) -> Bool { blockedLinks.contains([from, to]) }

    /// Blocks all connections between the two sides.
    func partition(_ side: [NodeID]) {
        blockedLinks = []
        for left in side {
            for right in ids where !side.contains(right) {
                blockedLinks.insert([left, right])
                blockedLinks.insert([right, left])
            }
        }
    }

    /// Partitions the leader from all other nodes, which notice it at once.
    func isolate(_ leader: NodeID) {
        partition([leader])
        for id in ids where id != leader { send(.connectionLost(leader), to: id) }
    }

    // MARK: Running

    /// Runs for a number of virtual milliseconds.
    func run(_ milliseconds: UInt64) {
        let end = time + milliseconds * 1_000_000
        while failures.isEmpty, let next = nextTime(), next <= end { advance(to: next) }
        time = max(time, end)
    }

    /// Runs until a condition holds. Returns false if that takes more than this number of virtual milliseconds.
    @discardableResult
    func run(atMost milliseconds: UInt64, until isDone: () -> Bool) -> Bool {
        let end = time + milliseconds * 1_000_000
        while failures.isEmpty {
            if isDone() { return true }
            guard let next = nextTime(), next <= end else { break }
            advance(to: next)
        }
        time = max(time, end)
        return isDone()
    }

    private func nextTime() -> UInt64? {
        var least = queue.nextTime ?? .max
        for id in ids { if let deadline = nodes[id]?.raft?.deadline { least = min(least, deadline.rawValue) } }
        return least == .max ? nil : max(least, time)
    }

    private func advance(to instant: UInt64) {
        time = instant
        for id in ids {
            if let deadline = nodes[id]?.raft?.deadline, deadline.rawValue <= time {
                step(id, .tick)
                endTurn(id)
                if let after = nodes[id]?.raft?.deadline, after.rawValue <= time {
                    reportFailure("\(id) has a deadline that a tick does not move")
                }
                return
            }
        }
        if let event = queue.next() { handle(event) }
    }

    private func handle(_ event: Event) {
        switch event {
        case .deliver(let from, let to, let message, let entries):
            if !isBlocked(from: from, to: to) { send(.received(from: from, message, entries), to: to) }
        case .written(let id, let life, let count): if nodes[id]?.life == life { completeWrites(id, count) }
        case .endTurn(let id, let life): if nodes[id]?.life == life, nodes[id]?.isTurnOpen == true { endTurn(id) }
        case .apply(let id, let life, let index):
            guard nodes[id]?.life == life else { break }
            apply(id, through: index)
            send(.applied(through: index), to: id)
        case .readBack(let id, let life, let peer, let first, let maxBytes):
            guard nodes[id]?.life == life else { break }
            var batch = EntryBatch()
            var next = first
            while let entry = nodes[id]?.disk[next] {
                next = next.next
                if !batch.isEmpty, batch.payloadBytes + entry.payload.count > maxBytes { break }
                batch.append(entry.header, payload: entry.payload.span.bytes)
            }
            nodes[id]?.batch = batch
            step(id, .entriesRead(for: peer, from: first, batch))
            endTurn(id)
        case .connectionLost(let id, let life, let peer):
            if nodes[id]?.life == life { send(.connectionLost(peer), to: id) }
        case .snapshot(let id, let life, let event): handleSnapshotEvent(event, at: id, life: life)
        }
    }

    /// Sends an event. The turn may end some time and some events later.
    func send(_ event: RaftEvent, to id: NodeID) {
        step(id, event)
        if faults.holdTurn > 0, random.chance(faults.holdTurn, in: 100), let node = nodes[id] {
            nodes[id]?.isTurnOpen = true
            queue.add(.endTurn(id, life: node.life), at: time + 50_000)
        } else {
            endTurn(id)
        }
    }

    private func step(_ id: NodeID, _ event: RaftEvent) {
        guard nodes[id]?.raft != nil else { return }
        steps += 1
        effects.removeAll(keepingCapacity: true)
        nodes[id]?.raft?.step(event, now: now, into: &effects)
        performEffects(of: id)
    }

    func endTurn(_ id: NodeID) {
        guard nodes[id]?.raft != nil else { return }
        nodes[id]?.isTurnOpen = false
        effects.removeAll(keepingCapacity: true)
        nodes[id]?.raft?.endTurn(now: now, into: &effects)
        performEffects(of: id)
    }

    func propose(_ id: NodeID, _ payload: [UInt8], endTurn: Bool = true) -> ProposalResult? {
        let result = nodes[id]?.raft?.propose(.command, payload: payload.span.bytes, now: now)
        if endTurn { self.endTurn(id) }
        return result
    }

    func read(_ id: NodeID) {
        guard let number = nodes[id]?.raft?.requestRead(now: now) else { return }
        nodes[id]?.reads[number] = checker.highestCommit
        endTurn(id)
    }

    /// Checks the node's invariants, and carries out its effects.
    private func performEffects(of id: NodeID) {
        guard let raft = nodes[id]?.raft else { return }
        for violation in raft.violations() { reportFailure("\(id): \(violation)") }
        let wanted = effects
        for effect in wanted { perform(effect, for: id, raft) }
    }

    private func perform(_ effect: RaftEffect, for id: NodeID, _ raft: RaftNode) {
        guard let node = nodes[id] else { return }
        switch effect {
        case .send(let to, let message, let first, let source):
            if let fault = checker.checkMessage(message, to: to, by: id, raft, disk: node.disk) { reportFailure(fault) }
            transmit(message, entries(of: message, first, source, raft, node.batch), from: id, to: to)
        case .persist(let persist):
            var write = PendingWrite(persist: persist, entries: [])
            var index = persist.entries.lowerBound
            while index < persist.entries.upperBound, let header = raft.header(at: index) {
                write.entries.append(DiskImage.StoredEntry(header: header, payload: raft.log.bytes(at: index)))
                if let fault = checker.recordEntry(
                    write.entries[write.entries.count - 1], after: raft.log.term(at: index.previous) ?? .zero)
                {
                    reportFailure(fault)
                }
                if header.logTime.rawValue > time { reportFailure("log time of \(index) is ahead of real time") }
                index = index.next
            }
            if index != persist.entries.upperBound { reportFailure("\(id) persists entries that it does not have") }
            nodes[id]?.pendingWrites.append(write)
            startWriting(id)
        case .committed(let index):
            if let fault = checker.checkCommit(through: index, by: id, raft, disks: nodes.mapValues(\.disk)) {
                reportFailure(fault)
            }
            queue.add(.apply(id, life: node.life, index), at: time + delay())
        case .readsReady(let through, let index):
            for (number, floor) in node.reads where number <= through {
                if index < floor { reportFailure("read \(number) at \(index) misses the commit of \(floor)") }
                nodes[id]?.reads[number] = nil
                readsAnswered += 1
            }
        case .roleChanged(let role, let term, _):
            nodes[id]?.reads = [:]
            if role == .leader {
                elections += 1
                if let fault = checker.checkElection(of: id, in: term, raft) { reportFailure(fault) }
            }
        case .readEntries(let peer, let first, let maxBytes):
            queue.add(
                .readBack(id, life: node.life, peer: peer, from: first, maxBytes: maxBytes), at: time + 200_000)
        case .sendSnapshot(let peer, let index): sendSnapshot(from: id, to: peer, atLeast: index)
        case .cancelSnapshot: break
        case .installSnapshot(let point): installSnapshot(id, point)
        }
    }

    private func entries(
        of message: RaftMessage, _ first: LogIndex, _ source: EntrySource, _ raft: RaftNode, _ readBack: EntryBatch
    ) -> EntryBatch {
        var batch = EntryBatch()
        guard case .appendEntries(_, _, _, _, let count) = message.body else { return batch }
        for position in 0..<count {
            switch source {
            case .log:
                guard let header = raft.header(at: first + UInt64(position)) else {
                    reportFailure("a message contains entries that are not in memory")
                    return batch
                }
                batch.append(header, payload: raft.payload(at: header.index))
            case .readBack: batch.append(readBack.headers[position], payload: readBack.payload(at: position))
            }
        }
        return batch
    }

    private func transmit(_ message: RaftMessage, _ entries: EntryBatch, from: NodeID, to: NodeID) {
        var copies = 1
        if faults.loss > 0, random.chance(faults.loss, in: 100) { copies = 0 }
        if faults.duplication > 0, random.chance(faults.duplication, in: 100) { copies += 1 }
        for _ in 0..<copies {
            queue.add(.deliver(from: from, to: to, message, entries), at: time + delay())
        }
    }

    // MARK: Disk

    func startWriting(_ id: NodeID) {
        guard let node = nodes[id], node.writesInFlight == 0, !node.pendingWrites.isEmpty, !node.isDiskStalled else {
            return
        }
        nodes[id]?.writesInFlight = node.pendingWrites.count
        var latency = UInt64(random.integer(in: faults.diskLatency))
        if faults.diskTail > 0, random.chance(faults.diskTail, in: 1000) { latency *= 100 }
        queue.add(.written(id, life: node.life, count: node.pendingWrites.count), at: time + latency)
    }

    private func completeWrites(_ id: NodeID, _ count: Int) {
        guard let writes = nodes[id]?.pendingWrites.prefix(count), let last = writes.last else { return }
        for write in writes { nodes[id]?.disk.write(write) }
        nodes[id]?.pendingWrites.removeFirst(count)
        nodes[id]?.writesInFlight = 0
        send(.persisted(last.persist.number, issuedIn: last.persist.issuedIn), to: id)
        startWriting(id)
    }
}
