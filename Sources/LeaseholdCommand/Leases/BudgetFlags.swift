package import CommandLineToolkit
package import LeaseModel
internal import LeaseholdBase

extension Flag {
    /// Flags that turn a lease into the permission to take a member of a service down.
    static let budget: [Flag] = [
        .value("budget-of", "SERVICE", "preview: grant the lease only within this service's disruption budget"),
        .value(
            "max-unavailable", "COUNT|PERCENT",
            "with --budget-of: how many members may be unavailable, such as 1 or 25%"),
        .value(
            "min-available", "COUNT|PERCENT", "with --budget-of: how many members must stay available, such as 3 or 75%"
        ),
        .value("member", "CLAIM", "with --budget-of: the claim ID of the member to take down"),
    ]
}

extension Arguments {
    /// The disruption budget that the flags describe; nil without them.
    package func budget(forLease name: String) throws(CommandError) -> BudgetRule? {
        let most = try amount("max-unavailable", upTo: 100)
        // 100% would never grant anything.
        let least = try amount("min-available", upTo: 99)
        guard let service = text("budget-of") else {
            for flag in ["max-unavailable", "min-available", "member"] where text(flag) != nil {
                throw CommandError(.usage, "--\(flag) needs --budget-of, the service whose members are counted")
            }
            return nil
        }
        let limit: BudgetRule.Limit
        switch (most, least) {
        case (let amount?, nil): limit = .maxUnavailable(amount)
        case (nil, let amount?): limit = .minAvailable(amount)
        case (nil, nil):
            throw CommandError(.usage, "--budget-of needs one of --max-unavailable and --min-available")
        default:
            throw CommandError(
                .usage, "give either --max-unavailable or --min-available, not both")
        }
        guard service != name else {
            throw CommandError(
                .usage,
                "\(name) cannot have a budget of itself; give the lease another name than the service")
        }
        return BudgetRule(of: service, limit, member: text("member") == nil ? nil : try claimID("member"))
    }

    /// A number or a percentage of members.
    private func amount(_ flag: String, upTo most: UInt8) throws(CommandError) -> BudgetRule.Amount? {
        guard let text = text(flag) else { return nil }
        let digits = text.removingSuffix("%") ?? text
        guard !digits.isEmpty, digits.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) else {
            throw CommandError(
                .usage, "--\(flag) takes a number such as 1 or a percentage such as 25%, not '\(text)'")
        }
        if digits != text {
            guard let share = UInt8(digits), (1...most).contains(share) else {
                throw CommandError(.usage, "--\(flag) takes a percentage from 1% to \(most)%, not '\(text)'")
            }
            return .percentage(share)
        }
        guard let count = UInt32(digits), count > 0 else {
            throw CommandError(.usage, "--\(flag) takes a number from 1 to \(UInt32.max), not '\(text)'")
        }
        return .count(count)
    }
}
