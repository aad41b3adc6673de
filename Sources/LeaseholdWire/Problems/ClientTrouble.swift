package import LeaseholdBase

/// Something that a client with a verified identity suffers at a node.
package struct ClientTrouble: Hashable, Sendable {
    package let identity: Identity
    package let problem: Problem

    /// Its certificate or credential will soon end.
    package static func expires(_ identity: Identity, _ warning: String) -> ClientTrouble {
        let next = "replace it with leasehold cert renew or leasehold credential create; no restart is needed"
        return ClientTrouble(identity: identity, problem: Problem(.clientAuthExpires, warning, next: next))
    }

    /// Its connection was refused.
    package static func refused(_ identity: Identity, _ reason: String) -> ClientTrouble {
        let who = identity == .anonymous ? "clients" : "\(identity)"
        let next = "see clients_refused in the manual: operate/monitoring.md"
        return ClientTrouble(
            identity: identity, problem: Problem(.clientsRefused, "it refuses \(who): \(reason)", next: next))
    }

    /// The text for the log of the client.
    package var warning: String { "\(problem.cause); \(problem.nextStep)" }

    /// How long a connection stays open after its warning. Only the next connection can show a new proof.
    package static var connectionLifetime: Nanoseconds { .seconds(600) }
}
