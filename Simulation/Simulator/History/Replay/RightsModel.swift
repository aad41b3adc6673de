import LeaseModel

/// A simple second implementation of the rules that say who may do what.
struct RightsModel: Hashable {
    var rules: [RightsRule] = []
    /// The entry that has set the rules. Zero if there have never been any.
    var version: UInt64 = 0
    var blocked: Set<String> = []

    init() {}

    /// The rights in the state of a node.
    init(_ rights: ClusterRights) {
        (rules, version, blocked) = (rights.rules, rights.version, Set(rights.blocked))
    }

    /// Whether an identity has a right to a lease, or to all leases whose names begin like this.
    func allows(_ identity: String, _ right: Right, _ name: String) -> Bool {
        if identity.isEmpty, version == 0 { return true }
        // An identity is a kind and a name. Anything else has no rights, even under a rule for everybody.
        if !identity.isEmpty, !identity.utf8.contains(UInt8(ascii: "/")) { return false }
        if blocked.contains(identity) || identity.hasPrefix("node/") { return false }
        if identity.hasPrefix("admin/") { return true }
        if right == .administer { return false }
        return rules.contains { rule in
            let isMatch =
                rule.identity.last == "*"
                ? identity.hasUTF8Prefix(String(rule.identity.dropLast())) : identity == rule.identity
            let isEnough = rule.right == right || rule.right != .backup && rule.right.rawValue > right.rawValue
            return isMatch && isEnough && name.hasUTF8Prefix(rule.prefix)
        }
    }

    /// Whether an identity that had the right to hold a lease has lost it.
    func deniesHolding(_ name: String, by identity: String) -> Bool {
        (version > 0 || !blocked.isEmpty) && !allows(identity, .hold, name)
    }
}
