import Foundation
import LeaseholdBase
import Synchronization

/// Output to the terminal.
enum Terminal {
    /// Whether standard error is a terminal.
    static let isInteractive = isatty(2) == 1

    /// The first error number of standard output, or 0.
    private static let outputError = Atomic<Int32>(0)

    /// Writes results. Does nothing after the first error.
    static func writeOutput(_ text: String) {
        guard outputError.load(ordering: .relaxed) == 0, let reason = writeAll(text, on: 1) else { return }
        outputError.store(reason, ordering: .relaxed)
    }

    /// The exit status of a command. If results could not be written, it is not success. A closed pipe is no error,
    /// because the reader has what it needs.
    static func exitStatus(_ status: Int32) -> Int32 {
        let reason = outputError.load(ordering: .relaxed)
        guard reason != 0, reason != EPIPE else { return status }
        printError("simulate: cannot write to standard output: \(String(cString: strerror(reason)))")
        return status == 0 ? Outcome.usageExitCode : status
    }

    /// Writes a text completely. Returns 0 or an error number.
    static func writeAll(_ text: String, on descriptor: Int32) -> Int32? {
        var text = text
        return text.withUTF8 { bytes in
            var rest = UnsafeRawBufferPointer(bytes)[...]
            while !rest.isEmpty {
                let count = Foundation.write(descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { return errno }
                rest.removeFirst(count)
            }
            return nil
        }
    }

    /// Writes a line of results.
    static func printLine(_ line: String) { writeOutput(line + "\n") }

    /// Writes an error or status message.
    static func printError(_ line: String) { _ = writeAll(line + "\n", on: 2) }

    /// Replaces the progress line, if standard error is a terminal.
    static func showProgress(_ line: String) {
        guard isInteractive else { return }
        _ = writeAll("\r\u{1B}[K\(line)", on: 2)
    }

    /// Removes the progress line.
    static func clearProgress() { showProgress("") }
}
