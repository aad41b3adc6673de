package import LeaseModel
package import LeaseholdBase

extension JobView {
    /// The job as `job list` writes it.
    /// - Parameter pauses: The pauses that the response has reported, for this job and for others.
    package func json(pauses: [Pause]) -> JSON {
        .object([
            ("name", .string(name)), ("period_ms", period == .zero ? .null : .number(period.milliseconds)),
            ("next_run_at_ms", .nullable(nextRun.map { .number($0.dueAt.rawValue / 1_000_000) })),
            ("missed", .bool(isMissed)), ("overdue", .bool(isOverdue)),
            ("failing", .bool(isFailing)), ("unrepaired", .array(unrepaired.map(JSON.string))),
            ("done", .array(done.map(JSON.string))), ("running", .nullable(running.map(\.json))),
            ("last_success", .nullable(lastSuccess.map { .object($0.members) })),
            ("last_failure", .nullable(lastFailure.map { .object($0.members + $0.failureMembers) })),
            ("pauses", pauses.covering(name).json),
        ])
    }
}

extension RunningJob {
    fileprivate var json: JSON {
        .written { json in
            json.object { json in
                json.member("holder", .string(holder))
                json.member("token", .decimalString(token.rawValue))
                json.member("claim", .claim(claimID))
                json.member("forced", .bool(isForced))
                Optional(details).writeMembers(to: &json)
            }
        }
    }
}

extension JobRun {
    /// Why a run has failed: `failed` if its holder released the lease without a success, otherwise the end reason.
    package var cause: String { reason == .released ? "failed" : reason.code }

    fileprivate var members: [JSON.Member] {
        tenure.members + [("forced", .bool(isForced))] + details.revocation.authorMembers
    }

    fileprivate var failureMembers: [JSON.Member] {
        [("reason", .string(cause)), ("failure_reason", .text(details.failureReason))]
    }
}

extension Completion {
    /// The keys of a run of a job in JSON.
    package var members: [JSON.Member] {
        [
            ("occurrence", .string(occurrence)), ("holder", .string(holder)), ("token", .decimalString(token.rawValue)),
            ("claim", .claim(claimID)), ("granted_at_ms", .number(startedAt.rawValue / 1_000_000)),
            ("ended_at_ms", .number(endedAt.rawValue / 1_000_000)),
        ]
    }
}

extension JSON {
    /// The result of `job forget`.
    package static func jobForgotten(_ name: String) -> JSON {
        .object([("name", .string(name))])
    }
}
