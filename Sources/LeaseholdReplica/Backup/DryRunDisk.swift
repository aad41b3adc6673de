internal import LeaseholdBase
internal import LeaseholdJournal

/// A disk that discards all changes, so that a recovery can read a data directory without modifying it.
///
/// A recovery writes only at its end, and reads nothing that it has written. So it has the same result as on the real
/// disk. Reading a file after a discarded change fails, because its contents would be wrong.
struct DryRunDisk<Base: Disk>: Disk {
    private(set) var base: Base
    private var changedFiles: [String] = []

    /// `EROFS`, the error code of a read-only file system.
    private static var readOnlyFileSystem: Int32 { 30 }

    init(_ base: Base) { self.base = base }

    private func checkUnchanged(_ file: String) throws(DiskError) {
        guard !changedFiles.contains(file) else { throw DiskError(.failed(code: Self.readOnlyFileSystem)) }
    }

    private mutating func discardChange(of file: String) {
        if !changedFiles.contains(file) { changedFiles.append(file) }
    }

    mutating func list(_ directory: String) throws(DiskError) -> [String] { try base.list(directory) }

    mutating func size(_ file: String) throws(DiskError) -> Int {
        try checkUnchanged(file)
        return try base.size(file)
    }

    mutating func read(_ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]) throws(DiskError) {
        try checkUnchanged(file)
        try base.read(file, at: offset, count: count, into: &bytes)
    }

    mutating func create(_ file: String) throws(DiskError) { discardChange(of: file) }
    mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
        discardChange(of: file)
    }
    mutating func sync(_ file: String) throws(DiskError) {}
    mutating func remove(_ file: String) throws(DiskError) { discardChange(of: file) }
    mutating func makeDirectory(_ directory: String) throws(DiskError) {}
    mutating func syncDirectory(_ directory: String) throws(DiskError) {}

    mutating func rename(_ file: String, to name: String) throws(DiskError) {
        discardChange(of: file)
        discardChange(of: name)
    }
}
