internal import CLeaseholdSystem
internal import LeaseholdBase

package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    package let call: SystemCall
    package let code: Errno
    /// The path that the call was given. Nil for a call on a descriptor.
    package let path: String?

    package init(call: SystemCall, code: Errno, path: String? = nil) {
        self.call = call
        self.code = code
        self.path = path
    }

    /// `bind: Address already in use`. For a message that names the path or the address itself.
    package var description: String { "\(call.rawValue): \(code)" }

    /// `/tmp/a: mkdir: Read-only file system`. For a message whose author does not know which call has failed.
    package var descriptionWithPath: String { path.map { "\($0): \(description)" } ?? description }

    /// Returns the same error for a path.
    func at(_ path: String) -> SystemError { SystemError(call: call, code: code, path: path) }
}

/// The system calls that can fail, by the names of their manual pages.
package enum SystemCall: String, Hashable, Sendable {
    case bind, connect, epoll, eventfd, fcntl, fsync, getrandom, kill, list, lock, mkdir, open, pipe, prctl, read
    case rename, rmdir, signalfd, socketpair, spawn, stat, statvfs, thread, timer, timerfd, truncate, unlink, waitpid
    case chmod, close, write
}

package struct Errno: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    package let rawValue: Int32
    package init(rawValue: Int32) { self.rawValue = rawValue }

    package static var wouldBlock: Errno { Errno(rawValue: leasehold_error_would_block) }
    package static var interrupted: Errno { Errno(rawValue: leasehold_error_interrupted) }
    /// Another socket is bound to the address.
    package static var addressInUse: Errno { Errno(rawValue: leasehold_error_address_in_use) }
    /// This machine does not have the address.
    package static var addressNotAvailable: Errno { Errno(rawValue: leasehold_error_address_not_available) }
    /// No socket accepts connections at the address.
    package static var connectionRefused: Errno { Errno(rawValue: leasehold_error_connection_refused) }
    /// The reader has closed the pipe or socket.
    package static var brokenPipe: Errno { Errno(rawValue: leasehold_error_broken_pipe) }
    /// No such file or directory.
    package static var notFound: Errno { Errno(rawValue: leasehold_error_not_found) }
    package static var fileExists: Errno { Errno(rawValue: leasehold_error_file_exists) }
    /// This process has no such child.
    package static var noChildProcess: Errno { Errno(rawValue: leasehold_error_no_child_process) }
    package static var ioError: Errno { Errno(rawValue: leasehold_error_io) }
    /// The call does not accept an argument.
    package static var invalidArgument: Errno { Errno(rawValue: leasehold_error_invalid_argument) }

    /// Whether the file system or the user's quota is full.
    package var isOutOfSpace: Bool { rawValue == leasehold_error_no_space || rawValue == leasehold_error_quota }

    /// Whether the process or the system has reached its limit of open descriptors.
    package var isOutOfDescriptors: Bool {
        rawValue == leasehold_error_process_descriptors || rawValue == leasehold_error_system_descriptors
    }

    package var description: String {
        var text = [CChar](repeating: 0, count: 128)
        unsafe text.withUnsafeMutableBufferPointer { buffer in
            unsafe leasehold_error_text(rawValue, buffer.baseAddress, buffer.count)
        }
        return decodeCString(text)
    }
}

/// Decodes the characters before the first null.
func decodeCString(_ characters: [CChar]) -> String {
    String(decoding: characters.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
}
