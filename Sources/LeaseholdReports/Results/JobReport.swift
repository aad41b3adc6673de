package import LeaseModel
package import LeaseholdBase

extension JobView {
    /// The job as `job list` writes it.
    package var json: JSON {
        .object([
            ("name", .string(name)), ("period_ms", period == .zero ? .null : .number(period.milliseconds)),
            ("overdue", .bool(isOverdue)),
            ("failing", .bool(isFailing)), ("done", .array(done.map(JSON.string))),
            ("last_success", .nullable(lastSuccess.map { .object($0.members) })),
            ("last_failure", .nullable(lastFailure.map { .object($0.members + [("reason", .string($0.cause))]) })),
        ])
    }
}

extension JobRun {
    /// Why a run has failed: `failed` if its holder released the lease without a success, otherwise the end reason.
    package var cause: String { reason == .released ? "failed" : reason.code }

    fileprivate var members: [JSON.Member] { tenure.members + [("forced", .bool(isForced))] }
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
