internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

/// Calls: from the caller to the core, and back.
extension ClientEngine {
    /// Begins a call. If the client has reached a limit, the call waits for its turn.
    mutating func submit(
        _ call: any RequestCall, _ continuation: CheckedContinuation<CallResult, Never>, _ now: MonotonicTime
    ) {
        if call.isAbandoned, !call.traits.continuesWhenAbandoned {
            call.isFinished = true
            return continuation.resume(returning: .failure(.notDone(.cancelled)))
        }
        if isDraining, call.traits.endsWhenDraining {
            return continuation.resume(returning: .failure(.notDone(.stopped)))
        }
        call.startedAt = now
        if call.prepare(in: &self, now: now) {
            call.isFinished = true
            return continuation.resume(returning: .success(()))
        }
        if let tenure = call.traits.succeededJob { beginSuccessWait(of: call, tenure, now) }
        let deadline: MonotonicTime = call.traits.waitsForever ? .never : now + timeout(of: call)
        let entry = WaitingCalls.Entry(call: call, continuation: continuation, deadline: deadline)
        // Earlier calls come first.
        guard waitingCalls.isEmpty(call.traits.queue), begin(entry, now) else {
            return waitingCalls.append(entry)
        }
    }

    private func timeout(of call: any RequestCall) -> Nanoseconds {
        call.timeout ?? Nanoseconds(thread.configuration.requestTimeout)
    }

    /// Submits the request of a call to the core. Returns false if the client has reached a limit.
    private mutating func begin(_ entry: WaitingCalls.Entry, _ now: MonotonicTime) -> Bool {
        let remaining: Nanoseconds = entry.deadline == .never ? timeout(of: entry.call) : entry.deadline - now
        let handle: RequestHandle
        do throws(SubmissionError) {
            handle = try entry.call.submit(to: &self, timeout: remaining, now: now)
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
            pause.continuation.resume(returning: .success(()))
            return true
        }
    }

    /// Resumes a caller, and reports the request.
    /// - Parameter isChange: Whether the call has changed the state of the cluster.
    func finish(
        _ call: any RequestCall, _ continuation: CheckedContinuation<CallResult, Never>, _ result: CallResult,
        isChange: Bool = false
    ) {
        if isChange { thread.environment?.recordProgress() } else { thread.environment?.recordPoll() }
        call.isFinished = true
        continuation.resume(returning: result)
        guard thread.callbackQueue.hasEventHandlers else { return }
        var error: LeaseholdError?
        if case .failure(let failure) = result { error = failure }
        thread.callbackQueue.notify(.requestCompleted(call.traits.event, Duration(thread.now - call.startedAt), error))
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
        if open.call.traits.continuesWhenAbandoned {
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
        for entry in waitingCalls.remove(where: { $0.call.isAbandoned && !$0.call.traits.continuesWhenAbandoned }) {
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
            cleanupTimer.recordResult(result)
            guard let open = remove(handle) else { return }
            let callResult = callResult(for: open.call, result)
            if case .failure = callResult { open.call.wasQueued = loop.cores[0].wasQueued(handle) }
            var isChange = false
            if case .success = callResult, case .done(let answer) = result { isChange = answer.isChange }
            finish(open.call, open.continuation, callResult, isChange: isChange)
        case .leaseChanged(let handle, let state): handleLeaseChange(handle, state)
        case .watchUpdated(let handle, let update): handleWatchUpdate(update, of: handle)
        case .clusterChanged(let old, let new):
            thread.callbackQueue.notify(.clusterChanged(from: old.description, to: new.description))
        case .dial, .cancelDial, .send, .close: break
        }
    }

    private mutating func callResult(for call: any RequestCall, _ result: RequestResult) -> CallResult {
        switch result {
        case .notDone(.abandoned): .failure(.notDone(call.isAbandoned ? .cancelled : .stopped))

        case .notDone(let reason): .failure(LeaseholdError(reason))
        case .unknown:
            .failure(
                .unknown(
                    call.isAbandoned ? .cancelled : stopDeadline != nil || call.isEndedByDrain ? .stopped : .timedOut))
        case .done(let answer): call.accept(answer, in: &self)
        }
    }
}

extension RequestAnswer {
    /// Whether a call that has succeeded with this answer has changed the state of the cluster.
    fileprivate var isChange: Bool {
        switch self {
        case .outcome(.refused(.alreadyDone)): false
        case .acquired, .outcome: true
        default: false
        }
    }
}
