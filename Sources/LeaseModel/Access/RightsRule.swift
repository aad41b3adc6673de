internal import LeaseholdBase

/// What an identity may do. Each right to leases includes the ones before it.
package enum Right: UInt8, Hashable, Sendable, CaseIterable {
    /// Reading and watching leases.
    case read = 1
    /// Acquiring leases, and everything about one's own claims.
    case hold = 2
    /// Ending the claims of others, and forgetting scheduled jobs.
    case manage = 3
    /// Changing settings, nodes and rights. No rule grants it: only administrators have it.
    case administer = 4
    /// Saving backups, which contain the whole state. Its rules have no prefix.
    case backup = 5

    /// The stable name for rules, output and scripts.
    package var name: String {
        switch self {
        case .read: "read"
        case .hold: "hold"
        case .manage: "manage"
        case .administer: "administer"
        case .backup: "backup"
        }
    }

    /// Whether a rule with this right also gives another one.
    package func includes(_ other: Right) -> Bool { self == .backup ? other == .backup : rawValue >= other.rawValue }

    /// What the right allows for a lease or a prefix, after "may" in a message.
    package func action(on lease: String) -> String {
        self == .backup ? "save backups" : "\(name) \(lease.isEmpty ? "all leases" : lease)"
    }

    /// The end of a denial: the command that gives this right.
    /// - Parameter prefix: Empty for all leases. Nil if the leases are not known.
    package func advice(for identity: String, prefix: String?) -> String {
        if Identity(identity)?.kind.isNode == true {
            return "rules do not apply to nodes, so use the certificate of a client or an administrator"
        }
        // The command would take such a name for a flag, and give the right to all leases.
        let prefix = prefix?.utf8.first == UInt8(ascii: "-") ? nil : prefix
        let words = [identity.isEmpty ? "*" : identity, name, prefix ?? "PREFIX"].filter { !$0.isEmpty }
        return "an administrator can allow it with: leasehold rule add "
            + words.map(shellQuoted).joined(separator: " ")
    }
}

/// A rule: some identities have a right to some leases. Rules only allow, so their order does not matter.
package struct RightsRule: Hashable, Sendable {
    /// An identity, or the beginning of several ones followed by `*`.
    package var identity: String
    package var right: Right
    /// The beginning of the lease names. Empty for all leases.
    package var prefix: String

    package init(identity: String, right: Right, prefix: String) {
        self.identity = identity
        self.right = right
        self.prefix = prefix
    }
}
