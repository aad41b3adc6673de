import DiskSimulator
import LeaseModel
import LeaseholdBase

/// Verified identities of clients and nodes, and an intruder with one of its own.
package struct IdentityPlan: Codable, Hashable, Sendable {
    /// Number of different identities of clients. If rights change, one of them is the anonymous identity.
    package var clientCount = 3
    /// Mean time between two attacks of the intruder in milliseconds. Zero for none.
    package var attackInterval = 500
    /// Mean time between two changes of rules and blocks in milliseconds. If set, the first client is an administrator,
    /// and the others are ordinary clients. Nil: no changes.
    package var rightsInterval: Int?
    /// Mean time between two changes of credentials in milliseconds. Some clients then identify themselves with them.
    /// Only if the rights change. Nil for no credentials.
    package var credentialInterval: Int?
    /// What the certificates of nodes name.
    package var nodeCertificates = NodeCertificates.names

    package enum NodeCertificates: String, Codable, Sendable {
        case names, any
    }

    /// Creates a plan with three identities and an intruder.
    package init() {}

    /// The identity of a client. Clients with the same remainder share one. If the rights never change, all are
    /// administrators, because clients also act as operators.
    func identity(ofClient number: Int) -> Identity {
        if rightsInterval != nil {
            if number == 1 { return Identity("admin/1") ?? .anonymous }
            let group = number % max(1, clientCount)
            return group == 1 ? .anonymous : Identity("client/\(group)") ?? .anonymous
        }
        let group = number % max(1, clientCount)
        return Identity("admin/\(group)") ?? .anonymous
    }

    /// The identity of a node.
    func identity(ofNodeAt peerAddress: String) -> Identity {
        switch nodeCertificates {
        case .names: Identity(nodeAt: peerAddress) ?? .anonymous
        case .any: Identity("node") ?? .anonymous
        }
    }

    /// The valid ranges in a replay file.
    var rangeChecks: [RangeCheck] {
        [
            RangeCheck("identities.clientCount", clientCount, 1...64),
            RangeCheck("identities.attackInterval", attackInterval, 0...Plan.maxTime),
            RangeCheck("identities.rightsInterval", rightsInterval ?? 1, 1...Plan.maxTime),
            RangeCheck("identities.credentialInterval", credentialInterval ?? 1, 1...Plan.maxTime),
        ]
    }
}

extension Plan {
    /// Half of the runs have identities, and rights change in most of those. Half of these have credentials. All that
    /// uses its own random source, so the rest of the plan does not change.
    mutating func drawIdentities() {
        var random = choices.randomSource(.plan, 12)
        guard random.chance(1, in: 2) else { return }
        var identities = IdentityPlan()
        identities.clientCount = random.integer(in: 1...4)
        identities.attackInterval = random.chance(1, in: 4) ? 0 : random.integer(in: 20...2_000)
        if random.chance(2, in: 3) {
            identities.rightsInterval = random.integer(in: 200...5_000)
            if random.chance(1, in: 2) { identities.credentialInterval = random.integer(in: 200...5_000) }
        }
        self.identities = identities
    }

    /// Chooses the certificates of nodes. With a certificate for its name, a node cannot join unlisted.
    mutating func drawNodeCertificates() {
        if choices.below(3, .plan, 351) == 1 { identities?.nodeCertificates = .any }
    }

    /// The only rule of a run whose rights do not change otherwise. Without it, attacks would not reach the log.
    var ruleForAttackers: RightsRule? {
        guard let identities, identities.rightsInterval == nil,
            identities.attackInterval > 0 || flood?.isForeign == false
        else { return nil }
        // Separate gateways have no identity. Their runs have no intruder.
        return RightsRule(identity: http == nil ? "client/*" : "*", right: http == nil ? .hold : .manage, prefix: "")
    }

    /// If clients lack the rights of operators, the first one requests all changes of settings and members.
    mutating func assignOperations() {
        guard identities?.rightsInterval != nil else { return }
        for index in changes.indices { changes[index].client = 0 }
        for index in members?.indices ?? 0..<0 { members?[index].client = 0 }
    }
}
