internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Calls: from the caller to the core, and back.
extension ClientEngine {
    /// Begins a call. If the client has reached a limit, the call waits for its turn.
    mutating func submit(_ call: Call, _ continuation: CheckedContinuation<CallResult, Never>, _ now: MonotonicTime) {
        if call.isAbandoned, !call.request.continuesWhenAbandoned {
            return continuation.resume(returning: .failure(.notDone(.cancelled)))
        }
        if isDraining, call.request.endsWhenDraining {
            return continuation.resume(returning: .failure(.notDone(.stopped)))
        }
        call.startedAt = now
        switch call.request {
        case .pause(let time):
            pauses.append(Pause(call: call, continuation: continuation, end: now + Nanoseconds(time)))
            return
        case .drain:
            drainCalls.append(continuation)
            return beginDrain(now)
        case .release(let tenure):
            if let reason = endIfLost(tenure, now) { return continuation.resume(returning: .success(.ended(reason))) }
        case .acquire(let acquire, _, _, _): if acquire.wait != .none { warnIfHeldByThisClient(acquire.name) }
        default: break
        }
        let deadline: MonotonicTime = call.request.waitsForever ? .never : now + timeout(of: call)
        let entry = WaitingCalls.Entry(call: call, continuation: continuation, deadline: deadline)
        // Earlier calls come first.
        guard waitingCalls.isEmpty(WaitingCalls.Queue(call.request)), begin(entry, now) else {
            return waitingCalls.append(entry)
        }
    }

    private func timeout(of call: Call) -> Nanoseconds {
        call.timeout ?? Nanoseconds(thread.configuration.requestTimeout)
    }

    /// Submits the request of a call to the core. Returns false if the client has reached a limit.
    private mutating func begin(_ entry: WaitingCalls.Entry, _ now: MonotonicTime) -> Bool {
        let remaining: Nanoseconds = entry.deadline == .never ? timeout(of: entry.call) : entry.deadline - now
        let handle: RequestHandle
        do throws(SubmissionError) {
            handle = try submitRequest(of: entry.call, timeout: remaining, now)
        } catch {
            if error == .tooManyRequests || error == .tooManyLeases { return false }
            finish(entry.call, entry.continuation, .failure(LeaseholdError(error)))
            return true
        }
        add(OpenCall(handle: handle, call: entry.call, continuation: entry.continuation))
        if entry.call.isAbandoned { resumeAbandoned(Int(handle.slot)) }
        return true
    }

    /// Begins waiting calls while the limits allow it, and ends those that have waited for too long.
    mutating func submitWaitingCalls() {
        guard !waitingCalls.isEmpty else { return }
        let now = thread.now
        let countBefore = waitingCalls.count
        if now >= waitingCalls.nextDeadline {
            for entry in waitingCalls.remove(where: { now >= $0.deadline }) {
                finish(entry.call, entry.continuation, .failure(.notDone(.clientLimitReached)))
            }
        }
        var waiting = WaitingCalls()
        swap(&waiting, &waitingCalls)
        for queue in WaitingCalls.Queue.allCases { waiting.removeFirst(of: queue) { entry in begin(entry, now) } }
        swap(&waiting, &waitingCalls)
        if waitingCalls.count < countBefore { loop.scheduleTurn(of: 0) }
    }

    /// Ends the pauses whose time has passed, or all if the client drains.
    mutating func endPauses() {
        guard !pauses.isEmpty else { return }
        let (now, isDraining) = (thread.now, isDraining)
        pauses.removeAll { pause in
            guard isDraining || now >= pause.end else { return false }
            pause.continuation.resume(returning: .success(.paused))
            return true
        }
    }

    /// Resumes a caller, and reports the request.
    private func finish(
        _ call: Call, _ continuation: CheckedContinuation<CallResult, Never>, _ result: CallResult
    ) {
        if let environment = thread.environment {
            if case .success(let answer) = result, answer.isChange {
                environment.recordProgress()
            } else {
                environment.recordPoll()
            }
        }
        continuation.resume(returning: result)
        guard thread.callbackQueue.hasEventHandlers, let request = call.request.event else { return }
        var error: LeaseholdError?
        if case .failure(let failure) = result { error = failure }
        thread.callbackQueue.notify(.requestCompleted(request, Duration(thread.now - call.startedAt), error))
    }

