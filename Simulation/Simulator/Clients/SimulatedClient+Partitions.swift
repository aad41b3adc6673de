import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// A worker of a partition group, driven by the SDK's ``PartitionWorker``.
///
/// Its claims are ordinary calls and tenures of the client. So all checks apply to them, and the client's other
/// operations sometimes cancel or abandon them.
extension SimulatedClient {
    static let group = "group"

    struct PartitionState {
        enum Claim {
            case requested(RequestHandle)
            case held(SimulatedTenure)
        }

        var worker: PartitionWorker?
        /// The registration and the partitions.
        var claims: [(role: GroupLeaseName.Role, claim: Claim)] = []
        var read: RequestHandle?
        var update: RequestHandle?
        var fault: PartitionPlan.Fault?
        /// The failures of work since the fault began.
        var failureCount = 0
        /// The tenure whose work hangs. The work returns when the fault ends.
        var hungTenure: SimulatedTenure?
        /// When the worker stops, or the next one starts.
        var changeAt = MonotonicTime.zero
        /// The count that the cluster has reported in a refusal. The next worker uses it.
        var reportedCount: Int?
        var changeCount: UInt64 = 0
    }

    /// When ``runWorker(_:_:)`` is due.
    var workerDeadline: MonotonicTime {
        guard hasWorkers, !isStopping else { return partitions.worker?.deadline ?? .never }
        guard let worker = partitions.worker else { return partitions.changeAt }
        return min(worker.deadline, acceptsNewWork && !worker.isStopping ? partitions.changeAt : .never)
    }

    /// The partitions whose work runs.
    var ownedPartitions: [Int] {
        partitions.claims.compactMap {
            guard case .partition(let number) = $0.role, case .held(let tenure) = $0.claim else { return nil }
            return tenure.releaseAt == .never && tenure !== partitions.hungTenure ? number : nil
        }
    }

    /// Whether the worker holds its registration and its partitions, and has no timer or other claim.
    var isWorkerAtRest: Bool {
        partitions.worker?.deadline == .never && partitions.claims.allSatisfy { heldTenure($0.role) != nil }
    }

    func setWorkFault(_ fault: PartitionPlan.Fault?, _ world: World) {
        (partitions.fault, partitions.failureCount) = (fault, 0)
        if isUp { world.scheduleTurn(self) }
    }

    /// Stops the worker, and starts no other.
    func stopWorkers(_ world: World) {
        hasWorkers = false
        if isUp { world.scheduleTurn(self) }
    }

    func runWorker(_ world: World, _ now: MonotonicTime) {
        guard let plan = world.plan.partitionGroup else { return }
        applyWorkFault(now)
        for (role, claim) in partitions.claims {
            guard case .held(let tenure) = claim, !heldTenures.contains(where: { $0 === tenure }) else { continue }
            if tenure !== partitions.hungTenure { endClaim(role, now) }
        }
        startOrStopWorker(plan, world, now)
        for action in partitions.worker?.nextActions(now: now) ?? [] { perform(action, world, now) }
        if partitions.worker?.isStopping == true, partitions.hungTenure != nil { world.scheduleTurn(self) }
        if partitions.worker?.isDone == true { (partitions.worker, partitions.update) = (nil, nil) }
    }

    private func heldTenure(_ role: GroupLeaseName.Role) -> SimulatedTenure? {
        if case .held(let tenure)? = partitions.claims.first(where: { $0.role == role })?.claim { tenure } else { nil }
    }

    /// Lets running work fail or hang, and hung work return.
    private func applyWorkFault(_ now: MonotonicTime) {
        guard let fault = partitions.fault, partitions.worker?.isStopping == false else {
            partitions.hungTenure.take()?.releaseAt = now
            return
        }
        for number in ownedPartitions {
            guard let tenure = heldTenure(.partition(number)) else { continue }
            switch (fault, number) {
            case (.hang, 0):
                (partitions.hungTenure, tenure.workStallsAt) = (tenure, now)
                core?.limitRenewal(of: tenure.lease, until: now, now: now)
                partitions.worker?.handleHang(of: number, now: now)
            case (.poison, 0), (.brokenMachine, _), (.outage, _):
                partitions.failureCount += 1
                tenure.releaseAt = now
                partitions.worker?.handleFailure(of: number, now: now)
            case (.hang, _), (.poison, _), (.crashLoop, _): break
            }
        }
    }

