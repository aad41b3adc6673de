internal import LeaseholdBase
internal import LeaseholdSystem

/// Advances the time of a cluster when a test waits for time to pass but does not advance it.
///
/// Without this, a test that forgets to call `advance(by:)` would wait forever: for the loss of an isolated client's
/// lease, for the timeout of a call, or for the end of `stop()`. The test may also poll, for example with
/// `while lease.isHeld`, or wait for an event.
enum StuckTestWatchdog {
    /// How often the thread checks the cluster. Each check is called a *look*.
    private static var interval: Nanoseconds { .milliseconds(50) }
    /// A test that waits for a client is stuck after this number of looks without any activity: after a second.
    private static var requiredLooks: Int { 20 }
    /// A test that does not wait for a client may be busy with something else. It is stuck after this many times the
    /// usual number of looks: after five seconds.
    private static var unawaitedFactor: Int { 5 }
    /// A test that polls is stuck after this number of looks: after three seconds. Looks are counted, and not time, so
    /// that a few calls on an overloaded machine do not count as polling.
    static var maxPollingLooks: Int { 60 }
    /// A test may also poll with calls that change the cluster. It is stuck after this number of looks: after a minute.
    static var maxActiveLooks: Int { 1_200 }
    /// If an intervention does not help the test, the next one follows after twice the time, up to this number of
    /// looks.
    private static var maxRequiredLooks: Int { 1_280 }
    /// How far an intervention may advance the time, per preceding look: one minute after the first second. The
    /// limit exists because some tests wait for something that never happens.
    ///
    /// While a test polls, this is the step after each look. It is shorter than the usual timeout of a request, because
    /// a call of the test may be in flight.
    private static var maxStepPerLook: Nanoseconds { .seconds(3) }

    /// Starts the watchdog of a cluster, which ends with it.
    static func start(for state: Monitor<InMemoryClusterState>) {
        let isFirst = state.withLock { state in
            defer { state.hasWatchdog = true }
            return !state.hasWatchdog
        }
        guard isFirst else { return }
        do throws(SystemError) {
            _ = try SystemThread(name: "lease-watchdog") { [weak state] in
                var idleLooks = 0
                var requiredLooks = Self.requiredLooks
                var lastActivity = (actions: 0, sleeps: 0)
                var canary: Canary?
                while true {
                    SystemClocks.sleep(interval)
                    guard let state else { return }
                    let (isPolling, isStuck, isAwaited, activity) = state.withLock { state in
                        (lookForPolling(&state), state.isStuck, state.isAwaited, state.activity)
                    }
                    if isPolling {
                        advance(state, by: maxStepPerLook) { state in state.isAdvancing }
                        continue
                    }
                    if activity != lastActivity { requiredLooks = Self.requiredLooks }
                    if !isStuck || activity != lastActivity { idleLooks = 0 }
                    lastActivity = activity
                    // While tasks have to wait for a thread, the test may only be slow.
                    guard isStuck, canary?.hasRun != false else { continue }
                    canary = Canary()
                    idleLooks += 1
                    guard idleLooks >= (isAwaited ? requiredLooks : requiredLooks * unawaitedFactor) else { continue }
                    advance(state, by: maxStepPerLook * Int64(requiredLooks)) { state in
                        state.activity != activity || !state.isStuck
                    }
                    idleLooks = 0
                    requiredLooks = min(requiredLooks * 2, maxRequiredLooks)
                }
            }
        } catch { state.withLock { state in state.hasWatchdog = false } }
    }

    /// Takes one look. Returns whether the test has polled for so long that the time must advance.
    static func lookForPolling(_ state: inout InMemoryClusterState) -> Bool {
        guard let looks = state.countLook() else { return false }
        return looks.polling >= maxPollingLooks || looks.active >= maxActiveLooks
    }

    /// Advances the time step by step, until the condition is met.
    private static func advance(
        _ state: Monitor<InMemoryClusterState>, by time: Nanoseconds,
        until isOver: (inout InMemoryClusterState) -> Bool
    ) {
        let end = state.withLock { $0.now + time }
        while true {
            let hasEnded = state.wait { state -> Bool? in
                guard state.isIdle else { return nil }
                return isOver(&state) || !state.step(upTo: end)
            }
            state.wakeSleepingTasks()
            if hasEnded { return }
        }
    }

    /// A task that detects a busy thread pool: it runs after all tasks that were ready before it.
    private final class Canary: Sendable {
        private let state = Monitor(false)

        init() { Task.detached { [state] in state.withLock { $0 = true } } }

        var hasRun: Bool { state.withLock { $0 } }
    }
}
