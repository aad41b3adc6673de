internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// What ``Automation`` needs to know about its node during one call.
struct AutomationContext {
    let time: TimeReading
    let identity: NodeIdentity
    let progress: DirectoryProgress
    /// The last committed entry.
    let committed: LogPosition
    let cluster: ClusterID
    let levels: CommandLevels
    let isInitialized: Bool
    /// False once the node has begun to stop.
    let isRunning: Bool
    let isReady: Bool
    let leader: NodeID?
    /// For how long this node has not heard from a leader.
    let leaderless: Nanoseconds
    /// The newest membership in the log, and its index.
    let membership: Membership
    let membershipIndex: LogIndex
    let committedMembership: Membership
    /// The payload of the cluster's first entry. Empty if this node lacks it.
    let firstEntry: [UInt8]
    /// Whether the setting `automation` is off.
    let isPaused: Bool
    let isLevelChanging: Bool
    let isMembershipChanging: Bool
    let condition: NodeCondition
    let checkpoints: [StateCheckpoint]
    let rights: ClusterRights
    let snapshots: OutgoingSnapshots
    /// Nil unless the cluster was restored from a backup.
    let restore: NodeReport.Restore?

    var now: MonotonicTime { time.monotonic }

    /// Whether the certificate of the node with a name is blocked.
    func isBlocked(_ name: String) -> Bool {
        Identity(nodeAt: name).map { unsafe rights.isBlocked($0.bytes.span.bytes) } ?? false
    }
}

/// A decision of ``Automation`` that changes the journal, the log or the process.
enum AutomationAction {
    case storeFirstEntry(BootstrapEntry)
    case startOver(NextDirectory)
    case withdraw(DirectoryFault)
    /// Pass these steps to ``Automation/propose(_:to:_:_:)``, after the renewals that have already arrived.
    case changeMembership([MembershipPlanner.Step])
}
