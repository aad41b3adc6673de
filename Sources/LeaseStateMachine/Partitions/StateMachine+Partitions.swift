package import LeaseModel
internal import LeaseholdBase

/// Reads of partition groups. A claim counts until its end is recorded, which the entry at its deadline usually does.
extension StateMachine {
    /// The groups whose claims the last applied entry has changed. A group may be listed more than once.
    package var groupChanges: [GroupChange] { claimStore.groupStore.changes }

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
            for member in scan.members { version.add(member.id.rawValue) }
            assignment = GroupStore.Assignment(
                group: name, members: scan.members.map(\.id), membersVersion: version.value64, targets: scan.targets)
            if !scan.targets.isEmpty { claimStore.groupStore.cache(assignment) }
        }
        // Comparing a target takes a small part of the time that a claim takes.
        examinedClaims += assignment.targets.count / 16
        let member = assignment.members.firstIndex(of: worker)
        let partitions = member == nil ? [] : assignment.targets.indices.filter { assignment.targets[$0] == member }
        return WorkerAssignment(membersVersion: assignment.membersVersion, partitions: partitions)
    }

    /// The members, owners and targets of a group.
    /// - Parameter examinedClaims: Increases by the number of claims that were examined.
    /// - Complexity: O(partitions + members).
    package func group(named name: [UInt8], examinedClaims: inout Int) -> GroupView {
        let scan = scanGroup(named: name, examinedClaims: &examinedClaims)
        var view = GroupView(workers: scan.members.map { worker(ofClaim: $0.claim) }, memberCount: scan.members.count)
        var indexes = scan.memberIndexes
        for (holder, target) in zip(scan.holders, scan.targets) {
            var partition = GroupView.Partition(owner: nil, token: FencingToken(0), target: target)
            if holder != .none {
                let id = claimStore.worker(ofClaim: holder)?.id
                partition.owner = id.flatMap { indexes[$0] } ?? view.workers.count
                partition.token = claimStore.claims[holder].token
                if partition.owner == view.workers.count {
                    if let id { indexes[id] = view.workers.count }
                    view.workers.append(worker(ofClaim: holder))
                }
            }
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
        /// Each worker with its oldest registration, the oldest first.
        var members: [(id: WorkerID, claim: ClaimSlot)] = []
        /// Never iterated.
        var memberIndexes: [WorkerID: Int] = [:]
        /// The first holder of each partition, or ``Slot/none``.
        var holders: [ClaimSlot] = []
        var targets: [Int?] = []
    }

    private func scanGroup(named name: [UInt8], examinedClaims: inout Int) -> GroupScan {
        var scan = GroupScan()
        guard let group = claimStore.groupStore.groups[name] else { return scan }
        var leaseName = Array(GroupLeaseName.members(of: String(decoding: name, as: UTF8.self)).utf8)
        var next = unsafe firstHolder(ofLeaseNamed: leaseName.span.bytes)
        while next != .none {
            // A worker that has registered again may still have its old claim.
            if let id = claimStore.worker(ofClaim: next)?.id, scan.memberIndexes[id] == nil {
                scan.memberIndexes[id] = scan.members.count
                scan.members.append((id, next))
            }
            examinedClaims += 1
            next = claimStore.claims[next].next
        }
        for number in 0..<group.partitionCount {
            leaseName.removeLast(leaseName.count - name.count - 1)
            leaseName.append(contentsOf: String(number).utf8)
            unsafe scan.holders.append(firstHolder(ofLeaseNamed: leaseName.span.bytes))
        }
        // A lookup by name takes about four times as long as a step in a list.
        examinedClaims += 4 * scan.holders.count
        let owners = scan.holders.map { holder in
            holder == .none ? nil : claimStore.worker(ofClaim: holder).flatMap { scan.memberIndexes[$0.id] }
        }
        scan.targets = PartitionAssignment.targets(owners: owners, memberCount: scan.members.count)
        return scan
    }

    private func firstHolder(ofLeaseNamed name: RawSpan) -> ClaimSlot {
        claimStore.lease(named: name).map { claimStore.leases[$0].holders.first } ?? .none
    }
}
