internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReports
internal import LeaseholdSystem
internal import LeaseholdWire

/// The requests of a worker, and their results.
extension PartitionRunner {
    /// What a request is for.
    enum Purpose: Equatable {
        case acquire(GroupLeaseName.Role)
        case read
        case update
        /// Saves the record of a partition and releases it, in one log entry.
        case save(GroupLeaseName.Role, Runner.Grant)
        /// `isHeld` is false after a loss. The cluster may still count the lease as held then.
        case release(GroupLeaseName.Role, name: String, isHeld: Bool)
    }

    mutating func perform(_ action: PartitionWorker.Action) {
        let (holder, ttl) = (plan.acquire.holder, plan.acquire.ttl)
        switch action {
        case .register:
            let (acquire, previous) = (worker.registration(holder: holder, ttl: ttl), lastRegistration)
            submit(.acquire(.workers)) { (core, now) throws(SubmissionError) in
                try core.acquire(acquire, isManaged: true, resuming: previous, now: now)
            }
        case .deregister:
            if let grant = registration.take() { release(.workers, grant) } else { abandon(.acquire(.workers)) }
        case .renew:
            guard let registration else { break }
            session.loop.cores[session.coreIndex].renewNow(registration.handle, now: SystemClocks.monotonic)
        case .update(let value):
            guard let claim = registration?.lease.reference else { return handleFailure(of: .update, nil) }
            submit(.update) { (core, now) throws(SubmissionError) in
                try core.submit(.update(Update(claim: claim, value: value)), now: now)
            }
        case .read(let request):
            submit(.read) { (core, now) throws(SubmissionError) in
                try core.getAssignment(request, wait: PartitionWorker.readWait, now: now)
            }
        case .cancelRead: abandon(.read)
        case .acquire(let partition):
            var acquire = worker.acquire(partition, holder: holder, ttl: ttl)
            (acquire.value, acquire.wantsRecord) = (plan.acquire.value, plan.acquire.wantsRecord)
            submit(.acquire(.partition(partition))) { (core, now) throws(SubmissionError) in
                try core.acquire(acquire, isManaged: true, now: now)
            }
        case .cancel(let partition): abandon(.acquire(.partition(partition)))
        case .stop(let partition): commands.stop(partition, now: SystemClocks.monotonic)
        }
    }

    /// Releases a lease under which nothing runs.
    mutating func release(
        _ role: GroupLeaseName.Role, _ grant: Runner.Grant, saving write: RecordWrite? = nil, failure: RunFailure? = nil
    ) {
        session.resetDeadline()
        if let write { return save(write, role, grant) }
        let isHeld = session.loop.cores[session.coreIndex].lease(grant.handle) != nil
        let timeout = min(
            isHeld ? grant.lease.ttl : Runner.shortReleaseTimeout, session.remaining)
        submit(.release(role, name: grant.lease.name, isHeld: isHeld)) { (core, now) throws(SubmissionError) in
            try core.release(grant.lease.reference, failureReason: failure.reason, timeout: timeout, now: now)
        }
    }

    /// Saves the record of a partition, and releases it. See ``FinalWrite``. A worker that is already stopping keeps the
    /// usual timeout, because its supervisor will soon kill it.
    private mutating func save(_ write: RecordWrite, _ role: GroupLeaseName.Role, _ grant: Runner.Grant) {
        var timeout = session.remaining
        if !worker.isStopping, let lease = session.loop.cores[session.coreIndex].lease(grant.handle) {
            timeout = FinalWrite.timeout(atLeast: timeout, heldUntil: lease.heldUntil, now: SystemClocks.monotonic)
        }
        let request = submit(.save(role, grant)) { (core, now) throws(SubmissionError) in
            try core.writeRecord(write, timeout: timeout, now: now)
        }
        if let request { finalWrites[request] = FinalWrite(now: SystemClocks.monotonic) }
    }

    /// Reports saves that take long, and gives up those that a signal has ended.
    mutating func superviseFinalWrites() {
        for request in finalWrites.keys {
            guard case .save(_, let grant) = requests[request] else { continue }
            switch finalWrites[request]?.nextAction(now: SystemClocks.monotonic) {
            case .warn: Runner.warnOfDelayedWrite(for: grant.lease.name)
            case .giveUp: session.loop.cores[session.coreIndex].abandon(request, now: SystemClocks.monotonic)
            case nil: break
            }
        }
    }

    /// Returns nil if the request has failed at once.
    @discardableResult
    private mutating func submit(
        _ purpose: Purpose, _ request: (inout ClientCore, MonotonicTime) throws(SubmissionError) -> RequestHandle
    ) -> RequestHandle? {
        do throws(SubmissionError) {
            let handle = try request(&session.loop.cores[session.coreIndex], SystemClocks.monotonic)
            requests[handle] = purpose
            return handle
        } catch {
            handleFailure(of: purpose, CommandError(error))
            return nil
        }
    }

