internal import LeaseModel
internal import LeaseholdBase

/// A change of the claims of a partition group.
package struct GroupChange: Hashable, Sendable {
    package var group: [UInt8]
    /// Whether a worker has joined or left. Otherwise a claim on a partition has changed.
    package var isOfMembers: Bool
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

    /// The assignment of a group, as long as none of its claims changes.
    struct Assignment: Sendable {
        var group: [UInt8]
        /// The oldest member first.
        var members: [WorkerID]
        var membersVersion: UInt64
        var targets: [Int?]
    }

    /// By name. Never iterated.
    private(set) var groups: [[UInt8]: Group] = [:]
    /// The groups that the current entry has changed.
    var changes: [GroupChange] = []
    /// The latest assignments, oldest first. All workers of a group ask for theirs after the same change.
    private var assignments: [Assignment] = []

    private static let maxAssignments = 16

    /// Records that a claim of a worker was added (1), removed (-1) or granted (0).
    mutating func recordChange(ofClaimOn name: RawSpan, by worker: GroupWorker, count: Int) {
        guard let parsed = GroupLeaseName(name) else { preconditionFailure("the name was validated with the worker") }
        let change = GroupChange(
            group: name.extracting(0..<parsed.groupByteCount).array, isOfMembers: parsed.role == .members)
        var group = groups[change.group] ?? Group(partitionCount: worker.partitionCount)
        group.claimCount += count
        if change.isOfMembers { group.registrationCount += count }
        groups[change.group] = group.claimCount > 0 ? group : nil
        assignments.removeAll { $0.group == change.group }
        if changes.last != change { changes.append(change) }
    }

    /// Why a worker may not add a claim to its group, or nil.
    func refusal(ofClaimOn name: RawSpan, by worker: GroupWorker) -> LeaseError? {
        guard let parsed = GroupLeaseName(name) else { return .malformed }
        guard let group = groups[name.extracting(0..<parsed.groupByteCount).array] else { return nil }
        #if PLANTED_BUGS
        if planted(.partitionCountUnchecked), parsed.role != .members { return nil }
        #endif
        guard group.partitionCount == worker.partitionCount else {
            return .partitionCountMismatch(current: Int(group.partitionCount))
        }
        guard parsed.role != .members || group.registrationCount < Limits.membersPerGroup else {
            return .quotaExceeded(prefix: Text.string(name), limit: UInt64(Limits.membersPerGroup))
        }
        return nil
    }

    func cachedAssignment(of group: [UInt8]) -> Assignment? { assignments.first { $0.group == group } }

    mutating func cache(_ assignment: Assignment) {
        if assignments.count == Self.maxAssignments { assignments.removeFirst() }
        assignments.append(assignment)
    }
}

extension ClaimStore {
    /// The worker that a claim belongs to, if it names one.
    func worker(ofClaim slot: ClaimSlot) -> GroupWorker? {
        guard claims[slot].details != .none else { return nil }
        let worker = details[claims[slot].details].worker
        return worker.id == .none ? nil : worker
    }

    /// Tells the group of a claim, if it has one, that the claim was added (1), is removed (-1) or was granted (0).
    mutating func recordGroupChange(byClaim slot: ClaimSlot, count: Int) {
        guard let worker = worker(ofClaim: slot) else { return }
        let name = name(ofLease: claims[slot].lease).array
        unsafe groupStore.recordChange(ofClaimOn: name.span.bytes, by: worker, count: count)
    }

    /// Recounts the claims of all groups.
    func groupViolations() -> [String] {
        var recounted = GroupStore()
        for slot in claims.allSlots where claims[slot].id.rawValue > 0 {
            guard let worker = worker(ofClaim: slot) else { continue }
            recounted.recordChange(ofClaimOn: name(ofLease: claims[slot].lease), by: worker, count: 1)
        }
        return recounted.groups == groupStore.groups ? [] : ["the partition groups do not match the claims"]
    }
}
