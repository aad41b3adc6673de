package import LeaseholdBase

/// Everything that the clients of a run observed.
///
/// It contains each operation with its start and end in true time, and the notifications about renewed leases. At the
/// end of the run it is checked twice: against the log (``LogReplayChecker``), and without the log by a search for a
/// valid order (``LinearizabilityChecker``).
package struct History: Hashable, Sendable {
    /// Version of the file format.
    package static let format: UInt64 = 1
    /// The seed of the run.
    package var seed: UInt64
    /// Whether all clocks kept the promised rates. Then no claim expires while its client may still rely on it.
    package var hasReliableClocks: Bool
    /// The operations in order of their start.
    package private(set) var operations: [Operation] = []
    /// The notifications in order.
    package private(set) var notifications: [LeaseNotification] = []

    /// Creates an empty history.
    package init(seed: UInt64 = 0, hasReliableClocks: Bool = true) {
        self.seed = seed
        self.hasReliableClocks = hasReliableClocks
    }

    /// Records the start of an operation and returns its number.
    package mutating func recordInvocation(_ input: Operation.Input, by client: Int, at now: UInt64) -> Int {
        operations.append(Operation(client: client, invokedAt: now, input: input))
        return operations.count - 1
    }

    /// Sets the request ID of an operation. It replaces the ID of an earlier attempt that had no effect.
    package mutating func setRequestID(of number: Int, _ request: RequestID) { operations[number].requestID = request }

    /// Records that an acquire tries to resume an earlier claim.
    package mutating func setResumedClaim(of number: Int, _ claim: ClaimID) { operations[number].resumedClaim = claim }

    /// Records the result of an operation.
    package mutating func recordCompletion(
        of number: Int, _ result: Operation.Result, validUntil: [UInt64] = [], at now: UInt64
    ) {
        operations[number].result = result
        operations[number].validUntil = validUntil
        operations[number].completedAt = now
    }

    /// Records a notification.
    package mutating func record(_ notification: LeaseNotification) { notifications.append(notification) }

    /// Appends a complete operation.
    package mutating func append(_ operation: Operation) { operations.append(operation) }
}
