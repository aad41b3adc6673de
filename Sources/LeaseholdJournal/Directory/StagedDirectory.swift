internal import LeaseholdBase

/// The files of a data directory that is going to replace the current one.
///
/// They are stored beside the current files, under names such as `next.identity` and `next.journal.0001.seg`. A running
/// node does not touch them. See ``DirectoryReplacement``.
package struct StagedDirectory<Base: Disk>: Disk {
    var base: Base

    static var prefix: String { "next." }

    /// The name under which a file is stored.
    static func stagedName(of file: String) -> String { prefix + file.replacingEach("/", with: ".") }

    package mutating func list(_ directory: String) throws(DiskError) -> [String] {
        let prefix = directory.isEmpty ? Self.prefix : Self.stagedName(of: directory + "/")
        return try base.list("").compactMap { $0.removingPrefix(prefix) }
    }

    package mutating func size(_ file: String) throws(DiskError) -> Int { try base.size(Self.stagedName(of: file)) }

    package mutating func read(
        _ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]
    ) throws(DiskError) {
        try base.read(Self.stagedName(of: file), at: offset, count: count, into: &bytes)
    }

    package mutating func create(_ file: String) throws(DiskError) { try base.create(Self.stagedName(of: file)) }

    package mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError) {
        try base.write(Self.stagedName(of: file), at: offset, bytes)
    }

    package mutating func sync(_ file: String) throws(DiskError) { try base.sync(Self.stagedName(of: file)) }

    package mutating func rename(_ file: String, to name: String) throws(DiskError) {
        try base.rename(Self.stagedName(of: file), to: Self.stagedName(of: name))
    }

    package mutating func remove(_ file: String) throws(DiskError) { try base.remove(Self.stagedName(of: file)) }

    package mutating func makeDirectory(_ directory: String) throws(DiskError) {}

    package mutating func syncDirectory(_ directory: String) throws(DiskError) { try base.syncDirectory("") }
}
