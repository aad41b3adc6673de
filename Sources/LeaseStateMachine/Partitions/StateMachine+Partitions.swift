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
    /// - Complexity: O(partitions + workers). Only the first call after a change of the assignment examines claims.
    package mutating func assignment(
        of worker: WorkerID, inGroupNamed name: [UInt8], examinedClaims: inout Int
    ) -> WorkerAssignment {
        let assignment: GroupStore.Assignment
        if let cached = claimStore.groupStore.cachedAssignment(of: name) {
            assignment = cached
        } else {
            let scan = scanGroup(named: name, examinedClaims: &examinedClaims)
            var version = StateHash(.content)
            for worker in scan.workers where worker.state == .active {
                version.add(worker.rank)
                for word in worker.declined.words { version.add(word) }
            }
            assignment = GroupStore.Assignment(
                group: name, workers: scan.roster.workers.map(\.id), states: scan.workers.map(\.state),
                workersVersion: version.value64,
                rollCall: scan.roster.workers.last.map { claimStore.claims[$0.oldestClaim].id } ?? ClaimID(0),
                targets: scan.assignment.targets)
            if !assignment.targets.isEmpty { claimStore.groupStore.cache(assignment) }
        }
        // Comparing a target takes a small part of the time that a claim takes.
        examinedClaims += assignment.targets.count / 16
        let index = assignment.workers.firstIndex(of: worker)
        let partitions = index == nil ? [] : assignment.targets.indices.filter { assignment.targets[$0] == index }
        return WorkerAssignment(
            workersVersion: assignment.workersVersion, rollCall: assignment.rollCall, partitions: partitions)
    }

    /// The workers, owners and targets of a group.
    /// - Parameter examinedClaims: Increases by the number of claims that were examined.
    /// - Complexity: O(partitions + workers).
    package func group(named name: [UInt8], examinedClaims: inout Int) -> GroupView {
        let scan = scanGroup(named: name, examinedClaims: &examinedClaims)
        var view = GroupView(
            workers: scan.roster.workers.map { worker(ofClaim: $0.oldestClaim) }, registeredCount: scan.workers.count)
        for (index, worker) in scan.workers.enumerated() {
            (view.workers[index].state, view.workers[index].declinedCount) = (worker.state, worker.declined.count)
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
                $0 < scan.workers.count && scan.workers[$0].declined.contains(number)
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
        var workers: [PartitionAssignment.Worker] = []
        /// The first holder of each partition, or ``Slot/none``.
        var holders: [ClaimSlot] = []
        var assignment = PartitionAssignment(owners: [], workers: [])
    }

    private func scanGroup(named name: [UInt8], examinedClaims: inout Int) -> GroupScan {
        var scan = GroupScan()
        guard let group = claimStore.groupStore.groups[name] else { return scan }
        var leaseName = Array(GroupLeaseName.workers(of: String(decoding: name, as: UTF8.self)).utf8)
        if let service = unsafe claimStore.lease(named: leaseName.span.bytes) {
            scan.roster = claimStore.roster(ofService: service)
            examinedClaims += Int(claimStore.leases[service].holders.count)
        }
        for (worker, state) in zip(scan.roster.workers, scan.roster.states) {
            scan.workers.append(
                PartitionAssignment.Worker(
                    rank: PartitionAssignment.rank(of: worker.id, inGroupNamed: name), state: state,
                    declined: claimStore.declinedPartitions(ofClaim: worker.newestClaim)))
            examinedClaims += Int(claimStore.claims[worker.newestClaim].valueLength) / 16
        }
        var paused: [Int] = []
        for number in 0..<group.partitionCount {
            leaseName.removeLast(leaseName.count - name.count - 1)
            leaseName.append(contentsOf: String(number).utf8)
            unsafe scan.holders.append(firstHolder(ofLeaseNamed: leaseName.span.bytes))
            if unsafe claimStore.pauseStore.covers(leaseName.span.bytes) { paused.append(Int(number)) }
        }
        // A lookup by name takes about four times as long as a step in a list.
        examinedClaims += 4 * scan.holders.count
        let owners = scan.holders.map { holder in
            holder == .none ? nil : claimStore.worker(ofClaim: holder).flatMap { scan.roster.indexes[$0.id] }
        }
        scan.assignment = PartitionAssignment(owners: owners, workers: scan.workers)
        // No other worker could acquire these partitions, so their owners must not give them up.
        for number in paused { scan.assignment.keep(number, at: owners[number]) }
        return scan
    }

    private func firstHolder(ofLeaseNamed name: RawSpan) -> ClaimSlot {
        claimStore.lease(named: name).map { claimStore.leases[$0].holders.first } ?? .none
    }
}
