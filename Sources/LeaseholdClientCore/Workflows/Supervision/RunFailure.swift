package import LeaseholdBase

/// Why the work of `leasehold run` has failed. Its ``text(signalName:)`` is the reason of the release.
///
/// No case has room for the command's arguments or output, which can contain secrets.
package enum RunFailure: Hashable, Sendable {
    /// What the command is run as.
    package enum Kind: Hashable, Sendable { case plain, job, partition }

    case status(ExitStatus)
    /// The command has failed after it was asked to end, as many programs do in each deployment or rebalance.
    case statusInShutdown(ExitStatus)
    case programNotFound
    case programNotRunnable
    case notStarted
    case recordNotSaved
    /// This signal has asked a job to end.
    case interrupted(signal: Int32)
    /// A signal has ended the wait for the processes that the command had left running.
    case waitInterrupted
    /// That wait has lasted for one period of the job.
    case waitTimedOut
    /// The command of a partition has exited with 0, but processes that went on with its work were ended.
    case processesTerminated
    case maxHoldExceeded
    case revoked
    case leaseLost
    case guardianKilled
    case runnerKilled

    /// Ends the text of ``statusInShutdown(_:)``. Alerts do not count such failures.
    package static var shutdownSuffix: String { " during shutdown" }

    /// SIGHUP, SIGINT, SIGQUIT and SIGTERM, whose numbers POSIX defines.
    private static var requestsToEnd: [Int32] { [1, 2, 3, 15] }
    /// `ENOENT` on all supported systems.
    private static var fileNotFound: Int32 { 2 }

    /// Judges the end of a command. Nil after a success, and after a routine stop of anything but a job.
    /// - Parameters:
    ///   - signal: The signal that has asked the run to end, if any.
    ///   - hasLostGuardian: See ``RunnerState/hasLostGuardian``.
    package init?(_ outcome: RunnerState.Outcome, of kind: Kind, signal: Int32? = nil, hasLostGuardian: Bool = false) {
        switch outcome {
        case .ended(let status):
            if kind == .job, let signal {
                self = .interrupted(signal: signal)
            } else if status == .exited(0) || (signal != nil && Self.obeysRequestToEnd(status)) {
                return nil
            } else if hasLostGuardian, status == .forciblyKilled {
                self = .guardianKilled
            } else {
                self = signal == nil ? .status(status) : .statusInShutdown(status)
            }
        // A partition is stopped for a rebalance or a shutdown. Only `--max-hold` stops other commands.
        case .stopped(let status) where kind == .partition:
            if Self.obeysRequestToEnd(status) { return nil }
            self = .statusInShutdown(status)
        case .cutShort(let cutoff) where kind == .partition && cutoff != .lease: self = .processesTerminated
        case .stopped, .cutShort(.stop): self = .maxHoldExceeded
        case .cutShort(.signal): self = .waitInterrupted
        case .cutShort(.limit): self = .waitTimedOut
        case .revoked, .leaseLost(.revoked): self = .revoked
        case .leaseLost, .cutShort(.lease): self = .leaseLost
        case .leaseLostBeforeStart:
            guard kind == .job else { return nil }
            self = .notStarted
        case .executionFailed(let code): self = code == Self.fileNotFound ? .programNotFound : .programNotRunnable
        }
    }

    /// Judges a run whose runner was killed, from the last message of its guardian. The command may have ended before.
    package init?(withoutRunner message: GuardianMessage, of kind: Kind) {
        switch message {
        // Only the runner can record the success of a job.
        case .ended(.exited(0), .finished) where kind == .job: self = .runnerKilled
        case .ended(let status, .finished): self.init(.ended(status), of: kind)
        case .ended(let status, .stop): self.init(.stopped(status), of: kind)
        case .executionFailed(let code): self.init(.executionFailed(errno: code), of: kind)
        default: self = .runnerKilled
        }
    }

    /// Whether a command has exited with 0, or died of a request to end. A shell reports a signal with 128 more.
    private static func obeysRequestToEnd(_ status: ExitStatus) -> Bool {
        switch status {
        case .exited(let code): code == 0 || requestsToEnd.contains { code == 128 + $0 }
        case .killed(let signal): requestsToEnd.contains(signal)
        }
    }

    /// A phrase for people.
    /// - Parameter signalName: Names a signal, because most numbers differ between systems.
    package func text(signalName: (Int32) -> String) -> String {
        switch self {
        case .status(.exited(let code)): "exit status \(code)"
        case .status(.killed(let signal)): "killed by \(signalName(signal))"
        case .statusInShutdown(let status): Self.status(status).text(signalName: signalName) + Self.shutdownSuffix
        case .programNotFound: "program not found"
        case .programNotRunnable: "program not runnable"
        case .notStarted: "the command was not started"
        case .recordNotSaved: "the record was not saved"
        case .interrupted(let signal): "stopped: leasehold run received \(signalName(signal))"
        case .waitInterrupted: "stopped: a signal ended the wait for the command's processes"
        case .waitTimedOut: "stopped: the command's processes outlasted one period"
        case .processesTerminated: "stopped: the command's background processes were terminated"
        case .maxHoldExceeded: "stopped: --max-hold was exceeded"
        case .revoked: "stopped: a lease was revoked"
        case .leaseLost: "stopped: a lease was lost"
        case .guardianKilled: "stopped: the guardian was killed"
        case .runnerKilled: "stopped: leasehold run was killed"
        }
    }
}
