internal import LeaseholdSystem

/// Job control between a runner and its command. As between a shell and its job, one process group is in the foreground
/// at a time.
struct JobControl {
    private let terminal: ControllingTerminal?
    private let runner: ProcessGroup
    /// Whether the command is in the foreground whenever the runner is.
    private var sharesForeground = false

    /// Without the runner's group, the command never gets the terminal.
    init(runner: ProcessGroup?) {
        terminal = runner == nil ? nil : ControllingTerminal()
        self.runner = runner ?? .current
    }

    var hasTerminal: Bool { terminal != nil }

    func isInForeground(_ command: ProcessGroup) -> Bool { terminal?.foregroundGroup == command }

    /// The terminal whose foreground the command starts in. In a pipeline other processes may read from the terminal,
    /// so the command gets the foreground only when it asks for it.
    mutating func terminalForStart() -> Int32? {
        guard let terminal, terminal.foregroundGroup == runner, StandardStream.input.isTerminal,
            StandardStream.output.isTerminal
        else { return nil }
        sharesForeground = true
        return terminal.number
    }

    /// The command was stopped. Returns true if the runner must stop too, because a user stopped the job at the
    /// terminal.
    mutating func commandStopped(_ command: ProcessGroup, by signal: Signal?) -> Bool {
        guard let terminal else { return false }
        switch signal {
        case .terminalInput, .terminalOutput:
            sharesForeground = true
            guard terminal.foregroundGroup == runner else { return true }
            resume(command)
            return false
        case .terminalStop:
            if terminal.foregroundGroup == command { terminal.setForegroundGroup(runner) }
            return true
        // Another process sent the signal, and decides when the command continues.
        default: return false
        }
    }

    /// The runner continues, so the command may too.
    func resume(_ command: ProcessGroup) {
        if let terminal, sharesForeground, terminal.foregroundGroup == runner { terminal.setForegroundGroup(command) }
        command.send(.continue)
    }

    /// The command has ended. Returns the foreground to the runner's group, unless another process has taken it.
    func reclaimForeground(from command: ProcessGroup) {
        guard let terminal, let foreground = terminal.foregroundGroup, foreground != runner else { return }
        // A killed shell may have had a job of its own in the foreground.
        if foreground == command || !foreground.exists { terminal.setForegroundGroup(runner) }
    }
}
