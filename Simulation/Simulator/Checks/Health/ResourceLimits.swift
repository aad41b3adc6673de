import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Checks that every queue, table and buffer stays within its limit, and is empty once the cluster is idle (property
/// 24).
enum ResourceLimits {
    /// The current fill level of a resource, and its limit.
    struct Gauge: Hashable {
        var name: String
        var value: Int
        var limit: Int
    }

    static func check(_ gauge: Gauge, of label: String, _ findings: inout Findings) {
        findings.countEvaluation(of: .limitsHold)
        guard gauge.value > gauge.limit else { return }
        findings.add(.limitsHold, by: label, "has \(gauge.value) \(gauge.name)", "the limit is \(gauge.limit)")
    }

    /// All limited resources of a node.
    static func gauges(of replica: borrowing Replica) -> [Gauge] {
        let raft = replica.raft.configuration
        let frame = 1 << 20
        return [
            Gauge(name: "pending commands", value: replica.pendingProposalCount, limit: ReplicaLimits.pendingCommands),
            Gauge(
                name: "nanoseconds of pending work", value: replica.pendingProposalWork,
                limit: 2 * ReplicaLimits.proposalWork),
            Gauge(name: "pending reads", value: replica.pendingReadCount, limit: ReplicaLimits.pendingReads),
            Gauge(
                name: "forwarded requests", value: replica.forwardedRequestCount, limit: ReplicaLimits.forwardedRequests
            ),
            Gauge(
                name: "bytes of forwarded requests", value: replica.forwardedByteCount,
                limit: ReplicaLimits.forwardedBytes),
            Gauge(name: "snapshot downloads", value: replica.pendingDownloadCount, limit: Replica.maxPendingDownloads),
            Gauge(
                name: "clients", value: replica.clientConnectionCount, limit: replica.configuration.maxClientConnections
            ),
            Gauge(name: "watches", value: replica.watchCount, limit: ReplicaLimits.watches),
            Gauge(
                name: "bytes of events", value: replica.eventLogByteCount,
                limit: max(replica.configuration.eventLogBytes, 2 * WatchedEvent.maxBytes)),
            Gauge(name: "links", value: replica.linkCount, limit: Membership.memberLimit),
            Gauge(
                name: "bytes of renewals", value: replica.renewalBatchByteCount,
                limit: ReplicaLimits.renewalEntryBytes + frame),
            Gauge(
                name: "bytes of log in memory", value: replica.raft.log.memoryBytes,
                limit: replica.raft.log.memoryLimit + replica.raft.unreleasableBytes + frame),
            Gauge(
                name: "uncommitted bytes", value: replica.raft.uncommittedBytes,
                limit: replica.raft.uncommittedBytesLimit),
            Gauge(
                name: "unanswered messages", value: replica.raft.maxMessagesInFlight, limit: raft.maxInFlightMessages),
            Gauge(
                name: "rounds of reads", value: replica.raft.readBatchesInFlight, limit: RaftNode.maxReadBatchesInFlight
            ),
            // The budget stops new acquires only. Everything else continues, and the journal cannot be truncated yet.
            Gauge(
                name: "bytes of journal", value: replica.journal.usedBytes,
                limit: replica.journal.configuration.budgetBytes * 8),
        ]
    }

    /// All limited resources of a client.
    static func gauges(of core: borrowing ClientCore) -> [Gauge] {
        [
            Gauge(name: "active requests", value: core.activeRequestCount, limit: ClientLimits.requests),
            Gauge(name: "slots", value: core.requestSlotCount, limit: ClientLimits.requests),
            Gauge(name: "renewed leases", value: core.reservedLeaseCount, limit: ClientLimits.leases),
            Gauge(name: "endpoints", value: core.endpointCount, limit: ClientLimits.endpoints),
            Gauge(name: "open attempts", value: core.maxAttemptsInFlight, limit: ClientLimits.attemptsInFlight),
            Gauge(
                name: "encoded bytes", value: core.outgoing.count, limit: ClientLimits.sentBytesPerTurn + (2 << 20)),
        ]
    }

    /// Work that a node still has in flight.
    static func inFlight(in replica: borrowing Replica) -> [String] {
        var found: [String] = []
        if replica.pendingProposalCount > 0 { found.append("\(replica.pendingProposalCount) pending commands") }
        if replica.pendingReadCount > 0 { found.append("\(replica.pendingReadCount) pending reads") }
        if replica.forwardedRequestCount > 0 { found.append("\(replica.forwardedRequestCount) forwarded requests") }
        if replica.pendingDownloadCount > 0 { found.append("\(replica.pendingDownloadCount) snapshot downloads") }
        if let part = replica.journal.receivingSnapshot { found.append("a partial snapshot \(part)") }
        if replica.renewalBatchByteCount > 0 { found.append("\(replica.renewalBatchByteCount) bytes of renewals") }
        if replica.raft.persistRequestsInFlight > 0 {
            found.append("\(replica.raft.persistRequestsInFlight) pending disk writes")
        }
        if replica.raft.durableIndex != replica.raft.lastIndex {
            found.append("entries \(replica.raft.durableIndex.next) to \(replica.raft.lastIndex) that are not durable")
        }
        if replica.raft.readBatchesInFlight > 0 { found.append("\(replica.raft.readBatchesInFlight) rounds of reads") }
        if replica.raft.isTransferring { found.append("a leadership transfer") }
        return found
    }

    /// Work that a client still has in flight.
    static func inFlight(in core: borrowing ClientCore) -> [String] {
        var found: [String] = []
        if core.activeRequestCount > 0 { found.append("\(core.activeRequestCount) active requests") }
        if core.reservedLeaseCount > 0 { found.append("\(core.reservedLeaseCount) renewed leases") }
        return found
    }
}
