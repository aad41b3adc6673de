package import LeaseModel
internal import LeaseholdBase

/// Reads of partition groups. A claim counts until its end is recorded, which the entry at its deadline usually does.
extension StateMachine {
    /// The groups whose claims the last applied entry has changed. A group may be listed more than once.
    package var groupChanges: [GroupChange] { claimStore.groupStore.changes }
    /// The partitions of all groups that no worker owns.
    package var unownedPartitionCount: Int { claimStore.groupStore.unownedCount }
    /// The declined partitions of all groups. Each counts once for every worker that declines it.
    package var declinedPartitionCount: Int { claimStore.groupStore.declinedCount }

    /// The partitions that a worker should own.
    /// - Parameter examinedClaims: Increases by the number of claims that were examined.
    /// - Complexity: O(partitions + members). Only the first call after a change of the assignment examines claims.
    package mutating func assignment(
        of worker: WorkerID, inGroupNamed name: [UInt8], examinedClaims: inout Int
    ) -> WorkerAssignment {
        let assignment: GroupStore.Assignment
        if let cached = claimStore.groupStore.cachedAssignment(of: name) {
            assignment = cached
        } else {
            let scan = scanGroup(named: name, examinedClaims: &examinedClaims)
            var version = StateHash(.content)
            for member in scan.members where member.state == .active {
                version.add(member.rank)
                for word in member.declined.words { version.add(word) }
            }
            assignment = GroupStore.Assignment(
                group: name, members: scan.roster.members.map(\.id), states: scan.members.map(\.state),
                membersVersion: version.value64,
                rollCall: scan.roster.members.last.map { claimStore.claims[$0.oldestClaim].id } ?? ClaimID(0),
                targets: scan.assignment.targets)
            if !assignment.targets.isEmpty { claimStore.groupStore.cache(assignment) }
        }
        // Comparing a target takes a small part of the time that a claim takes.
        examinedClaims += assignment.targets.count / 16
        let member = assignment.members.firstIndex(of: worker)
        let partitions = member == nil ? [] : assignment.targets.indices.filter { assignment.targets[$0] == member }
        return WorkerAssignment(
            membersVersion: assignment.membersVersion, rollCall: assignment.rollCall, partitions: partitions)
    }

    /// The members, owners and targets of a group.
    /// - Parameter examinedClaims: Increases by the number of claims that were examined.
    /// - Complexity: O(partitions + members).
    package func group(named name: [UInt8], examinedClaims: inout Int) -> GroupView {
        let scan = scanGroup(named: name, examinedClaims: &examinedClaims)
        var view = GroupView(
            workers: scan.roster.members.map { worker(ofClaim: $0.oldestClaim) }, memberCount: scan.members.count)
        for (index, member) in scan.members.enumerated() {
            (view.workers[index].state, view.workers[index].declinedCount) = (member.state, member.declined.count)
        }
        var indexes = scan.roster.indexes
        for (number, holder) in scan.holders.enumerated() {
            var partition = GroupView.Partition(
                owner: nil, token: FencingToken(0), target: scan.assignment.targets[number])
            partition.declineCount = scan.assignment.declineCounts[number]
            if holder != .none {
                let id = claimStore.worker(ofClaim: holder)?.id
                partition.owner = id.flatMap { indexes[$0] } ?? view.workers.count
                partition.token = claimStore.claims[holder].token
                if partition.owner == view.workers.count {
                    if let id { indexes[id] = view.workers.count }
                    view.workers.append(worker(ofClaim: holder))
                }
            }
            let isDeclinedByOwner = partition.owner.map {
                $0 < scan.members.count && scan.members[$0].declined.contains(number)
            }
            partition.isFailing = isDeclinedByOwner ?? (partition.declineCount > 0)
            view.partitions.append(partition)
        }
        return view
    }

    private func worker(ofClaim slot: ClaimSlot) -> GroupView.Worker {
        let label = claimStore.holder(ofClaim: slot)
        var end = min(label.byteCount, GroupView.labelBytes)
        // The cut must not fall inside a character.
        while end < label.byteCount, label[end] & 0xC0 == 0x80 { end -= 1 }
        return GroupView.Worker(
            id: claimStore.worker(ofClaim: slot)?.id ?? .none, label: Text.string(label.extracting(0..<end)))
    }

    private struct GroupScan {
        var roster = GroupRoster()
        var members: [PartitionAssignment.Member] = []
        /// The first holder of each partition, or ``Slot/none``.
        var holders: [ClaimSlot] = []
        var assignment = PartitionAssignment(owners: [], members: [])
    }

    private func scanGroup(named name: [UInt8], examinedClaims: inout Int) -> GroupScan {
        var scan = GroupScan()
        guard let group = claimStore.groupStore.groups[name] else { return scan }
        var leaseName = Array(GroupLeaseName.members(of: String(decoding: name, as: UTF8.self)).utf8)
        if let service = unsafe claimStore.lease(named: leaseName.span.bytes) {
            scan.roster = claimStore.roster(ofService: service)
            examinedClaims += Int(claimStore.leases[service].holders.count)
        }
        for (member, state) in zip(scan.roster.members, scan.roster.states) {
            scan.members.append(
                PartitionAssignment.Member(
                    rank: PartitionAssignment.rank(of: member.id, inGroupNamed: name), state: state,
                    declined: claimStore.declinedPartitions(ofClaim: member.newestClaim)))
            examinedClaims += Int(claimStore.claims[member.newestClaim].valueLength) / 16
        }
        for number in 0..<group.partitionCount {
            leaseName.removeLast(leaseName.count - name.count - 1)
            leaseName.append(contentsOf: String(number).utf8)
            unsafe scan.holders.append(firstHolder(ofLeaseNamed: leaseName.span.bytes))
        }
        // A lookup by name takes about four times as long as a step in a list.
        examinedClaims += 4 * scan.holders.count
        let owners = scan.holders.map { holder in
            holder == .none ? nil : claimStore.worker(ofClaim: holder).flatMap { scan.roster.indexes[$0.id] }
        }
        scan.assignment = PartitionAssignment(owners: owners, members: scan.members)
        return scan
    }

    private func firstHolder(ofLeaseNamed name: RawSpan) -> ClaimSlot {
        claimStore.lease(named: name).map { claimStore.leases[$0].holders.first } ?? .none
    }
}
