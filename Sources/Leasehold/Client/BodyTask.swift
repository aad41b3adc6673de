internal import LeaseholdSystem

// `withoutActuallyEscaping` compiles the length of this file's path into the program, also with -file-prefix-map.
// A fixed name keeps releases reproducible. With the file's real name, the compiler would warn of a conflict.
#sourceLocation(file:"BodyTask",line:6)

/// The task of a body. It can be cancelled before it has started.
final class BodyTask: Sendable {
    private let state = Monitor<(task: Task<Void, any Error>?, isCancelled: Bool)>((nil, false))

    private func attach(_ task: Task<Void, any Error>) {
        state.withLock { state in
            state.task = task
            // The body has not begun, so this runs no handler of the user.
            if state.isCancelled { task.cancel() }
        }
    }

    func cancel() {
        // Outside of the lock, because this runs cancellation handlers of the user.
        let task = state.withLock { state in
            state.isCancelled = true
            return state.task
        }
        task?.cancel()
    }

    /// Runs a body in a task of its own on the caller's actor, so that the body can be cancelled without the caller.
    ///
    /// The caller waits until the body has returned, and both run on the same actor. So the body is never concurrent
    /// with the caller's code: it can use the state of the actor, local variables, and values that are not `Sendable`.
    /// The compiler cannot see this, hence `nonisolated(unsafe)`. It holds only if
    /// - this function never returns before the body has, and
    /// - every closure between the task and the body captures `isolation`. Without it, the body would run outside of
    ///   the actor, and the compiler reports no error.
    /// - Parameter onCancel: Handles the cancellation of the caller.
    func run<Argument: Sendable, Result: ~Copyable>(
        _ body: nonisolated(nonsending) (Argument) async throws -> Result, with argument: Argument,
        holding held: HeldLeases, isolation: isolated (any Actor)?, onCancel: @Sendable () -> Void
    ) async throws -> Result {
        let executor = Self.preferredExecutor()
        nonisolated(unsafe) var result: Result?
        try await withoutActuallyEscaping(body) { body in
            nonisolated(unsafe) let body = body
            let task = Task {
                _ = isolation
                // From the first step of the body on, `cancel()` must take effect before it returns.
                while state.withLock({ $0.task == nil }) { await Task.yield() }
                try await HeldLeases.$current.withValue(held.ofThisTask()) {
                    _ = isolation
                    if let executor {
                        try await withTaskExecutorPreference(executor) {
                            _ = isolation
                            unsafe result = try await body(argument)
                        }
                    } else {
                        unsafe result = try await body(argument)
                    }
                }
            }
            attach(task)
            try await withTaskCancellationHandler {
                try await task.value
            } onCancel: {
                onCancel()
            }
        }
        guard let value = unsafe result.take() else { preconditionFailure("a body returns a result, or throws") }
        return value
    }

    /// The caller's task executor preference. Only child tasks inherit it by themselves.
    private static func preferredExecutor() -> (any TaskExecutor)? {
        guard #available(macOS 26.4, iOS 26.4, watchOS 26.4, tvOS 26.4, visionOS 26.4, *) else { return nil }
        return unsafe withUnsafeCurrentTask { task in unsafe task?.unownedTaskExecutor?.asTaskExecutor() }
    }
}
