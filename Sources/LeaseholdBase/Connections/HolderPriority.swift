/// Lets the holders of leases come before newcomers, when a server has more requests than it can serve.
///
/// Such requests wait in the kernel, where nobody can see what they ask for. So the server reads those connections first
/// that have carried renewals. If it falls behind even with these, it refuses new claims: each would need renewals too,
/// until all of them came too late. `ReadShares` decides whose claims it refuses.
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
    package static var lifetime: Nanoseconds { .seconds(20) }

    private struct Renewal {
        let connection: ConnectionID
        /// Nil if the connection may be that of a proxy, and so says nothing about the sender of its next input.
        let sender: Identity?
        let time: MonotonicTime
    }

    /// The load of the port at the start of this turn.
    package private(set) var load = PortLoad()
    private var shares = ReadShares()
    /// The last renewal in each slot of a connection.
    private var renewals: [Renewal?] = []

    package init() {}

    /// The most other connections of clients that a turn reads. Some always have their turn: `status` must get through,
    /// and so must holders with a new connection.
    package static func newcomersPerTurn(besideHolders count: Int) -> Int { max(16, 2 * (holdersPerTurn - count)) }

    /// The most connections that a turn accepts. Each costs as much as several renewals.
    package static func acceptsPerTurn(besideHolders count: Int) -> Int {
        min(64, newcomersPerTurn(besideHolders: count))
    }

    // MARK: Priority

    /// Whether a connection is read before those of newcomers.
    package func includes(_ connection: ConnectionID) -> Bool {
        connection.slot < renewals.count && renewals[connection.slot]?.connection == connection
    }

    /// Gives a connection priority. Only an identity with the right to hold may earn that.
    /// - Parameter sender: The identity for which later reads of the connection count. Nil for a shared connection.
    package mutating func recordRenewal(on connection: ConnectionID, sender: Identity?, now: MonotonicTime) {
        while renewals.count <= connection.slot { renewals.append(nil) }
        renewals[connection.slot] = Renewal(connection: connection, sender: sender, time: now)
    }

    /// Ends the priority of a connection if its last renewal is too old.
    package mutating func expirePriority(of connection: ConnectionID, now: MonotonicTime) {
        guard includes(connection), let renewedAt = renewals[connection.slot]?.time else { return }
        if now - renewedAt >= Self.lifetime { renewals[connection.slot] = nil }
    }

    /// Ends the priority of the connections of some senders.
    /// - Complexity: O(connections).
    package mutating func endPriority(where hasLostRight: (Identity) -> Bool) {
        for slot in renewals.indices {
            if let sender = renewals[slot]?.sender, hasLostRight(sender) { renewals[slot] = nil }
        }
    }

    // MARK: Overload

    /// A server with idle time reads whatever arrives. Counting that would blame the others whenever a flood pauses.
    private var isCountingReads: Bool { load.overload.areRenewalsLate }

    /// Takes the driver's measurements. Call it in each turn, after polling and before any input is handled.
    package mutating func beginTurn(_ overload: OverloadDetector, now: MonotonicTime) {
        let isBehindWithRenewals = overload.isBehindWithRenewals(now: now)
        load = PortLoad(overload, cause: isBehindWithRenewals ? shares.cause : load.cause)
        if isCountingReads {
            // Remember several reads of each connection. Over a shorter time, one identity's burst would decide.
            if shares.total >= 4 * max(renewals.count, Self.holdersPerTurn) { shares.halve() }
            shares.addReads(overload.holderReadCount)
        } else if !isBehindWithRenewals, shares.total > 0 {
            shares = ReadShares()
        }
    }

    /// Records that a connection has input, whatever that contains.
    package mutating func recordRead(on connection: ConnectionID) {
        guard isCountingReads, includes(connection), let sender = renewals[connection.slot]?.sender else { return }
        shares.attributeRead(to: sender)
    }

    /// Records a request of an identity with the right to hold. It counts as a read if the connection has no sender.
    package mutating func recordRequest(of identity: Identity, on connection: ConnectionID) {
        guard isCountingReads, includes(connection), renewals[connection.slot]?.sender == nil else { return }
        shares.attributeRead(to: identity)
    }
}
