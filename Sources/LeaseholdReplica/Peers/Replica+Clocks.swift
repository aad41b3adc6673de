internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What follows from comparing clocks. Each node probes the others twice a second, and gets their clock readings in
/// response.
extension Replica {
    /// Tells consensus when this node's clock starts or stops to differ from the others. A leader also logs whose clock
    /// differs.
    mutating func checkClocks(now: TimeReading) {
        let status = currentClockStatus
        if status != peers.clockStatus {
            let previous = peers.clockStatus
            peers.clockStatus = status
            handleClockStatusChange(from: previous, now: now)
        }
        guard raft.isLeader, !status.isOutlier else { return }
        for index in peers.links.indices where peers[index].clock.verdict != peers[index].loggedClockVerdict {
            logPeerClock(index)
        }
    }

    /// A property, because a closure in a mutating function would copy the peers at each call.
    private var currentClockStatus: ClockStatus {
        raft.membership.clockStatus(of: configuration.id) { peers.clockVerdict(of: $0) }
    }

    private mutating func handleClockStatusChange(from previous: ClockStatus, now: TimeReading) {
        let others = clockStatus.isOutlier ? raft.membership.voters.filter { disagrees(with: $0) } : []
        if clockStatus.isOutlier {
            output.hit(.ownClockFoundWrong)
            let names = others.map(\.description).joined(separator: ", ")
            log(
                .warning, "clock_wrong",
                "this node's clock is \(clockStatus == .fast ? "fast" : "slow"): it differs from the clocks of nodes \(names) "
                    + "by more than \(driftLimit); this node does not lead while others can")
        } else if previous.isOutlier {
            output.hit(.ownClockRecovered)
            log(.info, "clock_right", "this node's clock no longer differs from the others")
        }
        raft.step(.clockChecked(differingFrom: others), now: now, into: &turn.raftEffects)
        processRaftEffects(now: now)
    }

    private func disagrees(with node: NodeID) -> Bool {
        peers.clockVerdict(of: node) == (clockStatus == .fast ? .behind : .ahead)
    }

    /// Logs how another node's clock compares with this leader's. If a quorum agrees with the leader, the other one is
    /// wrong.
    private mutating func logPeerClock(_ index: Int) {
        let (node, verdict, logged) = (
            peers[index].id, peers[index].clock.verdict, peers[index].loggedClockVerdict
        )
        switch verdict {
        case .unknown: return
        case .agrees:
            if logged != .unknown { log(.info, "clock_right", "the clock of node \(node) agrees with this leader's") }
        case .ahead, .behind:
            output.hit(.peerClockLogged)
            let error = verdict == .ahead ? "fast" : "slow"
            log(
                .warning, "clock_wrong",
                clockStatus == .normal
                    ? "the clock of node \(node) is \(error): it differs from this leader's by more than \(driftLimit)"
                    : "the clock of node \(node) is \(error), or this leader's is wrong: they differ by more than "
                        + driftLimit)
        }
        peers[index].loggedClockVerdict = verdict
    }

    /// How much two clocks may differ, for people.
    private var driftLimit: String { "the permitted drift of \(configuration.clockDriftPartsPerMillion) ppm each" }
}
