import LeaseModel
import LeaseholdBase

@testable import LeaseholdWire

extension FrameSamples {
    private static let metadata = ReadMetadata(index: LogIndex(30), staleness: .seconds(31))
    private static let completion = Completion(
        of: "monday", claimID: ClaimID(32), token: FencingToken(33), holder: "é", startedAt: WallTime(34),
        endedAt: WallTime(35))

    private static let pause = Pause(
        prefix: "é", by: "ana", note: "why", pausedAt: WallTime(36), remaining: .seconds(37))

    /// Adds responses whose encoder writes the whole frame.
    private mutating func response<Value: Equatable>(
        _ kind: ResponseKind, _ values: [Value], suffix: String = "",
        frame encode: (Value, ResponseHeader, inout [UInt8]) -> Void,
        _ decode: @escaping (RawSpan) throws -> Value
    ) {
        let header = ResponseHeader(
            correlation: correlation, logTime: LogTime(1), kind: kind)
        for value in values {
            add("response-\(kind.rawValue)\(suffix)") {
                encode(value, header, &$0)
            } matches: {
                let view = try ClientResponseView(decoding: $0)
                return (view.header, try decode(view.body)) == (header, value)
            }
        }
    }

    private mutating func response<Value: Equatable>(
        _ kind: ResponseKind, _ values: [Value], suffix: String = "", body encode: (Value, inout [UInt8]) -> Void,
        _ decode: @escaping (RawSpan) throws -> Value
    ) {
        func encodeFrame(_ value: Value, _ header: ResponseHeader, _ bytes: inout [UInt8]) {
            let start = header.begin(in: &bytes)
            encode(value, &bytes)
            FrameWriter.finish(at: start, in: &bytes)
        }
        response(kind, values, suffix: suffix, frame: encodeFrame, decode)
    }

    /// Adds the response to a read that has details. The stored frame omits them, so the decoder gets valid ones.
    /// They can change the value, so only its body is compared.
    private mutating func detailedRead<Value>(
        _ kind: ResponseKind, _ value: Value, _ encode: @escaping (Value, inout [UInt8]) -> Void,
        details: [UInt8] = Array(repeating: 0, count: 128), decode: @escaping (RawSpan, RawSpan) throws -> Value
    ) {
        func body(_ value: Value) -> [UInt8] {
            var bytes: [UInt8] = []
            encode(value, &bytes)
            return bytes
        }
        read(kind, [body(value)], { $1 += $0 }, { body(try decode($0, details.span.bytes)) })
    }

    /// Adds responses that begin with the metadata of a read.
    private mutating func read<Value: Equatable>(
        _ kind: ResponseKind, _ values: [Value], _ encode: (Value, inout [UInt8]) -> Void,
        _ decode: @escaping (RawSpan) throws -> Value
    ) {
        func encodeBody(_ value: Value, _ bytes: inout [UInt8]) {
            Self.metadata.encode(into: &bytes)
            encode(value, &bytes)
        }
        response(kind, values, body: encodeBody, decode)
    }

    private mutating func outcomes(_ suffix: String, tagOffset: Int, _ values: [Outcome]) {
        let renewed: [ClaimStatus] = [.waiting(position: 1), .unknown]
        response(.outcome, values, suffix: suffix, body: { $0.encode(statuses: renewed.span, into: &$1) }) {
            var reader = ByteReader($0)
            var statuses: [ClaimStatus] = []
            let outcome = try Outcome(decoding: &reader, statuses: &statuses)
            guard outcome != .renewed || statuses == renewed else { throw ByteDecodingError.invalid }
            return outcome
        }
        tag(at: Self.responseBody + tagOffset)
    }

