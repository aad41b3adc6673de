internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// How `leasehold init` founds a cluster. Empty nodes never do that by themselves: they cannot tell a new installation
/// from one whose volumes are lost or not mounted.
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

    mutating func restoreSeenCluster(_ cluster: ClusterID) {
        #if PLANTED_BUGS
        if planted(.seenClusterForgotten) { return }
        #endif
        seenCluster = cluster
    }

    // MARK: Requests

    /// Whether a caller may found the cluster. With TLS, that is an administrator or a declared node.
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
            if case .seen = response { output.hit(.foundingRefused) }
            if case .confirm = response { requestReports(olderThan: .zero, context, &output) }
            return (response, nil)
        }
        do throws(BootstrapClockError) {
            guard let entry = try createFirstEntry(seed: random.next(), context) else {
                return (.wait("the declared nodes report invalid addresses; check --nodes and --node-name"), nil)
            }
            return (.founding(entry.membership.clusterID), adopt(entry, &output))
        } catch {
            let problem = error == .unset ? "has never been set" : "would give tokens above 2^52"
            let clock = "the clock of \(declaration.own.peerAddress)"
            return (.wait("the first token of a new cluster comes from \(clock), which \(problem); correct it"), nil)
        }
    }

    // MARK: The first entry

    /// Creates the first entry, if this node is the first of its list.
    func createFirstEntry(seed: UInt64, _ context: AutomationContext) throws(BootstrapClockError) -> BootstrapEntry? {
        let list = declaration.list
        let others = list.names.compactMap { discovery.contact(named: $0)?.report }
        var founders = list.nodes.enumerated().map { $1.listed(as: NodeID(UInt64($0 + 1))).member }
        #if PLANTED_BUGS
        if planted(.bootstrapWithoutUnreachable) {
            founders.removeAll { founder in
                founder.id != context.identity.node && !others.contains { $0.peerAddress == founder.peerAddress }
            }
        }
        #endif
        for index in founders.indices {
            let report = others.first { $0.peerAddress == founders[index].peerAddress }
            founders[index].clientAddress = report?.clientAddress ?? founders[index].clientAddress
        }
        let settings = BootstrapConfiguration(
            id: context.identity.node, incarnation: context.identity.incarnation, listed: founders,
            hasSmallTokens: hasSmallTokens)
        guard var process = Bootstrap(configuration: settings, seed: seed, now: context.time) else { return nil }
        if let error = process.clockError(at: context.time.wall) { throw error }
        process.applicationVersion = others.reduce(context.levels.supported) { min($0, max(1, $1.levels.supported)) }
        var effects: [BootstrapEffect] = []
        for report in others {
            let announcement = BootstrapMessage.announcement(
                listed: founders.map(\.id), incarnation: report.identity.incarnation,
                heard: context.identity.incarnation)
            process.step(.received(from: report.identity.node, announcement), now: context.time, into: &effects)
        }
        process.step(.tick, now: context.time, into: &effects)
        for case .store(let entry) in effects { return entry }
        return nil
    }

    /// Makes this node a founder. It decides nothing else until the entry is durable.
    mutating func adopt(_ entry: BootstrapEntry, _ output: inout TurnOutput) -> AutomationAction {
        output.hit(.declaredClusterFounded)
        firstEntry = entry
        return .storeFirstEntry(entry)
    }

    /// Returns the first entry, which has become durable.
    mutating func finishFounding() -> BootstrapEntry? { firstEntry.take() }
}
