import LeaseholdBase

extension Journal {
    /// Returns the violated invariants. Empty unless there is a bug. Tests and simulations call this after every step.
    package func violations() -> [String] {
        var found: [String] = []
        func check(_ holds: Bool, _ what: @autoclosure () -> String) { if !holds { found.append(what()) } }
        check(flushed <= submitted && submitted <= accepted, "request numbers \(flushed) ≤ \(submitted) ≤ \(accepted)")
        check(
            pending.isEmpty == (accepted == submitted) || failure != nil, "accepted requests are pending or submitted")
        check(stage != .idle || flushed == submitted || failure != nil, "submitted requests are in flight or flushed")
        check(stage != .idle || pendingIO.isEmpty || failure != nil, "an idle journal has no pending effects")
        check(pending.stateAfter.lastIndex == terms.lastIndex, "the pending batch ends at the last index")
        check(pending.stateAfter.lastTerm == terms.lastTerm, "the pending batch ends in the last term")
        check(pending.stateBefore == inFlight.stateAfter, "the pending batch continues the one in flight")
        check(pending.stateAfter.term >= pending.stateBefore.term, "the term never decreases")
        check(failure == nil || deadline == .never, "a failed journal has no deadline")
        check(!segments.isEmpty, "there is at least one segment")
        for (segment, next) in zip(segments, segments.dropFirst()) {
            check(segment.header.firstBatch <= next.header.firstBatch, "segments are ordered by batch number")
            check(segment.header.segmentID != next.header.segmentID, "segment IDs are unique")
            check(segment.name != next.name, "segment names are unique")
            check(segment.file == nil, "only the last segment is open")
        }
        for segment in segments {
            check(segment.end <= segment.size, "\(segment.name) does not exceed its size")
            check(segment.end % JournalFormat.alignment == 0, "the end of \(segment.name) is aligned")
            check(SegmentName.isValid(segment.name, for: segment.header), "the name \(segment.name) matches its header")
        }
        for (item, next) in zip(batchIndex.items, batchIndex.items.dropFirst()) {
            check(item.firstIndex < next.firstIndex, "indices increase in the batch index")
            check((item.segment, item.offset) < (next.segment, next.offset), "positions increase in the batch index")
        }
        for (run, next) in zip(terms.runs, terms.runs.dropFirst()) {
            check(run.first < next.first && run.term < next.term, "terms increase along the log")
        }
        found += snapshotViolations()
        return found
    }

    /// Returns the violated invariants of snapshots and removed segments.
    private func snapshotViolations() -> [String] {
        var found: [String] = []
        func check(_ holds: Bool, _ what: @autoclosure () -> String) { if !holds { found.append(what()) } }
        check(terms.baseIndex <= terms.lastIndex, "the log starts before it ends")
        if let snapshot {
            check(latestInstall != nil, "an installed snapshot has an install record")
            check(snapshot.id.lastIndex <= terms.lastIndex, "the log includes the last index of the snapshot")
            check(
                snapshotWarning != nil || snapshot.id == latestInstall?.id,
                "the installed snapshot matches the latest install record")
        }
        let first = segments[0].header.firstIndex.previous
        let covered = max(snapshot?.id.lastIndex ?? .zero, pending.snapshotInstall?.id.lastIndex ?? .zero)
        check(
            removedSegmentCount <= logResetSegment || first <= covered || segments[0].header.firstBatch == 1,
            "removed segments are covered by a snapshot")
        check(terms.baseIndex <= lastSnapshotIndex, "removed entries are covered by a snapshot")
        check(snapshotWrite == nil || pendingInstall == nil, "only one snapshot is in progress")
        check(
            batchIndex.items.allSatisfy { Int($0.segment) >= removedSegmentCount },
            "the batch index refers to existing segments")
        return found
    }
}
