internal import LeaseholdSystem

/// An open file with several owners. It is closed when the last one releases it.
final class SharedFile: Sendable {
    let file: File

    init(_ path: String, _ mode: File.Mode) throws(SystemError) { file = try File(path, mode) }

    init(_ name: String, in directory: Directory, _ mode: File.Mode) throws(SystemError) {
        file = try File(name, in: directory, mode)
    }

    /// Creates a file and replaces an existing one. The old file is removed instead of truncated, so that a process
    /// that has it open does not get the new data.
    init(creating name: String, in directory: Directory) throws(SystemError) {
        do { try directory.remove(name) } catch { if error.code != .notFound { throw error } }
        file = try File(name, in: directory, .create)
    }
}
