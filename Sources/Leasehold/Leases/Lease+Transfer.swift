internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore

extension Lease {
    /// Transfers the lease to a claim in its queue, ahead of all others. The new holder gets it like any other grant.
    ///
    /// Use this for planned changes, for example to let an upgraded instance lead.
    ///
    /// From the moment of the call, the lease is unusable: ``isStopping`` is true, ``check()`` throws, and a body is
    /// cancelled. That is no loss, and `lead` ends. If the transfer fails, the lease stays unusable until it is released.
    /// The cancellation of a body does not end the call.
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
        let transfer = tenure.beginTransfer(to: successor) { [tenure, thread] in
            _ = tenure.stop()
            tenure.work?.cancel()
            guard let thread else {
                _ = tenure.end(.transferred(to: successor))
                return Token(rawValue: tenure.token.rawValue &+ 1)
            }
            do throws(LeaseholdError) {
                return try await thread.perform(TransferRequest(tenure: tenure, successor: successor), timeout: timeout)
            } catch { throw tenure.errorOfFailedTransfer(error) }
        }
        if let transfer {
            return try await withTaskCancellationHandler {
                try await transfer.value
            } onCancel: {
                if !tenure.use.hasBody { transfer.cancel() }
            }
        }
        guard let loss = tenure.loss else { preconditionFailure("an unusable lease stays so") }
        throw loss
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