    /// Stops waiting for a request. Its result still arrives.
    private mutating func abandon(_ purpose: Purpose) {
        guard let request = requests.first(where: { $0.value == purpose })?.key else { return }
        session.loop.cores[session.coreIndex].abandon(request, now: SystemClocks.monotonic)
        abandonedRequests.insert(request)
    }

    // MARK: Results

    mutating func handle(_ effect: ClientEffect) {
        let now = SystemClocks.monotonic
        switch effect {
        case .completed(let request, let result):
            finalWrites[request] = nil
            let wasAbandoned = abandonedRequests.remove(request) != nil
            guard let purpose = requests.removeValue(forKey: request) else { return }
            do throws(CommandError) { try handleResult(result, of: purpose) } catch {
                handleFailure(of: purpose, wasAbandoned ? nil : error)
            }
        case .leaseChanged(let handle, let state) where handle == registration?.handle:
            handleRegistrationChange(state, now: now)
        case .leaseChanged(let handle, let state): commands.handleLeaseState(state, of: handle, now: now)
        default: break
        }
    }

    private mutating func handleRegistrationChange(_ state: LeaseState, now: MonotonicTime) {
        switch state {
        case .lost(let reason):
            Self.warn("the registration in \(worker.group) was lost (\(reason.code)); registering again")
            registration = nil
            worker.handleRegistrationEnd(now: now)
        // No work runs under a registration, so it needs no added time.
        case .ending(_, _, .some):
            Self.warn("the registration in \(worker.group) was revoked; registering again")
            lastRegistration = nil
            if let grant = registration.take() { release(.workers, grant) }
        case .held, .atRisk, .ending: break
        }
    }

    private mutating func handleResult(_ result: RequestResult, of purpose: Purpose) throws(CommandError) {
        let answer: RequestAnswer
        switch result {
        case .done(let value): (answer, exitDeadline) = (value, .never)
        case .notDone(let reason): throw CommandError(reason)
        case .unknown: throw CommandError(.outcomeUnknown, "the cluster did not answer in time")
        }
        switch (purpose, answer) {
        case (.acquire(let role), .acquired(let acquired)): handleAcquired(acquired, role)
        case (.read, .assignment(let response)): worker.handleRead(response, now: SystemClocks.monotonic)
        case (.update, .outcome(.updated)): worker.handleUpdateEnd(isDone: true, now: SystemClocks.monotonic)
        case (.save(let role, _), .outcome(.recordWritten)): handleClaimEnd(role)
        case (.release(let role, _, _), _) where ReleaseFailure(result) == nil: handleClaimEnd(role)
        default: throw ClientSession.unexpectedAnswerError(answer)
        }
    }

    private mutating func handleAcquired(_ acquired: AcquiredClaim, _ role: GroupLeaseName.Role) {
        let now = SystemClocks.monotonic
        guard case .held(let handle, let lease) = AcquireOutcome(acquired, in: session.loop.cores[session.coreIndex])
        else {
            if role == .workers { lastRegistration = nil }
            return handleClaimEnd(role)
        }
        let grant = Runner.Grant(handle: handle, lease: lease, record: acquired.record)
        switch role {
        case .workers:
            guard worker.handleRegistration(lease.claim, now: now) else { return release(role, grant) }
            (registration, lastRegistration) = (grant, lease)
        case .partition(let partition):
            guard worker.handleGrant(of: partition, now: now) else { return release(role, grant) }
            commands.add(partition, grant)
        }
    }

    /// Handles a request that has failed.
    /// - Parameter error: Nil if the worker has abandoned the request.
    private mutating func handleFailure(of purpose: Purpose, _ error: CommandError?) {
        hasNewEvents = true
        switch purpose {
        case .acquire(let role):
            if let error { handleFailedRequest(error, acquiring: role) }
            handleClaimEnd(role)
        case .read:
            if let error { handleFailedRequest(error, acquiring: nil) }
            worker.handleRead(nil, now: SystemClocks.monotonic)
        case .update: worker.handleUpdateEnd(isDone: false, now: SystemClocks.monotonic)
        case .save(let role, let grant):
            if let error { handleFailedSave(of: grant.lease, error) }
            release(role, grant, failure: .recordNotSaved)
        case .release(let role, let name, let isHeld):
            if isHeld { Self.warn("\(name) could not be released; it becomes free when its TTL has passed") }
            handleClaimEnd(role)
        }
    }

    private mutating func handleClaimEnd(_ role: GroupLeaseName.Role) {
        switch role {
        case .workers: worker.handleRegistrationEnd(now: SystemClocks.monotonic)
        case .partition(let partition):
            commands.dismissGuardian(of: partition)
            worker.handleEnd(of: partition, now: SystemClocks.monotonic)
        }
    }
}
