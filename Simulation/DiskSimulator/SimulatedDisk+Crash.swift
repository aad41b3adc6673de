package import LeaseholdBase

/// The effects of killed processes and power loss.
extension SimulatedDisk {
    /// Simulates a power loss.
    ///
    /// Each write that was not synced is kept, lost, or torn at any byte or sector. Name changes survive up to a random
    /// point, independently for each directory.
    package mutating func losePower() {
        var random = randomSource(.diskCrash)
        losePower(&random)
    }

    /// The same with random numbers from the caller.
    package mutating func losePower(_ random: inout RandomSource) {
        for position in inodes.indices {
            for write in inodes[position].pending { keepPart(write, position, &random) }
            inodes[position].pending = []
        }
        let directories = pendingDirectories
        for directory in directories {
            let changes = pendingNames.filter { $0.directory == directory }
            for change in changes.prefix(Int(random.below(UInt64(changes.count) + 1))) {
                change.apply(to: &durableNames)
            }
        }
        discardUnsynced()
    }

    /// Directories with unsynced name changes, in order of the first change.
    var pendingDirectories: [String] {
        var directories: [String] = []
        for change in pendingNames where !directories.contains(change.directory) {
            directories.append(change.directory)
        }
        return directories
    }

    private mutating func keepPart(_ write: PendingWrite, _ inode: Int, _ random: inout RandomSource) {
        switch random.below(6) {
        case 0: break
        case 1:
            let kept = Int(random.below(UInt64(write.bytes.count) + 1))
            if kept > 0 { makeDurable(write.part(0..<kept), inode) }
        case 2, 3:
            for sector in write.sectors where random.chance(1, in: 2) { makeDurable(write.part(sector), inode) }
        default: makeDurable(write, inode)
        }
    }

    /// Keeps only durable data.
    mutating func discardUnsynced() {
        for position in inodes.indices {
            inodes[position].cached = inodes[position].durable
            inodes[position].pending = []
        }
        pendingNames = []
        durableNames.removeOrphans()
        names = durableNames
        crashPoints = []
        endProcess()
    }

    /// The process ended and the machine keeps running: only open files are closed.
    package mutating func endProcess() {
        open = []
        (isCrashDue, isPowerLossDue, isDeleted) = (false, false, false)
        (callCount, syncCallCount) = (0, 0)
        hasFailed = false
        hasRefusedSpace = false
        reclaimUnusedInodes()
    }

    /// The disk after a power loss that drops everything that was not synced, without faults.
    ///
    /// - Parameter repaired: Whether damaged bytes are restored. A promise made before the damage was correct.
    /// - Complexity: O(files). The copies share their contents until one is written.
    package func durableCopy(repaired: Bool = false) -> SimulatedDisk {
        var copy = self
        if repaired {
            for damage in damages { damage.repair(&copy.inodes[damage.inode].durable) }
            copy.damages = []
        }
        copy.faults = DiskFaults()
        copy.script = DiskCallScript()
        copy.discardUnsynced()
        return copy
    }
}
