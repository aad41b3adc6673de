internal import CLeaseholdSystem
package import LeaseholdBase

/// A value that is protected by a lock, with a condition to wait for its changes.
///
/// It uses the lock of the operating system, which the thread sanitizer supports.
@safe package final class Monitor<Value: Sendable>: @unchecked Sendable {
    private let raw: OpaquePointer
    private var value: Value

    package init(_ value: Value) {
        unsafe raw = leasehold_monitor_create()
        self.value = value
    }

    deinit { unsafe leasehold_monitor_destroy(raw) }

    /// Calls the body with exclusive access to the value.
    package func withLock<Result>(_ body: (inout Value) -> Result) -> Result {
        unsafe leasehold_monitor_lock(raw)
        defer { unsafe leasehold_monitor_unlock(raw) }
        return body(&value)
    }

    /// Like ``withLock(_:)``, and wakes the threads in ``wait(until:)``.
    package func withLockAndNotify<Result>(_ body: (inout Value) -> Result) -> Result {
        unsafe leasehold_monitor_lock(raw)
        defer {
            // In the other order, a woken thread would at once have to wait again, for the lock.
            unsafe leasehold_monitor_unlock(raw)
            unsafe leasehold_monitor_signal(raw)
        }
        return body(&value)
    }

    /// Waits until the condition holds, or the timeout has passed.
    package func wait(atMost timeout: Nanoseconds, until condition: (Value) -> Bool) {
        guard timeout > .zero else { return }
        let deadline = SystemClocks.monotonic + timeout
        unsafe leasehold_monitor_lock(raw)
        defer { unsafe leasehold_monitor_unlock(raw) }
        while !condition(value) {
            let now = SystemClocks.monotonic
            guard now < deadline else { return }
            unsafe leasehold_monitor_wait_for(raw, (deadline - now).rawValue)
        }
    }

    /// Waits until the body returns a result.
    package func wait<Result>(until body: (inout Value) -> Result?) -> Result {
        unsafe leasehold_monitor_lock(raw)
        defer { unsafe leasehold_monitor_unlock(raw) }
        while true {
            if let result = body(&value) { return result }
            unsafe leasehold_monitor_wait(raw)
        }
    }
}
