import LeaseholdBase

/// One resource per lease that remembers the highest token and rejects lower ones.
///
/// Clients write to it while they hold the lease, and some write late, with an old token. A write of an older tenure
/// must never be accepted after one of a newer tenure, with any clock (property 14). The order of tenures comes from
/// the log, not from the tokens, so that tokens that fail to increase are found. Writes of current holders must be
/// accepted if their clocks are reliable.
///
/// Holders that share the lease read. A read is ordered with writes in the same way, but not with other reads.
struct FencedResources {
    /// The resource itself: it knows tokens and nothing else.
    private struct Resource {
        var name: String
        var highestToken = FencingToken(0)
        var lastWriteToken = FencingToken(0)
        /// The newest tenure that has written, by its position in the log.
        var newestWriter: UInt64 = 0
        /// The newest tenure that has read or written.
        var newestTenure: UInt64 = 0
        var newestToken = FencingToken(0)
        var newestLabel = ""

        mutating func accepts(_ token: FencingToken) -> Bool {
            guard token >= highestToken else { return false }
            (highestToken, lastWriteToken) = (token, token)
            return true
        }

        mutating func acceptsRead(_ token: FencingToken) -> Bool {
            guard token >= lastWriteToken else { return false }
            highestToken = max(highestToken, token)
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
                .fencingWorks, by: label, "holds \(name) with token \(token), but its write was rejected",
                "the newest access was from \(resource.newestLabel) with token \(resource.newestToken)")
        }
        acceptedWrites += 1
        let order = tenure ?? 0
        if resource.newestTenure > 0 { findings.countEvaluation(of: .fencingWorks) }
        if order < resource.newestTenure {
            findings.add(
                .fencingWorks, by: label, "wrote to \(name) with token \(token) of tenure \(order)",
                "\(resource.newestLabel) had accessed it with token \(resource.newestToken) of tenure "
                    + "\(resource.newestTenure)"
            )
        }
        resources[index].newestWriter = max(resource.newestWriter, order)
        recordAccess(to: index, token, tenure: order, label)
    }

    /// Reads the resource of a lease. The parameters are those of ``write(_:_:tenure:isHeld:_:_:)``.
    mutating func read(
        _ name: String, _ token: FencingToken, tenure: UInt64?, isHeld: Bool, _ label: String,
        _ findings: inout Findings
    ) {
        let index = resourceIndex(of: name)
        let resource = resources[index]
        let lastWrite = "the last write had token \(resource.lastWriteToken), of tenure \(resource.newestWriter)"
        guard resources[index].acceptsRead(token) else {
            guard isHeld else { return }
            return findings.add(
                .fencingWorks, by: label, "holds \(name) with token \(token), but its read was rejected", lastWrite)
        }
        let order = tenure ?? 0
        if order < resource.newestWriter {
            findings.add(.fencingWorks, by: label, "read \(name) with token \(token) of tenure \(order)", lastWrite)
        }
        recordAccess(to: index, token, tenure: order, label)
    }

    private mutating func recordAccess(to index: Int, _ token: FencingToken, tenure: UInt64, _ label: String) {
        guard tenure >= resources[index].newestTenure else { return }
        resources[index].newestTenure = tenure
        resources[index].newestToken = token
        resources[index].newestLabel = label
    }
}
