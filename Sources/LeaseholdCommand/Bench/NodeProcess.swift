internal import LeaseholdBase
package import LeaseholdSystem

/// A node's process on this machine, with everything that is needed to restart it.
package struct NodeProcess: Sendable {
    /// The process ID.
    package let id: Int32
    private let executable: String
    private let arguments: [String]
    private let environment: [String]
    private let directory: String
    private let output: String
    private let error: String

    /// The longest command line or environment.
    private static var textBytes: Int { 4 << 20 }

    /// Reads the properties of a running process. Throws if it does not exist or belongs to another user.
    package init(_ id: Int32) throws(SystemError) {
        self.id = id
        executable = try FileSystem.linkTarget(of: "/proc/\(id)/exe")
        arguments = try Self.words("/proc/\(id)/cmdline")
        environment = try Self.words("/proc/\(id)/environ")
        directory = try FileSystem.linkTarget(of: "/proc/\(id)/cwd")
        output = try FileSystem.linkTarget(of: "/proc/\(id)/fd/1")
        error = try FileSystem.linkTarget(of: "/proc/\(id)/fd/2")
    }

    /// Reads a file of null-terminated strings. The kernel reports no size for such files.
    private static func words(_ path: String) throws(SystemError) -> [String] {
        var bytes: [UInt8] = []
        try File(path, .read).read(at: 0, count: textBytes, appendingTo: &bytes)
        var words = bytes.split(separator: 0, omittingEmptySubsequences: false)
        if words.last?.isEmpty == true { words.removeLast() }
        return words.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Whether the process runs `leasehold serve`.
    package var isNode: Bool { arguments.dropFirst().contains("serve") }

    /// Sends SIGKILL.
    package func kill() { CurrentProcess.send(.kill, to: id) }

    /// Whether the process has ended, so that its data directory and ports are free. A zombie has released them only
    /// after its last thread has ended: a thread that waits for the disk ends later.
    package var isGone: Bool {
        var bytes: [UInt8] = []
        do throws(SystemError) {
            try File("/proc/\(id)/stat", .read).read(at: 0, count: 4_096, appendingTo: &bytes)
            guard try FileSystem.list("/proc/\(id)/task").count <= 1 else { return false }
        } catch { return true }
        // The program's name is in parentheses, and may contain parentheses itself.
        guard let end = bytes.lastIndex(of: UInt8(ascii: ")")), end + 2 < bytes.count else { return true }
        return bytes[end + 2] == UInt8(ascii: "Z") || bytes[end + 2] == UInt8(ascii: "X")
    }

    /// Restarts the process with the same arguments, environment, directory and streams. It gets its own session, so
    /// that it outlives the benchmark.
    package func start() throws(SystemError) -> ChildProcess {
        let nothing = try File("/dev/null", .read)
        let output = try Self.stream(output)
        let error = try Self.stream(error)
        var options = ChildProcess.Options(arguments: arguments)
        options.environment = environment
        options.directory = directory
        options.input = nothing.number
        options.output = output.number
        options.error = error.number
        options.hasOwnSession = true
        return try ChildProcess.spawn(executable: executable, options)
    }

    /// Opens a log file to append to it. A pipe or terminal of another process is replaced by /dev/null.
    private static func stream(_ path: String) throws(SystemError) -> File {
        if path.hasPrefix("/"), try FileSystem.kind(of: path) == .file { return try File(path, .append) }
        return try File("/dev/null", .write)
    }
}
