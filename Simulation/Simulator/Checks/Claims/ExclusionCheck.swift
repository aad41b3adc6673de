import LeaseholdBase

/// Tracks, in true time, which clients consider themselves holders of which leases.
///
/// No client holds a lease beside more holders than its capacity allows, even if the other claims are its own
/// (property 11). An exclusive holder gets a higher token than all earlier holders (13). Both are checked only
/// where the clocks of the clients and nodes are reliable, and not for leases that an administrator revoked with
/// immediate effect.
struct ExclusionCheck {
    private struct Holding {
        var process: Int
        var label: String
        var token: FencingToken
        var since: UInt64
        var until: UInt64
        /// When the cluster last confirmed the lease.
        var confirmedAt: UInt64
        /// Capacity of the claim.
        var capacity: UInt32
    }

    /// Lease names by order of appearance.
    private var leaseNames: [String] = []
    /// Current holdings, by lease. May include some that have ended.
    private var holdings: [[Holding]] = []
    private var highestTokens: [FencingToken] = []
    /// Which clocks are reliable. Clients with a wrong clock are protected by fencing tokens only.
    var clockTrust = ClockReliability()
    /// Tokens revoked with immediate effect, by lease.
    private var revokedTokens: [String: Set<FencingToken>] = [:]
    /// Number of grants to clients.
    private(set) var tenureCount = 0
    /// The highest number of simultaneous, legitimate holders of one lease.
    private(set) var maxConcurrentHolders = 0
    /// Overlaps that are explained by a wrong clock.
    private(set) var excusedOverlaps: UInt64 = 0

    private mutating func leaseIndex(of name: String) -> Int {
        if let found = leaseNames.firstIndex(of: name) { return found }
        leaseNames.append(name)
        holdings.append([])
        highestTokens.append(FencingToken(0))
        return leaseNames.count - 1
    }

    private func isReliable(_ holding: Holding, _ position: Int) -> Bool {
        revokedTokens[leaseNames[position]]?.contains(holding.token) != true
            && clockTrust.isReliable(holding.process, confirmedAt: holding.confirmedAt)
    }

    /// Records that an administrator ended a tenure immediately. Its client may still consider itself the holder; only
    /// the fencing token protects.
    mutating func recordRevocation(of token: FencingToken, leaseName name: String) {
        revokedTokens[name, default: []].insert(token)
    }

    /// A client learned that it holds a lease.
    mutating func recordGrant(
        _ name: String, _ token: FencingToken, of process: Int, _ label: String, until: UInt64, capacity: UInt32 = 1,
        _ findings: inout Findings
    ) {
        let now = findings.now
        let position = leaseIndex(of: name)
        let holding = Holding(
            process: process, label: label, token: token, since: now, until: until, confirmedAt: now, capacity: capacity
        )
        // Holders of a shared lease may learn of their grants in any order.
        if capacity == 1, token <= highestTokens[position], isReliable(holding, position) {
            findings.add(
                .tokensIncrease, by: label, "got token \(token) of \(name)",
                "token \(highestTokens[position]) was granted before")
        }
        highestTokens[position] = max(highestTokens[position], token)
        holdings[position].removeAll { $0.until <= now }
        holdings[position].append(holding)
        checkOverlap(holding, position, "holds \(name) with token \(token)", &findings)
        tenureCount += 1
    }

    /// A client learned that its lease is valid for longer.
    mutating func recordExtension(
        _ name: String, _ token: FencingToken, of process: Int, _ label: String, until: UInt64, capacity: UInt32 = 1,
        _ findings: inout Findings
    ) {
        let now = findings.now
        let position = leaseIndex(of: name)
        var holding = Holding(
            process: process, label: label, token: token, since: now, until: until, confirmedAt: now, capacity: capacity
        )
        if let index = holdings[position].firstIndex(where: { $0.process == process && $0.token == token }) {
            // A confirmation that does not extend the lease does not refresh it.
            let known = holdings[position][index]
            holding.since = known.since
            if until <= known.until { holding.confirmedAt = known.confirmedAt }
            holdings[position][index] = holding
        } else {
            holdings[position].append(holding)
        }
        checkOverlap(holding, position, "extends \(name) with token \(token) until \(seconds(until))", &findings)
    }

    /// Reports an overlap of this holding with others of the lease that have not ended.
    private mutating func checkOverlap(
        _ holding: Holding, _ position: Int, _ what: @autoclosure () -> String, _ findings: inout Findings
    ) {
        let now = findings.now
        guard holding.until > now else { return }
        let unexpired = holdings[position].filter { $0.until > now }
        guard let newest = unexpired.max(by: { $0.token < $1.token }) else { return }
        let older = unexpired.filter { $0.token < newest.token }
        // The reliable ones among the older holders held the lease when the newest one was granted, whatever its clock.
        let trusted = older.filter { isReliable($0, position) }
        let capacity = trusted.reduce(newest.capacity) { min($0, $1.capacity) }
        guard capacity != .max else { return }
        if isReliable(holding, position) { findings.countEvaluation(of: .mutualExclusion) }
        if older.count == trusted.count { maxConcurrentHolders = max(maxConcurrentHolders, trusted.count + 1) }
        guard older.count >= Int(older.reduce(capacity) { min($0, $1.capacity) }) else { return }
        guard trusted.count >= Int(capacity) else {
            excusedOverlaps += 1
            return
        }
        let other = unexpired.last { $0.token != holding.token } ?? holding
        findings.add(
            .mutualExclusion, by: holding.label, what(),
            "\(other.label) holds it with token \(other.token) until \(seconds(other.until))"
                + (capacity == 1 ? "" : ", \(unexpired.count) clients in all, and the smallest capacity is \(capacity)")
        )
    }

    /// The token that some client held for the whole interval, with reliable clocks.
    func token(of name: String, heldFrom start: UInt64, to end: UInt64) -> FencingToken? {
        guard let position = leaseNames.firstIndex(of: name) else { return nil }
        return holdings[position].last { $0.since <= start && $0.until > end && isReliable($0, position) }?.token
    }

    /// True if a client holds a lease and the clocks involved are reliable.
    func isReliablyHeld(_ name: String, _ token: FencingToken, by process: Int) -> Bool {
        guard let position = leaseNames.firstIndex(of: name) else { return false }
        return holdings[position].contains { $0.process == process && $0.token == token && isReliable($0, position) }
    }

    /// A client no longer considers itself the holder.
    ///
    /// - Parameter isTakenAway: The cluster ended the lease while it was still valid by the client's clock. That is a
    ///   violation of property 12.
    mutating func recordEnd(
        _ name: String, _ token: FencingToken, of process: Int, _ label: String, isRevoked: Bool,
        _ findings: inout Findings
    ) {
        let position = leaseIndex(of: name)
        let index = holdings[position].firstIndex { $0.process == process && $0.token == token }
        let holding = index.map { holdings[position].remove(at: $0) }
        guard isRevoked, revokedTokens[name]?.contains(token) != true,
            clockTrust.isReliable(process, confirmedAt: holding?.confirmedAt ?? 0)
        else { return }
        findings.add(
            .noEarlyExpiration, by: label, "learned that \(name) with token \(token) has ended",
            "it may rely on it until \(holding.map { seconds($0.until) } ?? "later")")
    }
}
