import LeaseholdBase
import Raft

/// The state of recovery while it reads the segments.
struct RecoveryState {
    var identity: JournalIdentity
    var log = JournalState()
    var terms = TermRuns()
    var batchIndex = BatchIndex()
    /// The number of the last batch.
    var lastBatch: UInt64 = 0
    /// Whether no batch has followed the marker of a clean shutdown.
    var isCleanShutdown = false
    /// The snapshot at the start of the log. Its entries are not passed to the visitor.
    var baseSnapshot: DurableSnapshot?
    /// Whether the first batches may be missing because a snapshot covers them.
    var allowsRemovedBatches = false
    /// Whether the log starts after the end of the snapshot. Its entries are void then, and a later record must reset
    /// the log.
    private(set) var startsAfterGap = false
    /// The latest install record so far.
    var latestInstall: SnapshotInstall?
    /// The last segment in which a snapshot replaced the log, if any.
    var logResetSegment: Int?
    /// The size of all batches that the snapshot does not cover.
    var bytesSinceSnapshot = 0
    let spacing: Int
    /// The coverage marks that were hit.
    var marks = MarkSet<JournalMark>()

    /// Checks that a segment continues the previous data.
    mutating func beginSegment(_ cursor: SegmentCursor) throws(JournalError) {
        let header = cursor.header
        if lastBatch == 0, header.firstBatch > 1 || header.latestInstall != nil {
            try startAfterRemovedBatches(header, cursor.name)
        }
        guard header.firstBatch == lastBatch + 1 else {
            let (what, first) = (header.firstBatch <= lastBatch ? "overlap" : "are missing", header.firstBatch)
            throw cursor.corrupt("batches \(what): the segment starts with \(first) instead of \(lastBatch + 1)", at: 0)
        }
        try checkIdentity(header.identity, cursor.name)
        guard header.firstIndex == log.lastIndex.next, header.previousTerm == log.lastTerm, header.term == log.term,
            header.votedFor == log.votedFor, header.latestInstall == latestInstall
        else { throw cursor.corrupt("the header does not continue the previous segment", at: 0) }
    }

    /// Validates a batch and passes its records to the visitor.
    mutating func applyBatch(
        _ batch: BatchHeader, _ payload: RawSpan, offset: Int, segment: Int, in name: String,
        _ visitor: inout some JournalVisitor
    ) throws(JournalError) {
        try checkIdentity(batch.identity, name)
        func corrupt(_ reason: String) -> JournalError {
            .corrupt(file: name, offset: offset, reason: "batch \(batch.number): \(reason)")
        }
        var lowest: LogIndex?
        var truncates = false
        var reader = ByteReader(payload)
        while true {
            let found: JournalRecord?
            do { found = try RecordCodec.next(&reader) } catch {
                if error == .unsupported {
                    let reason = "batch \(batch.number) has a record that this program does not know"
                    throw .unsupported(file: name, offset: offset, reason: reason + ": use a later version of it")
                }
                throw corrupt("unreadable record: \(error)")
            }
            guard let record = found else { break }
            switch record {
            case .hardState(let term, let votedFor):
                guard term >= log.term else { throw corrupt("the term decreases from \(log.term) to \(term)") }
                (log.term, log.votedFor) = (term, votedFor)
                visitor.visitHardState(term: term, votedFor: votedFor)
            case .truncation(let after):
                marks.hit(.truncationRecovered)
                truncates = true
                lowest = min(lowest ?? after.next, after.next)
                if after < terms.baseIndex {
                    // The removed entries are covered by the snapshot, in their final version.
                    terms.reset(after: after, term: batch.lastIndex == after ? batch.lastTerm : .zero)
                } else {
                    terms.truncate(after: after)
                }
                visitor.visitTruncation(after: max(after, baseIndex))
            case .entry(let header, let payloadRange):
                guard terms.canAppend(header.index, header.term) else {
                    let last = "\(terms.lastIndex) of term \(terms.lastTerm)"
                    throw corrupt("entry \(header.index) of term \(header.term) cannot follow \(last)")
                }
                terms.append(header.index, header.term)
                lowest = min(lowest ?? header.index, header.index)
                if header.index <= baseIndex || startsAfterGap || conflictsWithSnapshot { continue }
                guard visitor.visitEntry(header, payload: payload.extracting(payloadRange)) else {
                    throw .rejected(index: header.index, reason: "the state machine did not accept it")
                }
            case .snapshotInstall(let install):
                if let problem = validationError(of: install) { throw corrupt(problem) }
                latestInstall = install
                if install.resetsLog {
                    marks.hit(.truncationRecovered)
                    lowest = install.id.lastIndex.next
                    logResetSegment = segment
                    if install.id.lastIndex <= baseIndex { startsAfterGap = false }
                    terms.reset(after: install.id.lastIndex, term: install.id.lastTerm)
                    batchIndex.removeAll()
                    visitor.visitTruncation(after: baseIndex)
                }
            case .skipped: break
            }
        }
        guard batch.lastIndex == terms.lastIndex, batch.lastTerm == terms.lastTerm else {
            throw corrupt("the header and the records have different last entries")
        }
        (log.lastIndex, log.lastTerm) = (terms.lastIndex, terms.lastTerm)
        applyCommitIndex(batch.commitIndex, &visitor)
        if log.lastIndex > baseIndex { bytesSinceSnapshot += batch.totalCount }
        batchIndex.add(
            segment: segment, offset: offset, firstIndex: lowest ?? log.lastIndex.next, truncates: truncates,
            spacing: spacing)
        lastBatch = batch.number
    }

