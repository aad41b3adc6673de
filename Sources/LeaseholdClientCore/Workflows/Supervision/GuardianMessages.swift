package import LeaseholdBase

/// A message from the runner to its guardian.
package enum RunnerMessage: Hashable, Sendable {
    /// The lease was renewed.
    case renewed(CommandDeadlines)
    /// The lease ends at that time and is not renewed again. A time in the past means now.
    case leaseEnds(by: MonotonicTime)
    /// An administrator is ending the lease, and has given the command added time. Renewals still move the deadlines.
    case revoked(CommandDeadlines)
    /// Forward this signal to the command.
    case signal(number: Int32)
    /// The runner was suspended by job control and runs again, so the guardian resumes the command too.
    case resume
    /// End the command at these times, although the lease is renewed.
    case stop(CommandDeadlines)
    /// The command has ended, and the runner has dealt with its leases. The guardian may exit.
    case dismiss

    /// The encoded message.
    package var bytes: [UInt8] {
        switch self {
        case .renewed(let deadlines): encode(1, deadlines.terminateAt.rawValue, deadlines.killAt.rawValue)
        case .leaseEnds(let end): encode(2, end.rawValue)
        case .revoked(let deadlines): encode(7, deadlines.terminateAt.rawValue, deadlines.killAt.rawValue)
        case .signal(let number): encode(3, UInt64(number))
        case .resume: encode(4)
        case .dismiss: encode(6)
        case .stop(let deadlines): encode(5, deadlines.terminateAt.rawValue, deadlines.killAt.rawValue)
        }
    }

    /// Decodes a message; nil if it is invalid.
    package init?(_ bytes: [UInt8]) {
        guard let (kind, first, second) = decode(bytes) else { return nil }
        let deadlines = CommandDeadlines(terminateAt: MonotonicTime(first), killAt: MonotonicTime(second))
        switch kind {
        case 1: self = .renewed(deadlines)
        case 7: self = .revoked(deadlines)
        case 2: self = .leaseEnds(by: MonotonicTime(first))
        case 3: self = .signal(number: Int32(truncatingIfNeeded: first))
        case 4: self = .resume
        case 6: self = .dismiss
        case 5: self = .stop(deadlines)
        default: return nil
        }
    }
}

/// A message from the guardian to its runner.
package enum GuardianMessage: Hashable, Sendable {
    /// The command's process was created with this ID. The process executes its program only after this message was
    /// sent.
    case started(Int32)
    /// The command could not be executed.
    case executionFailed(errno: Int32)
    /// The command was suspended at the terminal, as with Ctrl-Z. The runner must suspend itself too.
    case stopped
    /// The terminal has asked the command to end, as with Ctrl-C. Such a signal does not reach the runner.
    case interrupted
    /// The command's own process has ended, but its descendants may still run. `inForeground` says whether the command
    /// was in the foreground of the terminal.
    case commandEnded(inForeground: Bool)
    /// The command and all of its descendants have ended. The status is the command's own.
    case ended(ExitStatus, GuardianState.Cause)
    /// The command has exited with 0, and the guardian has begun or finished waiting for the processes of its session.
    case awaitsProcesses(Bool)
    /// A stop has begun or finished sparing processes.
    case sparesProcesses(Bool)
    /// In place of `ended`: the command has exited with 0, but awaited or spared processes had to be ended.
    case cutShort(GuardianState.Cutoff)

    /// The encoded message.
    package var bytes: [UInt8] {
        switch self {
        case .started(let id): encode(1, UInt64(id))
        case .executionFailed(let code): encode(2, UInt64(code))
        case .stopped: encode(3)
        case .ended(.exited(let code), let cause): encode(4, UInt64(UInt32(bitPattern: code)), UInt64(cause.rawValue))
        case .ended(.killed(let signal), let cause): encode(5, UInt64(signal), UInt64(cause.rawValue))
        case .interrupted: encode(6)
        case .commandEnded(let inForeground): encode(7, inForeground ? 1 : 0)
        case .awaitsProcesses(let isWaiting): encode(8, isWaiting ? 1 : 0)
        case .sparesProcesses(let isSparing): encode(10, isSparing ? 1 : 0)
        case .cutShort(let cutoff): encode(9, UInt64(cutoff.rawValue))
        }
    }

    /// Decodes a message; nil if it is invalid.
    package init?(_ bytes: [UInt8]) {
        guard let (kind, first, second) = decode(bytes) else { return nil }
        let number = Int32(truncatingIfNeeded: first)
        let cause = GuardianState.Cause(rawValue: UInt8(truncatingIfNeeded: second))
        switch (kind, cause) {
        case (1, _): self = .started(number)
        case (2, _): self = .executionFailed(errno: number)
        case (3, _): self = .stopped
        case (4, let cause?): self = .ended(.exited(number), cause)
        case (5, let cause?): self = .ended(.killed(signal: number), cause)
        case (6, _): self = .interrupted
        case (7, _): self = .commandEnded(inForeground: first == 1)
        case (8, _): self = .awaitsProcesses(first == 1)
        case (10, _): self = .sparesProcesses(first == 1)
        case (9, _):
            guard let cutoff = GuardianState.Cutoff(rawValue: UInt8(truncatingIfNeeded: first)) else { return nil }
            self = .cutShort(cutoff)
        default: return nil
        }
    }
}

/// Encodes a kind and two numbers. Both processes run the same binary, so the format needs no version.
private func encode(_ kind: UInt64, _ first: UInt64 = 0, _ second: UInt64 = 0) -> [UInt8] {
    var bytes: [UInt8] = []
    for number in [kind, first, second] { bytes.append(uint64: number) }
    return bytes
}

private func decode(_ bytes: [UInt8]) -> (kind: UInt64, first: UInt64, second: UInt64)? {
    let span = unsafe bytes.span.bytes
    var reader = ByteReader(span)
    guard bytes.count == 24, let kind = try? reader.uint64(), let first = try? reader.uint64(),
        let second = try? reader.uint64()
    else { return nil }
    return (kind, first, second)
}
