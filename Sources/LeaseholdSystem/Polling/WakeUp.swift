internal import CLeaseholdSystem

/// Wakes an event loop from another thread. Several signals before a turn count as one.
package final class WakeUp: Sendable {
    private let descriptor: FileDescriptor

    package init() throws(SystemError) {
        descriptor = FileDescriptor(owning: try syscall(.eventfd) { leasehold_wake_up_create() })
    }

    /// Wakes the loop. Can be called from any thread and never blocks.
    package func signal() { leasehold_wake_up_signal(descriptor.number) }

    /// Clears the signal. Call this before handling the reason for the wake-up, so that no later signal is lost.
    package func clear() { leasehold_wake_up_clear(descriptor.number) }

    var number: Int32 { descriptor.number }
}