    private func startOrStopWorker(_ plan: PartitionPlan, _ world: World, _ now: MonotonicTime) {
        let isRunning = partitions.worker?.isStopping == false
        guard hasWorkers, !isStopping else {
            if isRunning { partitions.worker?.stop() }
            return
        }
        guard now >= partitions.changeAt, partitions.worker == nil || isRunning && acceptsNewWork else { return }
        partitions.changeCount += 1
        var random = randomSource(.partitions, partitions.changeCount)
        if isRunning {
            partitions.worker?.stop()
            partitions.changeAt = now + random.duration(in: .zero...(.seconds(3)))
            if random.chance(1, in: 2) { acquireAsOutsider(plan, &random, world, now) }
        } else {
            // The registration of an earlier worker has another ID, so the new one must not resume it.
            lapsedRegistrations.removeAll { $0.name == GroupLeaseName.workers(of: Self.group) }
            let count = partitions.reportedCount.take() ?? plan.count + (random.chance(1, in: 8) ? 1 : 0)
            partitions.worker = try? PartitionWorker(group: Self.group, partitionCount: count, seed: random.next())
            partitions.changeAt = now + random.duration(in: .zero...(.milliseconds(Int64(plan.lifetimeAtMost))))
            partitions.fault = acceptsNewWork && random.chance(1, in: 3) ? plan.fault : nil
        }
    }

    /// Acquires a partition without a registration: as a plain lease, or as a worker whose count may be wrong.
    private func acquireAsOutsider(
        _ plan: PartitionPlan, _ random: inout RandomSource, _ world: World, _ now: MonotonicTime
    ) {
        let name = GroupLeaseName.partition(random.integer(in: 0...plan.count - 1), of: Self.group)
        var acquire = Acquire(name: name, holder: label, ttl: workload.ttl.upperBound, wait: .upTo(.seconds(2)))
        if random.chance(2, in: 3) {
            acquire.worker = GroupWorker(id: WorkerID(1), partitionCount: plan.count + random.integer(in: 0...1))
        }
        submitRecorded(.acquire(acquire, isManaged: true), .acquire(name: name), world) {
            [acquire] core throws(SubmissionError) in
            try core.acquire(acquire, isManaged: true, now: now)
        }
    }

    private func perform(_ action: PartitionWorker.Action, _ world: World, _ now: MonotonicTime) {
        guard let worker = partitions.worker else { return }
        let ttl = max(workload.ttl.upperBound, .seconds(3))
        switch action {
        case .register: request(.workers, worker.registration(holder: label, ttl: ttl), world, now)
        case .acquire(let number):
            request(.partition(number), worker.acquire(number, holder: label, ttl: ttl), world, now)
        case .deregister: giveUp(.workers, world, now)
        case .renew: if let tenure = heldTenure(.workers) { core?.renewNow(tenure.lease, now: now) }
        case .update(let value):
            if let tenure = heldTenure(.workers) {
                let update = Update(claim: tenure.claim, value: value)
                partitions.update = submitRecorded(.update(update), .other, world) { core throws(SubmissionError) in
                    try core.submit(.update(update), now: now)
                }
            }
            if partitions.update == nil {
                partitions.worker?.handleUpdateEnd(isDone: false, now: now)
                world.scheduleTurn(self)
            }
        case .cancel(let number), .stop(let number): giveUp(.partition(number), world, now)
        case .read(let request):
            partitions.read = submit("assignment", .assignment(worker.identity.id)) { core throws(SubmissionError) in
                try core.getAssignment(request, wait: PartitionWorker.readWait, now: now)
            }
            if partitions.read == nil {
                partitions.worker?.handleRead(nil, now: now)
                world.scheduleTurn(self)
            }
        case .cancelRead: if let read = partitions.read { core?.abandon(read, now: now) }
        }
    }

