import CommandLineToolkit
import Foundation
import LeaseholdSystem

/// File access with error messages that include the system's reason.
enum TextFile {
    /// Reads a file, a pipe, or standard input for `-`.
    static func read(_ path: String, maxBytes: Int) throws(CommandError) -> [UInt8] {
        do throws(FileReadError) { return try FileSystem.readAll(path, maxBytes: maxBytes, .once) } catch {
            guard case .failed(let reason) = error else { throw CommandError("cannot read \(path): \(error)") }
            throw failure("read", path, reason.code.rawValue)
        }
    }

    /// Writes a file and replaces an existing one.
    static func write(_ text: String, to path: String) throws(CommandError) {
        let descriptor = try open(path, O_WRONLY | O_CREAT | O_TRUNC, "write")
        let reason = Terminal.writeAll(text, on: descriptor)
        guard close(descriptor) == 0 || reason != nil else { throw failure("write", path) }
        if let reason { throw failure("write", path, reason) }
    }

    /// Checks that a file can be written, before the work that produces it.
    static func checkWritable(_ path: String) throws(CommandError) {
        let isNew = access(path, F_OK) != 0
        close(try open(path, O_WRONLY | O_CREAT, "write"))
        if isNew { unlink(path) }
    }

    /// Creates a directory with its parents if needed, and checks that it is writable.
    static func makeDirectory(_ path: String) throws(CommandError) {
        var made = path.hasPrefix("/") ? "" : "."
        for name in path.split(separator: "/") {
            made += "/" + name
            guard mkdir(made, 0o777) == 0 || errno == EEXIST else { throw failure("create the directory", path) }
        }
        guard access(path, W_OK | X_OK) == 0 else { throw failure("write files in", path) }
        // For root, permission bits say nothing, so create a file.
        let probe = "\(path)/.simulate-\(getpid())"
        guard let file = fopen(probe, "w") else { throw failure("write files in", path) }
        fclose(file)
        unlink(probe)
    }

    private static func open(_ path: String, _ flags: Int32, _ purpose: String) throws(CommandError) -> Int32 {
        let descriptor = Foundation.open(path, flags | O_CLOEXEC, 0o666)
        guard descriptor >= 0 else { throw failure(purpose, path) }
        return descriptor
    }

    private static func failure(_ purpose: String, _ path: String, _ code: Int32 = errno) -> CommandError {
        CommandError("cannot \(purpose) \(path): \(String(cString: strerror(code)))")
    }
}
