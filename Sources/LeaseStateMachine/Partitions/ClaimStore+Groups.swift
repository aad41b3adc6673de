internal import LeaseModel
internal import LeaseholdBase

/// The workers of a partition group, oldest first.
struct GroupRoster {
    struct Worker {
        var id: WorkerID
        /// A worker that has registered again may still have its old claim, which decides its age.
        var oldestClaim: ClaimSlot
        var newestClaim: ClaimSlot
        var times: RollCall.Worker
    }

    var workers: [Worker] = []
    /// Never iterated.
    var indexes: [WorkerID: Int] = [:]

    var states: [WorkerState] { RollCall.states(of: workers.map(\.times)) }
}

/// The claims of workers.
extension ClaimStore {
    /// The worker that a claim belongs to, if it names one.
    func worker(ofClaim slot: ClaimSlot) -> GroupWorker? {
        guard claims[slot].details != .none else { return nil }
        let worker = details[claims[slot].details].worker
        return worker.id == .none ? nil : worker
    }

    /// The partitions that a registration declines. Empty for any other claim.
    func declinedPartitions(ofClaim slot: ClaimSlot) -> PartitionSet {
        guard let worker = worker(ofClaim: slot), leases[claims[slot].lease].isService else { return PartitionSet() }
        return PartitionSet(value: value(ofClaim: slot), partitionCount: Int(worker.partitionCount))
    }

    /// The workers that are registered in a service.
    /// - Complexity: O(workers).
    func roster(ofService lease: LeaseSlot) -> GroupRoster {
        var roster = GroupRoster()
        var slot = leases[lease].holders.first
        while slot != .none {
            let claim = claims[slot]
            defer { slot = claim.next }
            guard let id = worker(ofClaim: slot)?.id else { continue }
            let index = roster.indexes[id] ?? roster.workers.count
            if index == roster.workers.count {
                roster.indexes[id] = index
                let times = RollCall.Worker(joinedAt: claim.grantedAt, renewedAt: claim.grantedAt)
                roster.workers.append(GroupRoster.Worker(id: id, oldestClaim: slot, newestClaim: slot, times: times))
            }
            roster.workers[index].newestClaim = slot
            roster.workers[index].times.renewedAt = max(
                roster.workers[index].times.renewedAt, claim.deadline - claim.ttl)
        }
        return roster
    }

    /// Reports a change of a claim to its group, if it has one.
    mutating func recordInGroup(_ change: GroupStore.ClaimChange, ofClaim slot: ClaimSlot) {
        guard let worker = worker(ofClaim: slot) else { return }
        if case .updated = change, !leases[claims[slot].lease].isService { return }
        if change.count != 0 { groupStore.declinedCount += change.count * declinedPartitions(ofClaim: slot).count }
        let name = name(ofLease: claims[slot].lease).array
        unsafe groupStore.record(change, ofClaimOn: name.span.bytes, by: worker)
    }

    /// Reports a renewal to the claim's group, before its deadline moves. It changes nothing if the previous one was
    /// after the last roll call, which is the usual case.
    mutating func recordRenewalInGroup(ofClaim slot: ClaimSlot) {
        let claim = claims[slot]
        guard worker(ofClaim: slot) != nil, leases[claim.lease].isService, claim.phase == .holding,
            claim.deadline - claim.ttl < claims[leases[claim.lease].holders.last].grantedAt + RollCall.timeout
        else { return }
        groupStore.renewedServices.append(claim.lease)
    }

    /// Reports the groups in which the renewals of this entry have changed the state of a worker.
    ///
    /// All workers answer a roll call, and usually only the last answer changes a state. A notice to each of them for
    /// each answer would take quadratic time.
    /// - Complexity: O(workers) for each renewed group with a cached assignment.
    mutating func reviewRenewedGroups() {
        var previous = LeaseSlot.none
        for lease in groupStore.renewedServices.sorted(by: { $0.rawValue < $1.rawValue }) where lease != previous {
            previous = lease
            // The entry may have ended the last registration since.
            guard leases[lease].holders.count > 0, let parsed = GroupLeaseName(name(ofLease: lease)) else { continue }
            let group = name(ofLease: lease).extracting(0..<parsed.groupByteCount).array
            // Registrations that are not workers have no limit, so they must not be scanned for each entry.
            if let cached = groupStore.cachedAssignment(of: group),
                leases[lease].holders.count <= Limits.workersPerGroup,
                cached.states == roster(ofService: lease).states
            {
                continue
            }
            groupStore.recordChange(of: group, keepsAssignment: false)
        }
        groupStore.renewedServices.removeAll(keepingCapacity: true)
    }

    /// Recounts the claims of all groups.
    func groupViolations() -> [String] {
        var recounted = GroupStore()
        for slot in claims.allSlots where claims[slot].id.rawValue > 0 {
            guard let worker = worker(ofClaim: slot) else { continue }
            let change = GroupStore.ClaimChange.added(isHolder: claims[slot].phase == .holding)
            recounted.record(change, ofClaimOn: name(ofLease: claims[slot].lease), by: worker)
            recounted.declinedCount += declinedPartitions(ofClaim: slot).count
        }
        let isEqual =
            recounted.groups == groupStore.groups && recounted.unownedCount == groupStore.unownedCount
            && recounted.declinedCount == groupStore.declinedCount
        return isEqual ? [] : ["the partition groups do not match the claims"]
    }
}