    private mutating func submitRequest(
        of call: Call, timeout: Nanoseconds, _ now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        switch call.request {
        case .acquire(let acquire, let previous, _, _):
            return try loop.cores[0].acquire(
                acquire, isManaged: true, resuming: previous, timeout: timeout, now: now)
        case .release(let tenure):
            return try tenures.release(tenure, timeout: timeout, &loop.cores[0], now: now)
        case .update(let tenure, let value):
            let claim = ClaimReference(id: tenure.details.claim, name: tenure.name)
            return try loop.cores[0].update(Update(claim: claim, value: value), timeout: timeout, now: now)
        case .transfer(let tenure, let successor):
            let request = try tenures.transfer(tenure, to: successor, timeout: timeout, &loop.cores[0], now: now)
            guard let request else { throw .invalid(.ended(.expired)) }
            return request
        case .forceEnd(let forcedEnd):
            return try loop.cores[0].forceEnd(forcedEnd, timeout: timeout, now: now)
        case .quota(let quota): return try loop.cores[0].setQuota(quota, timeout: timeout, now: now)
        case .writeRecord(let write): return try loop.cores[0].writeRecord(write, timeout: timeout, now: now)
        case .records(let request): return try loop.cores[0].getRecords(request, timeout: timeout, now: now)
        case .get(let name, let isStale, _):
            return try loop.cores[0].get(
                name: name, stale: isStale, wantsRecordVersion: true, timeout: timeout, now: now)
        case .list(let prefix, let after, let limit, let isStale):
            return try loop.cores[0].list(
                prefix: prefix, after: after, limit: limit, stale: isStale, wantsRecordVersions: true, timeout: timeout,
                now: now)
        case .check(let token, let name): return try loop.cores[0].check(token, of: name, timeout: timeout, now: now)
        case .history(let name): return try loop.cores[0].getHistory(of: name, timeout: timeout, now: now)
        case .queue(let name): return try loop.cores[0].getQueue(of: name, timeout: timeout, now: now)
        case .quotas: return try loop.cores[0].getSettings(timeout: timeout, now: now)
        case .pause, .drain: throw .invalid(.malformed)
        }
    }

    // MARK: Calls in flight

    private mutating func add(_ call: OpenCall) {
        call.call.handle = call.handle
        let slot = Int(call.handle.slot)
        while calls.count <= slot { calls.append(nil) }
        // The core may have completed the previous request of this slot without having reported it yet.
        if let previous = calls[slot] { supersededCalls.append(previous) }
        calls[slot] = call
    }

    /// Removes the call of a completed request. Nil if no caller waits for it.
    private mutating func remove(_ handle: RequestHandle) -> OpenCall? {
        let slot = Int(handle.slot)
        if slot < calls.count, let open = calls[slot], open.handle == handle {
            calls[slot] = nil
            return open
        }
        return supersededCalls.firstIndex { $0.handle == handle }.map { supersededCalls.remove(at: $0) }
    }

    /// Handles the cancellation of a calling task. It may arrive before the call itself.
    mutating func abandon(_ call: Call, _ now: MonotonicTime) {
        call.isAbandoned = true
        guard let handle = call.handle else {
            hasAbandonedWaits = true
            return
        }
        let slot = Int(handle.slot)
        guard slot < calls.count, let open = calls[slot], open.handle == handle else { return }
        if call.request.continuesWhenAbandoned {
            resumeAbandoned(slot)
        } else {
            loop.cores[0].abandon(handle, now: now)
        }
    }

