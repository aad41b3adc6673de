package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// Turns what clients suffer into problems of their node.
///
/// Only identities with a right count. Others could otherwise fail `status --check`, and stop a rolling upgrade.
package struct ClientTroubles: Sendable {
    private struct Entry: Sendable {
        var trouble: ClientTrouble
        let since: MonotonicTime
        var lastAt: MonotonicTime
    }

    /// A trouble ends if it was not seen for this time.
    static let lifetime: Nanoseconds = .seconds(30)
    /// Refusals that end sooner are no problem.
    private static let minRefusalTime: Nanoseconds = .seconds(5)
    /// The most identities for each code. Further ones wait until one has ended.
    private static let maxIdentities = 8

    private var entries: [Entry] = []
    /// The next connection that is checked for a proof near its end.
    var nextSlot = 0

    package init() {}

    package mutating func record(_ trouble: ClientTrouble, _ rights: ClusterRights, now: MonotonicTime) {
        guard rights.givesAnyRight(to: trouble.identity.bytes) else { return }
        entries.removeAll { now - $0.lastAt > Self.lifetime }
        let code = trouble.problem.code
        if let known = entries.firstIndex(where: {
            $0.trouble.problem.code == code && $0.trouble.identity == trouble.identity
        }) {
            (entries[known].trouble, entries[known].lastAt) = (trouble, now)
        } else if entries.count(where: { $0.trouble.problem.code == code }) < Self.maxIdentities {
            entries.append(Entry(trouble: trouble, since: now, lastAt: now))
        }
    }

    /// At most one for each code. It describes the oldest trouble, and names the other identities.
    package func problems(_ rights: ClusterRights, now: MonotonicTime) -> [Problem] {
        [ProblemCode.clientsRefused, .clientAuthExpires].compactMap { code in
            let troubles = entries.filter {
                $0.trouble.problem.code == code && now - $0.lastAt <= Self.lifetime
                    && (code == .clientAuthExpires || $0.lastAt - $0.since >= Self.minRefusalTime)
                    && rights.givesAnyRight(to: $0.trouble.identity.bytes)
            }.map(\.trouble)
            guard let first = troubles.first?.problem else { return nil }
            let others = troubles.dropFirst().map(\.identity.description).joined(separator: ", ")
            return Problem(
                code, first.cause + (others.isEmpty ? "" : " (also affected: \(others))"), next: first.nextStep)
        }
    }
}
