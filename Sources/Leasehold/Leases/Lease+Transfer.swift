internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdWire

extension Lease {
    /// Transfers the lease to a claim in its queue, ahead of all others. The new holder gets it like any other grant.
    ///
    /// Use this for planned changes, for example to let an upgraded instance lead.
    ///
    /// The call first reads the lease for at most a second. If the lease is paused, the call fails and the work continues.
    /// Otherwise the lease becomes unusable before the transfer is sent: ``isStopping`` is true, ``check()`` throws, and
    /// a body is cancelled. That is no loss, and `lead` ends. If the transfer fails, the lease stays unusable until it is
    /// released. The cancellation of a body does not end the call.
    ///
    /// ```swift
    /// let waiters = try await client.waiters(for: lease.name)
    /// if let successor = waiters.first { try await lease.transfer(to: successor.claimID) }
    /// ```
    /// - Parameters:
    ///   - claim: A claim in the queue: ``LeaseWaiter/claimID``.
    ///   - timeout: Limits the whole call. The default is ``LeaseClient/Configuration/requestTimeout``.
    /// - Returns: The token of the new holder.
    /// - Throws: `.refused(.notWaiting)` if the claim is not in the queue, and `.refused(.transferBlocked)` if its
    ///   capacity does not allow the other holders, or an earlier waiter has a smaller capacity.
    ///   `.refused(.paused)` during a pause. ``LeaseLostError`` if the lease is lost before the transfer has taken effect.
    @discardableResult
    public func transfer(to claim: ClaimID, timeout: Duration? = nil) async throws -> Token {
        let successor = LeaseholdBase.ClaimID(claim.rawValue)
        let transfer = tenure.beginTransfer { [tenure, thread] in
            let remaining = try await thread?.refuseTransferDuringPause(of: tenure, timeout: timeout)
            // The grace may have ended during the read. Work that has merely returned still wants its transfer.
            if let loss = tenure.loss, loss.reason == .hung { throw loss }
            _ = tenure.withValidity { validity, now in validity.resign(.transferred(to: successor), now: now) }
            _ = tenure.stop()
            tenure.work?.cancel()
            guard let thread else {
                _ = tenure.end(.transferred(to: successor))
                return Token(rawValue: tenure.token.rawValue &+ 1)
            }
            do throws(LeaseholdError) {
                return try await thread.perform(
                    TransferRequest(tenure: tenure, successor: successor), timeout: remaining)
            } catch { throw tenure.errorOfFailedTransfer(error) }
        }
        if let transfer {
            return try await withTaskCancellationHandler {
                try await transfer.value
            } onCancel: {
                if !tenure.use.hasBody { transfer.cancel() }
            }
        }
        throw tenure.loss ?? tenure.lostError(TenureEndReason(.transferred(to: nil)))
    }
}

extension ClientThread {
    /// Throws if the lease is paused. The cluster would refuse the transfer too, but the work would have stopped by then.
    /// - Returns: What is left of the timeout.
    fileprivate func refuseTransferDuringPause(of tenure: SharedTenure, timeout: Duration?) async throws -> Duration {
        let timeout = timeout ?? configuration.requestTimeout
        let startedAt = now
        let response = try? await perform(
            CoreRequest.get(tenure.name, .linearizable), timeout: min(timeout / 2, .seconds(1)))
        if let pause = response?.pauses.filter({ $0.covers(tenure.name) }).endingLast {
            tenure.abandonTransfer()
            throw LeaseholdError.refused(.paused(LeasePause(pause)))
        }
        return max(timeout - Duration(now - startedAt), timeout / 2)
    }
}

extension SharedTenure {
    /// Returns the error for the caller of a transfer that has failed.
    fileprivate func errorOfFailedTransfer(_ error: LeaseholdError) -> any Error {
        switch (error, endReason) {
        // An unknown outcome ends the tenure too, but the caller must learn that the successor may hold the lease.
        case (.unknown, _): error.forCaller
        case (_, let reason?): lostError(reason)
        // The deadline had passed, and the client has not reported that yet.
        case (.refused(.ended), nil): lostError(.expiredLocally)
        default: error.forCaller
        }
    }
}

private struct TransferRequest: CallRequest {
    let tenure: SharedTenure
    let successor: ClaimID

    var traits: CallTraits { CallTraits(event: .transfer, continuesWhenAbandoned: true) }

    func submit(
        to engine: inout ClientEngine, timeout: Nanoseconds, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        let request = try engine.tenures.transfer(
            tenure, to: successor, timeout: timeout, &engine.loop.cores[0], now: now)
        guard let request else { throw .invalid(.ended(.expired)) }
        return request
    }

    func convert(_ answer: RequestAnswer, of _: Call, in _: inout ClientEngine) throws(LeaseholdError) -> Lease.Token {
        guard case .outcome(.transferred(_, let token)) = answer else { throw LeaseholdError(unexpected: answer) }
        return Lease.Token(token)
    }
}

extension LeaseClient.Event.Request {
    /// A lease was transferred.
    public static let transfer = Self("transfer")
}
