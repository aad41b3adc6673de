internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What a component needs to know about its node during one call.
struct NodeContext: BitwiseCopyable {
    let now: MonotonicTime
    let turnEndedAt: MonotonicTime
    let applied: AppliedPosition
    let term: Term
    let isLeader: Bool
    /// Whether the node takes part in consensus, and was not asked to stop.
    let isServing: Bool

    func responseHeader(for requester: Requester, _ kind: ResponseKind) -> ResponseHeader {
        ResponseHeader(correlation: requester.correlation, logTime: applied.logTime, kind: kind)
    }
}

extension Replica {
    /// The context for a call to a component.
    func context(at now: MonotonicTime) -> NodeContext {
        NodeContext(
            now: now, turnEndedAt: turn.endedAt, applied: applied, term: raft.term, isLeader: raft.isLeader,
            isServing: isInitialized && stopState == .running)
    }
}
