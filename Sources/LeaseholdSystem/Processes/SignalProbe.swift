internal import CLeaseholdSystem
internal import LeaseholdBase

/// An idle child that shows which signals another process group has received, as from a terminal.
///
/// It blocks all signals, so they stay pending. It ends with the thread that has started it.
package struct SignalProbe: Sendable {
    package let process: ChildProcess

    package init() throws(SystemError) {
        process = ChildProcess(id: try syscall(.spawn) { leasehold_start_signal_probe() })
    }

    /// Moves the child into the group whose signals it shows.
    package func join(_ group: ProcessGroup) { _ = leasehold_set_process_group(process.id, group.id) }

    /// Never waits for the child. False where `/proc` does not show it.
    package func hasReceived(_ signal: Signal) -> Bool { leasehold_is_pending(process.id, signal.number) == 1 }
}
