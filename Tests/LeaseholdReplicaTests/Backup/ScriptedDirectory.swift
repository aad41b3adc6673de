import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import Raft
import TestSupport
import XCTest

/// A data directory that a test writes entry by entry.
struct ScriptedDirectory {
    static let node = NodeID(2)
    static let cluster = ClusterID(high: 0xC1, low: 0x05)

    var disk = SimulatedDisk()
    var journal: Journal
    var index: UInt64
    var term: UInt64
    var commit: UInt64 = 0
    /// The log time of the last entry, in milliseconds.
    var milliseconds: UInt64 = 0
    /// How far the wall clock is ahead of the log time, in milliseconds.
    var wallOffset: UInt64 = 1_750_000_000_000
    var votedFor: NodeID?
    private var sequence: UInt64 = 0

    static var configuration: JournalConfiguration {
        var configuration = JournalConfiguration()
        configuration.segmentBytes = 4096
        configuration.preallocationStepBytes = 1024
        return configuration
    }

    /// A membership of voters with these IDs.
    static func membership(_ ids: [UInt64], cluster: ClusterID = cluster) throws -> Membership {
        let members = ids.map {
            Member(
                id: NodeID($0), peerAddress: "10.0.0.\($0):7501", clientAddress: "10.0.0.\($0):7401",
                incarnation: Incarnation($0 * 11))
        }
        return try XCTUnwrap(Membership(clusterID: cluster, members: members, voters: ids.map { NodeID($0) }))
    }

    /// The directory of a node after the bootstrap of a cluster of three.
    init(_ ids: [UInt64] = [1, 2, 3], firstEntry: BootstrapEntry? = nil) throws {
        try JournalDirectory.initialize(
            on: &disk, identity: DirectoryIdentity(node: Self.node, incarnation: Incarnation(22)),
            configuration: Self.configuration, seed: 3)
        (index, term) = (0, 0)
        var visitor = IgnoringVisitor()
        journal = try Journal.recover(
            from: &disk, node: Self.node, configuration: Self.configuration, seed: 4, visitor: &visitor)
        journal.setCluster(Self.cluster)
        term = 1
        if let firstEntry {
            index = firstEntry.header.index.rawValue
            persist(hardState: true, truncateAfter: nil, [(firstEntry.header, firstEntry.payload)])
        } else {
            append(.membership, try Self.membership(ids).encoded(), hardState: true)
        }
    }

    /// Continues with an existing directory.
    init(goingOnWith disk: SimulatedDisk, node: NodeID, after last: LogIndex, term: Term) throws {
        self.disk = disk
        (index, self.term, commit) = (last.rawValue, term.rawValue, last.rawValue)
        var visitor = IgnoringVisitor()
        journal = try Journal.recover(
            from: &self.disk, node: node, configuration: Self.configuration, seed: 4, visitor: &visitor)
    }

    /// Appends an entry, together with the current commit index.
    mutating func append(_ kind: EntryKind, _ payload: [UInt8], hardState: Bool = false) {
        index += 1
        milliseconds += 100
        let header = EntryHeader(
            index: LogIndex(index), term: Term(term), logTime: LogTime(milliseconds * 1_000_000),
            wallTime: WallTime((wallOffset + milliseconds) * 1_000_000), kind: kind,
            payloadCount: payload.count)
        persist(hardState: hardState, truncateAfter: nil, [(header, payload)])
    }

    /// Truncates the log after an index, in a later term.
    mutating func truncate(after last: UInt64) {
        term += 1
        index = last
        persist(hardState: true, truncateAfter: LogIndex(last), [])
    }

    /// Commits the last entry, and records that with another, empty one.
    mutating func commitAll() {
        commit = index
        append(.empty, [])
    }

    /// Commits all entries, and takes a snapshot of them.
    mutating func takeSnapshot() throws {
        commitAll()
        let backup = try readStoppedNode().backup
        var effects: [DiskEffect] = []
        let hasBegun = journal.beginSnapshot(backup.header, into: &effects)
        try require(hasBegun)
        let content = backup.snapshotContent()
        journal.appendSnapshot(content.span.bytes, now: .zero, into: &effects)
        journal.finishSnapshot(now: .zero, into: &effects)
        // The journal pauses between the steps of a snapshot.
        perform(effects, timePerEffect: .milliseconds(1))
        commitAll()
    }

