package import CommandLineToolkit
package import LeaseModel
package import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

extension Subcommand {
    static let quotaList = Subcommand(
        name: "quota list",
        flags: Flag.client,
        summary: "Show the quotas of name prefixes, and their use (preview).",
        prerequisite: "while leasehold dev runs",
        example: "leasehold quota list"
    ) { (arguments) throws(CommandError) -> Int32 in
        var session = try ClientSession(arguments)
        let report = QuotaReport(quotas: try session.readSettings().quotas)
        try arguments.output.write(report.json) { report.table }
        return 0
    }

    static let quotaSet = Subcommand(
        name: "quota set",
        parameters: [.required("PREFIX"), .required("CLAIMS")],
        flags: Flag.client,
        summary: "Limit the number of claims under a prefix of names (preview).",
        details: """
            An acquire above the quota fails with quota_exceeded (exit 69), but existing
            claims are not affected. To remove a quota, set CLAIMS to unlimited.
            """,
        prerequisite: "while leasehold dev runs",
        example: """
            leasehold quota set jobs/ 1000
            leasehold quota set jobs/ unlimited
            """,
        synonyms: ["quota put"]
    ) { (arguments) throws(CommandError) -> Int32 in
        let words = arguments.positionals
        let quota = Quota(prefix: words[0], maxClaims: try parseQuotaLimit(words[1]))
        var session = try ClientSession(arguments)
        let quotas = try session.readSettings().quotas
        let before = quotas.first { $0.quota.prefix == quota.prefix }?.quota.maxClaims
        do throws(CommandError) {
            let answer = try session.perform { (core, now) throws(SubmissionError) in
                try core.submit(.quota(quota), now: now)
            }
            guard case .outcome(.quotaChanged) = answer else { throw ClientSession.unexpectedAnswerError(answer) }
        } catch {
            guard error.code == .overloaded, before == nil, quotas.count >= Limits.quotas else { throw error }
            throw CommandError(
                .overloaded,
                "there are already \(Limits.quotas) quotas: remove one with leasehold quota set PREFIX unlimited")
        }
        if before == quota.maxClaims {
            let state = before == nil ? "had no quota; see leasehold quota list" : "already had that quota"
            arguments.output.warnOfNoChange("'\(quota.prefix)' \(state)")
        }
        arguments.output.warnIfPattern(prefix: quota.prefix)
        let limit = quota.maxClaims.map { String($0) } ?? "unlimited"
        try arguments.output.write(
            .object([("prefix", .string(quota.prefix)), ("limit", .nullable(quota.maxClaims.map { .number($0) }))]),
            done: "\(quota.prefix): \(limit) claims"
        ) { fieldTable([("prefix", quota.prefix), ("limit", limit)]) }
        return 0
    }
}

/// Parses a quota; nil means unlimited.
package func parseQuotaLimit(_ text: String) throws(CommandError) -> UInt32? {
    if text == "unlimited" { return nil }
    guard let limit = UInt32(text), limit < .max else {
        throw CommandError(.usage, "a quota is a whole number of claims or unlimited, not '\(text)'")
    }
    return limit
}

/// Quotas as `quota list` writes them.
package struct QuotaReport: Sendable {
    /// Sorted by prefix.
    package let quotas: [QuotaUsage]

    package init(quotas: [QuotaUsage]) { self.quotas = quotas }

    /// The JSON form. `claims` is null while the claims of a new quota are being counted.
    package var json: JSON {
        .array(
            quotas.map { use in
                .object([
                    ("prefix", .string(use.quota.prefix)),
                    ("limit", .nullable(use.quota.maxClaims.map { .number($0) })),
                    ("claims", .nullable(use.claimCount.map { .number($0) })),
                ])
            })
    }

    package var table: String {
        guard !quotas.isEmpty else { return "there are no quotas\n" }
        var table = Table([.text("prefix"), .number("claims"), .number("limit")])
        for use in quotas {
            table.append([
                use.quota.prefix, use.claimCount.map { String($0) } ?? "counting",
                use.quota.maxClaims.map { String($0) } ?? "unlimited",
            ])
        }
        return table.text
    }
}
