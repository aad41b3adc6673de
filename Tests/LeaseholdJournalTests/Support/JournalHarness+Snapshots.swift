import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft

/// Snapshots of a test journal. Their content is a function of the index.
extension JournalHarness {
    static let cluster = ClusterID(high: 1, low: 2)

    /// Creates a journal of an initialized cluster.
    static func initialized(segmentBytes: Int = 4096, tail: Int = 0) throws -> JournalHarness {
        var harness = try JournalHarness(segmentBytes: segmentBytes, tail: tail)
        harness.journal.setCluster(cluster)
        return harness
    }

    static func content(_ index: LogIndex, count: Int? = nil) -> [UInt8] {
        var random = RandomSource(seed: index.rawValue)
        return (0..<(count ?? 300 + Int(index.rawValue * 37 % 900))).map { _ in
            UInt8(truncatingIfNeeded: random.next())
        }
    }

    static func header(_ index: LogIndex, _ term: Term) -> SnapshotHeader {
        SnapshotHeader(
            cluster: cluster, lastIndex: index, lastTerm: term, logTime: LogTime(index.rawValue * 10),
            wallTime: WallTime(7), membershipIndex: LogIndex(1), membership: [1, 2, 3, UInt8(index.rawValue & 7)])
    }

    /// Returns a snapshot file and its ID.
    static func file(_ index: LogIndex, _ term: Term, count: Int? = nil) -> (bytes: [UInt8], id: SnapshotID) {
        var writer = SnapshotFileWriter(header(index, term))
        writer.append(content(index, count: count).span.bytes)
        let id = writer.finish()
        return (writer.output, id)
    }

    func term(at index: LogIndex) -> Term {
        last.entries.first { $0.header.index == index }?.header.term ?? last.base?.id.lastTerm ?? .zero
    }

    /// Takes a snapshot of the durable log, with all of its content.
    @discardableResult mutating func takeSnapshot(at index: LogIndex? = nil, count: Int? = nil, isAwaited: Bool = false)
        -> Bool
    {
        let index = index ?? journal.lastIndex
        guard journal.beginSnapshot(Self.header(index, term(at: index)), isAwaited: isAwaited, into: &effects) else {
            return false
        }
        journal.appendSnapshot(Self.content(index, count: count).span.bytes, now: now, into: &effects)
        journal.finishSnapshot(now: now, into: &effects)
        return true
    }

    /// Takes a snapshot of the last entry, and installs it with another batch.
    mutating func takeAndInstallSnapshot(count: Int? = nil) {
        takeSnapshot(count: count)
        performAll()
        append(1)
        flush()
    }

    /// Offers chunks of a snapshot until it is complete.
    @discardableResult mutating func receive(
        _ index: LogIndex, _ term: Term, count: Int? = nil, chunk: Int = 200
    ) -> SnapshotReceipt {
        let (bytes, id) = Self.file(index, term, count: count)
        var offset = 0
        for _ in 0..<100_000 {
            let end = min(bytes.count, offset + chunk)
            let receipt = journal.receiveSnapshot(
                id, from: offset, bytes: bytes.span.bytes.extracting(offset..<end), now: now, into: &effects)
            switch receipt {
            case .next(let next): offset = next
            case .busy: break
            case .complete, .notNeeded, .rejected: return receipt
            }
            _ = performOne()
        }
        return .busy
    }

    /// Installs the received snapshot in a request of its own.
    mutating func install(_ index: LogIndex, _ term: Term, resetsLog: Bool, entries: [Recovered.Item] = []) {
        journal.beginAppend(
            number: journal.accepted.next, issuedIn: term, hardState: nil, truncateAfter: nil, commitIndex: .zero)
        journal.appendSnapshotInstall(resetsLog: resetsLog)
        for item in entries { journal.appendEntry(item.header, payload: item.payload.span.bytes) }
        var state = last
        if resetsLog {
            state.entries = []
            state.base = DurableSnapshot(header: Self.header(index, term), id: Self.file(index, term).id)
            state.content = Self.content(index)
        }
        state.entries += entries
        states.append(state)
    }

    var snapshotFiles: [String] { disk.fileNames.filter { $0.hasSuffix(".snap") } }
}

extension Recovered {
    /// Returns whether recovery may produce this state from the given log. Entries that a snapshot covers may be
    /// missing.
    func isState(of log: Recovered) -> Bool {
        let first = base?.id.lastIndex ?? .zero
        guard isWhole, first >= log.base?.id.lastIndex ?? .zero, term == log.term, votedFor == log.votedFor,
            entries == log.entries.filter({ $0.header.index > first })
        else { return false }
        guard let base else { return content.isEmpty }
        return content == JournalHarness.content(first)
            && base.header.membership == [1, 2, 3, UInt8(first.rawValue & 7)]
            && lastIndex >= first && log.lastIndex >= first
    }
}
