import LeaseholdBase

/// Peers that need compacted entries. While a peer receives a snapshot, it gets heartbeats but no entries. The driver
/// transfers the snapshot's bytes.
extension LeaderState {
    /// Requests a snapshot transfer to a responsive peer that needs compacted entries. Requests it again if a transfer
    /// makes no progress.
    mutating func requestSnapshotTransfer(
        to peer: Int, _ context: SendContext, isRound: Bool, log: RaftLog, marking marks: inout MarkSet<RaftMark>,
        into effects: inout [RaftEffect]
    ) {
        let configuration = context.configuration
        guard peers[peer].isResponsive(within: context.responseTimeout, at: context.now) else { return }
        switch peers[peer].state {
        case .snapshot(let progressedAt):
            guard isRound, context.now - progressedAt >= configuration.snapshotTimeout else { return }
            marks.hit(.snapshotStalled)
        case .probe, .replicate:
            guard context.now >= peers[peer].snapshotRetryAt else { return }
            marks.hit(.snapshotBegun)
        }
        peers[peer].startSnapshot(at: context.now)
        effects.append(.sendSnapshot(to: peers[peer].id, atLeast: log.compactedPosition.index))
    }

    /// Records that a peer has received another part of its snapshot.
    mutating func recordSnapshotProgress(of id: NodeID, at now: MonotonicTime) {
        guard let peer = peerIndex(of: id) else { return }
        peers[peer].recordSnapshotProgress(at: now)
    }

    /// Records that a transfer failed. The snapshot is requested again after a delay, because the next attempt may fail
    /// as well.
    mutating func recordSnapshotFailure(of id: NodeID, retryAt: MonotonicTime) {
        guard let peer = peerIndex(of: id), peers[peer].isReceivingSnapshot else { return }
        peers[peer].endSnapshot(retryAt: retryAt)
    }
}

extension Progress {
    /// Whether the peer is being sent a snapshot.
    var isReceivingSnapshot: Bool { if case .snapshot = state { true } else { false } }
}
