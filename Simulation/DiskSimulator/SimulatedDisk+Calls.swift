import LeaseholdBase
package import LeaseholdJournal

/// The blocking calls that recovery and the creation of a data directory use.
extension SimulatedDisk: Disk {
    /// The names in a directory.
    package func list(_ directory: String) throws(DiskError) -> [String] {
        guard directory.isEmpty || names[directory] == DirectoryEntries.directory else { throw DiskError(.notFound) }
        let prefix = directory.isEmpty ? "" : directory + "/"
        return names.all.filter { DirectoryEntries.directory(of: $0) == directory }.map {
            String($0.dropFirst(prefix.count))
        }
    }

    /// The size of a file in bytes.
    package func size(_ file: String) throws(DiskError) -> Int { inodes[try inode(file)].cached.count }

    /// Reads up to the end of the file. ``Disk`` promises complete reads and repeats short ones itself.
    package mutating func read(
        _ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]
    ) throws(DiskError) {
        let inode = try inode(file)
        callCount += 1
        try throwPendingReadError()
        let content = inodes[inode].cached
        guard offset < content.count else { return }
        bytes.append(contentsOf: content[offset..<min(offset + count, content.count)])
    }

    /// Creates or truncates a file.
    package mutating func create(_ file: String) throws(DiskError) {
        let moment = try begin(.create)
        let directory = DirectoryEntries.directory(of: file)
        guard directory.isEmpty || names[directory] == DirectoryEntries.directory else { throw DiskError(.notFound) }
        if let capacity = faults.capacityBytes, allocatedBytes >= capacity { throw makeSpaceError() }
        let inode = newInode()
        change(.set(file, inode))
        try end(moment)
    }

    /// Writes to the cache.
    package mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
        var copy: [UInt8] = []
        copy.append(bytes: bytes)
        try write(.write, PendingWrite(offset: offset, bytes: copy), try inode(file))
    }

    /// Makes a file durable.
    package mutating func sync(_ file: String) throws(DiskError) { try sync(try inode(file)) }

    /// Renames a file in the cache.
    package mutating func rename(_ file: String, to name: String) throws(DiskError) {
        let moment = try begin(.rename)
        let inode = try inode(file)
        // A new name may need a block of the directory.
        if let capacity = faults.capacityBytes, allocatedBytes >= capacity, names[name] == nil,
            draw(.diskSpace, below: 4) == 0
        {
            throw makeSpaceError()
        }
        change(.rename(file, name, inode))
        try end(moment)
    }

    /// Removes a file in the cache.
    package mutating func remove(_ file: String) throws(DiskError) {
        let moment = try begin(.remove)
        _ = try inode(file)
        change(.remove(file))
        reclaimUnusedInodes()
        try end(moment)
    }

    /// Creates a directory.
    package mutating func makeDirectory(_ directory: String) throws(DiskError) {
        let moment = try begin(.makeDirectory)
        if names[directory] == nil { change(.set(directory, DirectoryEntries.directory)) }
        try end(moment)
    }

    /// Makes the name changes of a directory durable, in order.
    package mutating func syncDirectory(_ directory: String) throws(DiskError) {
        let moment = try begin(.syncDirectory)
        if script.ignoredCall == .syncDirectory { return }
        let count = pendingNames.count { $0.directory == directory }
        if faults.failingSyncs > 0 {
            faults.failingSyncs -= 1
            makeDurable(Int(draw(.diskFailure, below: UInt64(count) + 1)), changesOf: directory)
            throw makeIOError()
        }
        let part = moment == .middle ? Int(draw(.diskCrash, below: UInt64(count) + 1)) : count
        makeDurable(part, changesOf: directory)
        reclaimUnusedInodes()
        syncCount += 1
        try end(moment)
    }

    // MARK: Shared helpers

    /// Counts a call and applies scheduled errors. Returns the crash moment if the process or machine stops during this
    /// call.
    mutating func begin(_ call: DiskCall) throws(DiskError) -> CrashPoint.Moment? {
        if script.recordsCalls { script.recordedCalls.append(call) }
        script.count += 1
        callCount += 1
        if call == .sync || call == .syncDirectory { syncCallCount += 1 }
        if isCrashDue { throw DiskError(.failed(code: 5)) }
        if script.count > script.failsAfter { throw DiskError(.failed(code: 5)) }
        if let failing = script.failing, failing.call == call {
            script.failing = nil
            hasFailed = true
            throw DiskError(failing.reason)
        }
        guard !crashPoints.isEmpty else { return nil }
        guard let point = crashPoints.first(where: { $0.calls <= 0 }) else {
            for index in crashPoints.indices { crashPoints[index].calls -= 1 }
            return nil
        }
        crashPoints = []
        isCrashDue = true
        isPowerLossDue = point.losesPower
        if point.moment == .before { throw DiskError(.failed(code: 5)) }
        return point.moment
    }

    /// Throws if the process or machine stops during or after the call, because the call never returns then.
    func end(_ moment: CrashPoint.Moment?) throws(DiskError) {
        if moment != nil { throw DiskError(.failed(code: 5)) }
    }

    mutating func makeIOError() -> DiskError {
        hasFailed = true
        return DiskError(.failed(code: 5))
    }

    private mutating func makeSpaceError() -> DiskError {
        hasRefusedSpace = true
        return DiskError(.outOfSpace)
    }

    mutating func throwPendingReadError() throws(DiskError) {
        guard faults.failingReads > 0 else { return }
        faults.failingReads -= 1
        throw makeIOError()
    }

    private mutating func change(_ change: NameChange) {
        change.apply(to: &names)
        pendingNames.append(change)
    }

    /// Makes the first name changes of a directory durable.
    private mutating func makeDurable(_ count: Int, changesOf directory: String) {
        var rest: [NameChange] = []
        var left = count
        for change in pendingNames {
            if left > 0, change.directory == directory {
                change.apply(to: &durableNames)
                left -= 1
                // An earlier change of another directory must not bring the old name back when that one is synced.
                if case .rename(let old, _, _) = change, rest.contains(where: { $0.creates(old) }) {
                    rest.append(.remove(old))
                }
            } else {
                rest.append(change)
            }
        }
        pendingNames = rest
    }

    /// Writes to the cache as far as there is space.
    mutating func write(_ call: DiskCall, _ write: PendingWrite, _ inode: Int) throws(DiskError) {
        let moment = try begin(call)
        if faults.failingWrites > 0 {
            faults.failingWrites -= 1
            cacheFirstSectors(write, inode, .diskFailure)
            throw makeIOError()
        }
        let size = inodes[inode].cached.count
        if let capacity = faults.capacityBytes, write.range.upperBound > size {
            let room = max(0, capacity - allocatedBytes)
            if write.range.upperBound - size > room {
                let part = min(write.bytes.count, max(0, size + room - write.offset))
                if part > 0 { cache(write.part(0..<part), inode) }
                throw makeSpaceError()
            }
        }
        if moment == .middle { cacheFirstSectors(write, inode, .diskCrash) } else { cache(write, inode) }
        try end(moment)
    }

    private mutating func cacheFirstSectors(_ write: PendingWrite, _ inode: Int, _ site: SeededChoices.Site) {
        let sectors = write.sectors
        let count = Int(draw(site, below: UInt64(sectors.count) + 1))
        guard count > 0 else { return }
        cache(write.part(0..<sectors[count - 1].upperBound), inode)
    }

    /// Makes a file durable, or drops its pending writes if the sync fails.
    mutating func sync(_ inode: Int) throws(DiskError) {
        let moment = try begin(.sync)
        if script.ignoredCall == .sync { return }
        let isFailing = faults.failingSyncs > 0
        guard isFailing || moment == .middle else {
            makeDurable(inode)
            return try end(moment)
        }
        var random = randomSource(isFailing ? .diskFailure : .diskCrash)
        for write in inodes[inode].pending {
            for sector in write.sectors where random.chance(1, in: 2) { makeDurable(write.part(sector), inode) }
        }
        if isFailing {
            faults.failingSyncs -= 1
            inodes[inode].pending = []
            throw makeIOError()
        }
        try end(moment)
    }
}
