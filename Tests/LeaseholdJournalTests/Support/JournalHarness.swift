import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft

/// The state that recovery produces: the log and the vote.
struct Recovered: JournalVisitor, Equatable {
    struct Item: Equatable { var header: EntryHeader, payload: [UInt8] }
    var entries: [Item] = []
    var term = Term.zero
    var votedFor: NodeID?
    var commit = LogIndex.zero
    /// The snapshot at the start, its content, and whether it was complete.
    var base: DurableSnapshot?
    var content: [UInt8] = []
    var isWhole = true

    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool {
        guard base == nil, entries.isEmpty else { return false }
        (base, isWhole) = (snapshot, false)
        return true
    }
    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool {
        content.append(bytes: bytes)
        return true
    }
    mutating func visitSnapshotEnd() -> Bool {
        isWhole = true
        return true
    }

    mutating func visitHardState(term: Term, votedFor: NodeID?) { (self.term, self.votedFor) = (term, votedFor) }
    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool {
        // Entries of a log that was reset are only visited if they continue the snapshot.
        let before = entries.last?.header.term ?? base?.id.lastTerm ?? .zero
        guard header.index == lastIndex.next, header.term >= before else { return false }
        var bytes: [UInt8] = []
        bytes.append(bytes: payload)
        entries.append(Item(header: header, payload: bytes))
        return true
    }
    mutating func visitTruncation(after index: LogIndex) {
        while let last = entries.last, last.header.index > index { entries.removeLast() }
    }
    var lastIndex: LogIndex { entries.last?.header.index ?? base?.id.lastIndex ?? .zero }
    mutating func visitCommitIndex(_ index: LogIndex) { commit = index }

    static func == (left: Recovered, right: Recovered) -> Bool {
        left.entries == right.entries && left.base == right.base && left.content == right.content
            && left.term == right.term && left.votedFor == right.votedFor
    }
}

/// A persistence request.
struct Request {
    var term: Term?
    var votedFor: NodeID?
    var truncateAfter: LogIndex?
    var entries: [Recovered.Item] = []

    static func item(_ index: UInt64, _ term: UInt64, _ payload: [UInt8]) -> Recovered.Item {
        let header = EntryHeader(
            index: LogIndex(index), term: Term(term), logTime: LogTime(index * 10), wallTime: WallTime(7),
            kind: .command, payloadCount: payload.count)
        return Recovered.Item(header: header, payload: payload)
    }

    func apply(to state: inout Recovered) {
        if let term { state.visitHardState(term: term, votedFor: votedFor) }
        if let truncateAfter { state.visitTruncation(after: truncateAfter) }
        state.entries += entries
    }
}

/// A journal on a simulated disk, with a model of its expected contents.
struct JournalHarness {
    static let node = NodeID(3)
    static let incarnation = Incarnation(0xABCD)

    var disk: SimulatedDisk
    var journal: Journal
    /// The expected log after each request, starting with the initial state.
    var states: [Recovered]
    var now = MonotonicTime(0)
    var effects: [DiskEffect] = []
    var progress: [JournalProgress] = []
    /// The violated invariants so far.
    var violations: [String] = []

    static func configuration(segmentBytes: Int = 4096, tail: Int = 0) -> JournalConfiguration {
        var configuration = JournalConfiguration()
        configuration.segmentBytes = segmentBytes
        configuration.preallocationStepBytes = 1024
        configuration.indexSpacingBytes = 512
        configuration.snapshotStepBytes = 256
        (configuration.snapshotBytesPerSecond, configuration.awaitedSnapshotBytesPerSecond) = (.max, .max)
        configuration.retainedTailBytes = tail
        return configuration
    }

    init(
        segmentBytes: Int = 4096, tail: Int = 0, _ configure: (inout JournalConfiguration) -> Void = { _ in }
    ) throws {
        var disk = SimulatedDisk()
        disk.script.recordsCalls = true
        var configuration = Self.configuration(segmentBytes: segmentBytes, tail: tail)
        configure(&configuration)
        try JournalDirectory.initialize(
            on: &disk, identity: DirectoryIdentity(node: Self.node, incarnation: Self.incarnation),
            configuration: configuration, seed: 1)
        var visitor = Recovered()
        journal = try Journal.recover(
            from: &disk, node: Self.node, configuration: configuration, seed: 2, visitor: &visitor)
        self.disk = disk
        states = [visitor]
    }

    /// Recovers from the current disk, as after a kill of the process.
    mutating func reopen(seed: UInt64 = 9) throws {
        var visitor = Recovered()
        disk.endProcess()
        journal = try Journal.recover(
            from: &disk, node: Self.node, configuration: journal.configuration, seed: seed, visitor: &visitor)
        effects = []
        states = [visitor]
    }

    var last: Recovered { states[states.count - 1] }

    /// Appends a request without submitting it.
    mutating func append(_ request: Request) {
        let number = journal.accepted.next
        journal.beginAppend(
            number: number, issuedIn: request.term ?? last.term,
            hardState: request.term.map { ($0, request.votedFor) }, truncateAfter: request.truncateAfter,
            commitIndex: .zero)
        for item in request.entries { journal.appendEntry(item.header, payload: item.payload.span.bytes) }
        var state = last
        request.apply(to: &state)
        states.append(state)
    }

    /// Appends entries of the given size in a single request.
    mutating func append(_ count: Int, bytes: Int = 20, term: UInt64 = 1) {
        var request = Request()
        let first = last.lastIndex.rawValue + 1
        for offset in 0..<UInt64(count) {
            request.entries.append(
                Request.item(
                    first + offset, term, [UInt8](repeating: UInt8(truncatingIfNeeded: first + offset), count: bytes)))
        }
        append(request)
    }

    mutating func submit() { journal.submit(now: now, into: &effects) }

    /// Performs one effect. Returns false if there is none.
    mutating func performOne() -> Bool {
        guard !effects.isEmpty else { return false }
        let effect = effects.removeFirst()
        let (completion, _) = disk.perform(effect, of: journal)
        if let next = journal.handleCompletion(completion, now: now, into: &effects) { progress.append(next) }
        violations += journal.violations()
        return true
    }

    /// Performs all effects.
    mutating func performAll() { while performOne() {} }

    mutating func flush() {
        submit()
        performAll()
    }

    /// Advances the time and performs the effects that are due.
    mutating func wait(_ duration: Nanoseconds = .milliseconds(10)) {
        now = now + duration
        journal.tick(now: now, into: &effects)
        performAll()
    }

    /// Shuts the journal down cleanly.
    mutating func stop() {
        journal.stop(now: now, into: &effects)
        performAll()
    }
}

/// Returns the state that recovery finds on a disk, without changing the disk.
func recovered(from disk: SimulatedDisk, segmentBytes: Int = 4096) throws(JournalError) -> Recovered {
    var disk = disk
    var visitor = Recovered()
    _ = try Journal.recover(
        from: &disk, node: JournalHarness.node, configuration: JournalHarness.configuration(segmentBytes: segmentBytes),
        seed: 5,
        visitor: &visitor)
    return visitor
}
