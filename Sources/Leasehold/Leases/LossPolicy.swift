internal import LeaseholdSystem

/// What happens when the lease of a body is lost. A hang and a revocation are losses too.
///
/// A loss always cancels the task of the body, and `withLease` returns when the body has returned. Work that ignores
/// the cancellation, or that the body has left running, therefore runs at the same time as the new holder.
public struct LossPolicy: Sendable {
    enum Action: Sendable {
        case nothing
        case notify(@Sendable (LeaseLostError) -> Void)
        case exitProcess
    }

    /// Zero acts at the loss. A later action applies only to a body that has not returned by then.
    let delay: Duration
    let action: Action

    /// Waits for the body as long as necessary. After ten seconds, ``LeaseClient/Event/bodyStillRunning(_:)`` is
    /// reported.
    public static var waitForBody: LossPolicy { LossPolicy(delay: .seconds(10), action: .nothing) }

    /// Calls a function once, for example to close the connection that the body is waiting for.
    /// - Parameters:
    ///   - delay: With a delay, nothing happens if the body has returned by then.
    ///   - action: Runs on a thread of its own, and may block.
    public static func notify(
        after delay: Duration = .zero, _ action: @escaping @Sendable (_ loss: LeaseLostError) -> Void
    ) -> LossPolicy { LossPolicy(delay: delay, action: .notify(action)) }

    /// Exits the process with status 79, as `leasehold run` does after a loss, so that a supervisor restarts it. No other
    /// code of the process runs, not even exit handlers.
    /// - Parameter delay: With a delay, nothing happens if the body has returned by then.
    public static func exitProcess(after delay: Duration = .zero) -> LossPolicy {
        LossPolicy(delay: delay, action: .exitProcess)
    }
}

/// The loss policy of one run of a body. It acts once, whichever thread notices the loss of whichever lease.
final class LossHandler: Sendable {
    private let policy: LossPolicy
    private let hasActed = Monitor(false)

    init(_ policy: LossPolicy) { self.policy = policy }

    /// How long after a loss a body counts as still running.
    var delay: Duration { policy.delay > .zero ? policy.delay : LossPolicy.waitForBody.delay }

    /// Applies a policy without a delay.
    func handleLoss(_ loss: LeaseLostError, _ queue: CallbackQueue) {
        if policy.delay <= .zero { act(on: loss, queue) }
    }

    /// Applies a policy without a delay only if it ends the process.
    func exitAtOnce(after loss: LeaseLostError) { if policy.delay <= .zero { exitIfRequired(after: loss) } }

    private func exitIfRequired(after loss: LeaseLostError) {
        if case .exitProcess = policy.action {
            CurrentProcess.exitImmediately(79, message: "leasehold: \(loss): exiting")
        }
    }

    /// Applies the policy, unless that has happened.
    func act(on loss: LeaseLostError, _ queue: CallbackQueue) {
        // The exit is never left to another thread: this one could let the program go on before it.
        exitIfRequired(after: loss)
        guard case .notify(let action) = policy.action, !hasActed.withLock({ exchange(&$0, with: true) }) else {
            return
        }
        queue.runOnOwnThread { action(loss) }
    }
}
