import LeaseholdBase

/// Removing segments that a snapshot covers. The oldest one goes first, and each removal is durable before the next, so
/// that a crash leaves no gap.
extension Journal {
    /// Removes the first segment if it is obsolete and not being read.
    mutating func removeNextSegment(into effects: inout [DiskEffect]) {
        guard segmentRemoval == .needed, failure == nil, !isStopping else { return }
        guard canRemoveFirstSegment else { return segmentRemoval = .idle }
        guard !entryReads.contains(where: { $0.segment == removedSegmentCount }) else { return }
        segmentRemoval = .removing(emit(.remove(name: segments[0].name), on: .background, into: &effects))
    }

    /// Whether the first segment is being removed. No read may start in it then.
    var isRemovingSegment: Bool {
        switch segmentRemoval {
        case .removing, .syncingDirectory: true
        case .idle, .needed: false
        }
    }

    /// Whether the first segment can be removed. A snapshot must cover all its entries, and the later obsolete segments
    /// must contain the configured tail. Segments from before a reset of the log can always be removed.
    private var canRemoveFirstSegment: Bool {
        guard let snapshot, segments.count > 1 else { return false }
        if removedSegmentCount < logResetSegment { return true }
        // If the disk is full, no tail is kept. Followers that need it receive the snapshot.
        let tailBytes = isOutOfSpace ? 0 : configuration.retainedTailBytes
        var keptBytes = 0
        for index in 1..<segments.count {
            guard segments[index].header.firstIndex.previous <= snapshot.id.lastIndex else { return false }
            // The snapshot covers everything before this segment.
            if keptBytes >= tailBytes { return true }
            keptBytes += segments[index].end
        }
        return false
    }

    mutating func handleRemovalCompletion(_ completion: DiskCompletion, into effects: inout [DiskEffect])
        -> JournalProgress?
    {
        switch segmentRemoval {
        case .removing(completion.number):
            guard completion.result == .success else {
                // Try again after the next snapshot.
                segmentRemoval = .idle
                return nil
            }
            segmentRemoval = .syncingDirectory(
                emit(.syncDirectory(SegmentName.directory), on: .background, into: &effects))
        case .syncingDirectory(completion.number):
            guard completion.result == .success else { return poison(completion.result, at: SegmentName.directory) }
            marks.hit(.segmentRemoved)
            olderBytes -= segments[0].size
            segments.removeFirst()
            removedSegmentCount += 1
            batchIndex.removeItems(beforeSegment: removedSegmentCount)
            // Headers of segments up to the reset contain indices of the previous log.
            if removedSegmentCount > logResetSegment {
                terms.compact(through: min(segments[0].header.firstIndex.previous, terms.lastIndex))
            }
            segmentRemoval = .needed
            removeNextSegment(into: &effects)
        default: break
        }
        return nil
    }

    /// Returns whether an effect belongs to the removal of a segment.
    func isSegmentRemoval(_ number: DiskEffectNumber) -> Bool {
        segmentRemoval == .removing(number) || segmentRemoval == .syncingDirectory(number)
    }
}
