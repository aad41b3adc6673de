/// A write that is not durable yet.
struct PendingWrite: Hashable, Sendable {
    var offset: Int
    var bytes: [UInt8]

    /// The unit that a disk writes atomically.
    static let sectorBytes = 512

    /// The written range of the file.
    var range: Range<Int> { offset..<offset + bytes.count }

    /// Writes the bytes. A gap behind the old end of the file becomes zeros.
    func apply(to contents: inout [UInt8]) {
        let end = offset + bytes.count
        if contents.count == offset {
            contents.append(contentsOf: bytes)
            return
        }
        if contents.count < end { contents.append(contentsOf: [UInt8](repeating: 0, count: end - contents.count)) }
        contents.replaceSubrange(offset..<end, with: bytes)
    }

    /// The write of a part of the bytes, given as a range within them.
    func part(_ part: Range<Int>) -> PendingWrite {
        PendingWrite(offset: offset + part.lowerBound, bytes: Array(bytes[part]))
    }

    /// The write split at sector boundaries of the file, as ranges within the bytes.
    var sectors: [Range<Int>] {
        var parts: [Range<Int>] = []
        var start = 0
        while start < bytes.count {
            let next = min(bytes.count, ((offset + start) / Self.sectorBytes + 1) * Self.sectorBytes - offset)
            parts.append(start..<next)
            start = next
        }
        return parts
    }
}
