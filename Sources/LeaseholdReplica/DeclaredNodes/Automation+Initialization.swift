internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// How `leasehold init` initializes a cluster. Empty nodes never do that by themselves: they cannot tell a new
/// installation from one whose volumes are lost or not mounted.
extension Automation {
    static var initializationAdvice: String {
        "all declared nodes are empty. For a new cluster, run leasehold init once. If the cluster has run before, mount "
            + "its volumes, correct the list, or restore a backup"
    }

    // MARK: Seen clusters

    /// Records the first cluster that an empty node sees. The record outlasts that cluster's silence, and restarts.
    mutating func recordCluster(of report: NodeReport, _ context: AutomationContext, _ output: inout TurnOutput) {
        guard !context.isInitialized, seenCluster == nil, report.cluster != .uninitialized else { return }
        seenCluster = report.cluster
        output.hit(.seenClusterRecorded)
        output.append(.recordSeenCluster(report.cluster))
    }

    // MARK: Requests

    /// Whether a caller may initialize the cluster. With TLS, that is an administrator or a declared node.
    func allowsInitialization(by identity: Identity, usesTLS: Bool) -> Bool {
        if identity == .anonymous { return !usesTLS }
        return identity.kind == .administrator || declaration.list.names.contains { identity.mayBeNode(at: $0) }
    }

    /// Handles the request of an authorized caller at an empty node.
    mutating func handleInitializeRequest(
        _ request: InitializeRequest, _ context: AutomationContext, _ random: inout RandomSource,
        _ output: inout TurnOutput
    ) -> (response: InitializeResponse, action: AutomationAction?) {
        guard context.cluster == .uninitialized else {
            return (.wait("\(declaration.own.peerAddress) waits for its disk to store the first entry"), nil)
        }
        if let response = enrollment(context).response(to: request) {
            if case .seen = response { output.hit(.initializationRefused) }
            if case .confirm = response { requestReports(olderThan: .zero, context, &output) }
            return (response, nil)
        }
        do throws(BootstrapClockError) {
            guard let entry = try createFirstEntry(seed: random.next(), context) else {
                return (.wait("the declared nodes report invalid addresses; check --nodes and --node-name"), nil)
            }
            objections.skipStartWait()
            return (.initializing(entry.membership.clusterID), adopt(entry, &output))
        } catch {
            let problem = error == .unset ? "has never been set" : "would give tokens above 2^52"
            let clock = "the clock of \(declaration.own.peerAddress)"
            return (.wait("the first token of a new cluster comes from \(clock), which \(problem); correct it"), nil)
        }
    }

    // MARK: The first entry

    /// Creates the first entry from the reports of the declared nodes. Returns nil if they make no valid membership.
    private func createFirstEntry(seed: UInt64, _ context: AutomationContext) throws(BootstrapClockError)
        -> BootstrapEntry?
    {
        let own = ownReport(context)
        let reports = declaration.list.names.compactMap {
            $0 == own.peerAddress ? own : discovery.contact(named: $0)?.report
        }
        let founders = reports.map {
            Member(
                id: $0.identity.node, peerAddress: $0.peerAddress, clientAddress: $0.clientAddress,
                incarnation: $0.identity.incarnation)
        }
        var random = RandomSource(seed: seed)
        let cluster = ClusterID(high: random.next() | 1, low: random.next())
        guard founders.allSatisfy({ $0.incarnation != .unknown }),
            let membership = Membership(clusterID: cluster, members: founders, voters: founders.map(\.id))
        else { return nil }
        let level = reports.reduce(own.levels.supported) { min($0, max(1, $1.levels.supported)) }
        if hasSmallTokens { return BootstrapEntry(membership, applicationVersion: level) }
        return try BootstrapEntry(initializing: membership, at: context.time.wall, applicationVersion: level)
    }

    /// Makes this node a founder. It decides nothing else until the entry is durable.
    mutating func adopt(_ entry: BootstrapEntry, _ output: inout TurnOutput) -> AutomationAction {
        output.hit(.declaredClusterInitialized)
        firstEntry = entry
        return .storeFirstEntry(entry)
    }

    /// Returns the first entry, which has become durable.
    mutating func finishInitialization() -> BootstrapEntry? { firstEntry.take() }
}