    /// Ends the cancelled calls that have sent nothing. A release continues to wait for its turn.
    ///
    /// One pass handles all cancellations of a turn. A pass for each would delay renewals when a large task group is
    /// cancelled.
    /// - Complexity: O(waiting calls + pauses)
    mutating func endAbandonedWaits() {
        guard hasAbandonedWaits else { return }
        hasAbandonedWaits = false
        pauses.removeAll { pause in
            if pause.call.isAbandoned { pause.continuation.resume(returning: .failure(.notDone(.cancelled))) }
            return pause.call.isAbandoned
        }
        for entry in waitingCalls.remove(where: { $0.call.isAbandoned && !$0.call.request.continuesWhenAbandoned }) {
            finish(entry.call, entry.continuation, .failure(.notDone(.cancelled)))
        }
    }

    /// Resumes a cancelled caller. The request continues.
    private mutating func resumeAbandoned(_ slot: Int) {
        guard let open = calls[slot] else { return }
        calls[slot] = nil
        tenures.abandonWait(for: open.handle)
        finish(open.call, open.continuation, .failure(.unknown(.cancelled)))
    }

    // MARK: Effects of the core

    /// Handles an effect of the core. All of them are dispatched here.
    mutating func handleEffect(_ effect: ClientEffect) {
        switch effect {
        case .completed(let handle, let result):
            tenures.handleCompletion(of: handle, result)
            guard let open = remove(handle) else { return }
            finish(open.call, open.continuation, callResult(for: open.call, result))
        case .leaseChanged(let handle, let state): handleLeaseChange(handle, state)
        case .watchUpdated(let handle, let update): handleWatchUpdate(update, of: handle)
        case .clusterChanged(let old, let new):
            thread.callbackQueue.notify(.clusterChanged(from: old.description, to: new.description))
        case .dial, .cancelDial, .send, .close: break
        }
    }

    private mutating func callResult(for call: Call, _ result: RequestResult) -> CallResult {
        switch result {
        case .notDone(.abandoned): .failure(.notDone(call.isAbandoned ? .cancelled : .stopped))
        case .notDone(.unreachable(let code)):
            .failure(
                .notDone(
                    LeaseholdError.NotDoneReason(
                        unreachable: code, message: loop.cores[0].connectionError?.message ?? "", loop.tlsFailure)))
        case .notDone(let reason): .failure(LeaseholdError(reason))
        case .unknown:
            .failure(
                .unknown(
                    call.isAbandoned ? .cancelled : stopDeadline != nil || call.isEndedByDrain ? .stopped : .timedOut))
        case .done(let answer): callResult(for: call, answer)
        }
    }

    private mutating func callResult(for call: Call, _ answer: RequestAnswer) -> CallResult {
        switch answer {
        case .acquired(let acquired): handleGrant(call, acquired)
        case .lease(let lease): .success(.lease(lease))
        case .page(let page): .success(.page(page))
        case .token(let token): .success(.checked(token.validity))
        case .history(let history): .success(.history(history.tenures))
        case .queue(let queue): .success(.queue(queue.waiters))
        case .settings(let settings): .success(.quotas(settings.quotas))
        case .outcome(.released(_, let reason)): .success(.ended(TenureEndReason(reason)))
        case .records(let response): .success(.records(response.page))
        case .outcome(.recordWritten(let version, _, _)): .success(.recordWritten(version: version))
        case .outcome(.updated): .success(.updated)
        case .outcome(.transferred(_, let token)): .success(.transferred(Lease.Token(token)))
        case .outcome(.endForced(_, let status)): .success(.administered(status))
        case .outcome(.quotaChanged): .success(.quotaChanged)
        case .outcome(.refused(.ended(let reason))):
            // A release succeeds if the claim has already ended.
            if case .release = call.request {
                .success(.ended(TenureEndReason(reason)))
            } else {
                .failure(.refused(.ended(TenureEndReason(reason))))
            }
        case .outcome(.refused(.alreadyDone)): .success(.alreadyDone)
        case .outcome(.refused(let error)): .failure(LeaseholdError(error))
        case .outcome, .renewed, .status, .rights, .bearerTokens, .callerStatus, .claimChanged, .leadershipTransferred,
            .members,
            .snapshot:
            .failure(.refused(.malformed))
        }
    }
}
