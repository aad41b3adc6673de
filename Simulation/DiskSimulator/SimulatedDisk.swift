import LeaseholdBase
import LeaseholdJournal

/// A data directory in memory that distinguishes durable from cached data.
///
/// It is a value type. Copies are cheap, because contents are shared until one copy is written. Its random choices
/// depend only on the seed, the node and a counter per site, so the faults of one disk do not affect others.
package struct SimulatedDisk: Sendable {
    /// The contents of a file, independent of its name.
    struct Inode: Sendable {
        /// The contents after a power loss that drops everything unsynced.
        var durable: [UInt8] = []
        /// The contents that readers see.
        var cached: [UInt8] = []
        /// Writes that are not durable, in order.
        var pending: [PendingWrite] = []
        /// Unique number of the file. The index in the table is reused.
        var serial: UInt64 = 0

        /// Whether readers see something that is not durable.
        var differsFromDurable: Bool { cached != durable }
    }

    /// All file contents. Unused indices are reused.
    var inodes: [Inode] = []
    var freeInodes: [Int] = []
    var nextSerial: UInt64 = 1
    /// The visible names. `durableNames` are those after a power loss.
    var names = DirectoryEntries()
    var durableNames = DirectoryEntries()
    /// Name changes that are not durable, in order.
    var pendingNames: [NameChange] = []
    var open: [(file: FileID, inode: Int)] = []
    /// Whether the directory was deleted while a process has it open.
    package internal(set) var isDeleted = false
    /// Durable bytes that differ from what was written.
    var damages: [DiskDamage] = []

    /// The current faults.
    package var faults = DiskFaults()
    /// Scheduled crashes. The first one that is reached cancels the others.
    package var crashPoints: [CrashPoint] = []
    /// Whether a crash point was reached. The disk does nothing until the simulator has stopped the process.
    package internal(set) var isCrashDue = false
    /// Whether that crash is a power loss.
    package internal(set) var isPowerLossDue = false
    /// Whether a call failed with an I/O error since the process started.
    package internal(set) var hasFailed = false
    /// Whether a call failed for lack of space since the process started.
    package internal(set) var hasRefusedSpace = false
    /// Number of successful syncs.
    package internal(set) var syncCount: UInt64 = 0
    /// Scheduled errors of tests.
    package var script = DiskCallScript()

    let choices: SeededChoices
    let nodeIndex: Int
    /// Number of random draws per site, so that the draws of one fault do not change those of others.
    private var drawCounts = [UInt64](repeating: 0, count: SeededChoices.Site.allCases.count + 1)
    /// Number of blocking calls since the process started, and how many of them waited for the medium.
    var callCount: UInt64 = 0
    var syncCallCount: UInt64 = 0

    /// Creates an empty directory.
    /// - Parameters:
    ///   - choices: The source of all random choices.
    ///   - nodeIndex: Index of the node, so that every disk draws other numbers.
    package init(choices: SeededChoices = SeededChoices(seed: 0), nodeIndex: Int = 0) {
        self.choices = choices
        self.nodeIndex = nodeIndex
    }

    /// Whether the next sync fails.
    package var failsNextSync: Bool {
        get { faults.failingSyncs > 0 }
        set { faults.failingSyncs = newValue ? 1 : 0 }
    }

    /// The size of all files together.
    package var allocatedBytes: Int { inodes.reduce(0) { $0 + $1.cached.count } }

    /// Removes all files, as if the machine had a new disk. The faults stay.
    package mutating func wipe() {
        var empty = SimulatedDisk(choices: choices, nodeIndex: nodeIndex)
        (empty.faults, empty.drawCounts, empty.script) = (faults, drawCounts, script)
        self = empty
    }

    /// The next random number below `bound`, which must be positive.
    mutating func draw(_ site: SeededChoices.Site, below bound: UInt64) -> UInt64 {
        choices.below(bound, site, nodeIndex, 0, nextDrawCount(site))
    }

    private mutating func nextDrawCount(_ site: SeededChoices.Site) -> UInt64 {
        drawCounts[Int(site.rawValue)] += 1
        return drawCounts[Int(site.rawValue)]
    }

    /// A random source for several draws.
    mutating func randomSource(_ site: SeededChoices.Site) -> RandomSource {
        choices.randomSource(site, nodeIndex, 1, nextDrawCount(site))
    }

    // MARK: Contents

    func inode(_ name: String) throws(DiskError) -> Int {
        guard let inode = names[name], inode != DirectoryEntries.directory else { throw DiskError(.notFound) }
        return inode
    }

    func inode(ofOpen file: FileID) throws(DiskError) -> Int {
        guard let found = open.first(where: { $0.file == file }) else { throw DiskError(.failed(code: 9)) }
        return found.inode
    }

    mutating func newInode() -> Int {
        defer { nextSerial += 1 }
        if let free = freeInodes.popLast() {
            inodes[free].serial = nextSerial
            return free
        }
        inodes.append(Inode(serial: nextSerial))
        return inodes.count - 1
    }

    mutating func cache(_ write: PendingWrite, _ inode: Int) {
        write.apply(to: &inodes[inode].cached)
        inodes[inode].pending.append(write)
    }

    /// Writes the pending changes to the durable contents. Writes that a failed sync dropped are not included.
    mutating func makeDurable(_ inode: Int) {
        for write in inodes[inode].pending { makeDurable(write, inode) }
        inodes[inode].pending = []
        syncCount += 1
    }

    mutating func makeDurable(_ write: PendingWrite, _ inode: Int) {
        write.apply(to: &inodes[inode].durable)
        for position in damages.indices where damages[position].inode == inode {
            damages[position].overwrite(write)
        }
    }

    /// Frees contents without a name or open file.
    mutating func reclaimUnusedInodes() {
        var isUsed = [Bool](repeating: false, count: inodes.count)
        for entry in names.entries where entry.inode >= 0 { isUsed[entry.inode] = true }
        for entry in durableNames.entries where entry.inode >= 0 { isUsed[entry.inode] = true }
        for change in pendingNames { if let inode = change.inode, inode >= 0 { isUsed[inode] = true } }
        for file in open { isUsed[file.inode] = true }
        for free in freeInodes { isUsed[free] = true }
        for position in inodes.indices where !isUsed[position] {
            inodes[position] = Inode()
            freeInodes.append(position)
            damages.removeAll { $0.inode == position }
        }
    }
}
