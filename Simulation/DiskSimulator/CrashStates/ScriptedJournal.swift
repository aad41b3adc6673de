import LeaseholdBase
import LeaseholdJournal
import Raft

/// A journal on a simulated disk, with a model of what it was asked to store.
struct ScriptedJournal {
    static let node = NodeID(3)
    static let cluster = ClusterID(high: 5, low: 6)

    var disk: SimulatedDisk
    var journal: Journal
    /// The expected log after each request, starting with the recovered one.
    private(set) var statesByRequest: [LogImage]
    private(set) var effects: [DiskEffect] = []
    private(set) var violations: [String] = []
    private let delaysOtherFiles: Bool
    private var now = MonotonicTime(0)

    /// Recovers a directory like a node. Creates it first if it is empty and that is allowed.
    static func open(
        _ disk: inout SimulatedDisk, _ configuration: JournalConfiguration, allowsCreation: Bool, seed: UInt64 = 9
    ) throws(JournalError) -> (Journal, LogImage) {
        if allowsCreation, try JournalDirectory.identity(on: &disk) == nil {
            try JournalDirectory.initialize(
                on: &disk, identity: DirectoryIdentity(node: node, incarnation: Incarnation(0xABCD)),
                configuration: configuration, seed: seed)
        }
        var found = LogImage()
        let journal = try Journal.recover(
            from: &disk, node: node, configuration: configuration, seed: seed, visitor: &found)
        return (journal, found)
    }

    init(
        on disk: SimulatedDisk, _ configuration: JournalConfiguration, allowsCreation: Bool = true,
        delaysOtherFiles: Bool = false
    ) throws(JournalError) {
        var disk = disk
        let (journal, found) = try Self.open(&disk, configuration, allowsCreation: allowsCreation)
        self.disk = disk
        self.journal = journal
        self.delaysOtherFiles = delaysOtherFiles
        statesByRequest = [found]
    }

    /// The states that a crash may leave now: the durable one, or the one with the batch in flight.
    var allowedStates: [LogImage] {
        let flushed = statesByRequest[Int(journal.flushed.rawValue)]
        let submitted = statesByRequest[Int(journal.submitted.rawValue)]
        return flushed == submitted ? [flushed] : [flushed, submitted]
    }

    mutating func append(_ request: CrashRequest) {
        var state = statesByRequest[statesByRequest.count - 1]
        if state.entries.isEmpty, request.entries.count > 0 { journal.setCluster(Self.cluster) }
        journal.beginAppend(
            number: journal.accepted.next, issuedIn: request.hardState?.term ?? state.term,
            hardState: request.hardState, truncateAfter: request.truncateAfter, commitIndex: .zero)
        if let hardState = request.hardState {
            state.visitHardState(term: hardState.term, votedFor: hardState.votedFor)
        }
        if let after = request.truncateAfter { state.visitTruncation(after: after) }
        for entry in request.entries {
            let index = UInt64(state.entries.count) + 1
            let payload = (0..<entry.count).map { UInt8(truncatingIfNeeded: index &* 31 &+ UInt64($0) &* 7 &+ 1) }
            let header = EntryHeader(
                index: LogIndex(index), term: entry.term, logTime: LogTime(index * 10 + entry.term.rawValue),
                wallTime: WallTime(7), kind: .command, payloadCount: payload.count)
            unsafe journal.appendEntry(header, payload: payload.span.bytes)
            unsafe _ = state.visitEntry(header, payload: payload.span.bytes)
        }
        statesByRequest.append(state)
    }

    mutating func submit() { journal.submit(now: now, into: &effects) }

    mutating func advanceTime() {
        now = max(now + .milliseconds(10), min(journal.deadline, now + .seconds(60)))
        journal.tick(now: now, into: &effects)
    }

    mutating func stop() { journal.stop(now: now, into: &effects) }

    /// Performs and returns the next effect. Nil if there is none.
    mutating func performNextEffect() -> DiskEffect? {
        guard !effects.isEmpty else { return nil }
        let effect = effects.remove(at: delaysOtherFiles ? firstOfCurrentSegment : 0)
        let (completion, _) = disk.perform(effect, batch: journal.batchBytes)
        if case .poisoned(let failure) = journal.handleCompletion(completion, now: now, into: &effects) {
            violations.append("the journal has failed: \(failure)")
        }
        violations += journal.violations()
        return effect
    }

    /// Index of the first effect on the current segment. It may overtake effects on other files, but not on the same
    /// file.
    private var firstOfCurrentSegment: Int {
        effects.firstIndex { effect in
            switch effect.operation {
            case .write(let file, _, _), .sync(let file): !isSpare(file)
            default: false
            }
        } ?? 0
    }

    private func isSpare(_ file: FileID) -> Bool {
        effects.contains {
            switch $0.operation {
            case .create(file, _), .fill(file, _, _), .rename(file, _, _), .open(file, _): true
            default: false
            }
        }
    }
}
