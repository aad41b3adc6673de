internal import LeaseStateMachine
internal import LeaseholdBase
internal import Raft

extension Replica {
    /// The invariants that do not hold after a turn. Empty if all is well.
    ///
    /// Runs once a second, and after every turn in tests and in the simulator. It compares counts and ends only.
    /// - Complexity: O(peers²).
    package func violations() -> [String] {
        guard stopState != .stopped else { return [] }
        var found = raft.violations()
        if isInitialized {
            if appliedIndex > raft.commitIndex {
                found.append("applied \(appliedIndex) of \(raft.commitIndex) committed")
            }
            if machine.appliedIndex != appliedIndex {
                found.append("the state machine is at \(machine.appliedIndex), and the node at \(appliedIndex)")
            }
        }
        let isLeader = raft.currentRole == .leader
        found.appendViolations(proposals.violations(isLeader: isLeader))
        if proposals.renewals.deadline <= turn.endedAt { found.append("renewals outlive their deadline") }
        found.appendViolations(reads.violations(isLeader: isLeader))
        found.appendViolations(forwarded.violations())
        found.appendViolations(admissionViolations)
        found.appendViolations(peers.violations())
        found.appendViolations(snapshots.violations(isLeader: isLeader))
        found.appendViolations(operations.violations())
        found.appendViolations(watches.violations())
        found.appendViolations(audit?.violations() ?? [])
        if !turn.raftEffects.isEmpty { found.append("effects of consensus outlive their turn") }
        return found
    }
}
