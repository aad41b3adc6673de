/// What happens if a body does not return after its lease was lost. A hang is a loss too.
///
/// A loss always cancels the task of the body, and `withLease` returns when the body has returned. A body that ignores
/// its cancellation therefore runs at the same time as the new holder. The policy limits that time.
public struct LossPolicy: Sendable {
    enum Action: Sendable {
        case nothing
        case notify(@Sendable (LeaseLostError) -> Void)
        case exitProcess
    }

    /// How long the body may run after the loss before the action follows.
    let delay: Duration
    let action: Action

    /// Waits for the body as long as necessary. After ten seconds, ``LeaseClient/Event/bodyStillRunning(_:)`` is
    /// reported.
    public static var waitForBody: LossPolicy { LossPolicy(delay: .seconds(10), action: .nothing) }

    /// Calls a function after a delay, for example to close the connection that the body is waiting for.
    ///
    /// The function runs on a thread of its own, and may block.
    public static func notify(
        after delay: Duration = .seconds(10), _ action: @escaping @Sendable (_ loss: LeaseLostError) -> Void
    ) -> LossPolicy { LossPolicy(delay: delay, action: .notify(action)) }

    /// Exits the process with status 79, as `leasehold run` does after a loss, so that a supervisor restarts it. No other
    /// code of the process runs, not even exit handlers.
    public static func exitProcess(after delay: Duration = .seconds(10)) -> LossPolicy {
        LossPolicy(delay: delay, action: .exitProcess)
    }
}
