import LeaseModel
import LeaseholdBase

/// What a client has learned about records.
struct RecordObservation: Sendable {
    enum Fact {
        /// The answer to a write.
        case written(RequestID, Outcome)
        /// The record that came with a grant.
        case granted(ClaimID, StoredRecord?)
        /// The answer to a linearizable read, and the index of its state.
        case read(name: String, isPrefix: Bool, RecordPage, LogIndex)
    }

    /// The client's number, starting at 1.
    var client: Int
    /// From the request to the answer, in true time.
    var time: ClosedRange<UInt64>
    var fact: Fact

    /// The index of the state that was read. Nil for other facts.
    var readIndex: LogIndex? { if case .read(_, _, _, let index) = fact { index } else { nil } }
}

/// Checks what clients have learned about records against the model (property 35).
extension LogReplayChecker {
    /// Compares the reads at the model's current index.
    mutating func checkRecordReads(_ reads: inout ArraySlice<RecordObservation>, _ model: ReferenceModel) {
        while let read = reads.first, case .read(let name, let isPrefix, let page, let index) = read.fact,
            index <= model.index
        {
            reads.removeFirst()
            result.comparedCount += 1
            let (expected, committed) = (
                model.recordPage(name, isPrefix: isPrefix), log.committedIndex(at: read.time.lowerBound)
            )
            if page != expected { reportViolation(read, "the state there is \(expected)") }
            if index < committed { reportViolation(read, "entry \(committed) was committed before the request") }
        }
    }

    /// An entry between the request and the answer must have had the result of a write or a grant.
    mutating func checkRecordAnswer(_ observation: RecordObservation) {
        guard result.firstMissingEntry == nil else { return }
        switch observation.fact {
        case .read: return
        case .written(let request, let outcome):
            let requestAttempts = (attempts[request] ?? []).filter { observation.time.contains($0.appliedAt) }
            // Nodes refuse some requests without the log.
            if requestAttempts.isEmpty, case .refused = outcome { return }
            if !requestAttempts.contains(where: { $0.outcome == outcome }) {
                reportViolation(observation, "its entries have the results \(requestAttempts.map(\.outcome))")
            }
        case .granted(let claim, let record):
            let expected = (recordsOfHolders[claim] ?? []).filter { observation.time.contains($0.appliedAt) }
            if !expected.contains(where: { $0.record == record }) {
                reportViolation(observation, "the lease had the versions \(expected.map { $0.record?.version ?? 0 })")
            }
        }
        result.comparedCount += 1
    }

    /// Keeps the record of each lease whose holder a command names, if a client has received it.
    mutating func recordRecordsOfHolders(_ command: Command, _ outcome: Outcome, _ model: ReferenceModel) {
        var claims: [ClaimID] = []
        if case .renew(let items) = command.operation { claims = items.map(\.claimID) }
        if case .acquired(let claim, _) = outcome { claims = [claim] }
        for claim in claims where recordsOfHolders[claim] != nil {
            recordsOfHolders[claim]?.append((log.appliedAt(model.index) ?? 0, model.record(heldBy: claim)))
        }
    }

    private mutating func reportViolation(_ observation: RecordObservation, _ conflict: String) {
        result.violations.append(
            Violation(
                .recordsAreFencedAndVersioned, detectedAt: observation.time.upperBound, event: 0,
                by: "client \(observation.client)",
                fact: "\(observation.fact)", conflictingFact: conflict))
    }
}