    mutating func addOutcomes() {
        let (holding, attempts) = (
            ClaimStatus.holding(token: token, validFor: .seconds(1)), FailedAttempts("é", count: 2)
        )
        outcomes(
            "", tagOffset: 0,
            [
                .acquired(claim: claim, holding), .renewed, .released(claim: claim, .released), .cancelled(.nothing),
                .updated(claim: claim), .settingsChanged, .refused(.overloaded), .endForced(claim: claim, holding),
                .transferred(to: claim, token: token), .quotaChanged, .quarantineEnded(remaining: .seconds(1)),
                .rightsChanged(version: 1), .rightsUnchanged(version: 2), .credential(.unknown),
                .recordWritten(version: 1, claim: claim, holding), .jobForgotten(wasKnown: true),
                .pauseChanged(wasPaused: true),
            ])
        let statuses: [ClaimStatus] = [
            .unknown, .waiting(position: 1), holding,
            .ending(.revoked, validFor: .seconds(1), note: EndNote(by: "ana", note: "why")),
            .ended(.transferred, note: .transferred(to: claim)), .ended(.released, note: .succeeded),
            .ended(.cancelled, note: .alreadyDone(Self.completion)),
            .ended(.cancelled, note: .attemptsExhausted(attempts)),
        ]
        outcomes("-status", tagOffset: 9, statuses.map { .acquired(claim: claim, $0) })
        outcomes("-reason", tagOffset: 9, EndReason.allCases.map { .released(claim: claim, $0) })
        let cancellations: [Cancellation] = [
            .ended(claim: claim), .remembered, .hadEnded(claim: claim, .expired), .nothing,
        ]
        outcomes("-cancellation", tagOffset: 1, cancellations.map { .cancelled($0) })
        let credentials: [CredentialOutcome] = [
            .created(CredentialID(1)), .revoked(at: LogIndex(2)), .unknown, .limitReached,
        ]
        outcomes("-credential", tagOffset: 1, credentials.map { .credential($0) })
        let errors: [LeaseError] = [
            .nameInvalid, .holderInvalid, .valueTooLong, .ttlOutOfRange(minimum: .seconds(1), maximum: .seconds(2)),
            .capacityMismatch, .notSupported,
            .held(.init(name: "é", holder: "h", token: token, remaining: .seconds(1))),
            .claimUnknown, .ended(.expired), .requestExpired, .requestReused, .overloaded, .malformed, .settingInvalid,
            .quarantined(remaining: .seconds(1)), .notWaiting, .quotaExceeded(prefix: "é", limit: 1),
            .budgetExceeded(service: "é", available: 1, expected: 2), .budgetInvalid, .alreadyDone(Self.completion),
            .denied(identity: "client/a", .administer, name: "é", readable: ["b"]), .recordTooLong,
            .versionMismatch(current: 1),
            .versionRequired, .recordQuotaExceeded(prefix: "é"), .nameReserved, .partitionCountMismatch(current: 1),
            .transferBlocked, .stateFull(.jobs), .attemptsExhausted(attempts), .paused(Self.pause),
        ]
        response(.invalidRequest, errors, frame: { $1.encodeFrame(invalidRequest: $0, into: &$2) }) {
            var reader = ByteReader($0)
            let error = try LeaseError(decoding: &reader)
            if case .unrecognized = error { throw ByteDecodingError.unsupported }
            return error
        }
        tag(at: Self.responseBody)
    }

    /// The stored state has the details of the other reads.
    mutating func addResponseWithDetails() {
        let details = HolderDetails(
            grantedAt: WallTime(1), duration: .seconds(2), identity: "client/a", occurrence: "monday",
            revocation: EndNote(by: "ana", note: "why"))
        let holder = LeaseView.Holder(
            claimID: claim, token: token, label: "h", value: [], ttl: .seconds(5), remaining: .seconds(2),
            details: details)
        var response = LeaseResponse(
            metadata: Self.metadata, lease: LeaseView(name: "é", capacity: 1, holders: [holder], waiterCount: 0))
        response.pauses = [Self.pause]
        add("details") { bytes in
            let start = ResponseHeader(correlation: CorrelationID(5), logTime: LogTime(1), kind: .lease).begin(
                in: &bytes)
            response.metadata.encode(into: &bytes)
            response.lease.encode(into: &bytes)
            var encoded: [UInt8] = []
            response.pauses.encode(into: &encoded)
            details.encode(into: &encoded)
            ResponseHeader.finish(at: start, details: encoded, in: &bytes)
        } matches: { [response] in
            let view = try ClientResponseView(decoding: $0)
            return try LeaseResponse(decoding: view.body, details: view.details) == response
        }
    }

