internal import LeaseholdBase

/// The data directory that an earlier replacement has set aside. See ``DirectoryReplacement``.
package struct PreviousDirectory<Base: Disk>: Disk {
    private var base: Base

    /// Opens the folder `previous` of a data directory.
    package init(of base: Base) { self.base = base }

    private func path(_ name: String) -> String {
        name.isEmpty ? DirectoryReplacement.previous : DirectoryReplacement.previous + "/" + name
    }

    package mutating func list(_ directory: String) throws(DiskError) -> [String] { try base.list(path(directory)) }
    package mutating func size(_ file: String) throws(DiskError) -> Int { try base.size(path(file)) }

    package mutating func read(
        _ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]
    ) throws(DiskError) {
        try base.read(path(file), at: offset, count: count, into: &bytes)
    }

    package mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
        try base.write(path(file), at: offset, bytes)
    }

    package mutating func rename(_ file: String, to name: String) throws(DiskError) {
        try base.rename(path(file), to: path(name))
    }

    package mutating func create(_ file: String) throws(DiskError) { try base.create(path(file)) }
    package mutating func sync(_ file: String) throws(DiskError) { try base.sync(path(file)) }
    package mutating func remove(_ file: String) throws(DiskError) { try base.remove(path(file)) }
    package mutating func makeDirectory(_ name: String) throws(DiskError) { try base.makeDirectory(path(name)) }
    package mutating func syncDirectory(_ name: String) throws(DiskError) { try base.syncDirectory(path(name)) }
}
