package import LeaseModel

/// Identifies a request of a client, which completes with one ``ClientEffect/completed(_:_:)``.
@frozen @usableFromInline package struct RequestHandle: Hashable, Sendable {
    /// The slot in the table of requests. It is reused, so that tables indexed by slot stay small.
    @usableFromInline package let slot: UInt32
    @usableFromInline let generation: UInt32

    @inlinable package static func == (left: RequestHandle, right: RequestHandle) -> Bool {
        left.slot == right.slot && left.generation == right.generation
    }
}

/// Why a request was not accepted. Nothing was sent, and no completion follows.
package enum SubmissionError: Error, Hashable, Sendable {
    /// The client has reached its limit on requests.
    case tooManyRequests
    /// The client has reached its limit on leases.
    case tooManyLeases
    case invalid(LeaseError)
    /// The client was shut down, or no longer accepts acquires.
    case shutDown
}
