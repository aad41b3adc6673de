internal import CLeaseholdSystem

/// Performs a system call. Retries interrupted calls, and throws other errors with the name of the call.
@inline(__always)
func syscall<Result: FixedWidthInteger>(
    _ call: SystemCall, _ body: () -> Result
) throws(SystemError) -> Result {
    while true {
        let result = body()
        if result >= 0 { return result }
        let code = Errno(rawValue: Int32(truncatingIfNeeded: 0 &- result))
        if code != .interrupted { throw SystemError(call: call, code: code) }
    }
}

/// Like ``syscall(_:_:)``, for a call that takes a path. The error contains the path.
func syscall<Result: FixedWidthInteger>(
    _ call: SystemCall, at path: String, _ body: () -> Result
) throws(SystemError) -> Result {
    do { return try syscall(call, body) } catch { throw error.at(path) }
}

/// The result of a system call on a nonblocking descriptor.
package enum IOResult: Hashable, Sendable {
    /// At least one byte was transferred.
    case transferred(Int)
    /// The call would block.
    case wouldBlock
    /// The other side has closed its end for writing.
    case endOfStream
}

/// Like ``syscall(_:_:)``, for calls on a nonblocking descriptor.
@inline(__always)
func nonblockingSyscall(_ call: SystemCall, _ body: () -> Int) throws(SystemError) -> IOResult {
    while true {
        let result = body()
        if result > 0 { return .transferred(result) }
        if result == 0 { return .endOfStream }
        let code = Errno(rawValue: Int32(truncatingIfNeeded: 0 &- result))
        if code == .wouldBlock { return .wouldBlock }
        if code != .interrupted { throw SystemError(call: call, code: code) }
    }
}
