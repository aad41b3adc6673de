import LeaseholdBase
import LeaseholdReplica
import Raft

/// Checks that failed leadership transfers end. A leader appends nothing during a transfer, not even expirations, so it
/// must give up after an election timeout (property 16, trap 23). Within that time it may start a second transfer to
/// another node.
struct LeadershipTransferCheck {
    private struct Transfer {
        var startCount: Int
        var term: Term
        /// The leader's log time at the start. It hardly advances while the leader does not run.
        var startedAt: LogTime
        /// The leader's longest timeout since then.
        var timeout: Nanoseconds
    }

    private var inFlight: [Transfer?]

    init(nodeCount: Int) { inFlight = [Transfer?](repeating: nil, count: nodeCount) }

    mutating func check(
        _ replica: borrowing Replica, startCount: Int, of nodeIndex: Int, _ label: String, _ findings: inout Findings
    ) {
        guard replica.raft.isTransferring, let now = replica.raft.leaderLogTime else {
            return inFlight[nodeIndex] = nil
        }
        guard let known = inFlight[nodeIndex], known.startCount == startCount, known.term == replica.raft.term else {
            inFlight[nodeIndex] = Transfer(
                startCount: startCount, term: replica.raft.term, startedAt: now, timeout: replica.raft.responseTimeout)
            return
        }
        inFlight[nodeIndex]?.timeout = max(known.timeout, replica.raft.responseTimeout)
        guard now - known.startedAt > known.timeout * 2 + .milliseconds(200) else { return }
        findings.add(
            .abandonedLeasesBecomeFree, by: label,
            "is transferring leadership for \(now - known.startedAt) of log time without appending entries",
            "a failed transfer must end after an election timeout")
    }
}
