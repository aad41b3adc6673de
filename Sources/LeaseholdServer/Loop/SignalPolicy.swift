internal import LeaseholdBase
package import LeaseholdSystem

/// How a node responds to signals.
///
/// | Signal | Response |
/// |---|---|
/// | TERM, INT | stops: transfers leadership, closes the journal, exits with 0; a second one exits at once |
/// | HUP | stops if the node has a terminal, which is closing; otherwise loads changed certificates and reopens the audit file |
/// | USR1, USR2 | ignored: log rotation tools send them to every service |
/// | QUIT, ABRT | the kernel ends the process at once, with a core dump |
package struct SignalPolicy: Hashable, Sendable {
    package enum Response: Hashable, Sendable {
        /// Stop gracefully.
        case stop
        /// Load changed certificates, and open the audit file again.
        case reload
        /// Ignore the signal and log the reason.
        case ignore(String)
    }

    private let hasTerminal: Bool

    /// Creates a policy.
    /// - Parameter hasTerminal: Whether the process was started from a terminal that can close.
    package init(hasTerminal: Bool) { self.hasTerminal = hasTerminal }

    /// The signals that a node handles. If HUP is ignored, as with `nohup`, it stays ignored. INT is always handled,
    /// because shell scripts start background processes with INT ignored, and those nodes must be stoppable too.
    static var handled: [Signal] {
        [.terminate, .interrupt, .user1, .user2] + (SignalQueue.isIgnored(.hangUp) ? [] : [.hangUp])
    }

    /// Whether SIGHUP means that the terminal is closing. Under systemd, it always asks for a reload.
    static var dependsOnTerminal: Bool { ServiceNotification.socket == nil && ControllingTerminal() != nil }

    /// Keeps a request for a reload from ending the process. The signal stays pending until a queue takes it.
    package static func blockReloadSignal() {
        if !dependsOnTerminal { _ = try? SignalQueue([.hangUp]) }
    }

    package func response(to signal: Signal) -> Response {
        switch signal {
        case .hangUp where !hasTerminal: .reload
        case .user1: .ignore("SIGUSR1 has no meaning for a node")
        case .user2: .ignore("SIGUSR2 has no meaning for a node")
        default: .stop
        }
    }
}
