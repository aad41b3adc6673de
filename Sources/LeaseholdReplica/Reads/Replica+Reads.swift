internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

extension Replica {
    // MARK: Requests

    /// Handles a read. A linearizable read waits until a quorum confirms that this node still leads. A stale read is
    /// answered at once from the entries that are applied here.
    mutating func handleRead(
        _ operation: RequestOperation, _ body: RawSpan, _ requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        let query: ReadQuery
        let isStale: Bool
        do throws(ReadRequestError) {
            (query, isStale) = try Self.decodeRead(operation, body, as: identity)
        } catch {
            switch error {
            case .invalidName: return refuseInvalidRequest(requester, with: .nameInvalid)
            case .malformed:
                return refuseRequest(requester, with: .unreadable)
            case .clientTooOld: return refuseRequest(requester, with: .clientTooOld)
            }
        }
        if isStale { return respondFromOwnState(to: query, from: requester, as: identity, now: now) }
        addRead(query, from: requester, as: identity, isUrgent: operation.isUrgent(body), now: now)
    }

    /// Answers a read at once, if the share of its identity in this turn has room.
    mutating func respondFromOwnState(
        to query: ReadQuery, from requester: Requester, as identity: RawSpan, now: TimeReading
    ) {
        // A driver stops reading from a connection with much output, but not from a channel.
        if output.channels.isWindowFull(requester.connection) { return refuseSlowReader(requester) }
        guard var ticket = admit(requester, as: identity, to: .localReads, units: 1, isUrgent: false) else { return }
        ticket.units = respondToRead(query, from: requester, staleness: staleness(at: now))
        admission.take(ticket)
    }

    /// Adds a read that is answered once a quorum has confirmed that this node still leads.
    mutating func addRead(
        _ query: ReadQuery, from requester: Requester, as identity: RawSpan, isUrgent: Bool = false,
        now: TimeReading
    ) {
        guard raft.isLeader, stopState == .running else { return respondNotLeader(to: requester) }
        // A unit stands for the memory of an ordinary read.
        let units = if case .outcomeWithoutEntry(let command) = query { 1 + command.count / 512 } else { 1 }
        guard let ticket = admit(requester, as: identity, to: .reads, units: units, isUrgent: isUrgent) else { return }
        guard let number = raft.requestRead(now: now) else {
            admission.release(ticket)
            output.hit(.readNotReady)
            return refuseRequest(requester, with: Refusal(.notReady, retryAfter: .milliseconds(5)))
        }
        reads.add(
            PendingReads.Read(
                number: number, requester: requester, query: query, ticket: ticket,
                forwardedIdentity: isForwarded(requester) ? identity.copiedBytes : nil))
    }

    private enum ReadRequestError: Error {
        case invalidName, malformed
        /// The client would take the details of the response for a part of its body.
        case clientTooOld
    }

    private static func decodeRead(
        _ operation: RequestOperation, _ body: RawSpan, as identity: RawSpan
    ) throws(ReadRequestError) -> (query: ReadQuery, isStale: Bool) {
        func checked(_ name: RawSpan) throws(ReadRequestError) -> [UInt8] {
            guard name.leaseNameError == nil else { throw .invalidName }
            return name.copiedBytes
        }
        switch operation {
        case .get:
            guard let request = try? GetRequest(decoding: body) else { throw .malformed }
            guard request.wantsDetails else { throw .clientTooOld }
            return (.get(name: try checked(request.name), after: request.after), request.stale)
        case .list, .jobs:
            guard let request = try? ListRequest(decoding: body) else { throw .malformed }
            guard request.wantsDetails else { throw .clientTooOld }
            guard request.after.byteCount <= Limits.nameBytes else { throw .invalidName }
            let prefix = request.prefix.byteCount > 0 ? try checked(request.prefix) : []
            if operation == .jobs {
                return (.jobs(prefix: prefix, after: request.after.copiedBytes, limit: request.limit), false)
            }
            let query = ReadQuery.list(
                prefix: prefix, after: request.after.copiedBytes, limit: request.limit,
                identitiesFor: request.wantsIdentities ? identity.copiedBytes : nil)
            return (query, request.stale)
        case .token:
            guard let request = try? TokenRequest(decoding: body) else { throw .malformed }
            return (.token(request.token, name: try checked(request.name)), false)
        case .history, .queue:
            guard let request = try? HistoryRequest(decoding: body) else { throw .malformed }
            guard request.wantsDetails else { throw .clientTooOld }
            let name = try checked(request.name)
            return (operation == .queue ? .queue(name: name) : .history(name: name), false)
        case .records:
            guard let request = try? RecordsRequest(decoding: body) else { throw .malformed }
            guard request.after.utf8.count <= Limits.nameBytes else { throw .invalidName }
            let name = Array(request.name.utf8)
            if !request.isPrefix || !name.isEmpty { _ = try unsafe checked(name.span.bytes) }
            return (.records(request), request.isStale)
        case .settings: return (.settings(reader: identity.copiedBytes), false)
        case .members: return (.members, false)
        case .rights: return (.rights, false)
        case .credentials:
            guard let after = try? CredentialsRequest.decode(body) else { throw .malformed }
            return (.credentials(after: after), false)
        case .readIndex: return (.readIndex, false)
        case .command, .status, .transfer, .changeMembers, .snapshot, .watch, .cancelWatch, .checkIdentity,
            .followClaims,
            .assignment, .initialize:
            throw .malformed
        }
    }

