/// Lets the holders of leases come before newcomers, when a server has more requests than it can serve.
///
/// Such requests wait in the kernel, where nobody can see what they ask for. So the server reads those connections first
/// that have carried renewals. If it falls behind even with these, it refuses new claims: each would need renewals too,
/// until all of them came too late.
package struct HolderPriority: Sendable {
    /// The most connections of holders that a turn reads. A gateway must be able to serve them all in that turn.
    package static var holdersPerTurn: Int { 128 }
    /// When a client may repeat a refused acquire. With its backoff, it then sends about as often as a holder with the
    /// default TTL. Quicker retries could keep the server behind by themselves, and so be refused without end.
    package static var retryDelay: Nanoseconds { .seconds(4) }
    package static var refusalMessage: String {
        "this server can hardly keep up with renewals, so it accepts no new claims for now; see leasehold status"
    }
    /// After this time without a renewal, any other request ends the priority of a connection. Its lease may be lost.
    private static var lifetime: Nanoseconds { .seconds(20) }
    private static var maxLead: Int { 64 }

    /// Set by the driver, from its ``OverloadDetector``.
    package var isBehindWithRenewals = false
    /// The last renewal in each slot of a connection.
    private var renewals: [(connection: ConnectionID, time: MonotonicTime)?] = []
    /// The identity that may have sent most of the requests with priority, by the majority vote of Boyer and Moore.
    private var busiest = (owner: FairShare.Owner(number: 0), lead: 0)

    package init() {}

    /// The most other connections of clients that a turn reads. Some always have their turn: `status` must get through,
    /// and so must holders with a new connection.
    package static func newcomersPerTurn(besideHolders count: Int) -> Int { max(16, 2 * (holdersPerTurn - count)) }

    /// The most connections that a turn accepts. Each costs as much as several renewals.
    package static func acceptsPerTurn(besideHolders count: Int) -> Int {
        min(64, newcomersPerTurn(besideHolders: count))
    }

    /// Whether a connection is read before those of newcomers.
    package func includes(_ connection: ConnectionID) -> Bool {
        connection.slot < renewals.count && renewals[connection.slot]?.connection == connection
    }

    package mutating func recordRequest(
        isRenewal: Bool, of owner: FairShare.Owner, on connection: ConnectionID, now: MonotonicTime
    ) {
        if isRenewal {
            while renewals.count <= connection.slot { renewals.append(nil) }
            renewals[connection.slot] = (connection, now)
        }
        guard includes(connection), let lastRenewal = renewals[connection.slot]?.time else { return }
        if now - lastRenewal >= Self.lifetime { renewals[connection.slot] = nil }
        // Every request counts. Otherwise one renewal would hide a flood of reads on the same connection.
        if busiest.lead == 0 { busiest.owner = owner }
        busiest.lead = owner == busiest.owner ? min(busiest.lead + 1, Self.maxLead) : busiest.lead - 1
    }

    /// Whether an identity may ask for another claim. A flooding identity locks out only itself.
    package func admitsNewClaim(of owner: FairShare.Owner) -> Bool {
        guard isBehindWithRenewals else { return true }
        return busiest.lead >= Self.maxLead / 2 && busiest.owner != owner
    }
}
