internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem

/// What a node does in its data directory once a second, beside the journal.
struct DirectoryWatch: Sendable {
    private let path: String
    private var savedHints: [AddressHint] = []
    /// Whether `leasehold backup restore` has staged a directory.
    private(set) var isRestorePending = false
    /// The free space of the volume. Nil if it is unknown.
    private(set) var freeBytes: Int?
    private var freeInodes: Int?
    /// The files that the last check has not found. The node may just have removed them.
    private var absentFiles: [String] = []
    /// One that two checks in a row have not found, although the node still needed it.
    private(set) var missingFile: String?

    /// A node needs a few at a time, and others may use the volume too.
    private static var minFreeInodes: Int { 100 }

    init(_ path: String) {
        self.path = path
        freeBytes = FileWatchdog.watch(.data, at: path) { try? FileSystem.freeBytes(at: path) }
    }

    /// Describes a volume with little room for the log, or with few inodes. The journal notices that only when it needs a
    /// segment.
    func shortage(for configuration: ReplicaConfiguration) -> String? {
        if let freeInodes, freeInodes < Self.minFreeInodes {
            return "the disk of \(path) has only \(freeInodes) inodes free"
        }
        let journal = configuration.journalConfiguration
        guard let freeBytes, freeBytes < max(journal.segmentBytes, journal.retainedTailBytes) else { return nil }
        return "the disk of \(path) has only \(freeBytes >> 10) KiB free"
    }

    /// The hints in the file `addresses`, one `NAME ADDRESS` per line. It is a cache, so errors do not matter.
    static func readHints(in directory: String) -> [AddressHint] {
        var bytes: [UInt8] = []
        _ = try? File("\(directory)/addresses", .read).read(at: 0, count: 8 << 10, appendingTo: &bytes)
        return String(decoding: bytes, as: UTF8.self).split(at: "\n").compactMap { line in
            line.split(atLast: " ").map { AddressHint(name: $0, address: $1) }
        }
    }

    /// Saves the hints if they have changed, and looks at the directory. Blocks.
    /// - Parameter probing: Saves and syncs them in any case. Caches answer reads even while a disk hangs.
    func checked(saving hints: [AddressHint], needing files: [String], probing: Bool) -> DirectoryWatch {
        var (next, disk) = (self, DataDirectory(path))
        if probing || hints != savedHints { try? save(hints, syncing: probing) }
        next.savedHints = hints
        next.isRestorePending = (try? DirectoryReplacement.isPending(on: &disk)) == true
        next.freeBytes = try? FileSystem.freeBytes(at: path)
        next.freeInodes = try? FileSystem.freeInodes(at: path)
        next.absentFiles = files.filter { (try? FileSystem.kind(of: "\(path)/\($0)")) == .missing }
        next.missingFile = next.absentFiles.first { file in absentFiles.contains { $0 == file } }.map {
            "\(path)/\($0)"
        }
        return next
    }

    private func save(_ hints: [AddressHint], syncing: Bool) throws(SystemError) {
        let bytes = Array((hints.map { "\($0.name) \($0.address)" }.joined(separator: "\n") + "\n").utf8)
        // Truncating first would lose the hints on a full disk, or in a crash.
        let file = try File("\(path)/addresses", .openOrCreate)
        try file.write(unsafe bytes.span.bytes, at: 0)
        try file.truncate(to: bytes.count)
        if syncing { try file.synchronizeData() }
    }
}
