package import LeaseModel
package import LeaseholdBase

/// Submits the saves of one tenure, and keeps a change of the TTL from being lost when saves overlap.
///
/// Saves are ordered by their request IDs. Suppose that two saves overlap, and the later one reaches the cluster first.
/// The cluster then refuses the earlier save, but its caller sees a success, as if the later save had replaced its
/// content at once. If the earlier save set a TTL, that TTL would be lost. So a save without a TTL takes over the TTL
/// of an earlier save that is still pending.
package struct SaveSequence: Sendable {
    /// The newest save that sets the TTL, for later saves to take over. Nil if that save is conditional on a version.
    private var lastChange: (request: RequestHandle, ttl: Nanoseconds)?

    /// The unfinished saves whose TTL a later save has taken over.
    private var inherited: [RequestHandle] = []

    package init() {}

    /// Submits a save or a deletion. Returns its request, and the TTL that it was sent with.
    package mutating func submit(
        _ write: RecordWrite, timeout: Nanoseconds, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> (request: RequestHandle, ttl: Nanoseconds?) {
        // A deletion counts as removing the TTL, because a record that is saved after it is new and has no TTL.
        let ownTTL: Nanoseconds? = write.content == nil ? .zero : write.ttl
        var write = write
        let earlier = lastChange.flatMap { ownTTL == nil && core.isPending($0.request) ? $0 : nil }
        if let earlier { write.ttl = earlier.ttl }
        let request = try core.writeRecord(write, timeout: timeout, now: now)
        if let earlier, inherited.last != earlier.request { inherited.append(earlier.request) }
        // Remember only a valid TTL. The cluster refuses a TTL that is out of range, so later saves would fail too if
        // they took it over.
        if let ownTTL, ownTTL == .zero || Limits.recordTTL.contains(ownTTL) {
            lastChange = write.version == nil ? (request, ownTTL) : nil
        }
        return (request, write.ttl)
    }

    /// Forgets a save that has completed. Returns true if a later save has taken over its TTL. That TTL may then take
    /// effect even if this save was not done.
    package mutating func finish(_ request: RequestHandle) -> Bool {
        defer { inherited.removeAll { $0 == request } }
        return inherited.contains(request)
    }
}
