internal import CLeaseholdSystem

/// A standard stream. Output is not buffered, so nothing is lost when the process exits.
package struct StandardStream: Sendable {
    private static let writer = BoundedWait<Int>()

    let descriptor: Int32

    /// Creates a stream for a descriptor, which the caller keeps open.
    package init(descriptor: Int32) { self.descriptor = descriptor }

    /// Standard input.
    package static var input: StandardStream { StandardStream(descriptor: 0) }
    /// Standard output, for results.
    package static var output: StandardStream { StandardStream(descriptor: 1) }
    /// Standard error, for errors and logs.
    package static var error: StandardStream { StandardStream(descriptor: 2) }

    package var isTerminal: Bool { leasehold_is_terminal(descriptor) == 1 }

    /// Waits for input, and returns up to `count` bytes. Returns none at the end of the input.
    package func read(atMost count: Int) throws(SystemError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        while true {
            switch try nonblockingSyscall(.read, { unsafe leasehold_read(descriptor, &bytes, count) }) {
            case .transferred(let length):
                bytes.removeLast(count - length)
                return bytes
            case .endOfStream: return []
            // Another process has made the shared pipe or terminal nonblocking.
            case .wouldBlock: _ = try syscall(.read) { leasehold_wait_readable(descriptor) }
            }
        }
    }

    /// Closes the stream, which must not be used afterwards. See ``FileDescriptor/close()``.
    package func close() throws(SystemError) { try FileDescriptor(owning: descriptor).close() }

    /// Sets the mode 600 if the stream is a regular file that all users can read.
    package func makePrivate() throws(SystemError) {
        _ = try syscall(.chmod) { leasehold_make_private(descriptor) }
    }

    /// The priorities of syslog(3) that Leasehold uses.
    package enum Priority: Int {
        case error = 3
        case warning = 4
        case info = 6
    }

    /// The prefix that gives a line its priority in the journal of systemd. Empty if the stream leads elsewhere: child
    /// processes inherit `JOURNAL_STREAM` even if their output is redirected.
    package func journalPrefix(_ priority: Priority) -> String {
        leasehold_is_journal(descriptor) == 1 ? "<\(priority.rawValue)>" : ""
    }

    /// Writes all of the text. Returns false if that fails.
    @discardableResult
    package func write(_ text: String) -> Bool {
        do throws(SystemError) {
            try writeAll(Array(text.utf8))
            return true
        } catch { return false }
    }

    /// Writes a short text if that is possible without blocking. Otherwise the text is dropped, so that a reader that
    /// hangs cannot block this process. A regular file always claims to be ready, so it can cost one short wait.
    package func writeNonblocking(_ text: String) {
        let bytes = Array(text.utf8)
        Self.writer.run {
            unsafe bytes.withUnsafeBytes { buffer in
                unsafe leasehold_write_nonblocking(descriptor, buffer.baseAddress, buffer.count)
            }
        }
    }

    /// Writes all of the bytes. Throws if the disk is full or the reader is gone, for example.
    package func writeAll(_ bytes: [UInt8]) throws(SystemError) {
        var start = 0
        while start < bytes.count {
            let written = unsafe bytes.withUnsafeBytes { buffer in
                unsafe leasehold_write(descriptor, buffer.baseAddress?.advanced(by: start), buffer.count - start)
            }
            if written >= 0 {
                start += written
            } else if written == Int(-leasehold_error_would_block) {
                // Another process has made the shared terminal nonblocking.
                _ = leasehold_wait_writable(descriptor)
            } else if written != Int(-leasehold_error_interrupted) {
                throw SystemError(call: .write, code: Errno(rawValue: Int32(truncatingIfNeeded: 0 &- written)))
            }
        }
    }
}
