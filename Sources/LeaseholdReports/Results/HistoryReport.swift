package import LeaseModel
package import LeaseholdBase

/// Past tenures as `history` writes them.
package struct HistoryReport: Sendable {
    /// Newest first.
    package let tenures: [TenureView]

    package init(tenures: [TenureView]) { self.tenures = tenures }

    /// The JSON form: one object per tenure.
    package var json: JSON {
        .array(
            tenures.map { tenure in
                .object([
                    ("token", .decimalString(tenure.token.rawValue)),
                    ("claim", .claim(tenure.claimID)),
                    ("holder", .string(tenure.holder)),
                    ("identity", .nullable(tenure.identity.isEmpty ? nil : .string(tenure.identity))),
                    ("granted_at_ms", .number(tenure.grantedAt.rawValue / 1_000_000)),
                    ("ended_at_ms", .number(tenure.endedAt.rawValue / 1_000_000)),
                    ("duration_ms", .number(tenure.duration.milliseconds)),
                    ("renewed_at_ms", .nullable(tenure.renewedAt.map { .number($0.rawValue / 1_000_000) })),
                    ("without_leader_ms", .number(tenure.timeWithoutLeader.milliseconds)),
                    ("reason", .string(tenure.reason.code)),
                    ("by", .text(tenure.revocation?.by ?? "")), ("note", .text(tenure.revocation?.note ?? "")),
                    (
                        "successor",
                        .nullable(
                            tenure.note.flatMap {
                                $0.successor.rawValue > 0 ? .claim($0.successor) : nil
                            })
                    ), ("succeeded", .bool(tenure.note == .succeeded)),
                    ("occurrence", .text(tenure.details.occurrence)), ("result", .text(tenure.result?.rawValue ?? "")),
                    ("failure_reason", .text(tenure.details.failureReason)),
                ])
            })
    }
}
