internal import CLeaseholdSystem
internal import LeaseholdBase

/// Why a file could not be read as a whole.
package enum FileReadError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A system call failed.
    case failed(SystemError)
    /// The file exceeds its limit, in bytes.
    case tooLarge(maxBytes: Int)
    /// The file is read repeatedly, but gives its content only once.
    case notRepeatable

    /// The reason, for a message that names the file.
    package var description: String {
        switch self {
        case .failed(let error): error.description
        case .tooLarge(let limit):
            "it exceeds the limit of " + (limit < 1 << 20 ? "\(limit >> 10) KiB" : "\(limit >> 20) MiB")
        case .notRepeatable:
            "it is read again later to notice changes, so it cannot be a pipe or standard input; save it in a file"
        }
    }
}

extension FileSystem {
    /// How often a process reads a file.
    package enum ReadFrequency: Sendable {
        /// The file may be a pipe, and `-` means standard input.
        case once
        /// A pipe is refused, because it would be empty the second time, or block.
        case repeatedly
    }

    /// Whether a path stands for standard input. Read such a path through ``StandardStream/input``, because Linux cannot
    /// open `/dev/stdin` if it is a socket, or a pipe of another user.
    package static func isStandardInput(_ path: String) -> Bool { path == "-" || path == "/dev/stdin" }

    /// Whether a path leads to a pipe or a socket.
    package static func isPipe(_ path: String) -> Bool { unsafe leasehold_is_pipe(path) != 0 }

    /// Reads the last bytes of a regular file of any size.
    package static func readTail(_ path: String, maxBytes: Int) throws(SystemError) -> [UInt8] {
        let file = try File(path, .read)
        var bytes: [UInt8] = []
        try file.read(at: max(0, try file.size() - maxBytes), count: maxBytes, appendingTo: &bytes)
        return bytes
    }

    /// Reads a file to its end. The size that the file reports is not used: it is 0 for pipes and in `/proc`.
    /// - Parameter maxBytes: The limit, a multiple of 1 KiB. At most one more byte is read.
    package static func readAll(
        _ path: String, maxBytes: Int = 1 << 20, _ frequency: ReadFrequency = .repeatedly
    ) throws(FileReadError) -> [UInt8] {
        // Opening a named pipe would wait for its writer.
        if frequency == .repeatedly, path == "-" || isPipe(path) { throw .notRepeatable }
        if frequency == .once, isStandardInput(path) { return try readAll(.input, maxBytes: maxBytes) }
        let file = try openForReading(path)
        defer { extendLifetime(file) }
        let stream = StandardStream(descriptor: file.number)
        if frequency == .repeatedly, stream.isTerminal { throw .notRepeatable }
        return try readAll(stream, maxBytes: maxBytes)
    }

    private static func openForReading(_ path: String) throws(FileReadError) -> File {
        do throws(SystemError) { return try File(path, .read) } catch { throw .failed(error) }
    }

    private static func readAll(_ stream: StandardStream, maxBytes: Int) throws(FileReadError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count <= maxBytes {
            let chunk: [UInt8]
            do throws(SystemError) { chunk = try stream.read(atMost: min(64 << 10, maxBytes + 1 - bytes.count)) } catch
            {
                throw .failed(error)
            }
            if chunk.isEmpty { return bytes }
            bytes += chunk
        }
        throw .tooLarge(maxBytes: maxBytes)
    }
}
