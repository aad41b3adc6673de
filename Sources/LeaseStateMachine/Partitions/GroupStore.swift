internal import LeaseModel
internal import LeaseholdBase

/// A change of the claims of a partition group.
package struct GroupChange: Hashable, Sendable {
    package var group: [UInt8]
    /// Whether the assignment may be another one now. The moves that an assignment asks for do not change it.
    package var affectsAssignment: Bool
}

/// The partition groups. All of this follows from the claims that name a worker, so it is not in snapshots or digests.
struct GroupStore: Sendable {
    /// A group exists as long as it has claims.
    struct Group: Equatable, Sendable {
        var partitionCount: UInt16
        /// Registrations, and waiting and holding claims on partitions.
        var claimCount = 0
        var registrationCount = 0
    }

    /// The assignment of a group.
    struct Assignment: Sendable {
        var group: [UInt8]
        /// The oldest worker first.
        var workers: [WorkerID]
        var states: [WorkerState]
        var workersVersion: UInt64
        var rollCall: ClaimID
        var targets: [Int?]

        /// Whether the targets stay the same after a change of a worker's claim.
        func isKept(after change: ClaimChange, of role: GroupLeaseName.Role, by worker: WorkerID) -> Bool {
            guard case .partition(let number) = role else { return false }
            let isTarget = targets[number].map { workers[$0] } == worker
            switch change {
            case .added(isHolder: false), .removed(isHolder: false), .updated: return true
            case .added(isHolder: true), .granted: return isTarget
            case .removed(isHolder: true): return !isTarget
            }
        }
    }

    enum ClaimChange {
        case added(isHolder: Bool), granted, updated, removed(isHolder: Bool)

        /// The change of the number of claims.
        var count: Int {
            switch self {
            case .added: 1
            case .granted, .updated: 0
            case .removed: -1
            }
        }

        /// The change of the number of holders.
        var holderCount: Int {
            switch self {
            case .added(let isHolder), .removed(let isHolder): isHolder ? count : 0
            case .granted: 1
            case .updated: 0
            }
        }
    }

    /// By name. Never iterated.
    private(set) var groups: [[UInt8]: Group] = [:]
    /// The groups that the current entry has changed.
    var changes: [GroupChange] = []
    /// The workers of the groups in which a renewal of the current entry may have changed a ``WorkerState``.
    var renewedServices: [LeaseSlot] = []
    /// The partitions of all groups that no worker owns.
    private(set) var unownedCount = 0
    /// The declined partitions of all registrations.
    var declinedCount = 0
    /// The latest assignments that are still valid, oldest first. All workers of a group ask for theirs after the same
    /// change. They differ between nodes, and affect only the cost of reads and the number of notices.
    private var assignments: [Assignment] = []

    private static let maxAssignments = 16

    /// Records a change of a worker's claim.
    mutating func record(_ change: ClaimChange, ofClaimOn name: RawSpan, by worker: GroupWorker) {
        guard let parsed = GroupLeaseName(name) else { preconditionFailure("the name was validated with the worker") }
        let name = name.extracting(0..<parsed.groupByteCount).array
        var group = groups[name] ?? Group(partitionCount: worker.partitionCount)
        if group.claimCount == 0 { unownedCount += Int(group.partitionCount) }
        group.claimCount += change.count
        if group.claimCount == 0 { unownedCount -= Int(group.partitionCount) }
        if parsed.role == .workers {
            group.registrationCount += change.count
        } else {
            unownedCount -= change.holderCount
        }
        groups[name] = group.claimCount > 0 ? group : nil
        let isKept =
            group.claimCount > 0 && worker.partitionCount == group.partitionCount
            && cachedAssignment(of: name)?.isKept(after: change, of: parsed.role, by: worker.id) == true
        recordChange(of: name, keepsAssignment: isKept)
    }

    mutating func recordChange(of name: [UInt8], keepsAssignment isKept: Bool) {
        if !isKept { assignments.removeAll { $0.group == name } }
        let groupChange = GroupChange(group: name, affectsAssignment: !isKept)
        if changes.last != groupChange { changes.append(groupChange) }
    }

    /// Why a worker may not add a claim to its group, or nil.
    func refusal(ofClaimOn name: RawSpan, by worker: GroupWorker) -> LeaseError? {
        guard let parsed = GroupLeaseName(name) else { return .malformed }
        guard let group = groups[name.extracting(0..<parsed.groupByteCount).array] else { return nil }
        guard group.partitionCount == worker.partitionCount else {
            return .partitionCountMismatch(current: Int(group.partitionCount))
        }
        guard parsed.role != .workers || group.registrationCount < Limits.workersPerGroup else {
            return .quotaExceeded(prefix: Text.string(name), limit: UInt64(Limits.workersPerGroup))
        }
        return nil
    }

    /// Makes the next reads compute all assignments again.
    mutating func discardAssignments() { assignments.removeAll() }

    func cachedAssignment(of group: [UInt8]) -> Assignment? { assignments.first { $0.group == group } }

    mutating func cache(_ assignment: Assignment) {
        if assignments.count == Self.maxAssignments { assignments.removeFirst() }
        assignments.append(assignment)
    }
}
