/// Flow control of one connection. Every driver uses it, so that the simulator and the server behave alike.
///
/// If a peer does not read, the driver stops reading from it, and finally closes the connection. This bounds the memory
/// of a connection, whatever its peer does.
public struct FlowControl: Hashable, Sendable {
    /// The buffer limits of the connection.
    public var limits: ConnectionLimits
    /// Whether the last write was incomplete. No write is attempted until the socket is writable again.
    public private(set) var isWriteBlocked = false
    /// Whether reading is paused because too much output is queued.
    public private(set) var isReadingPaused = false

    /// Creates the state of a new connection.
    public init(limits: ConnectionLimits = ConnectionLimits()) { self.limits = limits }

    /// Returns whether this many bytes fit behind the queued output. If not, the driver closes the connection.
    @inlinable public func canEnqueue(_ count: Int, behind queued: Int) -> Bool {
        count <= limits.maxOutputBytes - queued
    }

    /// Records a write that left this many bytes in the queue.
    public mutating func recordWrite(remainingBytes: Int) {
        isWriteBlocked = remainingBytes > 0
        if remainingBytes > limits.outputHighWatermark {
            isReadingPaused = true
        } else if remainingBytes <= limits.outputLowWatermark {
            isReadingPaused = false
        }
    }

    /// Records that the socket is writable again.
    public mutating func markWritable() { isWriteBlocked = false }

    /// Returns whether to read more, given the number of received bytes that are not consumed.
    @inlinable public func shouldRead(unconsumedBytes: Int) -> Bool {
        !isReadingPaused && unconsumedBytes < limits.maxInputBytes
    }
}
