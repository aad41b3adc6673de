public import LeaseholdBase
public import LeaseholdReplica

/// Allows one log line a second about refused connections, because any client can cause them.
public struct RefusalLog: Sendable {
    private var nextLine = MonotonicTime.zero
    private var suppressedCount = 0

    /// Creates a log that allows the next line.
    public init() {}

    /// Returns the line for a refusal, or nil if it is suppressed.
    public mutating func line(for message: String, now: MonotonicTime) -> LogLine? {
        guard now >= nextLine else {
            suppressedCount += 1
            return nil
        }
        let note = suppressedCount == 0 ? "" : " (\(suppressedCount) similar messages suppressed)"
        (nextLine, suppressedCount) = (now + .seconds(1), 0)
        return LogLine(.warning, "connection_refused", message + note)
    }
}

/// An HTTP caller without a valid identity, or without any right.
public struct RefusedCaller: Sendable, CustomStringConvertible {
    /// Where the caller has connected from.
    public let address: String
    /// Why it was refused.
    public let reason: String

    /// Creates a value from its fields.
    public init(address: String, reason: String) { (self.address, self.reason) = (address, reason) }

    /// The message for the log.
    public var description: String { "refused the HTTP caller \(address): \(reason)" }
}
