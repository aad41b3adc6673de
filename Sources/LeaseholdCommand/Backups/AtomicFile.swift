package import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdSystem

/// A file that appears under its name only when it is complete.
///
/// It is written under a temporary name, which must not exist, not even as a symbolic link. If it is never committed,
/// it is deleted.
package struct AtomicFile: ~Copyable {
    /// The final path.
    package let path: String
    private let temporaryPath: String
    /// Nil once ``commit(verifying:)`` has closed it.
    private var file: File?
    private var isCommitted = false

    /// Creates an empty temporary file.
    package init(for path: String) throws(CommandError) {
        let temporaryPath = "\(path).\(hexadecimal(try CommandError.randomBits())).tmp"
        file = try Self.create(temporaryPath, for: path)
        (self.path, self.temporaryPath) = (path, temporaryPath)
    }

    deinit {
        if !isCommitted { try? FileSystem.remove(temporaryPath) }
    }

    private static func create(_ temporaryPath: String, for path: String) throws(CommandError) -> File {
        do throws(SystemError) { return try File(temporaryPath, .create) } catch {
            throw CommandError(.ioError, "\(path) cannot be written: \(error)")
        }
    }

    /// Writes bytes at an offset.
    package func write(_ bytes: RawSpan, at offset: Int) throws(CommandError) {
        try withOpenFile { (file) throws(SystemError) in try file.write(bytes, at: offset) }
    }

    /// Makes the content durable.
    func synchronize() throws(CommandError) {
        try withOpenFile { (file) throws(SystemError) in try file.synchronize() }
    }

    /// Deletes the content.
    package func truncate() throws(CommandError) {
        try withOpenFile { (file) throws(SystemError) in try file.truncate(to: 0) }
    }

    /// Synchronizes and closes the file, and moves it to its final path, which must not exist.
    ///
    /// A mounted bucket may upload the file only when it is closed. Until then, the file cannot be read back, and no
    /// call reports that the upload will fail.
    /// - Parameter verify: Gets the temporary path of the closed file. If it throws, the file is deleted.
    package mutating func commit(
        verifying verify: (String) throws(CommandError) -> Void = { _ in }
    ) throws(CommandError) {
        try synchronize()
        do throws(SystemError) { try file.take()?.close() } catch { throw notWritten(error) }
        try verify(temporaryPath)
        try convertingErrors { () throws(SystemError) in
            try FileSystem.renameWithoutReplacing(temporaryPath, to: path)
        }
        isCommitted = true
        try convertingErrors { () throws(SystemError) in
            try FileSystem.synchronizeDirectory(FileSystem.directory(of: path))
        }
    }

    private func withOpenFile(_ body: (borrowing File) throws(SystemError) -> Void) throws(CommandError) {
        switch file {
        case .some(let open): do throws(SystemError) { try body(open) } catch { throw notWritten(error) }
        case .none: preconditionFailure("the file is used after its commit")
        }
    }

    private func convertingErrors(_ body: () throws(SystemError) -> Void) throws(CommandError) {
        do throws(SystemError) { try body() } catch { throw notWritten(error) }
    }

    private func notWritten(_ error: SystemError) -> CommandError {
        CommandError(.ioError, "\(path) was not written: \(error)")
    }
}