    /// Applies the sync marker of a segment that is completely read. The marker is outdated if a batch has followed it.
    mutating func endSegment(_ cursor: SegmentCursor, _ visitor: inout some JournalVisitor) {
        isCleanShutdown = false
        guard let marker = cursor.syncMarker, marker.number == lastBatch else { return }
        isCleanShutdown = marker.flags.contains(.cleanShutdown)
        applyCommitIndex(marker.commitIndex, &visitor)
    }

    /// Returns the bytes of a sync marker for all batches that were read.
    func encodeSyncMarker(segmentID: UInt64) -> [UInt8] {
        var buffer = BatchBuffer()
        buffer.reset(to: log)
        let flags: BatchHeader.Flags = isCleanShutdown ? [.syncMarker, .cleanShutdown] : .syncMarker
        buffer.finalize(flags, identity: identity, segment: segmentID, number: lastBatch)
        return Array(buffer.bytes[BatchBuffer.batchStart...])
    }

    private mutating func applyCommitIndex(_ index: LogIndex, _ visitor: inout some JournalVisitor) {
        guard index > log.commitIndex else { return }
        log.commitIndex = index
        let commit = min(index, log.lastIndex)
        if commit > baseIndex, !startsAfterGap, !conflictsWithSnapshot { visitor.visitCommitIndex(commit) }
    }

    /// Whether the log has another entry at the last index of the snapshot. Its entries do not continue the snapshot
    /// then, and a later record must reset the log.
    private var conflictsWithSnapshot: Bool {
        guard let baseSnapshot, let term = terms.term(at: baseSnapshot.id.lastIndex), term > .zero else { return false }
        return term != baseSnapshot.id.lastTerm
    }

    private var baseIndex: LogIndex { baseSnapshot?.id.lastIndex ?? .zero }

    /// Starts at a segment that is not the first one, because a snapshot covers the earlier ones. The term and the vote
    /// come from the segment's header (trap 37).
    private mutating func startAfterRemovedBatches(_ header: SegmentHeader, _ name: String) throws(JournalError) {
        lastBatch = header.firstBatch - 1
        log.lastIndex = header.firstIndex.previous
        log.lastTerm = header.previousTerm
        (log.term, log.votedFor) = (header.term, header.votedFor)
        terms.reset(after: log.lastIndex, term: log.lastTerm)
        latestInstall = header.latestInstall
        if let baseSnapshot { startsAfterGap = baseSnapshot.id.lastIndex < log.lastIndex }
        guard allowsRemovedBatches else {
            throw .corrupt(
                file: name, offset: 0,
                reason: "batches are missing: the segment starts with \(header.firstBatch) instead of 1")
        }
    }

    /// Returns what is wrong with an install record, or nil.
    private func validationError(of install: SnapshotInstall) -> String? {
        if let latestInstall, install.id.lastIndex <= latestInstall.id.lastIndex {
            return "it installs an older snapshot than the current one"
        }
        // The terms of removed entries are unknown.
        if install.resetsLog || install.id.lastIndex < terms.baseIndex { return nil }
        let term = terms.term(at: install.id.lastIndex)
        return term == install.id.lastTerm || term == .zero ? nil : "it installs a snapshot of another log"
    }

    /// Checks the identity of a segment or batch. The first one with a cluster ID determines the cluster.
    private mutating func checkIdentity(_ found: JournalIdentity, _ name: String) throws(JournalError) {
        guard identity.canPrecede(found) else {
            throw .wrongIdentity(file: name, expected: identity.description, found: found.description)
        }
        identity = found
    }
}
