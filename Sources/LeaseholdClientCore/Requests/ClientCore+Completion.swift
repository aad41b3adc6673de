import LeaseModel
import LeaseholdBase
import LeaseholdWire

/// The end of a request: its result, and the cleanup of claims that nobody will use.
extension ClientCore {
    /// Reports the result of a request, and removes the request.
    mutating func complete(_ request: RequestIndex, with result: RequestResult) {
        guard requests[request].kind != .undo else { return requests.remove(request) }
        // A caller learns of a lost lease before it gets the result.
        if requests[request].kind == .transferLease { resolveTransfer(request, result) }
        if case .done(.outcome(.refused(let error))) = result { loseLease(ofRefused: request, error) }
        context.effects.append(.completed(requests.handle(request), result))
        guard requests[request].kind == .acquire else { return requests.remove(request) }
        if requests[request].acquire?.mayWait == true { hasLastWaitFailed = !result.isGrant }
        endAcquire(request)
        if case .unknown = result, !isShutDown { cancelUnknownAcquire(request) } else { requests.remove(request) }
    }

    /// Frees what a completed acquire has in the ``LeaseTable``.
    private mutating func endAcquire(_ request: RequestIndex) {
        leaveQueue(request)
        guard let acquire = requests[request].acquire, acquire.hasReservation else { return }
        leases.cancelReservation()
        if acquire.lastPosition != nil { context.failedWaiters.insert(requests.handle(request)) }
    }

    /// Replaces an acquire whose outcome is unknown by a cancel. Otherwise it could hold a lease that nobody uses (trap 66).
    private mutating func cancelUnknownAcquire(_ request: RequestIndex) {
        guard case .acquire(let acquire) = requests[request].message.command, let id = requests[request].message.id
        else { return requests.remove(request) }
        // A caller with its own ID may have got the lease through another client.
        guard requests[request].message.callerID == nil else {
            return requests.remove(request)
        }
        context.marks.hit(.acquireUndone)
        var cancel = Cancel(target: id, name: acquire.name)
        if let nonce = requests[request].message.nonce { cancel.nonce = nonce }
        requests.replace(request, by: cancel, timeout: Self.undoTimeout(ttl: acquire.ttl), now: context.now)
    }

    /// Sends a command that ends a claim which nobody uses (trap 66). It has no effect if the claim has already ended.
    mutating func undo(_ command: Command.Operation, ttl: Nanoseconds) {
        requests.addUndo(command, timeout: Self.undoTimeout(ttl: ttl), now: context.now)
    }

    /// Releases a claim that nobody uses.
    mutating func releaseUnused(_ claim: ClaimReference, ttl: Nanoseconds) { undo(.release(claim), ttl: ttl) }

    /// How long an undo is retried. After this time, the claim has expired in any case.
    private static func undoTimeout(ttl: Nanoseconds) -> Nanoseconds { Swift.max(ttl * 2, .seconds(10)) }
}

extension RequestResult {
    fileprivate var isGrant: Bool {
        if case .done(.acquired(let claim)) = self, case .holding = claim.status { true } else { false }
    }
}
