import LeaseholdBase
import LeaseholdReplica

/// A damaged packet can outlast its fault. If it has lengthened a frame, the checksum cannot be tested yet, and the
/// frame swallows everything that follows until the receiver's timeout closes the connection.
extension SimulatedNetwork {
    /// The timeout of a frame, and the second after which a node looks for timeouts again.
    private static let maxDetectionTime = UInt64(ReplicaLimits.frameTimeout.rawValue) + 1_000_000_000

    mutating func recordDamage(on link: Int, toward: Int, arrival: UInt64, now: UInt64) {
        damagedDirections.removeAll { $0.until <= now }
        damagedDirections.append((link, toward, arrival + Self.maxDetectionTime))
    }

    /// Whether a process still uses a connection on which another has sent it a damaged packet, and has time to notice.
    func hasUnnoticedDamage(from: Int, to: Int, at now: UInt64) -> Bool {
        damagedDirections.contains { damage in
            let sender = links[damage.link].sides[1 - damage.toward]
            let receiver = links[damage.link].sides[damage.toward]
            return now < damage.until && sender.process == from && receiver.process == to && receiver.isOpen
        }
    }
}
