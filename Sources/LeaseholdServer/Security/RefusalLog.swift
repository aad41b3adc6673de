package import LeaseholdBase
package import LeaseholdReplica
package import LeaseholdWire

/// Allows one log line a second about refused connections, because any client can cause them.
package struct RefusalLog: Sendable {
    private var nextLine = MonotonicTime.zero
    private var suppressedCount = 0

    /// Creates a log that allows the next line.
    package init() {}

    /// Returns the line for one or several equal refusals, or nil if it is suppressed.
    package mutating func line(for message: String, count: Int = 1, now: MonotonicTime) -> LogLine? {
        guard now >= nextLine else {
            suppressedCount += count
            return nil
        }
        let note = suppressedCount == 0 ? "" : " (\(suppressedCount) earlier refusals were not logged)"
        (nextLine, suppressedCount) = (now + .seconds(1), count - 1)
        return LogLine(.warning, "connection_refused", message + note)
    }
}

/// A caller without a valid identity, or without any right.
package struct RefusedClient: Sendable, CustomStringConvertible {
    /// Where the caller has connected from.
    package let address: String
    /// Why it was refused.
    package let reason: String
    /// How often callers at this host were refused.
    var count = 1

    package init(address: String, reason: String) { (self.address, self.reason) = (address, reason) }

    /// The address without its port, which differs for each connection.
    var host: String { address.split(atLast: ":")?.before ?? address }

    /// The message for the log, about a caller of the HTTP port.
    package var description: String { "refused the HTTP client \(address): \(reason)" }
}

/// The first refusal of each host, with a count. So one host cannot hide the refusals of another.
package struct RefusedClients: Sendable {
    private(set) var callers: [RefusedClient] = []
    /// What callers with an identity suffer, for the status.
    private(set) var troubles: [ClientTrouble] = []

    /// Further hosts share one entry.
    private static let maxHosts = 64

    package init() {}

    /// Keeps one trouble of each identity.
    package mutating func add(_ trouble: ClientTrouble) {
        guard troubles.count < Self.maxHosts, !troubles.contains(where: { $0.identity == trouble.identity }) else {
            return
        }
        troubles.append(trouble)
    }

    /// Counts a refusal.
    package mutating func add(_ caller: RefusedClient) {
        if let known = callers.firstIndex(where: { $0.host == caller.host }) {
            callers[known].count += 1
        } else if callers.count > Self.maxHosts {
            callers[Self.maxHosts].count += 1
        } else {
            callers.append(
                callers.count < Self.maxHosts ? caller : RefusedClient(address: "others", reason: caller.reason))
        }
    }
}

extension LogLine {
    /// The line for a notice of ``ConnectionLoop/takeThrottledNotice(now:)``.
    package static func connectionsThrottled(_ notice: String) -> LogLine {
        LogLine(.warning, "connections_throttled", notice)
    }
}
