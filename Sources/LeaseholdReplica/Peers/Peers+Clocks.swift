internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// What follows from comparing clocks. Each node probes the others twice a second, and gets their clock readings in
/// response.
extension Peers {
    /// Compares this node's clock with those of the other voters.
    /// - Returns: The voters from which it differs, if its status has changed.
    mutating func updateClockStatus(in membership: Membership, _ output: inout TurnOutput) -> [NodeID]? {
        let (previous, status) = (clockStatus, currentClockStatus(in: membership))
        guard status != previous else { return nil }
        clockStatus = status
        let others = clockStatus.isOutlier ? membership.voters.filter { disagrees(with: $0) } : []
        if clockStatus.isOutlier {
            output.hit(.ownClockFoundWrong)
            let names = others.map(\.description).joined(separator: ", ")
            output.log(
                .warning, "clock_wrong",
                "this node's clock is \(clockStatus == .fast ? "fast" : "slow"): it differs from the clocks of nodes \(names) "
                    + "by more than \(driftLimit); this node does not lead while others can")
        } else if previous.isOutlier {
            output.hit(.ownClockRecovered)
            output.log(.info, "clock_ok", "this node's clock no longer differs from the others")
        }
        return others
    }

    /// Not mutating, because a closure in a mutating function would copy the peers at each call.
    private func currentClockStatus(in membership: Membership) -> ClockStatus {
        membership.clockStatus(of: own.node) { clockVerdict(of: $0) }
    }

    /// Logs whose clock starts or stops to differ from this leader's.
    mutating func logClockVerdicts(_ output: inout TurnOutput) {
        guard !clockStatus.isOutlier else { return }
        for index in links.indices where self[index].clock.verdict != self[index].loggedClockVerdict {
            logPeerClock(index, &output)
        }
    }

    private func disagrees(with node: NodeID) -> Bool {
        clockVerdict(of: node) == (clockStatus == .fast ? .behind : .ahead)
    }

    /// Logs how another node's clock compares with this leader's. If a quorum agrees with the leader, the other one is
    /// wrong.
    private mutating func logPeerClock(_ index: Int, _ output: inout TurnOutput) {
        let (node, verdict, logged) = (
            self[index].id, self[index].clock.verdict, self[index].loggedClockVerdict
        )
        switch verdict {
        case .unknown: return
        case .agrees:
            if logged != .unknown {
                output.log(.info, "clock_ok", "the clock of node \(node) agrees with this leader's")
            }
        case .ahead, .behind:
            output.hit(.peerClockLogged)
            let error = verdict == .ahead ? "fast" : "slow"
            output.log(
                .warning, "clock_wrong",
                clockStatus == .normal
                    ? "the clock of node \(node) is \(error): it differs from this leader's by more than \(driftLimit)"
                    : "the clock of node \(node) is \(error), or this leader's is wrong: they differ by more than "
                        + driftLimit)
        }
        self[index].loggedClockVerdict = verdict
    }

    /// How much two clocks may differ, for people.
    private var driftLimit: String { "the permitted drift of \(driftPartsPerMillion) ppm each" }
}
