internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire

/// How much room a follower reserves for the response to a forwarded request.
extension StateMachine {
    /// The estimated size of a response. This node's own state shows how many claims a lease has.
    func estimatedResponseBytes(_ operation: RequestOperation, _ body: RawSpan, for identity: RawSpan, isAllowed: Bool)
        -> Int
    {
        let pauseBytes = pauseCount * Pause.maxEncodedBytes
        if operation == .list || operation == .jobs { return ReplicaLimits.forwardedPageBytes + pauseBytes }
        if operation == .assignment, let request = try? AssignmentRequest(decoding: body) {
            // A node forwards this when its state and its rules are outdated. Only a group with hundreds of workers
            // exceeds a page, at most eightfold. That makes 8 MiB in flight, a quarter of the limit for a peer.
            if request.worker == nil { return ReplicaLimits.forwardedPageBytes }
            return ReplicaLimits.forwardedResponseBytes + Limits.partitionsPerGroup * MemoryLayout<UInt16>.size
        }
        // The estimate decides whether the request is refused. It must not reveal the size of a lease (or whether there
        // is one) to a client that may not read it.
        guard isAllowed else { return ReplicaLimits.forwardedResponseBytes }
        if operation == .command {
            return ReplicaLimits.forwardedResponseBytes + estimatedRecordBytes(inResponseTo: body, for: identity)
        }
        if operation == .records, let request = try? RecordsRequest(decoding: body) {
            let name = Array(request.name.utf8)
            if request.isPrefix { return ReplicaLimits.forwardedPageBytes }
            return unsafe 1_024 + (record(named: name.span.bytes)?.byteCount ?? 0)
        }
        if operation == .get, let request = try? GetRequest(decoding: body) {
            return ReplicaLimits.forwardedResponseBytes + viewByteCount(ofLeaseNamed: request.name) + pauseBytes
        }
        if operation == .history, let request = try? HistoryRequest(decoding: body) {
            return ReplicaLimits.forwardedResponseBytes + historyByteCount(ofLeaseNamed: request.name)
        }
        if operation == .queue, let request = try? HistoryRequest(decoding: body) {
            return ReplicaLimits.forwardedResponseBytes + min(
                claimCount(ofLeaseNamed: request.name), Limits.holdersPerView) * 128
        }
        return ReplicaLimits.forwardedResponseBytes
    }

    private func estimatedRecordBytes(inResponseTo body: RawSpan, for identity: RawSpan) -> Int {
        guard recordCount > 0, let command = try? CommandView(body), command.wantedRecordCount > 0,
            command.acts(onlyFor: identity)
        else { return 0 }
        // Most renewals of a waiting claim grant nothing, but a holder gets its record each time that it asks.
        if command.kind == .renew {
            return heldRecordBytes(wantedBy: command, upTo: ReplicaLimits.recordBytesPerResponse)
        }
        guard case .acquire(let acquire) = command.operation, authorizationError(for: command) == nil else { return 0 }
        return record(named: acquire.name)?.byteCount ?? 0
    }
}
