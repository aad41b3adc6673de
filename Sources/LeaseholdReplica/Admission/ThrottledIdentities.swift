internal import LeaseholdBase

/// Counts the requests that were refused because their identity had used its share, so that an operator can block it.
struct ThrottledIdentities: Sendable {
    /// How many identities are counted. A further one replaces the one that was refused least recently.
    static let capacity = 32
    /// The shortest time between two log lines.
    static let logInterval: Nanoseconds = .seconds(10)

    private struct Entry: Sendable {
        var owner: FairShare.Owner
        var name: String
        var isAnonymous: Bool
        var resource: Admission.Resource
        var total: UInt64 = 0
        var sinceLogLine: UInt64 = 0
        var lastRefusal: UInt64 = 0
    }

    private var entries: [Entry] = []
    private var refusalCount: UInt64 = 0
    private var loggedCount: UInt64 = 0
    private var nextLine = MonotonicTime.zero

    mutating func record(_ ticket: Admission.Ticket, of identity: RawSpan) {
        refusalCount += 1
        let position = entries.firstIndex { $0.owner == ticket.owner } ?? add(ticket, identity)
        entries[position].resource = ticket.resource
        entries[position].total += 1
        entries[position].sinceLogLine += 1
        entries[position].lastRefusal = refusalCount
    }

    private mutating func add(_ ticket: Admission.Ticket, _ identity: RawSpan) -> Int {
        if entries.count == Self.capacity,
            let oldest = entries.indices.min(by: { entries[$0].lastRefusal < entries[$1].lastRefusal })
        {
            entries.remove(at: oldest)
        }
        let name = identity.byteCount == 0 ? "anonymous" : String(decoding: identity.copiedBytes, as: UTF8.self)
        entries.append(
            Entry(owner: ticket.owner, name: name, isAnonymous: identity.byteCount == 0, resource: ticket.resource))
        return entries.count - 1
    }

    /// The log line about the identity with the most refusals since the last line, if one is due.
    mutating func takeLogLine(now: MonotonicTime) -> String? {
        guard refusalCount > loggedCount, now >= nextLine,
            let entry = entries.max(by: { $0.sinceLogLine < $1.sinceLogLine })
        else { return nil }
        (loggedCount, nextLine) = (refusalCount, now + Self.logInterval)
        for position in entries.indices { entries[position].sinceLogLine = 0 }
        let advice =
            entry.isAnonymous ? "" : "; if it misbehaves, run: leasehold rule block \(entry.name)"
        return "\(entry.name) has used its share of \(entry.resource.name): \(entry.sinceLogLine) of its requests were "
            + "refused as overloaded\(advice)"
    }

    func write(to page: inout MetricsPage) {
        page.addCounters(
            "leasehold_throttled_total", "Attempts refused because their identity had used its share.",
            by: "identity", entries.map { ($0.name, $0.total) })
    }
}
