/// How a process has ended.
package enum ExitStatus: Hashable, Sendable, CustomStringConvertible {
    /// The process exited with a code.
    case exited(Int32)
    /// A signal killed the process.
    case killed(signal: Int32)

    /// The status after KILL, whose number POSIX defines.
    package static var forciblyKilled: ExitStatus { .killed(signal: 9) }

    /// `exited with code 1`, `killed by signal 9`.
    package var description: String {
        switch self {
        case .exited(let code): "exited with code \(code)"
        case .killed(let signal): "killed by signal \(signal)"
        }
    }
}
