/// What has happened to a lease.
package enum EventKind: Hashable, Sendable {
    /// A claim joined the queue.
    case queued
    /// A claim became a holder.
    case granted
    /// A claim ended.
    case ended(EndReason)
    /// The value of a claim changed.
    case updated
    /// The record of the lease changed. Only watches of records receive these events.
    case record(RecordChange)
}
