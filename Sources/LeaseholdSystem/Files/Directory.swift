internal import CLeaseholdSystem

/// An open directory.
///
/// All names are relative to the directory, not to its path. If another directory takes its path, these calls still use
/// the original one. An empty name means the directory itself.
package final class Directory: Sendable {
    /// The path at which the directory was opened.
    package let path: String
    private let descriptor: FileDescriptor

    package init(_ path: String) throws(SystemError) {
        let flags = Int32(Int(leasehold_open_directory))
        descriptor = FileDescriptor(owning: try syscall(.open, at: path) { unsafe leasehold_open(path, flags, 0) })
        self.path = path
    }

    var number: Int32 { descriptor.number }

    private func relative(_ name: String) -> String { name.isEmpty ? "." : name }

    /// Whether the path still leads to this directory. Also true if that cannot be determined.
    package var isStillAtPath: Bool { unsafe leasehold_is_at(number, path) != 0 }

    /// Locks the directory against other processes while it is open.
    ///
    /// - Returns: False if the file system cannot lock directories, as some network file systems.
    func lock() throws(SystemError) -> Bool {
        do { _ = try syscall(.lock) { leasehold_lock(number) } } catch {
            if error.code == .wouldBlock { throw error }
            return false
        }
        return true
    }

    /// Lists the names in a subdirectory, in byte order.
    package func list(_ name: String) throws(SystemError) -> [String] {
        let name = relative(name)
        return try unsafe FileSystem.names { context, visit in unsafe leasehold_list_at(number, name, context, visit) }
    }

    /// Renames a file and replaces an existing one. Durable after ``synchronize(_:)``.
    package func rename(_ old: String, to new: String) throws(SystemError) {
        _ = try syscall(.rename) { unsafe leasehold_rename_at(number, old, new) }
    }

    package func remove(_ name: String) throws(SystemError) {
        _ = try syscall(.unlink) { unsafe leasehold_unlink_at(number, name) }
    }

    /// Creates a subdirectory unless it exists.
    package func makeDirectory(_ name: String) throws(SystemError) {
        do { _ = try syscall(.mkdir) { unsafe leasehold_make_directory_at(number, name, 0o700) } } catch {
            if error.code != .fileExists { throw error }
        }
    }

    /// Makes created, renamed and removed names in a subdirectory durable.
    package func synchronize(_ name: String) throws(SystemError) {
        try File(relative(name), in: self, .directory).synchronize()
    }
}