    mutating func addReadResponses() {
        let holder = LeaseView.Holder(
            claimID: claim, token: token, label: "h", value: [1], ttl: .seconds(5), remaining: .seconds(2), capacity: 6)
        let delay = LeaseView.LockDelay(
            claimID: ClaimID(9), token: FencingToken(10), label: "d", remaining: .seconds(11))
        let lease = LeaseView(name: "é", capacity: 7, holders: [holder], waiterCount: 8, lockDelays: [delay])
        detailedRead(.lease, LeaseResponse(metadata: Self.metadata, lease: lease, completion: Self.completion)) {
            $0.lease.encode(into: &$1)
            $0.completion?.encode(into: &$1)
        } decode: {
            try LeaseResponse(decoding: $0, details: $1)
        }
        let page = LeaseViewPage(leases: [lease], hasMore: true, index: LogIndex(9))
        detailedRead(.page, page, { $0.encode(into: &$1) }) { try LeasePageResponse(decoding: $0, details: $1).page }
        let validities: [TokenValidity] = [.current(validFor: .seconds(1), capacity: 2), .notCurrent(newest: token)]
        read(.token, validities, { $0.encode(into: &$1) }, { try TokenResponse(decoding: $0).validity })
        tag(at: Self.responseBody + 16)
        let tenure = TenureView(
            claimID: claim, token: token, holder: "h", logTimes: LogTime(1)..<LogTime(2), grantedAt: WallTime(5),
            endedAt: WallTime(7),
            reason: .released, note: .succeeded, identity: "client/a", renewedAt: WallTime(6),
            timeWithoutLeader: .seconds(8))
        detailedRead(.history, [tenure]) { tenures, bytes in
            bytes.append(uint32: UInt32(tenures.count))
            for tenure in tenures { tenure.encode(into: &bytes) }
        } decode: {
            try HistoryResponse(decoding: $0, details: $1).tenures
        }
        let waiters = [QueueView.Waiter(claimID: claim, label: "h", remaining: .seconds(1), capacity: 2)]
        detailedRead(.queue, waiters, { QueueView(waiters: $0).encode(into: &$1) }) {
            try QueueResponse(decoding: $0, details: $1).waiters
        }
        let credential = Credential(
            id: CredentialID(1), identity: "client/a", note: "é", creator: "admin/b", createdAt: WallTime(2),
            expiresAt: WallTime(3))
        let credentials = CredentialPage(credentials: [credential], hasMore: true)
        read(.credentials, [credentials], { $0.encode(into: &$1) }, { try CredentialsResponse(decoding: $0).page })
        let records = RecordPage(records: [record], hasMore: true, holder: .init(claimID: claim, label: "h"))
        read(.records, [records], { $0.encode(into: &$1) }, { try RecordsResponse(decoding: $0).page })
        let job = JobView(
            name: "é", period: .seconds(60), lastSuccess: JobRun(Self.completion, reason: .released, isForced: false),
            lastFailure: JobRun(Self.completion, reason: .expired, isForced: true), done: ["monday"],
            overdueIn: .seconds(-5))
        let jobs = JobViewPage(jobs: [job], hasMore: true)
        var jobDetails: [UInt8] = []
        [Pause]().encode(into: &jobDetails)
        jobs.encodeDetails(into: &jobDetails)
        detailedRead(.jobs, jobs, { $0.encode(into: &$1) }, details: jobDetails) {
            try JobsResponse(decoding: $0, details: $1).page
        }
        response(.readIndex, [Self.metadata], body: { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        var worker = GroupView.Worker(id: WorkerID(1), label: "h")
        (worker.state, worker.declinedCount) = (.silent, 3)
        let contents: [AssignmentResponse.Content] = [
            .unchanged, .notice, .worker(WorkerAssignment(workersVersion: 1, rollCall: claim, partitions: [2, 5])),
            .group(
                GroupView(
                    workers: [worker], registeredCount: 1, partitions: [.init(owner: 0, token: token, target: nil)])),
        ]
        let assignments = contents.map { AssignmentResponse(metadata: Self.metadata, version: 6, content: $0) }
        response(.assignment, assignments, frame: { $0.encodeFrame($1, into: &$2) }, { try .init(decoding: $0) })
        tag(at: Self.responseBody + 24)
        let quotas = [QuotaUsage(quota: Quota(prefix: "é", maxClaims: 2), claimCount: 1)]
        var settings = Settings.initial
        settings.tenuresPerLease = 5
        response(.settings, [quotas], body: { SettingsResponse.encode(settings, quotas: $0, into: &$1) }) {
            let response = try SettingsResponse(decoding: $0)
            return response.settings == settings ? response.quotas : []
        }
        var rights = ClusterRights()
        _ = rights.setRules([RightsRule(identity: "client/*", right: .hold, prefix: "é")], version: 1)
        _ = "client/eve".withBytes { rights.setBlocked($0, true) }
        response(.rights, [rights], body: { $0.encode(into: &$1) }) {
            var reader = ByteReader($0)
            return try ClusterRights(decoding: &reader)
        }
    }

    mutating func addNodeResponses() {
        var status = NodeStatus(
            cluster: cluster, identity: node, role: .leader, term: Term(3), leader: member.id, last: LogIndex(6),
            commit: LogIndex(5), applied: LogIndex(4), process: 7, clientAddress: "a:1", peerAddress: "b:2",
            digestHigh: 12,
            digestLow: 13, clock: .slow, levels: levels, version: ProgramVersion(number: "1.2.3", commit: "c"),
            staleness: .seconds(14), quarantine: .seconds(15),
            timing: NodeTiming(heartbeat: .seconds(16), electionTimeout: .seconds(17)),
            protection: ProtectionStatus(
                kind: .tls, certificateRemaining: .seconds(18), plaintextConnections: 19, certificateRejection: "é"),
            isDiskLow: true, readiness: .catchingUp,
            members: [MemberStatus(node: member.id, isVoter: true, peerAddress: "c:3", clientAddress: "d:4")])
        (status.conditions, status.automation) = (
            [condition], AutomationStatus(declared: ["a"], state: .waiting, message: "é")
        )
        response(.status, [status], body: { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        for kind in [ResponseKind.notLeader, .transferred, .attemptOutcomeUnknown] {
            response(
                kind, [leader, .init(.noCluster), .init(.noQuorum(reached: 1, voters: 3))],
                frame: { $0.encodeFrame($1, as: kind, into: &$2) }, { try .init(decoding: $0) })
        }
        let refusals = [ErrorCode.overloaded, .notReady, .denied].enumerated().map {
            Refusal($1, scope: Refusal.Scope.allCases[$0 % 3], retryAfter: .seconds(1), message: "é")
        }
        response(.refused, refusals, frame: { $0.encodeFrame($1, into: &$2) }, { try .init(decoding: $0) })
        response(.unknown, [0], body: { _, _ in }, { $0.byteCount })
        let members = MemberList(cluster: cluster, members: [.init(member: member, isVoter: true)])
        response(.members, [members], frame: { $0.encodeFrame($1, into: &$2) }, { try .init(decoding: $0) })
        func encodeStep(_ step: SnapshotResponse, _ header: ResponseHeader, _ bytes: inout [UInt8]) {
            switch step {
            case .begun(let reference): SnapshotResponse.encodeFrame(begun: reference, header, into: &bytes)
            case .chunk(let chunk):
                SnapshotResponse.encodeFrame(
                    chunk: chunk.bytes.span.bytes, at: chunk.offset, of: chunk.reference, header, into: &bytes)
            }
        }
        let chunk = SnapshotChunk(reference: snapshot, offset: 1, bytes: [2])
        response(.snapshot, [.begun(snapshot), .chunk(chunk)], frame: encodeStep) { try .init(decoding: $0) }
        tag(at: Self.responseBody)
        let started = WatchStartedResponse(topic: 1, position: position)
        response(.watchStarted, [started], frame: { $0.encodeFrame($1, into: &$2) }, { try .init(decoding: $0) })
        let identities: [IdentityStatus] = [.refused, .withoutRights(Identity("client/a") ?? .anonymous), .accepted]
        response(.identityStatus, identities, body: { $0.encode(into: &$1) }, { try .init(decoding: $0) })
        tag(at: Self.responseBody)
        let followed: [FollowedClaims] = [.waiting(shortestTTL: .seconds(1)), .changed(nil), .changed(grant)]
        response(.followedClaims, followed, frame: { $0.encodeFrame($1, into: &$2) }, { try .init(decoding: $0) })
        let initializations: [InitializeResponse] = [
            .exists(cluster, isReady: true), .initializing(cluster), .confirm(ticket), .redirect(clientAddress: "a:1"),
            .wait("é"), .seen(cluster, by: "b:2"),
        ]
        let responder = InitializeResponder(name: "a:1", process: Incarnation(7))
        response(
            .initialization, initializations, frame: { $0.encodeFrame($1, from: responder, into: &$2) },
            { try InitializeResponder.decode($0).1 })
        tag(at: Self.responseBody + 1 + responder.name.utf8.count + 8)
    }
}
