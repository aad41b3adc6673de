internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// New leases need disk space on a majority of the nodes, not on the leader.
///
/// Entries are committed without the leader's own disk, as long as the disks of a quorum accept them. So a leader whose
/// disk is low continues to grant leases, and transfers leadership to a voter with free space before its last segment
/// is full. New leases are refused only if no quorum has free space. What is left then is reserved for renewals and
/// releases.
extension Replica {
    /// Whether a quorum has free disk space for new leases, as far as this leader knows.
    func hasSpaceForLeases() -> Bool {
        let isLow = journal.isDiskLow
        guard isLow || peers.links.indices.contains(where: { peers[$0].isDiskLow == true }) else { return true }
        let progress = raft.peers
        return raft.membership.isQuorum { node in
            node == configuration.id ? !isLow : hasSpace(node, progress, ifUnknown: !isLow)
        }
    }

    /// Whether another node responds and has free space.
    /// - Parameter ifUnknown: The result for a node that has not reported its disk on this connection yet. Such a node
    ///   counts only if the leader has free space itself, because a leader with a low disk does not transfer leadership
    ///   to it.
    private func hasSpace(_ node: NodeID, _ progress: [PeerProgress], ifUnknown: Bool) -> Bool {
        guard let lastContact = progress.first(where: { $0.id == node })?.lastContactAt,
            turn.endedAt - lastContact < raft.responseTimeout, let link = peers[node]
        else { return false }
        return link.isDiskLow.map { !$0 } ?? ifUnknown
    }

    /// The files that the next start reads, relative to the data directory.
    package var neededFiles: [String] { isInitialized ? journal.neededFiles : [] }

    /// Makes every node whose disk is low check its free space soon, because leases are refused.
    mutating func requestDiskSpace() {
        journal.requestSpaceCheck()
        health.diskSpace.leasesRefused(now: turn.endedAt)
    }

    /// Reports a low disk to the peers, and transfers leadership to a voter with free space.
    mutating func checkDiskSpace(now: TimeReading) {
        if raft.isYieldingForStall, health.commitStallLog.allow(now: now.monotonic) {
            log(
                .warning, "leader_stalled",
                "commits are slow, so this leader steps down; check its disk and its links to the other nodes")
        }
        let isLow = journal.isDiskLow
        if health.diskSpace.hasBecomeLow(isLow) { reportLowDisk(now: now) }

        guard raft.isLeader, health.diskSpace.transferCheck.allow(now: now.monotonic) else { return }
        let isRefusing = !hasSpaceForLeases()
        guard health.diskSpace.mayTransfer(in: raft.term, isRefusing: isRefusing, now: now.monotonic),
            isLow || isRefusing,
            stopState == .running, !raft.isTransferring, let verdict
        else { return }
        func isEligible(_ peer: PeerProgress) -> Bool {
            // A leader with free space steps down only for a voter that may reach a majority with free space.
            let reached = verdict[peer.id].links.filter { verdict[$0].defect != .diskLow } + [peer.id]
            // A voter that lags would have to catch up first. Until then nothing could be proposed.
            return peer.isCaughtUp && (isLow || raft.membership.isQuorum { reached.contains($0) })
        }
        // A successor with a wrong date would transfer leadership once more.
        let agreeing = DateComparison(peers, raft.membership, now: now).agreeing
        let preferred = verdict.bestSuccessor(of: raft) { isEligible($0) && agreeing.contains($0.id) }
        guard let target = preferred ?? verdict.bestSuccessor(of: raft, where: isEligible) else { return }
        health.diskSpace.transferStarted(now: now.monotonic)
        output.hit(.transferredForDiskSpace)
        log(.info, "disk_transfer", "disks are low; transferring leadership to node \(target), which has free space")
        startTransfer(to: target, now: now)
        processRaftEffects(now: now)
    }

    /// Tells the other nodes at once. Before its next probe, a busy leader could fill the rest of the last segment with
    /// new leases, and leave nothing for renewals.
    private mutating func reportLowDisk(now: TimeReading) {
        let report = pingReport(for: nil, now: now.monotonic)
        for connection in sessions.peerConnections {
            output.send(to: connection) {
                PeerPing(correlation: PeerPing.unsolicited, report: report).encodeFrame(into: &$0)
            }
        }
    }

}
