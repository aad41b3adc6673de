/// How a node's clock compares with those of the other voters.
///
/// Nodes send the raw value in their status.
public enum ClockStatus: UInt8, Hashable, Sendable, CaseIterable {
    /// Nothing is proved, or the node does not report it.
    case unknown = 0
    /// The clocks of a quorum, including this node, agree.
    case normal = 1
    /// The clock is the outlier: it is too fast compared with a quorum of other voters.
    case fast = 2
    /// The clock is the outlier: it is too slow compared with a quorum of other voters.
    case slow = 3

    /// The name for output and scripts.
    public var name: String {
        switch self {
        case .unknown: "unknown"
        case .normal: "normal"
        case .fast: "fast"
        case .slow: "slow"
        }
    }

    /// Whether the clock disagrees with a quorum of other voters.
    public var isOutlier: Bool { self == .fast || self == .slow }
}
