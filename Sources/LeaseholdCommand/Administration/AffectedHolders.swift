package import CommandLineToolkit
package import LeaseModel
internal import LeaseholdBase
package import LeaseholdWire

/// The live holders that lose the right to their leases by new rules.
package struct AffectedHolders: Sendable {
    private struct Holder {
        let lease: String
        let claim: ClaimID
        let identity: String
    }

    private let old: ClusterRights
    private let new: ClusterRights
    /// The first ones, in the order of their leases.
    private var holders: [Holder] = []
    private var count = 0

    /// More holders are only counted.
    private static var maxListed: Int { 20 }

    /// Creates an empty list for a change of the rules.
    package init(changing current: ClusterRights, to rules: [RightsRule]) {
        var changed = current
        _ = changed.setRules(rules, version: max(current.version, 1))
        (old, new) = (current, changed)
    }

    /// Adds the affected holders of a page that was requested with identities.
    package mutating func add(_ page: LeasePageResponse) {
        var identities = page.identities[...]
        for lease in page.page.leases {
            for (holder, identity) in zip(lease.holders, identities) {
                addIfAffected(Holder(lease: lease.name, claim: holder.claimID, identity: identity))
            }
            identities = identities.dropFirst(lease.holders.count + lease.lockDelays.count)
        }
    }

    private mutating func addIfAffected(_ holder: Holder) {
        let identity = Array(holder.identity.utf8)
        let name = Array(holder.lease.utf8)
        guard unsafe old.allows(identity.span.bytes, .hold, name.span.bytes),
            unsafe !new.allows(identity.span.bytes, .hold, name.span.bytes)
        else { return }
        count += 1
        if holders.count < Self.maxListed { holders.append(holder) }
    }

    /// The error that lists the holders. Nil if there are none.
    package var error: CommandError? {
        guard count > 0 else { return nil }
        let list = holders.map { holder in
            "\(holder.lease) (\(holder.identity.isEmpty ? "a client without an identity" : holder.identity))"
        }
        let more = count > holders.count ? " and \(count - holders.count) others" : ""
        return CommandError(
            .forceRequired,
            "nothing was done: these live holders would lose the permission for their leases: "
                + "\(list.joined(separator: ", "))\(more); add rules for them, or use rule set --force",
            details: [
                ("holder_count", .number(count)),
                (
                    "holders",
                    .array(
                        holders.map {
                            .object([
                                ("name", .string($0.lease)), ("claim", .claim($0.claim)),
                                ("identity", .string($0.identity)),
                            ])
                        })
                ),
            ])
    }
}
