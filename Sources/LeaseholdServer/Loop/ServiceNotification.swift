internal import LeaseholdReplica
internal import LeaseholdSystem

/// What a process tells systemd in a service with `Type=notify`. See sd_notify(3).
package enum ServiceNotification: String {
    /// The data directory and the ports are open. A node does not wait for a leader, because the first node of a
    /// cluster could then not start.
    case ready = "READY=1"
    case stopping = "STOPPING=1"

    /// The address of systemd's socket. Nil if nothing waits for notifications.
    static var socket: String? { CurrentProcess.environment("NOTIFY_SOCKET").flatMap { $0.isEmpty ? nil : $0 } }

    /// Sends the notification, or logs why that failed. Blocks for at most a second.
    package func send() {
        guard let socket = Self.socket else { return }
        guard let failure = CurrentProcess.notify(rawValue, socket: socket) else { return }
        let message = "cannot send \(rawValue) to NOTIFY_SOCKET \(socket): \(failure)"
        EventLogWriter().write(LogLine(.warning, "notify_failed", message))
    }
}
