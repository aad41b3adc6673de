internal import LeaseholdBase

/// Refusals that have no entry in the log: of connections, and of requests without the necessary right.
///
/// Any client can cause them. Each caller therefore gets at most one line per second, with the number of its refusals.
/// If there are too many identities, the others share a line.
struct AuditedRefusals: Sendable {
    /// How many callers get their own lines: this many with an identity, and this many without one.
    static let capacity = 64
    private static let interval: Nanoseconds = .seconds(1)

    private struct Caller: Sendable {
        var identity: String
        var address: String
        /// The first refusal since the last line.
        var action = ""
        var name = ""
        var note = ""
        var count: UInt64 = 0
        var nextLine = MonotonicTime.zero
    }

    private var callers: [Caller] = []

    /// Counts a refusal.
    /// - Parameters:
    ///   - identity: Who was refused, if that is known.
    ///   - address: Where an unknown caller has connected from, without its port.
    mutating func record(
        _ action: String, identity: String = "", address: String = "", name: String = "", note: String, count: Int = 1
    ) {
        var position = callers.firstIndex { $0.identity == identity && $0.address == address }
        if position == nil {
            // Clients without an identity cannot use up the lines of the others.
            let isFull = callers.count { $0.identity.isEmpty == identity.isEmpty } >= Self.capacity
            let caller =
                isFull ? Caller(identity: "", address: "others") : Caller(identity: identity, address: address)
            position = isFull ? callers.firstIndex { $0.address == caller.address } : nil
            if position == nil { callers.append(caller) }
        }
        let caller = position ?? callers.count - 1
        if callers[caller].count == 0 {
            (callers[caller].action, callers[caller].name, callers[caller].note) = (action, name, note)
        }
        callers[caller].count += UInt64(count)
    }

    /// Writes the lines that are due.
    mutating func write(to lines: inout AuditLineWriter, now: TimeReading) {
        guard !callers.isEmpty else { return }
        for position in callers.indices where callers[position].count > 0 && callers[position].nextLine <= now.monotonic
        {
            let caller = callers[position]
            lines.begin()
            lines.add("time", now.wall)
            lines.add("identity", caller.identity)
            lines.add("address", caller.address)
            lines.add("action", caller.action)
            lines.add("name", caller.name)
            lines.add("note", caller.note)
            lines.add("count", caller.count)
            lines.end()
            callers[position].count = 0
            callers[position].nextLine = now.monotonic + Self.interval
        }
        callers.removeAll { $0.count == 0 && $0.nextLine <= now.monotonic }
    }
}