    // MARK: Responses

    /// Answers the confirmed reads, as many as this turn has room for. Everything that was committed when they arrived
    /// is applied.
    ///
    /// The others wait for the next turn. Their confirmation remains valid: a newer state is still one between request
    /// and response.
    mutating func respondToConfirmedReads() {
        reads.recordApplied(appliedIndex)
        while reads.hasRoomThisTurn, let read = reads.nextConfirmed() {
            let session = sessions[read.requester.connection]
            if let cause = causeOfBackpressure(on: read.requester.connection) {
                output.hit(.readPaused)
                reads.pause(read, waitingFor: cause, now: turn.endedAt)
                reads.charge(0)
                continue
            }
            admission.release(read.ticket)
            let identity = read.forwardedIdentity ?? session?.identity.bytes ?? []
            reads.charge(session == nil ? 0 : unsafe respond(to: read, as: identity.span.bytes))
        }
        if reads.hasConfirmed { output.hit(.readsDeferred) }
    }

    /// Answers a confirmed read, and returns its cost in bytes.
    private mutating func respond(to read: PendingReads.Read, as identity: RawSpan) -> Int {
        let start = output.bytes.count
        // The right may have been removed since the request arrived.
        if let error = authorizationError(for: identity, read.query) {
            refuseInvalidRequest(read.requester, with: error)
        } else if case .outcomeWithoutEntry(let command) = read.query {
            respondWithoutEntry(to: command, from: read.requester, as: identity)
        } else {
            return respondToRead(read.query, from: read.requester, staleness: .zero)
        }
        return output.bytes.count - start
    }

    /// When reads that were deferred to the next turn are due: at once.
    var readsDeadline: MonotonicTime { reads.hasConfirmed ? turn.endedAt : .never }

    /// How old this node's state may be.
    ///
    /// A leader's state is as old as its last confirmation by a quorum. A leader that was paused does not know yet that
    /// it has been replaced, but its clock shows how long that confirmation was ago.
    func staleness(at now: TimeReading) -> Nanoseconds {
        if appliedIndex >= committedIndex, let confirmed = raft.leadershipConfirmedAt(now: now) {
            return max(.zero, now.monotonic - confirmed)
        }
        return health.staleness.staleness(applied: appliedIndex, writtenAt: machine.wallTime, now: now)
    }

    /// Sends the response to a read.
    /// - Returns: Its cost: the bytes of the response, and a surcharge for the claims that were examined. Many short
    ///   responses about a lease with many claims could otherwise take longer than a turn may.
    @discardableResult
    mutating func respondToRead(_ query: ReadQuery, from requester: Requester, staleness: Nanoseconds) -> Int {
        let start = output.bytes.count
        let examinedClaims = sendResponse(to: query, from: requester, staleness: staleness)
        let checkedQuotas = if case .settings = query { machine.quotaCount } else { 0 }
        return output.bytes.count - start + examinedClaims * ReplicaLimits.readBytesPerClaim
            + checkedQuotas * ReplicaLimits.readBytesPerQuota
    }

