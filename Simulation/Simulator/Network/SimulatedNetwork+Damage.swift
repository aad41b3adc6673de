import LeaseholdBase
import LeaseholdReplica

/// A direction of a link that has carried a damaged packet.
struct DamagedDirection {
    let link: Int
    let toward: Int
    /// When the timeout of the frame has closed the connection at the latest.
    fileprivate let limit: UInt64
    /// When the packet has arrived, or later the last bulk data.
    fileprivate var quietSince: UInt64
    /// The reads that can still add up to bulk data.
    fileprivate var recentReads: [(time: UInt64, byteCount: Int)] = []
}

/// A damaged packet can outlast its fault. If it has lengthened a frame, the checksum cannot be tested yet, and the
/// frame swallows everything that follows. The sender's probes then replace the connection, unless the receiver
/// acknowledges bulk data. In that case, only the receiver's timeout closes it.
extension SimulatedNetwork {
    /// The timeout of a frame, and the second after which a node looks for timeouts again.
    private static let maxDetectionTime = UInt64(ReplicaLimits.frameTimeout.rawValue) + 1_000_000_000
    /// The interval of bulk data, on the clock of a node that runs slow.
    private static let bulkInterval = UInt64(PartialFrame.bulkInterval.rawValue) * 102 / 100

    mutating func recordDamage(on link: Int, toward: Int, arrival: UInt64, now: UInt64) {
        damagedDirections.removeAll { $0.limit <= now }
        damagedDirections.append(
            DamagedDirection(link: link, toward: toward, limit: arrival + Self.maxDetectionTime, quietSince: arrival))
    }

    /// Records that a node has read new bytes.
    mutating func recordRead(of byteCount: Int, by process: Int, _ connection: ConnectionID, now: UInt64) {
        guard !damagedDirections.isEmpty, let (link, side) = endpoint(of: process, connection) else { return }
        for (index, var damage) in damagedDirections.enumerated() where damage.link == link && damage.toward == side {
            damage.recentReads.removeAll { $0.time + Self.bulkInterval < now }
            damage.recentReads.append((now, byteCount))
            let isBulk = damage.recentReads.reduce(0) { $0 + $1.byteCount } >= PartialFrame.bulkBytes
            if isBulk { damage.quietSince = max(damage.quietSince, now) }
            damagedDirections[index] = damage
        }
    }

    /// Whether a process still uses a connection on which another has sent it a damaged packet, and has time to notice.
    /// - Parameter probeTime: How long the probes take to close a connection that brings no response.
    func hasUnnoticedDamage(from: Int, to: Int, at now: UInt64, probeTime: UInt64) -> Bool {
        damagedDirections.contains { damage in
            let (sender, receiver) = (
                links[damage.link].sides[1 - damage.toward], links[damage.link].sides[damage.toward]
            )
            let hasTimeLeft = now < min(damage.limit, damage.quietSince + probeTime)
            return hasTimeLeft && sender.process == from && receiver.process == to && receiver.isOpen
        }
    }
}

extension Plan {
    /// The time until the next probe of a link, and the longest timeout of that probe, which is four election timeouts.
    var probeTime: UInt64 {
        let electionTimeout = UInt64(max(500, process.longestElectionTimeout)) * 1_000_000
        return UInt64(ReplicaLimits.linkProbeInterval.rawValue) + 4 * electionTimeout
    }
}
