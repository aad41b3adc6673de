internal import LeaseholdBase

/// What a principal may do with leases. Each right includes the ones before it.
package enum Right: UInt8, Hashable, Sendable, CaseIterable, Comparable {
    /// Reading and watching leases.
    case read = 1
    /// Acquiring leases, and everything about one's own claims.
    case hold = 2
    /// Ending the claims of others, and forgetting scheduled jobs.
    case manage = 3
    /// Changing settings, members and rights. No rule grants it: only administrators have it.
    case administer = 4

    /// The stable name for rules, output and scripts.
    package var name: String {
        switch self {
        case .read: "read"
        case .hold: "hold"
        case .manage: "manage"
        case .administer: "administer"
        }
    }

    /// Compares how much two rights allow.
    package static func < (left: Right, right: Right) -> Bool { left.rawValue < right.rawValue }
}

/// A rule: some principals have a right to some leases. Rules only allow, so their order does not matter.
package struct RightsRule: Hashable, Sendable {
    /// A principal, or the beginning of several ones followed by `*`.
    package var principal: String
    package var right: Right
    /// The beginning of the lease names. Empty for all leases.
    package var prefix: String

    package init(principal: String, right: Right, prefix: String) {
        self.principal = principal
        self.right = right
        self.prefix = prefix
    }
}