    /// - Returns: How many claims were examined, at most.
    private mutating func sendResponse(to query: ReadQuery, from requester: Requester, staleness: Nanoseconds) -> Int {
        let start = output.bytes.count
        var examinedClaims = 0
        let metadata = ReadMetadata(index: appliedIndex, staleness: staleness)
        let frame: Int
        var details: [UInt8] = []
        switch query {
        case .members:
            respondMembers(to: requester)
            return 0
        case .denial(let error, let isOfRead):
            respondToDeniedRequest(requester, with: error, isOfRead: isOfRead)
            return 0
        case .outcomeWithoutEntry: preconditionFailure("such a read is confirmed, and answered with its identity")
        case .get(let name, let after):
            details = Self.beginDetails(with: unsafe machine.pauses(covering: name.span.bytes))
            examinedClaims = unsafe machine.claimCount(ofLeaseNamed: name.span.bytes)
            frame = responseHeader(for: requester, .lease).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            unsafe machine.encodeLease(
                named: name.span.bytes, after: after, into: &output.bytes, details: &details)
            if let completion = unsafe machine.completion(ofLeaseNamed: name.span.bytes) {
                completion.encode(into: &output.bytes)
            }
        case .list(let prefix, let after, let limit, let reader):
            details = Self.beginDetails(with: unsafe machine.pauses(overlapping: prefix.span.bytes))
            frame = responseHeader(for: requester, .page).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            let includesIdentities =
                reader.map { unsafe machine.rights.allows($0.span.bytes, .administer, RawSpan()) } ?? false
            let maxBytes = includesIdentities ? 256 << 10 : 512 << 10
            examinedClaims = unsafe machine.encodeList(
                prefix: prefix.span.bytes, after: after.span.bytes, limit: limit,
                maxBytes: isForwarded(requester) ? ReplicaLimits.forwardedPageBytes : maxBytes,
                includesIdentities: includesIdentities, into: &output.bytes, details: &details
            )
        case .token(let token, let name):
            examinedClaims = unsafe machine.claimCount(ofLeaseNamed: name.span.bytes)
            frame = responseHeader(for: requester, .token).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            // The last entry may be as old as a pulse interval, and the client relies on the remaining time.
            let elapsed = raft.leaderLogTime.map { clock in clock - machine.logTime } ?? .zero
            unsafe machine.validity(of: token, ofLeaseNamed: name.span.bytes).advanced(by: elapsed)
                .encode(into: &output.bytes)
        case .history(let name):
            frame = responseHeader(for: requester, .history).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            unsafe machine.encodeHistory(
                ofLeaseNamed: name.span.bytes, into: &output.bytes, details: &details)
        case .queue(let name):
            examinedClaims = unsafe machine.claimCount(ofLeaseNamed: name.span.bytes)
            frame = responseHeader(for: requester, .queue).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            let queue = unsafe machine.queue(ofLeaseNamed: name.span.bytes)
            queue.encode(into: &output.bytes)
            queue.encodeDetails(into: &details)
        case .records(let request):
            if !request.isPrefix {
                examinedClaims = unsafe machine.claimCount(ofLeaseNamed: Array(request.name.utf8).span.bytes)
            }
            frame = responseHeader(for: requester, .records).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            readRecords(request, isForwarded: isForwarded(requester)).encode(into: &output.bytes)
        case .jobs(let prefix, let after, let limit):
            details = Self.beginDetails(with: unsafe machine.pauses(overlapping: prefix.span.bytes))
            frame = responseHeader(for: requester, .jobs).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            let page = unsafe machine.jobPage(
                prefix: prefix.span.bytes, after: after.span.bytes, limit: limit,
                maxBytes: ReplicaLimits.forwardedPageBytes)
            page.encode(into: &output.bytes)
            page.encodeDetails(into: &details)
        case .settings(let reader):
            frame = responseHeader(for: requester, .settings).begin(in: &output.bytes)
            let quotas = machine.quotas.filter { use in
                unsafe machine.rights.allows(reader.span.bytes, .read, Array(use.quota.prefix.utf8).span.bytes)
            }
            SettingsResponse.encode(machine.settings, quotas: quotas, into: &output.bytes)
        case .rights:
            frame = responseHeader(for: requester, .rights).begin(in: &output.bytes)
            machine.rights.encode(into: &output.bytes)
        case .credentials(let id):
            frame = responseHeader(for: requester, .credentials).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
            let page = machine.credentials.page(after: id, maxBytes: ReplicaLimits.forwardedPageBytes)
            page.encode(into: &output.bytes)
        case .caller(let caller):
            frame = responseHeader(for: requester, .identityStatus).begin(in: &output.bytes)
            status(of: caller).encode(into: &output.bytes)
        case .readIndex:
            frame = responseHeader(for: requester, .readIndex).begin(in: &output.bytes)
            metadata.encode(into: &output.bytes)
        }
        ResponseHeader.finish(at: frame, details: details, in: &output.bytes)
        output.send(from: start, to: requester.connection)
        return examinedClaims
    }

    static func beginDetails(with pauses: [Pause]) -> [UInt8] {
        var details: [UInt8] = []
        pauses.encode(into: &details)
        return details
    }

    private func readRecords(_ request: RecordsRequest, isForwarded: Bool) -> RecordPage {
        let (name, after) = (Array(request.name.utf8), Array(request.after.utf8))
        guard request.isPrefix else {
            return unsafe machine.recordPage(named: name.span.bytes, withContent: request.wantsContent)
        }
        return unsafe machine.recordPage(
            prefix: name.span.bytes, after: after.span.bytes, limit: request.limit, withContent: request.wantsContent,
            maxBytes: isForwarded ? ReplicaLimits.forwardedPageBytes : 512 << 10)
    }

    /// Whether the request was forwarded by a follower. Then the response shares its connection with consensus.
    func isForwarded(_ requester: Requester) -> Bool {
        if case .peer = sessions[requester.connection]?.role { return true }
        return false
    }
}