    private func request(_ role: GroupLeaseName.Role, _ acquire: Acquire, _ world: World, _ now: MonotonicTime) {
        let resumed = lapsedRegistrations.lastIndex { $0.name == acquire.name }.map {
            lapsedRegistrations.remove(at: $0)
        }
        let handle = submitRecorded(.acquire(acquire, isManaged: true), .acquire(name: acquire.name), world) {
            core throws(SubmissionError) in
            try core.acquire(acquire, isManaged: true, resuming: resumed, now: now)
        }
        guard let handle else {
            endClaim(role, now)
            return world.scheduleTurn(self)
        }
        if let resumed, let number = callsInFlight.last?.historyIndex {
            world.history.setResumedClaim(of: number, resumed.claim)
        }
        partitions.claims.append((role, .requested(handle)))
    }

    private func giveUp(_ role: GroupLeaseName.Role, _ world: World, _ now: MonotonicTime) {
        switch partitions.claims.first(where: { $0.role == role })?.claim {
        case .requested(let handle): core?.abandon(handle, now: now)
        case .held(let tenure): if role == .workers { tenure.releaseAt = now } else { cancelWork(tenure, world) }
        case nil: break
        }
    }

    private func endClaim(_ role: GroupLeaseName.Role, _ now: MonotonicTime) {
        partitions.claims.removeAll { $0.role == role }
        switch role {
        case .workers: partitions.worker?.handleRegistrationEnd(now: now)
        case .partition(let number): partitions.worker?.handleEnd(of: number, now: now)
        }
    }

    // MARK: Results

    /// The claim of the worker that a call acquires, if it acquires one.
    func workerClaimIndex(of handle: RequestHandle) -> Int? {
        partitions.claims.firstIndex { if case .requested(handle) = $0.claim { true } else { false } }
    }

    /// Tells the worker the result of a call, after the client has handled it.
    func handleWorkerResult(_ result: RequestResult, of call: Call, _ world: World) {
        let now = turn.now
        if case .assignment(let worker) = call.purpose {
            var response: AssignmentResponse?
            if case .done(.assignment(let answer)) = result { response = answer }
            if let response, case .worker(let assignment) = response.content {
                // Any node may answer, so the answer need not include what was committed before the request.
                world.leaseQueries.append(
                    LeaseQuery(
                        client: number, invokedAt: 0, completedAt: world.now, name: Self.group,
                        index: response.metadata.index, answer: .assignment(assignment.partitions, of: worker)))
            }
            partitions.read = nil
            partitions.worker?.handleRead(response, now: now)
            return world.scheduleTurn(self)
        }
        if call.handle == partitions.update {
            let isDone = if case .done(.outcome(.updated)) = result { true } else { false }
            partitions.update = nil
            partitions.worker?.handleUpdateEnd(isDone: isDone, now: now)
            return world.scheduleTurn(self)
        }
        guard let index = workerClaimIndex(of: call.handle) else { return }
        defer { world.scheduleTurn(self) }
        let role = partitions.claims[index].role
        guard case .done(.acquired(let acquired)) = result,
            let tenure = heldTenures.first(where: { $0.lease == acquired.lease })
        else {
            if case .done(.outcome(.refused(let error))) = result,
                partitions.worker?.handleFailedRequest(error.errorCode, error.errorClass, acquiring: role) == true
            {
                if case .partitionCountMismatch(let current) = error { partitions.reportedCount = current }
                partitions.changeAt = now + .milliseconds(200)
            }
            return endClaim(role, now)
        }
        partitions.claims[index].claim = .held(tenure)
        switch role {
        case .workers:
            if partitions.worker?.handleRegistration(acquired.claim, now: now) != true { tenure.releaseAt = now }
        case .partition(let number):
            if partitions.worker?.handleGrant(of: number, now: now) != true { tenure.releaseAt = now }
        }
    }
}
