package import LeaseholdBase
package import LeaseholdWire

/// Limits the log lines about refused connections.
///
/// A misconfigured node dials several times a second until somebody notices. Each kind of refusal is logged once per
/// interval, with the number of suppressed repetitions.
package struct RefusalLogLimiter: Sendable {
    /// How long the same refusal of the same node is not logged again.
    package static let interval: Nanoseconds = .seconds(30)
    /// How many refusals are remembered. One that was forgotten is logged again.
    package static let capacity = 16

    private struct LoggedRefusal {
        var node: NodeID
        var code: ConnectionErrorCode?
        var at: MonotonicTime
        var suppressedCount: UInt64 = 0
    }

    /// In the order in which they were logged. The first is forgotten first.
    private var logged: [LoggedRefusal] = []

    package init() {}

    /// Records a refusal.
    /// - Returns: How many like it were suppressed before, if this one should be logged. Otherwise `nil`.
    package mutating func recordRefusal(
        of node: NodeID, _ code: ConnectionErrorCode?, now: MonotonicTime
    ) -> UInt64? {
        guard let index = logged.firstIndex(where: { $0.node == node && $0.code == code }) else {
            if logged.count == Self.capacity { logged.removeFirst() }
            logged.append(LoggedRefusal(node: node, code: code, at: now))
            return 0
        }
        guard now - logged[index].at >= Self.interval else {
            logged[index].suppressedCount += 1
            return nil
        }
        let suppressedCount = logged.remove(at: index).suppressedCount
        logged.append(LoggedRefusal(node: node, code: code, at: now))
        return suppressedCount
    }

    /// The end of a log line after a number of suppressed ones.
    static func suppressionNote(_ suppressedCount: UInt64) -> String {
        suppressedCount == 0 ? "" : " (\(suppressedCount) similar messages suppressed)"
    }
}
