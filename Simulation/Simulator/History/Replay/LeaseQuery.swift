package import LeaseModel
package import LeaseholdBase

/// A read of a token's validity, of past tenures, of a queue, of scheduled jobs or of an assignment.
package struct LeaseQuery: Sendable {
    /// The answer to a query.
    package enum Answer: Hashable, Sendable {
        /// Whether a fencing token is valid.
        case tokenStatus(TokenValidity, of: FencingToken)
        /// The previous holders.
        case history([TenureView])
        /// The waiters.
        case queue([QueueView.Waiter])
        /// The scheduled jobs after the name of the query.
        case jobs(JobViewPage)
        /// The partitions that a worker should own. The name is that of the group.
        case assignment([Int], of: WorkerID)
    }

    /// Few, so that some pages are not the last one.
    static let jobsPerPage = 4

    /// The client's number, starting at 1.
    package var client: Int
    /// Start in true time.
    package var invokedAt: UInt64
    /// End in true time.
    package var completedAt: UInt64
    /// The lease name.
    package var name: String
    /// The log index of the state that was read.
    package var index: LogIndex
    /// The answer.
    package var answer: Answer

    /// Creates a query.
    package init(client: Int, invokedAt: UInt64, completedAt: UInt64, name: String, index: LogIndex, answer: Answer) {
        (self.client, self.invokedAt, self.completedAt) = (client, invokedAt, completedAt)
        (self.name, self.index, self.answer) = (name, index, answer)
    }
}

/// Queries must match the model at their log index, which must include everything committed before the query (property
/// 18).
extension LogReplayChecker {
    /// Checks the queries whose index is the model's current one, or earlier than the first entry.
    mutating func checkQueries(_ queries: inout ArraySlice<LeaseQuery>, _ model: ReferenceModel) {
        while let query = queries.first, query.index <= model.index {
            queries.removeFirst()
            result.comparedCount += 1
            let expected = model.answer(to: query)
            if !query.answer.agrees(with: expected) { reportViolation(query, "the state there is \(expected)") }
            let committed = log.committedIndex(at: query.invokedAt)
            if query.index < committed {
                reportViolation(query, "entry \(committed) was committed before the request")
            }
            if let time = log.appliedAt(query.index), time > query.completedAt {
                reportViolation(query, "entry \(query.index) was first applied at \(time / 1_000) us")
            }
        }
    }

    mutating func reportViolation(_ query: LeaseQuery, _ against: String) {
        result.violations.append(
            Violation(
                .readsAreCurrent, detectedAt: query.completedAt, event: 0, by: "client \(query.client)",
                fact: "read \(query.name) at \(query.index): \(query.answer)", conflictingFact: against))
    }
}

extension LeaseQuery.Answer {
    /// Whether the answer is correct. The remaining time of a valid token is measured when it is read, while the model
    /// knows the remaining time at the entry.
    fileprivate func agrees(with expected: LeaseQuery.Answer) -> Bool {
        guard case .tokenStatus(.current(let reported, let capacity), let token) = self,
            case .tokenStatus(.current(let left, capacity), token) = expected
        else { return self == expected }
        return reported <= left
    }
}

extension ReferenceModel {
    /// The model's answer to the same query.
    fileprivate func answer(to query: LeaseQuery) -> LeaseQuery.Answer {
        switch query.answer {
        case .tokenStatus(_, let token): .tokenStatus(tokenStatus(of: token, query.name), of: token)
        case .history: .history(history(of: query.name))
        case .queue: .queue(queueView(for: query.name))
        case .jobs: .jobs(jobPage(after: query.name, limit: LeaseQuery.jobsPerPage))
        case .assignment(_, let worker): .assignment(assignment(of: worker, in: query.name), of: worker)
        }
    }
}
