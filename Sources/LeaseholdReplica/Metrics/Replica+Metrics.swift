internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdWire
internal import Raft

extension Replica {
    /// Adds the metrics of this node to a page.
    /// - Complexity: O(watches + sessions).
    package func writeMetrics(to page: inout MetricsPage, now: TimeReading) {
        page.addGauge("leasehold_claims_holding", "Claims that hold a lease.", machine.claimCount - machine.waiterCount)
        page.addGauge("leasehold_claims_waiting", "Claims that wait in a queue.", machine.waiterCount)
        page.addGauge("leasehold_records", "Stored records.", machine.recordCount)
        writeJobMetrics(to: &page)
        page.addGauge(
            "leasehold_long_pauses", "Pauses without an end, or with more than a day left.", machine.longPauseCount)
        page.addGauge(ReservedNamespace.sessionMetric, "Sessions, which lock keys.", machine.sessionCount)
        page.addGauge("leasehold_partitions_unowned", "Partitions that no worker owns.", machine.unownedPartitionCount)
        page.addGauge(
            "leasehold_partitions_declined",
            "Partitions whose work fails or hangs, once for each worker that reports it.",
            machine.declinedPartitionCount)
        page.addGauge("leasehold_idempotency_keys", "Stored requests with a key.", machine.keyedRequestCount)
        page.addGauge("leasehold_state_bytes", "The state that counts against its limit.", machine.stateBytes)
        page.addGauge("leasehold_state_limit_bytes", "The setting state-bytes.", machine.settings.stateBytes)
        let largest = machine.largestIdentity ?? (name: "", bytes: 0)
        page.addGauges(
            "leasehold_identity_state_bytes",
            "The state that the largest identity uses, once that is a quarter of the limit or more.",
            by: "identity", [(largest.name, UInt64(largest.bytes))])
        output.metrics.value.write(to: &page)
        admission.throttled.write(to: &page)
        page.addGauge("leasehold_raft_is_leader", "Whether this node is the leader.", raft.isLeader ? 1 : 0)
        page.addGauge("leasehold_raft_term", "The Raft term of this node.", raft.term.rawValue)
        page.addGauge(
            "leasehold_raft_commit_index", "The last log entry known as committed.", raft.commitIndex.rawValue)
        page.addGauge("leasehold_raft_applied_index", "The last log entry applied.", appliedIndex.rawValue)
        writeMembershipMetrics(to: &page, now: now)
        page.addGauge("leasehold_client_connections", "Open connections at the client port.", sessions.clientCount)
        page.addGauge("leasehold_client_channels", "Identities that gateways carry in their connections.", channelCount)
        page.addGauge("leasehold_watches", "Watches that this node serves.", watches.count)
        page.addGauge(
            "leasehold_watches_behind", "Watches that are behind the newest event.", watches.watchers.behindCount)
        if let snapshot = journal.readableSnapshot {
            let age: Nanoseconds = now.wall - snapshot.header.wallTime
            page.addGauge("leasehold_snapshot_age_seconds", "The age of the newest snapshot.", age.milliseconds / 1_000)
        }
    }

    private func writeMembershipMetrics(to page: inout MetricsPage, now: TimeReading) {
        let diagnosis = SelfCheck.diagnosis(by: self, now: now)
        // A diagnosis covers only members.
        let isMember = raft.membership.member(configuration.id) != nil
        page.addProblems(isMember ? diagnosis.problems : driverProblems)
        page.addGauge("leasehold_voters", "Nodes whose votes count.", raft.membership.voters.count)
        page.addGauge("leasehold_learners", "Nodes that do not vote.", raft.membership.learners.count)
        page.addGauge(
            "leasehold_failures_tolerated", "How many voters may fail without an outage.",
            diagnosis.failuresTolerated)
        let status = automationStatus
        page.addGauge("leasehold_nodes_declared", "The nodes in this node's --nodes list.", status.declared.count)
        page.addGauge(
            "leasehold_automation_pending", "Whether the automation has something to do or to wait for.",
            status.state == .working || status.state == .waiting ? 1 : 0)
        page.addGauge(
            "leasehold_automation_paused", "Whether the setting automation is off.", isAutomationPaused ? 1 : 0)
    }
}

extension Replica {
    private func writeJobMetrics(to page: inout MetricsPage) {
        let (all, alerting) = machine.jobCounts
        page.addGauge(
            "leasehold_jobs_overdue", "Scheduled jobs without a success for a period and a quarter.", all.overdue)
        page.addGauge("leasehold_jobs_missed", "Scheduled jobs whose latest run has not started.", all.missed)
        page.addGauge(
            "leasehold_jobs_failing", "Scheduled jobs with an unrepaired failure, unless its first retry is running.",
            all.failing)
        let states = [("missed", alerting.missed), ("overdue", alerting.overdue), ("failing", alerting.failing)]
        page.addGauges(
            "leasehold_jobs_alerting", "Scheduled jobs in a state that neither a pause nor another state explains.",
            by: "state", states.map { ($0, UInt64($1)) })
    }
}
