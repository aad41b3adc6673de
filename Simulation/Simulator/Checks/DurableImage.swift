import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import Raft

/// What a node would recover if it lost power now, together with everything that is not synced.
///
/// Produced by the production recovery on a copy of the disk. A promise that is missing here was made too early. Damage
/// is repaired in the copy, because promises made before the damage were correct.
struct DurableImage: JournalVisitor {
    private(set) var term = Term.zero
    private(set) var votedFor: NodeID?
    /// Last entry of the snapshot, which covers everything before it. Without a snapshot, the index before the
    /// first entry, with term zero.
    private(set) var snapshotPosition = LogPosition.zero
    /// Terms of the entries from the snapshot position on.
    private var entryTerms: [Term] = [.zero]
    /// The recovery error, if any.
    private(set) var failure: String?

    init(of node: SimulatedNode, _ plan: Plan) {
        if let image = node.imageAtDeletion {
            self = image
            return
        }
        var copy = node.disk.durableCopy(repaired: true)
        var configuration = JournalConfiguration(budgetBytes: plan.disk.journalBytes)
        configuration.segmentBytes = plan.disk.segmentBytes
        do throws(JournalError) {
            _ = try Journal.recover(
                from: &copy, node: node.id, configuration: configuration, seed: 1, visitor: &self)
        } catch { failure = error.description }
    }

    /// Zero if the log is empty.
    var lastIndex: LogIndex { snapshotPosition.index + UInt64(entryTerms.count - 1) }
    var lastTerm: Term { entryTerms[entryTerms.count - 1] }

    /// Term of an entry. Nil if the entry is missing or covered by the snapshot.
    func term(at index: LogIndex) -> Term? {
        index >= snapshotPosition.index && index <= lastIndex
            ? entryTerms[Int(index.rawValue - snapshotPosition.index.rawValue)] : nil
    }

    /// True if the entry is present. Everything that a snapshot covers was committed, and its state is checked by
    /// digest.
    func holds(_ index: LogIndex, _ term: Term) -> Bool {
        index < snapshotPosition.index || self.term(at: index) == term
    }

    mutating func visitSnapshot(_ snapshot: DurableSnapshot) -> Bool {
        snapshotPosition = LogPosition(index: snapshot.id.lastIndex, term: snapshot.id.lastTerm)
        entryTerms = [snapshotPosition.term]
        return true
    }

    mutating func visitSnapshotContent(_ bytes: RawSpan) -> Bool { true }

    mutating func visitSnapshotEnd() -> Bool { true }

    mutating func visitHardState(term: Term, votedFor: NodeID?) { (self.term, self.votedFor) = (term, votedFor) }

    mutating func visitEntry(_ header: EntryHeader, payload: RawSpan) -> Bool {
        if lastIndex == .zero, header.canBeginLog { snapshotPosition.index = header.index.previous }
        guard header.index == lastIndex.next else { return false }
        entryTerms.append(header.term)
        return true
    }

    mutating func visitTruncation(after index: LogIndex) {
        while lastIndex > max(index, snapshotPosition.index) { entryTerms.removeLast() }
    }

    mutating func visitCommitIndex(_ index: LogIndex) {}
}

extension SimulatedNode {
    /// What the node would recover now. The disk is recovered again only if it may have changed since the last time:
    /// before an election is decided, several checks need the same vote.
    func durableImage(_ plan: Plan) -> DurableImage {
        if imageAtDeletion == nil, let recoveredImage, recoveredImage.version == diskVersion {
            return recoveredImage.image
        }
        let image = DurableImage(of: self, plan)
        if imageAtDeletion == nil { recoveredImage = (diskVersion, image) }
        return image
    }
}
