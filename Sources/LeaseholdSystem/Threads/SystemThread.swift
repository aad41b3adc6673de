internal import CLeaseholdSystem

/// A thread for blocking work, such as an event loop or a sync.
package final class SystemThread: Sendable {
    private let handle: Monitor<UInt64?>

    /// Starts a thread. System tools show its name, up to 15 bytes. The thread receives no signals.
    package init(name: String, _ body: @escaping @Sendable () -> Void) throws(SystemError) {
        let box = unsafe Unmanaged.passRetained(Body(run: body))
        var started: UInt64 = 0
        do {
            _ = try syscall(.thread) {
                unsafe leasehold_thread_start(
                    name,
                    { context in
                        guard let context = unsafe context else { return }
                        unsafe Unmanaged<Body>.fromOpaque(context).takeRetainedValue().run()
                    }, box.toOpaque(), &started)
            }
        } catch {
            unsafe box.release()
            throw error
        }
        handle = Monitor(started)
    }

    deinit {
        if let handle = takeHandle() { leasehold_thread_detach(handle) }
    }

    /// Waits for the thread to end. Only the first call waits. A thread that is never joined continues independently.
    package func join() {
        if let handle = takeHandle() { _ = leasehold_thread_join(handle) }
    }

    private func takeHandle() -> UInt64? {
        handle.withLock { handle in
            defer { handle = nil }
            return handle
        }
    }

    private final class Body: Sendable {
        let run: @Sendable () -> Void
        init(run: @escaping @Sendable () -> Void) { self.run = run }
    }
}
