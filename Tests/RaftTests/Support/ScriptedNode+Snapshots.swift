import LeaseholdBase
import XCTest

@testable import Raft

/// Describes a snapshot. Its log time is its index.
func snapshot(_ index: UInt64, term: UInt64, _ membership: Membership, since: UInt64? = nil) -> SnapshotMetadata {
    SnapshotMetadata(
        position: LogPosition(index: LogIndex(index), term: Term(term)), logTime: LogTime(index),
        membershipIndex: since.map(LogIndex.init), membership: membership)
}

extension ScriptedNode {
    /// Applies everything that is committed, and compacts the log up to an index.
    mutating func compact(through index: UInt64) {
        step(.applied(through: raft.commitIndex))
        step(.compact(through: LogIndex(index)))
    }

    mutating func receiveSnapshot(_ snapshot: SnapshotMetadata, from sender: UInt64) {
        step(.snapshotReceived(from: NodeID(sender), snapshot))
    }

    var snapshotsRequested: [NodeID] {
        effects.compactMap { if case .sendSnapshot(let peer, _) = $0 { peer } else { nil } }
    }
    var installedSnapshots: [LogIndex] {
        effects.compactMap { if case .installSnapshot(let point) = $0 { point.index } else { nil } }
    }
    func state(of peer: UInt64) -> Raft.Progress.State? {
        raft.role.leaderState?.peers.first { $0.id == NodeID(peer) }?.state
    }
}
