/// What `lead` and `runPartitions` do if their body throws an error, or hangs.
@nonexhaustive public enum ErrorPolicy: Hashable, Sendable {
    /// Reports the failure, releases the lease so that another client can continue, and acquires it again after a delay.
    ///
    /// The delay is random. Its limit doubles with each failure, from 200 ms to 30 s. It starts again after a body that
    /// ran for 30 s.
    case retry
    /// Ends the call with the error. After a hang, that is a ``LeaseLostError``.
    case stop
}
