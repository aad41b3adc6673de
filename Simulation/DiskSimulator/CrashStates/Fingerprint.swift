import LeaseholdBase

/// A 128-bit hash of a disk image.
struct Fingerprint: Hashable, Sendable {
    private var first: UInt64 = 1
    private var second: UInt64 = 2

    mutating func add(_ word: UInt64, _ other: UInt64) {
        first = mix64(first ^ word) &+ other
        second = mix64(second &+ other &* 0x9E37_79B9_7F4A_7C15) ^ word
    }

    mutating func add(_ bytes: [UInt8]) {
        add(UInt64(bytes.count), unsafe UInt64(CRC32C.checksum(bytes.span.bytes)))
        let span = unsafe bytes.span.bytes
        var index = 0
        var sum = UInt64(0)
        while index + 8 <= bytes.count {
            let word = unsafe span.unsafeLoadUnaligned(fromUncheckedByteOffset: index, as: UInt64.self)
            sum = (sum ^ word) &* 0x9FB2_1C65_1E98_DF25
            sum ^= sum >> 29
            index += 8
        }
        while index < bytes.count {
            sum = (sum ^ UInt64(bytes[index])) &* 0x9FB2_1C65_1E98_DF25
            index += 1
        }
        add(sum, mix64(sum))
    }

    mutating func add(_ text: String) {
        for byte in text.utf8 { first = (first ^ UInt64(byte)) &* 0x100_0000_01B3 }
        add(first, UInt64(text.utf8.count))
    }
}

extension SimulatedDisk {
    /// Hashes everything that a process or a loss of power can observe.
    ///
    /// - Parameter isDeep: False to ignore the contents of temporary files, which have no meaning after a crash.
    func fingerprint(isDeep: Bool = true) -> Fingerprint {
        var print = Fingerprint()
        func add(_ names: DirectoryEntries) {
            print.add(UInt64(names.entries.count), 7)
            for entry in names.entries {
                print.add(entry.name)
                guard entry.inode >= 0, isDeep || !entry.name.hasSuffix(".tmp") else { continue }
                print.add(inodes[entry.inode].durable)
                guard !inodes[entry.inode].pending.isEmpty || inodes[entry.inode].differsFromDurable else { continue }
                print.add(inodes[entry.inode].cached)
                for write in inodes[entry.inode].pending {
                    print.add(UInt64(write.offset), 3)
                    print.add(write.bytes)
                }
            }
        }
        add(names)
        if names != durableNames { add(durableNames) }
        for change in pendingNames {
            switch change {
            case .set(let name, let inode): print.add(name + "+\(inode)")
            case .rename(let from, let to, let inode): print.add(from + ">" + to + "\(inode)")
            case .remove(let name): print.add(name + "-")
            }
        }
        return print
    }
}
