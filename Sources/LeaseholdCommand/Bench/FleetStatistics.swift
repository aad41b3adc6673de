internal import CommandLineToolkit
package import LeaseholdBase
package import LeaseholdClientCore

/// The measurements of the fleet workload.
package struct FleetStatistics: Sendable {
    /// By client: until when its lease is held. Nil before the grant and after a loss.
    private var heldUntil: [MonotonicTime?]
    private(set) var grantCount = 0
    private(set) var lossCount = 0
    /// The least validity that a lease had left when a renewal extended it.
    private var smallestMargin = Nanoseconds.max

    package init(clients: Int) { heldUntil = Array(repeating: nil, count: clients) }

    package mutating func recordGrant(to client: Int, until end: MonotonicTime) {
        heldUntil[client] = end
        grantCount += 1
    }

    /// Records a change of a client's lease.
    package mutating func record(_ state: LeaseState, of client: Int, now: MonotonicTime) {
        guard let end = heldUntil[client] else { return }
        switch state {
        case .held(let until):
            smallestMargin = min(smallestMargin, end - now)
            heldUntil[client] = until
        case .lost:
            (heldUntil[client], smallestMargin) = (nil, .zero)
            lossCount += 1
        case .atRisk, .ending: break
        }
    }

    /// Creates the report. Leases that wait for a renewal count with the validity that they have left.
    /// - Parameter dials: For each client, its dials since the start.
    package func report(dials: [Int], since start: MonotonicTime, now: MonotonicTime) -> FleetReport {
        let margin = heldUntil.reduce(smallestMargin) { min($0, ($1 ?? now) - now) }
        return FleetReport(
            clients: heldUntil.count, losses: lossCount, dials: dials.reduce(0, +), mostDials: dials.max() ?? 0,
            smallestMargin: max(margin, .zero), length: now - start)
    }
}

/// The result of the fleet workload.
package struct FleetReport: Sendable {
    let clients: Int
    let losses: Int
    let dials: Int
    /// The most dials of one client.
    let mostDials: Int
    let smallestMargin: Nanoseconds
    let length: Nanoseconds

    package var json: JSON {
        .object([
            ("workload", .string(BenchOptions.Workload.fleet.rawValue)), ("clients", .number(clients)),
            ("lost", .number(losses)), ("dials", .number(dials)), ("dials_max", .number(mostDials)),
            ("margin_ms_min", .number(smallestMargin.milliseconds)), ("seconds", .thousandths(length.milliseconds)),
        ])
    }

    package var table: String {
        fieldTable([
            ("workload", BenchOptions.Workload.fleet.rawValue), ("clients", "\(clients)"), ("lost leases", "\(losses)"),
            ("dials", "\(dials)"), ("most dials of a client", "\(mostDials)"),
            ("smallest margin", "\(smallestMargin.milliseconds)ms"),
            ("seconds", JSON.thousandths(length.milliseconds).text),
        ])
    }
}
