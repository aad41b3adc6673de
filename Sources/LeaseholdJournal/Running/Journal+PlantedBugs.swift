#if PLANTED_BUGS
internal import LeaseholdBase

extension Journal {
    func ignoringErrorWithPlantedBug(_ completion: DiskCompletion) -> DiskCompletion {
        let isIgnored =
            switch completion.result {
            case .failed: planted(.syncErrorIgnored)
            case .outOfSpace: planted(.halfRecordAfterFullDisk) && stage == .writingBatch
            case .replaced(.directory): planted(.deletedDirectoryIgnored)
            case .replaced(.file): planted(.replacedSegmentIgnored)
            default: false
            }
        return isIgnored ? DiskCompletion(number: completion.number, result: .success) : completion
    }
}

extension JournalSegment {
    /// Gives the rewritten copy a new name, instead of replacing the segment atomically. Returns false if it has one.
    mutating func moveToNewName(_ copy: String, size: Int, on disk: inout some Disk) throws(JournalError) -> Bool {
        guard name == SegmentName.plain(header.firstIndex) else { return false }
        let newName = SegmentName.numbered(header.firstIndex, firstBatch: header.firstBatch)
        try disk.journalRename(copy, to: newName)
        try disk.journalSyncDirectory(SegmentName.directory)
        try disk.journalRemove(name)
        self = JournalSegment(name: newName, header: header, size: size, end: end, file: file)
        return true
    }
}
#endif
