package import LeaseholdBase

/// What happened to the clients from one fault to the next, or before the first.
package struct FailoverFigures: Hashable, Sendable {
    /// The most dials in one failover, on average over the clients.
    static let maxDialsPerClient = 3

    /// The fault that has begun the period. Nil for the start of the cluster.
    package let fault: Fault?
    /// Number of clients.
    package let clients: Int
    /// Clients that hold their lease.
    package internal(set) var holders = 0
    /// Leases that were lost.
    package internal(set) var losses = 0
    /// Leaders that were elected.
    package internal(set) var elections = 0
    /// Dials of all clients, including those that failed.
    package internal(set) var dials = 0
    /// The dials of the client with the most.
    package private(set) var mostDials = 0
    /// The least validity that a lease had left when its renewal was confirmed. Nil without renewals.
    package private(set) var smallestMargin: Nanoseconds?

    init(fault: Fault?, clients: Int, holders: Int = 0) {
        (self.fault, self.clients, self.holders) = (fault, clients, holders)
    }

    /// Records a dial.
    /// - Parameter count: The dials of its client in this period.
    mutating func recordDial(ofClientWith count: Int) {
        dials += 1
        mostDials = max(mostDials, count)
    }

    mutating func recordRenewal(margin: Nanoseconds) { smallestMargin = min(smallestMargin ?? margin, margin) }

    /// The figures in one line.
    package var summary: String {
        let tenths = (dials * 10 + clients / 2) / clients
        return "\(holders) held, \(losses) lost, \(elections) elected, "
            + "\(tenths / 10).\(tenths % 10) dials per client (at most \(mostDials)), "
            + "smallest margin \(smallestMargin.map { "\($0.milliseconds) ms" } ?? "none")"
    }

    /// Checks that all clients hold their leases, if the fault has ended long enough before (property 55).
    func checkRecovery(at milliseconds: Int, _ findings: inout Findings) {
        guard let fault, milliseconds >= fault.at + fault.lasts + FailoverPlan.recoveryTime else { return }
        findings.countEvaluation(of: .overloadEndsWithItsCause)
        guard holders < clients else { return }
        findings.add(
            .overloadEndsWithItsCause, by: "the clients", "hold \(holders) of \(clients) leases",
            "fault #\(fault.number) ended a minute ago: \(summary)")
    }

    /// Checks a period that is over: no lease is lost (property 46), one leader is elected (47), and clients dial a few
    /// times (48). None of this is promised for a long pause.
    func check(_ findings: inout Findings) {
        if let fault, fault.kind == .pause, fault.lasts > FailoverPlan.toleratedPause { return }
        let period = fault.map { "after fault #\($0.number)" } ?? "at the start"
        if fault != nil, holders + losses >= clients { findings.countEvaluation(of: .noLeaseIsLostAtFailover) }
        if losses > 0 {
            findings.add(
                .noLeaseIsLostAtFailover, by: "the clients", "lost \(losses) of \(clients) leases \(period)",
                "a majority was running: \(summary)")
        }
        if fault != nil, elections > 0 { findings.countEvaluation(of: .oneElectionPerFailover) }
        if elections > 1 {
            findings.add(
                .oneElectionPerFailover, by: "the cluster", "elected \(elections) leaders \(period)",
                "one is enough: \(summary)")
        }
        if fault != nil { findings.countEvaluation(of: .failoverCausesFewDials) }
        if fault != nil, dials > Self.maxDialsPerClient * clients {
            findings.add(
                .failoverCausesFewDials, by: "the clients", "dialed \(dials) times \(period)",
                "\(clients) clients may dial \(Self.maxDialsPerClient) times each: \(summary)")
        }
    }
}
