internal import LeaseStateMachine
package import LeaseholdBase
internal import LeaseholdJournal
internal import Raft

extension Replica {
    /// Adds the metrics of this node to a page.
    /// - Complexity: O(watches + sessions).
    package func writeMetrics(to page: inout MetricsPage, now: WallTime) {
        page.addGauge("leasehold_leases_held", "Claims that hold a lease.", machine.claimCount - machine.waiterCount)
        page.addGauge("leasehold_claims_waiting", "Claims that wait in a queue.", machine.waiterCount)
        page.addGauge("leasehold_records", "Stored records.", machine.recordCount)
        page.addGauge("leasehold_sessions", "Sessions, which lock keys.", machine.sessionCount)
        page.addGauge("leasehold_idempotency_keys", "Stored requests with a key.", machine.keyedRequestCount)
        output.metrics.value.write(to: &page)
        admission.heldBack.write(to: &page)
        page.addGauge("leasehold_raft_is_leader", "Whether this node is the leader.", raft.isLeader ? 1 : 0)
        page.addGauge("leasehold_raft_term", "The Raft term of this node.", raft.term.rawValue)
        page.addGauge(
            "leasehold_raft_commit_index", "The last log entry known as committed.", raft.commitIndex.rawValue)
        page.addGauge("leasehold_raft_applied_index", "The last log entry applied.", appliedIndex.rawValue)
        page.addGauge("leasehold_client_connections", "Open connections at the client port.", sessions.clientCount)
        page.addGauge("leasehold_watchers", "Watches that this node serves.", watches.count)
        page.addGauge(
            "leasehold_watch_backlog", "Watches that are behind the newest event.", watches.watchers.behindCount)
        if let snapshot = journal.readableSnapshot {
            let age: Nanoseconds = now - snapshot.header.wallTime
            page.addGauge("leasehold_snapshot_age_seconds", "The age of the newest snapshot.", age.milliseconds / 1_000)
        }
    }
}
