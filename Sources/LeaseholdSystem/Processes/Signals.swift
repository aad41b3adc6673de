internal import CLeaseholdSystem

/// The signals that Leasehold sends or handles.
package enum Signal: Hashable, Sendable {
    case terminate, interrupt, child, hangUp, kill, stop, `continue`
    /// Ctrl-\ in a terminal.
    case quit
    /// Signals without a predefined meaning.
    case user1, user2
    /// The size of the terminal's window has changed.
    case window
    /// Ctrl-Z in a terminal.
    case terminalStop
    /// Stops a background process that reads from the terminal.
    case terminalInput
    /// Stops a background process that writes to the terminal or changes its settings.
    case terminalOutput

    package var number: Int32 {
        switch self {
        case .terminate: leasehold_signal_terminate
        case .interrupt: leasehold_signal_interrupt
        case .child: leasehold_signal_child
        case .hangUp: leasehold_signal_hang_up
        case .kill: leasehold_signal_kill
        case .stop: leasehold_signal_stop
        case .continue: leasehold_signal_continue
        case .quit: leasehold_signal_quit
        case .user1: leasehold_signal_user_1
        case .user2: leasehold_signal_user_2
        case .window: leasehold_signal_window
        case .terminalStop: leasehold_signal_terminal_stop
        case .terminalInput: leasehold_signal_terminal_input
        case .terminalOutput: leasehold_signal_terminal_output
        }
    }

    /// Returns the signal with a number, or nil if it is not one of these.
    package init?(number: Int32) {
        let known: [Signal] = [
            .terminate, .interrupt, .child, .hangUp, .kill, .stop, .continue, .quit, .user1, .user2, .window,
            .terminalStop, .terminalInput, .terminalOutput,
        ]
        guard let signal = known.first(where: { $0.number == number }) else { return nil }
        self = signal
    }

    /// The name of any signal that can end a process, such as `SIGSEGV`. One without a name is `signal 34`.
    package static func name(ofNumber number: Int32) -> String {
        guard let name = unsafe leasehold_signal_name(number) else { return "signal \(number)" }
        return unsafe String(cString: name)
    }
}

/// Receives signals as events of a loop instead of interruptions.
///
/// Create it on the main thread before any other thread starts. The kernel delivers a signal to any thread that does
/// not block it, and threads inherit the signal mask.
package struct SignalQueue: ~Copyable {
    let descriptor: FileDescriptor

    /// Blocks the signals and queues them.
    package init(_ signals: [Signal]) throws(SystemError) {
        let numbers = signals.map(\.number)
        let number = try syscall(.signalfd) { unsafe leasehold_signals_create(numbers, Int32(numbers.count)) }
        descriptor = FileDescriptor(owning: number)
    }

    /// Returns the next signal, or nil. Several signals of the same kind may arrive as one.
    package func next() throws(SystemError) -> Signal? {
        let result = leasehold_signals_next(descriptor.number)
        if result >= 0 { return Signal(number: result) }
        let code = Errno(rawValue: -result)
        if code == .wouldBlock { return nil }
        throw SystemError(call: .signalfd, code: code)
    }

    /// Whether a signal is ignored. `nohup` starts programs with SIGHUP ignored, for example.
    package static func isIgnored(_ signal: Signal) -> Bool { leasehold_is_ignored(signal.number) == 1 }

    /// Ignores SIGPIPE, so that writing to a closed pipe or socket returns an error.
    package static func ignoreBrokenPipes() { leasehold_ignore_broken_pipes() }
}

/// Calls a function on a new thread when the process receives SIGTERM or SIGINT, instead of ending the process.
///
/// Unlike ``SignalQueue``, this works after other threads have started.
package func onTerminationSignal(_ body: @escaping @Sendable () -> Void) throws(SystemError) {
    _ = try syscall(.eventfd) { leasehold_termination_catch() }
    _ = try SystemThread(name: "lease-signals") {
        leasehold_termination_wait()
        body()
    }
}

/// Sends a signal to the calling thread.
package func raise(_ signal: Signal) { _ = leasehold_raise(signal.number) }
