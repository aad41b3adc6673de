import LeaseholdBase
package import LeaseholdJournal

/// Access for tests that bypasses the journal.
extension SimulatedDisk {
    /// The names of all files and directories in byte order.
    package var fileNames: [String] { names.all }

    /// The contents that a reader sees. Empty if the file does not exist.
    package func contents(_ name: String) -> [UInt8] { (try? inode(name)).map { inodes[$0].cached } ?? [] }

    /// The unique number of a file.
    package func fileNumber(_ name: String) -> UInt64? { (try? inode(name)).map { inodes[$0].serial } }

    /// The number of the next new file.
    package var nextFileNumber: UInt64 { nextSerial }

    /// Changes a file durably, starting from the visible contents.
    package mutating func overwriteDurably(_ name: String, _ body: (inout [UInt8]) -> Void) {
        guard let inode = try? inode(name) else { return }
        body(&inodes[inode].cached)
        inodes[inode].durable = inodes[inode].cached
        inodes[inode].pending = []
    }

    /// Marks the pending writes of a file as clean, so that they are never written.
    package mutating func discardPendingWrites(of name: String) {
        if let inode = try? inode(name) { inodes[inode].pending = [] }
    }

    /// Hides a name from readers.
    package mutating func hide(_ name: String) { names[name] = nil }

    /// Gives a file a second visible name.
    package mutating func link(_ name: String, as other: String) { names[other] = names[name] }

    /// Performs an effect immediately. A `write` refers to a range of `batch`.
    package mutating func perform(_ effect: DiskEffect, batch: RawSpan) -> (DiskCompletion, read: [UInt8]) {
        var bytes: [UInt8] = []
        if case .write(_, _, let range) = effect.operation { bytes.append(bytes: batch.extracting(range)) }
        return perform(effect, bytes: bytes)
    }

    /// Performs a journal's effect immediately.
    package mutating func perform(
        _ effect: DiskEffect, of journal: borrowing Journal
    ) -> (DiskCompletion, read: [UInt8]) {
        var bytes: [UInt8] = []
        bytes.append(bytes: journal.bytes(of: effect))
        return perform(effect, bytes: bytes)
    }

    /// Copies the contents of another disk, but not its random state and faults.
    package mutating func copyContents(of other: SimulatedDisk) {
        var adopted = SimulatedDisk(choices: choices, nodeIndex: nodeIndex)
        (adopted.inodes, adopted.freeInodes, adopted.nextSerial) = (other.inodes, other.freeInodes, other.nextSerial)
        (adopted.names, adopted.durableNames) = (other.names, other.durableNames)
        (adopted.pendingNames, adopted.damages) = (other.pendingNames, other.damages)
        adopted.faults = faults
        self = adopted
    }
}
