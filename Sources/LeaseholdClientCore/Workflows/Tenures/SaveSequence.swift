package import LeaseModel
package import LeaseholdBase

/// The saves of one tenure, in the order of their request IDs.
///
/// Suppose that two saves overlap, and the later one reaches the cluster first. The cluster then refuses the earlier one,
/// and its caller sees a success, as if the later save had replaced its content at once. The TTL of the earlier save must
/// not be lost that way. So a save without a TTL takes over the TTL of an earlier save that is still pending.
package struct SaveSequence: Sendable {
    /// The newest save that sets the TTL, unless it is conditional.
    private var lastChange: (request: RequestHandle, ttl: Nanoseconds)?

    /// The unfinished saves whose TTL a later save has taken over.
    private var inherited: [RequestHandle] = []

    package init() {}

    /// Submits a save or a deletion. Returns its request, and the TTL that it was sent with.
    package mutating func submit(
        _ write: RecordWrite, timeout: Nanoseconds, _ core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> (request: RequestHandle, ttl: Nanoseconds?) {
        // A record that follows a deletion is new, and has no TTL.
        let ownTTL: Nanoseconds? = write.content == nil ? .zero : write.ttl
        var write = write
        let earlier = lastChange.flatMap { ownTTL == nil && core.isPending($0.request) ? $0 : nil }
        if let earlier { write.ttl = earlier.ttl }
        let request = try core.writeRecord(write, timeout: timeout, now: now)
        if let earlier, inherited.last != earlier.request { inherited.append(earlier.request) }
        // The cluster refuses a TTL that is out of range. That must not make later saves fail.
        if let ownTTL, ownTTL == .zero || Limits.recordTTL.contains(ownTTL) {
            lastChange = write.version == nil ? (request, ownTTL) : nil
        }
        return (request, write.ttl)
    }

    /// Forgets a save that has its result. Returns whether its TTL may take effect even if the save was not done.
    package mutating func finish(_ request: RequestHandle) -> Bool {
        defer { inherited.removeAll { $0 == request } }
        return inherited.contains(request)
    }
}