    private mutating func persist(
        hardState: Bool, truncateAfter: LogIndex?, _ entries: [(header: EntryHeader, payload: [UInt8])]
    ) {
        journal.beginAppend(
            number: journal.accepted.next, issuedIn: Term(term), hardState: hardState ? (Term(term), votedFor) : nil,
            truncateAfter: truncateAfter, commitIndex: LogIndex(commit))
        for entry in entries { journal.appendEntry(entry.header, payload: entry.payload.span.bytes) }
        var effects: [DiskEffect] = []
        journal.submit(now: .zero, into: &effects)
        perform(effects)
    }

    /// Closes the journal cleanly, with a commit index.
    mutating func stop(knowing commit: UInt64) {
        journal.recordCommit(through: LogIndex(commit))
        var effects: [DiskEffect] = []
        journal.stop(now: .zero, into: &effects)
        perform(effects)
    }

    private mutating func perform(_ effects: [DiskEffect], timePerEffect: Nanoseconds = .zero) {
        var (effects, now) = (effects, MonotonicTime.zero)
        while !effects.isEmpty {
            let effect = effects.removeFirst()
            let (completion, _) = disk.perform(effect, of: journal)
            now = now + timePerEffect
            _ = journal.handleCompletion(completion, now: now, into: &effects)
        }
    }

    /// Appends an acquire.
    mutating func acquire(_ name: String, ttl: Nanoseconds = .seconds(60), value: [UInt8] = [1, 2]) {
        append(
            .command,
            bytes(Command(header(), .acquire(Acquire(name: name, holder: "host:\(name)", ttl: ttl, value: value)))))
    }

    mutating func header() -> RequestHeader {
        sequence += 1
        let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(sequence))
        return RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: LogTime(milliseconds * 1_000_000))
    }

    func bytes(_ command: Command) -> [UInt8] {
        var payload: [UInt8] = []
        command.encode(into: &payload)
        return payload
    }

    /// Reads the directory as that of a stopped node.
    func readStoppedNode(includesUncommitted: Bool = false) throws(BackupError) -> StoppedNode {
        var copy = disk
        copy.endProcess()
        return try StoppedNode(recoveredFrom: &copy, seed: 6, includesUncommitted: includesUncommitted)
    }

    /// The directory of a node of three with three committed leases, and one entry after them.
    static func threeLeases() throws -> ScriptedDirectory {
        var script = try ScriptedDirectory()
        for name in ["jobs/a", "jobs/b", "jobs/é"] { script.acquire(name) }
        script.commitAll()
        return script
    }
}

/// Accepts everything.
struct IgnoringVisitor: JournalVisitor {
    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool { true }
    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool { true }
    mutating func visitSnapshotEnd() -> Bool { true }
    mutating func visitHardState(term: Term, votedFor: NodeID?) {}
    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool { true }
    mutating func visitTruncation(after index: LogIndex) {}
    mutating func visitCommitIndex(_ index: LogIndex) {}
}

extension Backup {
    /// The snapshot of the state machine, without the file around it.
    func snapshotContent() -> [UInt8] {
        var (machine, content) = (machine, [UInt8]())
        machine.beginSnapshot()
        _ = machine.writeSnapshot(atMost: .max, into: &content)
        return content
    }

    /// The encoded file and its snapshot ID.
    func file() -> (bytes: [UInt8], id: SnapshotID) {
        var writer = BackupWriter(self)
        var bytes: [UInt8] = []
        while true {
            if let id = writer.write(into: &bytes) { return (bytes, id) }
        }
    }

    /// Reads a file in pieces of this size.
    init(file: [UInt8], piece: Int = 1 << 20) throws(JournalError) {
        var reader = BackupReader(name: "leases.backup", hashSeed: 8)
        var offset = 0
        while !reader.isComplete {
            guard offset < file.count else { throw reader.truncationError }
            let end = min(file.count, offset + piece)
            try reader.feed(file.span.bytes.extracting(offset..<end))
            offset = end
        }
        self = try reader.finish().0
    }
}

extension SimulatedDisk {
    /// All files and their contents.
    var allFiles: [String: [UInt8]] {
        Dictionary(uniqueKeysWithValues: fileNames.map { ($0, contents($0)) })
    }
}
