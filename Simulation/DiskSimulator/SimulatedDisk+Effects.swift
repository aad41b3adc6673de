import LeaseholdBase
package import LeaseholdJournal

/// The operations of the running journal.
extension SimulatedDisk {
    /// Duration in nanoseconds of true time of an effect that starts now, with the current faults.
    package mutating func duration(of effect: DiskEffect, at now: UInt64) -> UInt64 {
        let until = blockedUntil(effect)
        var time = waitsForMedium(effect) ? faults.syncTime : faults.writeTime
        // Some reads miss the page cache, so that effects of other queues overtake them.
        if case .read = effect.operation, draw(.diskTime, below: 16) == 0 { time = .zero...(.milliseconds(20)) }
        return (until > now ? until - now : 0) + randomDuration(time)
    }

    /// True time before which a started effect cannot complete.
    package func blockedUntil(_ effect: DiskEffect) -> UInt64 {
        waitsForMedium(effect) ? max(faults.stalledUntil, faults.hungUntil) : faults.hungUntil
    }

    /// Duration of all blocking calls since the process started, as if they began now.
    package mutating func durationOfCalls(at now: UInt64) -> UInt64 {
        let until = syncCallCount > 0 ? max(faults.stalledUntil, faults.hungUntil) : faults.hungUntil
        return (until > now ? until - now : 0) + (callCount - syncCallCount) * randomDuration(faults.writeTime)
            + syncCallCount * randomDuration(faults.syncTime)
    }

    private func waitsForMedium(_ effect: DiskEffect) -> Bool {
        switch effect.operation {
        case .sync, .syncDirectory: true
        default: false
        }
    }

    private mutating func randomDuration(_ range: ClosedRange<Nanoseconds>) -> UInt64 {
        let width = UInt64(range.upperBound.rawValue - range.lowerBound.rawValue) + 1
        return (UInt64(range.lowerBound.rawValue) + draw(.diskTime, below: width)) * UInt64(max(1, faults.slowFactor))
    }

    /// Performs an effect immediately. `bytes` contains the range that a `write` refers to. If the process or machine
    /// stops during it, ``isCrashDue`` becomes true, and the caller must not report the completion.
    package mutating func perform(_ effect: DiskEffect, bytes: [UInt8]) -> (DiskCompletion, read: [UInt8]) {
        var read: [UInt8] = []
        var result = DiskCompletion.Result.success
        do throws(DiskError) {
            switch effect.operation {
            case .open(let file, let name): keepOpen(file, try inode(name))
            case .create(let file, let name):
                try create(name)
                keepOpen(file, try inode(name))
            case .fill(let file, let offset, let count):
                let zeros = PendingWrite(offset: offset, bytes: [UInt8](repeating: 0, count: count))
                try write(.fill, zeros, try inode(ofOpen: file))
            case .write(let file, let offset, _), .writeSnapshot(let file, let offset, _):
                try write(.write, PendingWrite(offset: offset, bytes: bytes), try inode(ofOpen: file))
            case .sync(let file):
                try sync(try inode(ofOpen: file))
                result = verify(file)
            case .rename(let file, let from, let to):
                result = verify(file)
                if result == .success { try rename(from, to: to) }
            case .syncDirectory(let directory): try syncDirectory(directory)
            case .read(let file, let offset, let count): read = try readUpTo(try inode(ofOpen: file), offset, count)
            case .close(let file):
                open.removeAll { $0.file == file }
                reclaimUnusedInodes()
            case .remove(let name): try remove(name)
            case .verify(let file): result = verify(file)
            }
        } catch {
            switch error.reason {
            case .outOfSpace: result = .outOfSpace
            case .failed(let code, _): result = .failed(code: code)
            case .notFound:
                result = .failed(code: 2)
                if case .open = effect.operation { result = replaced }
            }
            return (DiskCompletion(number: effect.number, result: result), [])
        }
        return (DiskCompletion(number: effect.number, result: result), read)
    }

    /// File numbers start at 1 in each process. An open file with the same number belongs to an earlier process and is
    /// closed.
    private mutating func keepOpen(_ file: FileID, _ inode: Int) {
        open.removeAll { $0.file == file }
        open.append((file, inode))
    }

    /// Reads the available bytes, sometimes fewer.
    private mutating func readUpTo(_ inode: Int, _ offset: Int, _ count: Int) throws(DiskError) -> [UInt8] {
        try throwPendingReadError()
        let content = inodes[inode].cached
        guard offset < content.count else { return [] }
        var end = min(offset + count, content.count)
        if faults.shortReadsPerTenThousand > 0, end - offset > 1,
            draw(.diskShort, below: 10_000) < UInt64(faults.shortReadsPerTenThousand)
        {
            end = offset + 1 + Int(draw(.diskShort, below: UInt64(end - offset)))
        }
        return Array(content[offset..<end])
    }
}

extension Journal {
    /// A copy of the bytes that an effect writes.
    package func copiedBytes(of effect: DiskEffect) -> [UInt8] {
        var copy: [UInt8] = []
        copy.append(bytes: bytes(of: effect))
        return copy
    }
}
