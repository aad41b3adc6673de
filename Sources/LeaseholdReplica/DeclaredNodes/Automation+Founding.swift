internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// The first entry of a new cluster.
extension Automation {
    /// Creates the first entry, if this node is the first of its list.
    mutating func createFirstEntry(seed: UInt64, _ context: AutomationContext, _ output: inout TurnOutput)
        -> BootstrapEntry?
    {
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
        if let error = process.clockError(at: context.time.wall) {
            let problem = error == .unset ? "has never been set" : "would give tokens above 2^52"
            let message =
                "the first token of a new cluster comes from this machine's clock, which \(problem); correct it"
            report(.waiting, message, now: context.now, &output)
            return nil
        }
        report(.working, "\(list.names[0]) founds a new cluster", now: context.now, &output)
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
