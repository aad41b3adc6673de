import LeaseholdBase

/// One resource per lease that remembers the highest token and rejects lower ones.
///
/// Clients write to it while they hold the lease, and some write late, with an old token. A write of an older tenure
/// must never be accepted after one of a newer tenure, with any clock (property 14). The order of tenures comes from
/// the log, not from the tokens, so that tokens that fail to increase are found. Writes of current holders must be
/// accepted if their clocks are reliable.
struct FencedResources {
    /// The resource itself: it knows tokens and nothing else.
    private struct Resource {
        var name: String
        var highestToken = FencingToken(0)
        /// The newest tenure that has written, by its position in the log.
        var newestTenure: UInt64 = 0
        var newestToken = FencingToken(0)
        var newestLabel = ""

        mutating func accepts(_ token: FencingToken) -> Bool {
            guard token >= highestToken else { return false }
            highestToken = token
            return true
        }
    }

    private var resources: [Resource] = []
    /// Accepted writes.
    private(set) var acceptedWrites: UInt64 = 0
    /// Writes rejected because of an old token.
    private(set) var rejectedWrites: UInt64 = 0

    private mutating func resourceIndex(of name: String) -> Int {
        if let found = resources.firstIndex(where: { $0.name == name }) { return found }
        resources.append(Resource(name: name))
        return resources.count - 1
    }

    /// Writes to the resource of a lease.
    ///
    /// - Parameters:
    ///   - tenure: Position of the token among the tenures of the lease; nil if the log contains no such grant.
    ///   - isReliablyHeld: Whether the client currently holds the lease, by reliable clocks.
    mutating func write(
        _ name: String, _ token: FencingToken, tenure: UInt64?, isHeld: Bool, _ label: String,
        _ findings: inout Findings
    ) {
        let index = resourceIndex(of: name)
        let resource = resources[index]
        guard resources[index].accepts(token) else {
            rejectedWrites += 1
            guard isHeld else { return }
            return findings.add(
                14, by: label, "holds \(name) with token \(token), but its write was rejected",
                "the last write was from \(resource.newestLabel) with token \(resource.newestToken)")
        }
        acceptedWrites += 1
        let order = tenure ?? 0
        if order < resource.newestTenure {
            findings.add(
                14, by: label, "wrote to \(name) with token \(token) of tenure \(order)",
                "\(resource.newestLabel) had written with token \(resource.newestToken) of tenure "
                    + "\(resource.newestTenure)"
            )
        }
        guard order >= resource.newestTenure else { return }
        resources[index].newestTenure = order
        resources[index].newestToken = token
        resources[index].newestLabel = label
    }
}
