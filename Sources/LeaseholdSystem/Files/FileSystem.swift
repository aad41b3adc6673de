internal import CLeaseholdSystem
internal import LeaseholdBase

/// Operations on paths.
package enum FileSystem {
    /// The type of a directory entry.
    package enum Kind: Hashable, Sendable {
        case missing, file, directory, other
    }

    package static func kind(of path: String) throws(SystemError) -> Kind {
        switch try syscall(.stat, at: path, { unsafe leasehold_kind(path) }) {
        case 0: .missing
        case 1: .file
        case 2: .directory
        default: .other
        }
    }

    /// Lists the names in a directory, in byte order.
    package static func list(_ directory: String) throws(SystemError) -> [String] {
        do { return try unsafe names { context, visit in unsafe leasehold_list(directory, context, visit) } } catch {
            throw error.at(directory)
        }
    }

    /// Collects the names that a C function lists, and sorts them in byte order.
    static func names(
        _ list: (UnsafeMutableRawPointer, @convention(c) (UnsafeMutableRawPointer?, UnsafePointer<CChar>?) -> Void) ->
            Int32
    ) throws(SystemError) -> [String] {
        var names: [String] = []
        _ = try syscall(.list) {
            names.removeAll()
            return unsafe withUnsafeMutablePointer(to: &names) { pointer in
                unsafe list(UnsafeMutableRawPointer(pointer)) { context, name in
                    guard let context = unsafe context, let name = unsafe name else { return }
                    unsafe context.assumingMemoryBound(to: [String].self).pointee.append(String(cString: name))
                }
            }
        }
        return names.sorted()
    }

    /// Creates a directory and its missing parents. Succeeds if the directory exists.
    package static func makeDirectory(_ path: String) throws(SystemError) {
        if try kind(of: path) == .directory { return }
        if let parent = path.split(atLast: "/")?.before, !parent.isEmpty { try makeDirectory(parent) }
        do {
            _ = try syscall(.mkdir, at: path) { unsafe leasehold_make_directory(path, 0o700) }
        } catch {
            guard error.code == .fileExists, try kind(of: path) == .directory else { throw error }
        }
    }

    /// Like ``makeDirectory(_:)``, and the new directories survive a power loss. That needs the right to read their
    /// parents.
    package static func makeDirectoryDurably(_ path: String) throws(SystemError) {
        var parents = [directory(of: path)]
        while let last = parents.last, try kind(of: last) == .missing { parents.append(directory(of: last)) }
        try makeDirectory(path)
        for parent in parents.reversed() { try synchronizeDirectory(parent) }
    }

    /// The directory that contains a path.
    package static func directory(of path: String) -> String {
        guard let directory = path.split(atLast: "/")?.before else { return "." }
        return directory.isEmpty ? "/" : directory
    }

    /// Renames a file and replaces an existing one. Durable after the directory is synchronized.
    package static func rename(_ old: String, to new: String) throws(SystemError) {
        _ = try syscall(.rename, at: new) { unsafe leasehold_rename(old, new) }
    }

    /// Renames a file. Fails with ``Errno/fileExists`` if the new name exists. Durable after the directory is
    /// synchronized.
    package static func renameWithoutReplacing(_ old: String, to new: String) throws(SystemError) {
        _ = try syscall(.rename, at: new) { unsafe leasehold_rename_without_replacing(old, new) }
    }

    package static func remove(_ path: String) throws(SystemError) {
        _ = try syscall(.unlink, at: path) { unsafe leasehold_unlink(path) }
    }

    package static func linkTarget(of path: String) throws(SystemError) -> String {
        var target = [CChar](repeating: 0, count: 4097)
        let length = try syscall(.stat, at: path) { unsafe leasehold_link_target(path, &target, target.count - 1) }
        target[length] = 0
        return decodeCString(target)
    }

    /// Removes a directory with its contents.
    package static func removeTree(_ path: String) throws(SystemError) {
        for name in try list(path) {
            let inner = "\(path)/\(name)"
            if try kind(of: inner) == .directory { try removeTree(inner) } else { try remove(inner) }
        }
        _ = try syscall(.rmdir, at: path) { unsafe leasehold_remove_directory(path) }
    }

    /// Makes created, renamed and removed names in a directory durable.
    package static func synchronizeDirectory(_ path: String) throws(SystemError) {
        let flags = Int32(Int(leasehold_open_directory))
        let number = try syscall(.open, at: path) { unsafe leasehold_open(path, flags, 0) }
        let descriptor = FileDescriptor(owning: number)
        _ = try syscall(.fsync, at: path) { leasehold_sync(descriptor.number) }
    }

    /// Replaces the contents of a file, without making them durable.
    package static func writeAll(_ bytes: [UInt8], to path: String) throws(SystemError) {
        let file = try File(path, .replace)
        do { try file.write(unsafe bytes.span.bytes, at: 0) } catch { throw error.at(path) }
    }

    /// Returns the size of the file system at a path, in bytes, and at most 4 EiB.
    package static func size(ofVolumeAt path: String) throws(SystemError) -> Int {
        Int(try syscall(.statvfs, at: path) { unsafe leasehold_volume_bytes(path) })
    }

    /// Returns the available space of the file system at a path, in bytes, and at most 4 EiB.
    package static func freeBytes(at path: String) throws(SystemError) -> Int {
        Int(try syscall(.statvfs, at: path) { unsafe leasehold_free_bytes(path) })
    }

    /// Returns how many more files the file system at a path can have.
    package static func freeInodes(at path: String) throws(SystemError) -> Int {
        Int(try syscall(.statvfs, at: path) { unsafe leasehold_free_inodes(path) })
    }
}
