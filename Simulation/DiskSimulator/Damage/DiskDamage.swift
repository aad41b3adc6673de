/// How durable bytes change after they were written.
package enum DamageKind: String, Codable, Hashable, Sendable, CaseIterable {
    /// Bit rot: a bit is flipped, or a sector is garbage.
    case rot
    /// A synced write never reached the medium, so the old bytes are still there.
    case lostWrite
    /// A synced write was written to another offset or file.
    case misdirectedWrite
    /// The data directory is gone.
    case wipe
}

/// Durable bytes that differ from what was written.
struct DiskDamage: Sendable {
    var inode: Int
    var offset: Int
    /// The bytes that should be there.
    var intended: [UInt8]

    var range: Range<Int> { offset..<offset + intended.count }

    /// A new write replaces the damaged bytes that it covers.
    mutating func overwrite(_ write: PendingWrite) {
        let common = range.clamped(to: write.range)
        guard !common.isEmpty else { return }
        intended.replaceSubrange(
            common.lowerBound - offset..<common.upperBound - offset,
            with: write.bytes[common.lowerBound - write.offset..<common.upperBound - write.offset])
    }

    /// Restores the intended bytes.
    func repair(_ contents: inout [UInt8]) { PendingWrite(offset: offset, bytes: intended).apply(to: &contents) }

    /// Whether the contents still differ from the intended bytes.
    func isPresent(in contents: [UInt8]) -> Bool {
        guard range.upperBound <= contents.count else { return true }
        return !contents[range].elementsEqual(intended)
    }
}

/// Bytes that replace durable bytes of a file.
package struct DamagedRange: Hashable, Sendable {
    /// The file, relative to the data directory.
    package var file: String
    /// Offset in the file.
    package var offset: Int
    /// The new bytes.
    package var bytes: [UInt8]

    /// The replaced range of the file.
    package var range: Range<Int> { offset..<offset + bytes.count }

    /// Creates a replacement of bytes.
    package init(file: String, offset: Int, bytes: [UInt8]) {
        self.file = file
        self.offset = offset
        self.bytes = bytes
    }
}

extension SimulatedDisk {
    /// Whether a reader of the file sees damage in one of these ranges.
    func showsDamage(in file: String, _ ranges: [Range<Int>]) -> Bool {
        guard let inode = names[file], inode >= 0 else { return false }
        return damages.contains { damage in
            damage.inode == inode && ranges.contains { $0.overlaps(damage.range) }
                && damage.isPresent(in: inodes[inode].cached)
        }
    }

    /// Replaces durable bytes without the journal's knowledge.
    ///
    /// - Parameters:
    ///   - damaged: The bytes to replace, by durable file name. Bytes behind the end of a file are ignored.
    ///   - isVisible: Whether a read returns them at once. Otherwise the page cache hides them until the next power
    ///     loss.
    package mutating func corrupt(_ damaged: [DamagedRange], isVisible: Bool) {
        for damagedRange in damaged {
            guard let inode = durableNames[damagedRange.file], inode >= 0 else { continue }
            let end = min(damagedRange.range.upperBound, inodes[inode].durable.count)
            guard end > damagedRange.offset else { continue }
            let range = damagedRange.offset..<end
            // If bytes are damaged already, keep what was originally intended.
            var intended = inodes[inode].durable
            for damage in damages where damage.inode == inode { damage.repair(&intended) }
            damages.append(DiskDamage(inode: inode, offset: range.lowerBound, intended: Array(intended[range])))
            inodes[inode].durable.replaceSubrange(range, with: damagedRange.bytes.prefix(range.count))
            if isVisible, end <= inodes[inode].cached.count {
                inodes[inode].cached.replaceSubrange(range, with: damagedRange.bytes.prefix(range.count))
            }
        }
        damages.removeAll { !$0.isPresent(in: inodes[$0.inode].durable) }
    }

    /// Whether any durable bytes differ from what was written.
    package var isDamaged: Bool { damages.contains { $0.isPresent(in: inodes[$0.inode].durable) } }

    /// The durable contents of a file, or an empty array if its name is not durable.
    func durableContents(_ file: String) -> [UInt8] {
        guard let inode = durableNames[file], inode >= 0 else { return [] }
        return inodes[inode].durable
    }
}
