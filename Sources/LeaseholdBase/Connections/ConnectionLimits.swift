/// Buffer limits of one connection.
public struct ConnectionLimits: Hashable, Sendable {
    /// Received bytes that are not consumed. Reading pauses at this limit, which must exceed the largest frame.
    public var maxInputBytes = 2 << 20
    /// Queued output at which the connection is closed, because its peer does not read. Everything that a node sends in
    /// one turn must fit, together with its largest frame and the rest of the turn before. Otherwise, clients that do
    /// read would be disconnected.
    public var maxOutputBytes = 4 << 20
    /// Queued output above which reading pauses.
    public var outputHighWatermark = 256 << 10
    /// Queued output at or below which reading resumes.
    public var outputLowWatermark = 64 << 10

    /// Creates the limits of a client connection.
    public init() {}

    /// Creates limits for a connection with this much output. Reading pauses at half of it.
    public init(maxOutputBytes: Int) {
        self.maxOutputBytes = maxOutputBytes
        outputHighWatermark = maxOutputBytes / 2
        outputLowWatermark = maxOutputBytes / 8
    }
}

/// How long a driver waits for the other side of a connection.
public enum ConnectionTimeouts {
    /// The time limit for establishing an outgoing connection.
    public static let dial: Nanoseconds = .seconds(5)
    /// The time limit for the other side to close after this side did.
    public static let linger: Nanoseconds = .seconds(1)
    /// The time limit for a client to read any of the output that is queued for it.
    public static let output: Nanoseconds = .seconds(30)
}
