import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdReplica

extension World {
    /// Compares the state of a node with the model once in this many entries.
    private static let stateSamplingInterval: UInt64 = 128

    /// Samples the state of a node after it has applied entries.
    ///
    /// It samples at intervals, and whenever an entry has left overdue expirations for later, because no client can
    /// observe which of them were recorded.
    func sampleLeases(of node: SimulatedNode, _ replica: borrowing Replica, after before: LogIndex) {
        // The clients of a failover record no history to compare it with.
        guard failover == nil else { return }
        let applied = replica.appliedIndex
        let logTime = replica.machine.logTime
        let isCutShort = replica.machine.nextDue.map { $0 <= logTime } ?? false
        guard
            isCutShort || applied.rawValue / Self.stateSamplingInterval != before.rawValue / Self.stateSamplingInterval
        else {
            return
        }
        let page = replica.machine.list(prefix: "", limit: Limits.leasesPerPage)
        let weight = replica.machine.stateBytes + replica.machine.historyBytes
        nodeLeases.append(LogReplayChecker.NodeLeases(label: node.label, page: page, weight: weight))
    }

    /// Checks what clients observed, with and without the log.
    func checkHistory() {
        let indeterminate = history.indeterminateOperations(duplicates: duplicatePackets)
        let byLog = LogReplayChecker.check(
            history, committedLog, nodeLeases: nodeLeases, settings: settingsRead, queries: leaseQueries,
            rights: rightsObservations, records: recordObservations, indeterminate: indeterminate,
            needsRules: plan.identities?.rightsInterval != nil)
        for violation in byLog.violations.prefix(3) { findings.add(violation) }
        let linear = LinearizabilityChecker().check(history.markingIndeterminate(indeterminate))
        for violation in linear.violations.prefix(3) { findings.add(violation) }
        if byLog.comparedCount > 0 { findings.countEvaluation(of: .linearizability) }
        if linear.checkedCalls > 0 { findings.countEvaluation(of: .linearizabilitySearch) }
        statistics.checkedOperations += UInt64(byLog.comparedCount + linear.checkedCalls)
        findings.countEvaluation(of: .fleetIsNotVacuous)
        if let gap = byLog.firstMissingEntry {
            violate(
                .fleetIsNotVacuous, by: "the log checker", "did not receive entry \(gap)",
                "every committed entry is recorded")
        }
        statistics.undecidedNames += UInt64(linear.undecidedNames.count)
        statistics.sharedNames += UInt64(linear.skippedNames.count)
    }
}

extension History {
    /// Operations that were refused although one of their packets was duplicated. Streams never duplicate packets, so
    /// "no effect" is uncertain here.
    fileprivate func indeterminateOperations(duplicates repeats: [(client: Int, sentAt: UInt64)]) -> Set<Int> {
        guard !repeats.isEmpty else { return [] }
        let times = Dictionary(grouping: repeats, by: \.client).mapValues { $0.map(\.sentAt).sorted() }
        var found: Set<Int> = []
        for (number, operation) in operations.enumerated() where operation.result == .notDone {
            guard let sent = times[operation.client] else { continue }
            // Binary search for the first packet after the start of the operation.
            var (low, high) = (0, sent.count)
            while low < high {
                let middle = (low + high) / 2
                if sent[middle] < operation.invokedAt { low = middle + 1 } else { high = middle }
            }
            if low < sent.count, sent[low] <= operation.completedAt { found.insert(number) }
        }
        return found
    }

    /// The history with these operations marked as unknown.
    fileprivate func markingIndeterminate(_ indeterminate: Set<Int>) -> History {
        var history = self
        for number in indeterminate.sorted() {
            history.recordCompletion(of: number, .unknown, at: operations[number].completedAt)
        }
        return history
    }
}
