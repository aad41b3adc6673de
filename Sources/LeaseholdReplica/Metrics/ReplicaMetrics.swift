internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

/// Counts what a node has decided since it started.
///
/// Every node applies every entry, and replays its log at a start. So an entry counts only at the leader that has
/// appended it, and the sum over all nodes counts nothing twice.
struct ReplicaMetrics: Sendable {
    private(set) var leaderChanges: UInt64 = 0
    /// The term of the last leader that was counted.
    private var countedTerm: Term?
    private var grants: UInt64 = 0
    private var renewals: UInt64 = 0
    private var futureClaims: UInt64 = 0
    private var endedTenures = EndReason.allCases.map { (reason: $0, count: UInt64(0)) }
    /// At most one element for each error code. Codes with alerts start at zero, so that monitoring detects their first
    /// increase.
    private var refusals: [(code: String, count: UInt64)] = [
        ("overloaded", 0), ("disk_low", 0), ("quota_exceeded", 0), ("state_full", 0),
    ]
    private var grantWait = DurationHistogram()
    private var renewalMargin = DurationHistogram()
    private var expiryLag = DurationHistogram()
    private var commitTime = DurationHistogram()

    /// Counts the leader of a term once, however often this node loses it and finds it again.
    mutating func recordLeader(in term: Term) {
        guard term != countedTerm else { return }
        countedTerm = term
        leaderChanges &+= 1
    }

    mutating func countRefusal(_ code: String) {
        if let index = refusals.firstIndex(where: { $0.code == code }) {
            refusals[index].count &+= 1
        } else {
            refusals.append((code, 1))
        }
    }

    /// Counts the results of an entry that this leader has appended and applied.
    mutating func countEntry(
        _ header: EntryHeader, _ output: borrowing ApplyOutput, log: borrowing RaftLog, now: WallTime
    ) {
        // Use wall time: the log clock stops during a stall, and this metric must show stalls.
        commitTime.record(now - header.wallTime)
        if case .refused(let error) = output.outcome { countRefusal(error.code) }
        renewals &+= UInt64(output.renewalMargins.count)
        if output.futureClaim != nil { futureClaims &+= 1 }
        for margin in output.renewalMargins { renewalMargin.record(margin) }
        for event in output.events {
            switch event.kind {
            case .granted:
                grants &+= 1
                // A claim's ID is the index of its acquire. The oldest entry in memory stands in for older ones.
                let acquire = log.header(at: max(LogIndex(event.claimID.rawValue), log.firstIndexInMemory)) ?? header
                grantWait.record(header.logTime - acquire.logTime)
            case .ended(let reason) where event.token.rawValue > 0:
                if let index = endedTenures.firstIndex(where: { $0.reason == reason }) {
                    endedTenures[index].count &+= 1
                }
                if reason == .expired { expiryLag.record(header.logTime - event.deadline) }
            case .ended, .queued, .updated, .record: break
            }
        }
    }

    func write(to page: inout MetricsPage) {
        page.addCounter("leasehold_grants_total", "Leases granted.", grants)
        page.addCounter("leasehold_renewals_total", "Claims renewed.", renewals)
        page.addCounter("leasehold_future_claims_total", "Log entries that renew a claim beyond the log.", futureClaims)
        page.addCounters(
            "leasehold_tenures_ended_total", "Tenures ended, by reason.", by: "reason",
            endedTenures.map { ($0.reason.description, $0.count) })
        page.addCounters(
            "leasehold_refusals_total", "Attempts refused, by error code.", by: "code", refusals.map { ($0, $1) })
        page.addHistogram("leasehold_grant_wait_seconds", "Time in the queue before a grant.", grantWait)
        page.addHistogram("leasehold_renewal_margin_seconds", "Time left when a claim was renewed.", renewalMargin)
        page.addHistogram(
            "leasehold_expiration_lag_seconds", "Time from a deadline to its recorded expiration.", expiryLag)
        page.addHistogram("leasehold_raft_commit_seconds", "Time from appending an entry to applying it.", commitTime)
        page.addCounter("leasehold_raft_leader_changes_total", "New leaders that this node has seen.", leaderChanges)
    }
}
