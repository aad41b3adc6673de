import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Raft

@testable import LeaseholdPeerWire
@testable import LeaseholdReplica
@testable import LeaseholdWire

/// A kind of message. What was decoded must be the same after it was encoded and decoded again.
struct MessageKind: Sendable {
    let samples: [[UInt8]]
    let check: @Sendable ([UInt8]) -> Void

    init<Value: Equatable & Sendable>(
        _ samples: [Value], _ encode: @escaping @Sendable (Value) -> [UInt8],
        decode: @escaping @Sendable ([UInt8]) throws -> Value
    ) {
        self.samples = samples.map(encode)
        check = { bytes in
            guard let value = try? decode(bytes), !isTimed else { return }
            let again = try? decode(encode(value))
            require(again == value, "\(value) is not \(again.map { "\($0)" } ?? "invalid")")
        }
    }

    /// A message that borrows its bytes. It is only decoded.
    init(_ samples: [[UInt8]], decode: @escaping @Sendable ([UInt8]) throws -> Void) {
        self.samples = samples
        check = { try? decode($0) }
    }

    /// The response to a read. Its input is the body as a field, and then the details. Only the body is encoded again.
    /// - Parameter contents: What follows the metadata in each sample.
    init<Value: Equatable & Sendable>(
        reads contents: [[UInt8]], details: [UInt8] = Array(repeating: 0, count: 128),
        decode: @escaping @Sendable (RawSpan, RawSpan) throws -> Value,
        encode: (@Sendable (Value, inout [UInt8]) -> Void)? = nil
    ) {
        let metadata = bytes { Self.metadata.encode(into: &$0) }
        self.init(contents.map { Scenario.field(metadata + $0) + details }) { input in
            var parts = Scenario(input)
            let body = parts.field()
            let details = parts.rest()
            let value = try decode(body.span.bytes, details.span.bytes)
            guard let encode, !isTimed else { return }
            let encoded = bytes { encode(value, &$0) }
            let again = try? decode(encoded.span.bytes, details.span.bytes)
            require(again == value, "\(value) is not \(again.map { "\($0)" } ?? "invalid")")
        }
    }
}

extension FuzzTarget {
    /// All messages between clients and nodes. The first byte says which.
    static let messages = FuzzTarget(
        name: "messages",
        seeds: {
            MessageKind.all.enumerated().flatMap { index, kind in kind.samples.map { [UInt8(index)] + $0 } }
        },
        run: { input in
            guard let first = input.first else { return }
            MessageKind.all[Int(first) % MessageKind.all.count].check(Array(input.dropFirst()))
        })
}

/// The bytes that a function writes.
func bytes(_ write: (inout [UInt8]) -> Void) -> [UInt8] {
    var bytes: [UInt8] = []
    write(&bytes)
    return bytes
}

/// The body of the frame that a function writes.
func body(_ write: (inout [UInt8]) -> Void) -> [UInt8] { Array(bytes(write).dropFirst(FrameHeader.byteCount)) }

/// The body of the response that a function writes.
private func response(_ write: (ResponseHeader, inout [UInt8]) -> Void) -> [UInt8] {
    let header = ResponseHeader(correlation: CorrelationID(7), logTime: LogTime(9), kind: .outcome)
    return Array(body { write(header, &$0) }.dropFirst(ResponseHeader.byteCount))
}

extension MessageKind {
    static let all = handshakes + requests + responses + pushes + peers

    static let ticket = InitializeRequest.Ticket(process: Incarnation(3), issuedAt: MonotonicTime(5))

    static var initializeResponses: [InitializeResponse] {
        let id = ClusterID(high: 1, low: 2)
        return [
            .exists(id, isReady: true), .initializing(id), .confirm(ticket), .redirect(clientAddress: "a:7401"),
            .wait("b:7501 does not answer"), .seen(id, by: "b:7501"),
        ]
    }

    static var nodeReport: NodeReport {
        let identity = NodeIdentity(node: member.id, incarnation: member.incarnation)
        var report = NodeReport(
            peerAddress: "a:7501", clientAddress: "a:7401", process: Incarnation(9), identity: identity)
        (report.cluster, report.declared, report.firstEntry) = (cluster, ["a:7501", "b:7501"], [1, 2, 3])
        report.membership = Membership(clusterID: cluster, members: [member], voters: [member.id], predecessor: cluster)
        report.hints = [AddressHint(name: "b:7501", address: "10.0.0.2:7501")]
        report.condition = NodeCondition(node: member.id, role: .leader)
        report.condition?.links = [NodeCondition.Link(to: NodeID(1), error: .noAnswer, isOutage: true)]
        report.condition?.problems = [Problem(.diskLow, "full", next: "free some space")]
        return report
    }
    static let member = Member(
        id: NodeID(2), peerAddress: "127.0.0.1:3", clientAddress: "[::1]:4", incarnation: Incarnation(77))
    private static let cluster = ClusterID(high: 0xC1, low: 0x05)
    private static let leader = LeaderHint(node: NodeID(3), clientAddress: "[::1]:7403", term: Term(9))
    private static let reference = SnapshotReference(
        position: LogPosition(index: LogIndex(9), term: Term(2)), byteCount: 900, checksum: 5)
    static let envelope = PeerEnvelope(
        sender: NodeIdentity(node: NodeID(1), incarnation: Incarnation(5)),
        receiver: NodeIdentity(node: NodeID(2), incarnation: Incarnation(6)))

    private static let handshakes = [
        MessageKind([ClientHello(cluster: cluster, instance: ClientInstance(42))]) { hello in
            body { hello.encodeFrame(into: &$0) }
        } decode: {
            let hello = try ClientHello(decoding: $0.span.bytes)
            // No client sends a method that it does not know.
            guard hello.authentication != nil else { throw ByteDecodingError.unsupported }
            return hello
        },
        MessageKind([
            ServerHello(cluster: cluster, node: NodeID(1), logTime: LogTime(5), leader: leader, identity: "client/ü")
        ]) { hello in
            body { hello.encodeFrame(into: &$0) }
        } decode: {
            try ServerHello(decoding: $0.span.bytes)
        },
        MessageKind([
            PeerHello(
                cluster: cluster, sender: envelope.sender, receiver: envelope.receiver,
                peerAddress: "[::1]:7501", clientAddress: "unix:/run/ü", levels: CommandLevels(supported: 3, active: 2))
        ]) { hello in
            body { hello.encodeFrame(isResponse: false, into: &$0) }
        } decode: {
            try PeerHello(decoding: $0.span.bytes)
        },
        MessageKind([ConnectionErrorMessage(code: .slowReader, message: "too slow")]) { error in
            body { error.encodeFrame(into: &$0) }
        } decode: {
            try ConnectionErrorMessage(decoding: $0.span.bytes)
        },
    ]

    private static let requests = [
        MessageKind([bytes { GetRequest.encode(name: "a/b", stale: true, after: ClaimID(7), into: &$0) }]) {
            _ = try GetRequest(decoding: $0.span.bytes)
        },
        MessageKind([bytes { ListRequest.encode(prefix: "a/", after: "a/b", limit: 9, stale: false, into: &$0) }]) {
            _ = try ListRequest(decoding: $0.span.bytes)
        },
        MessageKind([bytes { TokenRequest.encode(name: "a/b", token: FencingToken(8), into: &$0) }]) {
            _ = try TokenRequest(decoding: $0.span.bytes)
        },
        MessageKind([bytes { HistoryRequest.encode(name: "a/b", into: &$0) }]) {
            _ = try HistoryRequest(decoding: $0.span.bytes)
        },
        MessageKind([
            bytes {
                WatchRequest.encode(.prefix("a/"), after: EventPosition(index: LogIndex(5), ordinal: 1), into: &$0)
            }
        ]) {
            _ = try WatchRequest(decoding: $0.span.bytes)
        },
        MessageKind([
            MembershipChangeRequest(promote: [NodeID(2)], remove: [NodeID(3)], isForced: true)
        ]) { request in
            bytes { request.encode(into: &$0) }
        } decode: {
            try MembershipChangeRequest(decoding: $0.span.bytes)
        },
        MessageKind([TransferRequest(target: nil), TransferRequest(target: NodeID(3))]) { request in
            bytes { request.encode(into: &$0) }
        } decode: {
            try TransferRequest(decoding: $0.span.bytes)
        },
        MessageKind([SnapshotRequest.begin(atLeast: LogIndex(3)), .chunk(reference, offset: 7, count: 9)]) { request in
            bytes { request.encode(into: &$0) }
        } decode: {
            try SnapshotRequest(decoding: $0.span.bytes)
        },
        MessageKind([CancelWatchRequest(watch: CorrelationID(5))]) { request in
            bytes { request.encode(into: &$0) }
        } decode: {
            try CancelWatchRequest(decoding: $0.span.bytes)
        },
        MessageKind([Ping(correlation: CorrelationID(5))]) { ping in
            body { ping.encodeFrame(into: &$0) }
        } decode: {
            try Ping(decoding: $0.span.bytes)
        },
        MessageKind([PushAcknowledgement(bytes: 5)]) { acknowledgement in
            body { acknowledgement.encodeFrame(into: &$0) }
        } decode: {
            try PushAcknowledgement(decoding: $0.span.bytes)
        },
    ]

    /// An outcome with the status of each renewed claim.
    private struct OutcomeMessage: Equatable, Sendable {
        var outcome: Outcome
        var statuses: [ClaimStatus] = []
    }

    private static let metadata = ReadMetadata(index: LogIndex(40), staleness: .milliseconds(3))
    private static let readResponse = bytes { metadata.encode(into: &$0) } + tenure
    private static let jobPage = {
        let tenure = Completion(
            of: "2", claimID: ClaimID(2), token: FencingToken(3), holder: "é", startedAt: .zero, endedAt: .zero)
        let job = JobView(
            name: "n", period: .seconds(60), lastSuccess: nil,
            lastFailure: JobRun(tenure, reason: .expired, isForced: true),
            done: ["1"], overdueIn: .seconds(-5))
        return JobViewPage(jobs: [job], hasMore: true)
    }()
    private static let tenure = [UInt8](repeating: 0, count: 80)

    static let responses = [
        MessageKind(
            Fixtures.outcomes.map { OutcomeMessage(outcome: $0, statuses: $0 == .renewed ? Fixtures.statuses : []) }
        ) { message in
            bytes { message.outcome.encode(statuses: message.statuses.span, into: &$0) }
        } decode: {
            var message = OutcomeMessage(outcome: .renewed)
            var reader = ByteReader($0.span.bytes)
            message.outcome = try Outcome(decoding: &reader, statuses: &message.statuses)
            try reader.expectEnd()
            return message
        },
        MessageKind(Fixtures.errors) { error in
            bytes { error.encode(into: &$0) }
        } decode: {
            var reader = ByteReader($0.span.bytes)
            return try LeaseError(decoding: &reader)
        },
        MessageKind([Refusal(.overloaded, retryAfter: .milliseconds(9), message: "busy")]) { refusal in
            response { refusal.encodeFrame($0, into: &$1) }
        } decode: {
            let refusal = try Refusal(decoding: $0.span.bytes)
            // No node sends a code that it does not know.
            guard refusal.code != .unrecognized else { throw ByteDecodingError.unsupported }
            return refusal
        },
        MessageKind([leader, .none]) { hint in
            response { hint.encodeFrame($0, into: &$1) }
        } decode: {
            try LeaderHint(decoding: $0.span.bytes)
        },
        MessageKind(reads: Fixtures.page.leases.map { lease in bytes { lease.encode(into: &$0) } }) {
            try LeaseResponse(decoding: $0, details: $1)
        } encode: {
            $0.metadata.encode(into: &$1)
            $0.lease.encode(into: &$1)
            $0.completion?.encode(into: &$1)
        },
        MessageKind(reads: [bytes { Fixtures.page.encode(into: &$0) }]) {
            try LeasePageResponse(decoding: $0, details: $1)
        } encode: { response, bytes in
            response.metadata.encode(into: &bytes)
            response.page.encode(into: &bytes)
            for identity in response.identities {
                bytes.append(uint16: UInt16(identity.utf8.count))
                bytes += identity.utf8
            }
        },
        MessageKind([RecordsRequest(name: "n"), RecordsRequest(prefix: "é", after: "a")]) { request in
            bytes { request.encode(into: &$0) }
        } decode: {
            try RecordsRequest(decoding: $0.span.bytes)
        },
        MessageKind([RecordPage(records: [StoredRecord(name: "n", content: [1], version: 3, createdIndex: 2)])]) {
            page in
            bytes {
                metadata.encode(into: &$0)
                page.encode(into: &$0)
            }
        } decode: {
            try RecordsResponse(decoding: $0.span.bytes).page
        },
        MessageKind(
            reads: [bytes { jobPage.encode(into: &$0) }],
            details: bytes { [Pause]().encode(into: &$0) } + bytes { jobPage.encodeDetails(into: &$0) }
        ) {
            try JobsResponse(decoding: $0, details: $1)
        } encode: {
            $0.metadata.encode(into: &$1)
            $0.page.encode(into: &$1)
        },
        MessageKind([IdentityCheckRequest(.certificate(.anonymous), needsRights: true)]) { request in
            bytes { request.encode(into: &$0) }
        } decode: {
            try IdentityCheckRequest(decoding: $0.span.bytes)
        },
        MessageKind([readResponse]) { _ = try CredentialsResponse(decoding: $0.span.bytes) },
        MessageKind(reads: [[1, 0, 0, 0] + tenure]) { try HistoryResponse(decoding: $0, details: $1) },
        MessageKind(reads: [[1, 0, 0, 0] + tenure]) { try QueueResponse(decoding: $0, details: $1) },
        MessageKind([readResponse]) { _ = try TokenResponse(decoding: $0.span.bytes) },
        MessageKind([
            bytes {
                let quota = QuotaUsage(quota: Quota(prefix: "jobs/", maxClaims: 7), claimCount: 3)
                SettingsResponse.encode(.initial, quotas: [quota], into: &$0)
            }
        ]) {
            _ = try SettingsResponse(decoding: $0.span.bytes)
        },
        MessageKind([
            NodeStatus(
                cluster: cluster, identity: envelope.sender, role: .leader, term: Term(4), leader: NodeID(2),
                last: LogIndex(30), commit: LogIndex(29), applied: LogIndex(28), process: 4711, clientAddress: "a:1",
                peerAddress: "b:2", digestHigh: 1, digestLow: 2, clock: .slow,
                levels: CommandLevels(supported: 4, active: 3),
                protection: ProtectionStatus(
                    kind: .migration, certificateRemaining: .seconds(9), plaintextConnections: 3,
                    certificateRejection: "empty"),
                members: [MemberStatus(node: NodeID(1), isVoter: true, peerAddress: "b:2", clientAddress: "a:1")])
        ]) { status in
            bytes { status.encode(into: &$0) }
        } decode: {
            try NodeStatus(decoding: $0.span.bytes)
        },
        MessageKind(
            Membership(clusterID: cluster, members: [member], voters: [member.id]).map { [MemberList($0)] } ?? []
        ) { list in
            response { list.encodeFrame($0, into: &$1) }
        } decode: {
            try MemberList(decoding: $0.span.bytes)
        },
        MessageKind([WatchStartedResponse(topic: 3, position: .zero)]) { started in
            response { started.encodeFrame($0, into: &$1) }
        } decode: {
            try WatchStartedResponse(decoding: $0.span.bytes)
        },
        MessageKind([
            SnapshotResponse.begun(reference), .chunk(SnapshotChunk(reference: reference, offset: 5, bytes: [1, 2])),
        ]) { message in
            response { header, frame in
                switch message {
                case .begun(let reference): SnapshotResponse.encodeFrame(begun: reference, header, into: &frame)
                case .chunk(let chunk):
                    SnapshotResponse.encodeFrame(
                        chunk: chunk.bytes.span.bytes, at: chunk.offset, of: chunk.reference, header, into: &frame)
                }
            }
        } decode: {
            try SnapshotResponse(decoding: $0.span.bytes)
        },
        MessageKind([Pong(correlation: CorrelationID(5), logTime: LogTime(6), leader: leader)]) { pong in
            body { pong.encodeFrame(into: &$0) }
        } decode: {
            try Pong(decoding: $0.span.bytes)
        },
    ]

    private static let pushes = [
        MessageKind([LeaderNotice(leader: leader)]) { notice in
            body { notice.encodeFrame(into: &$0) }
        } decode: {
            try LeaderNotice(decoding: $0.span.bytes)
        },
        MessageKind([
            body {
                ServerPush.encodeFrame(
                    granted: GrantNotice(claim: ClaimID(7), token: FencingToken(9), ttl: .seconds(1)), into: &$0)
            },
            body { ServerPush.encodeFrame(compacted: CorrelationID(7), floor: .zero, into: &$0) },
            body { WatchProgress(through: .zero, applied: LogIndex(4), staleness: .zero).encodeFrame(into: &$0) },
            body { bytes in
                var log = TestLog()
                log.acquire("a/b", value: [1, 2])
                let start = WatchedEvents.beginFrame(topic: 1, after: .zero, in: &bytes)
                for event in log.output.events {
                    let position = EventPosition(index: LogIndex(1), ordinal: 0)
                    WatchedEvent.encode(event, of: log.output, at: position, wallTime: .zero, into: &bytes)
                }
                WatchedEvents.finishFrame(at: start, through: .end(of: LogIndex(1)), in: &bytes)
            },
        ]) {
            if case .events(let events) = try ServerPush(decoding: $0.span.bytes) {
                try events.forEach(after: .zero) { _ in }
            }
        },
    ]

    /// A message of consensus with its entries.
    private struct RaftFrame: Equatable, Sendable {
        var received: ReceivedRaftMessage
        var headers: [EntryHeader] = []
        var payloads: [[UInt8]] = []
    }

    private static func frame(_ body: RaftMessage.Body, _ payloads: [[UInt8]] = []) -> RaftFrame {
        let headers = payloads.enumerated().map { offset, payload in
            EntryHeader(
                index: LogIndex(UInt64(offset) + 10), term: Term(3), logTime: LogTime(5), wallTime: WallTime(5),
                kind: .command, payloadCount: payload.count)
        }
        let message = RaftMessage(term: Term(4), body: body)
        return RaftFrame(
            received: ReceivedRaftMessage(envelope: envelope, message: message), headers: headers, payloads: payloads)
    }

    static let raftBodies: [RaftMessage.Body] = [
        .requestPreVote(lastIndex: LogIndex(7), lastTerm: Term(3)), .preVoteResponse(granted: true),
        .requestVote(lastIndex: LogIndex(9), lastTerm: Term(3), transfer: true), .voteResponse(granted: true),
        .appendEntries(previousIndex: LogIndex(9), previousTerm: Term(2), commit: LogIndex(8), round: 7, entryCount: 0),
        .appendEntriesResponse(.accepted(match: LogIndex(12)), round: 78),
        .appendEntriesResponse(
            .rejected(previousIndex: LogIndex(9), hintIndex: LogIndex(4), hintTerm: Term(1)), round: 6),
        .timeoutNow, .removalNotice(index: LogIndex(5), indexTerm: Term(3)),
    ]

    private static let peers = [
        MessageKind(
            raftBodies.map { frame($0) } + [
                frame(
                    .appendEntries(
                        previousIndex: LogIndex(9), previousTerm: Term(2), commit: LogIndex(8), round: 7, entryCount: 2),
                    [[1, 2, 3], [4]])
            ]
        ) { frame in
            body { bytes in
                let start = RaftMessageCodec.begin(frame.received.message, frame.received.envelope, in: &bytes)
                for (header, payload) in zip(frame.headers, frame.payloads) {
                    EntryCodec.encode(header, payload: payload.span.bytes, into: &bytes)
                }
                FrameWriter.finish(at: start, in: &bytes)
            }
        } decode: {
            var batch = EntryBatch()
            let received = try RaftMessageCodec.decode($0.span.bytes, into: &batch)
            let payloads = batch.headers.indices.map { index in bytes { $0.append(bytes: batch.payload(at: index)) } }
            return RaftFrame(received: received, headers: batch.headers, payloads: payloads)
        },
        MessageKind([
            body {
                let chunk: [UInt8] = [1, 2, 3]
                SnapshotMessageCodec.encodeFrame(
                    chunk: chunk.span.bytes, at: 5, of: reference, term: Term(3), envelope, into: &$0)
            },
            body {
                SnapshotMessageCodec.encodeFrame(
                    .next(offset: 5), to: reference, term: Term(3), envelope, into: &$0)
            },
        ]) {
            if case .chunk(_, let range) = try SnapshotMessageCodec.decode($0.span.bytes).content {
                require(range.upperBound <= $0.count, "a chunk is part of its message")
            }
        },
        MessageKind([InitializeRequest(), InitializeRequest(ticket: ticket)]) { request in
            var bytes: [UInt8] = []
            request.encode(into: &bytes)
            return bytes
        } decode: {
            try InitializeRequest(decoding: $0.span.bytes)
        },
        MessageKind(initializeResponses) { response in
            var bytes: [UInt8] = []
            response.encode(into: &bytes)
            return bytes
        } decode: {
            try InitializeResponse(decoding: $0.span.bytes)
        },
        MessageKind([nodeReport]) { report in
            body { report.encodeFrame(into: &$0) }
        } decode: {
            try NodeReport(decoding: $0.span.bytes)
        },
        MessageKind([
            PeerPing(correlation: CorrelationID(7), requestsDiskSpace: true),
            PeerPing(
                correlation: CorrelationID(7),
                report: PeerPing.Report(clock: MonotonicTime(5), applied: LogIndex(6), isDiskLow: true)),
        ]) { ping in
            body { ping.encodeFrame(into: &$0) }
        } decode: {
            try PeerPing(decoding: $0.span.bytes)
        },
        MessageKind([
            body {
                let (request, identity): ([UInt8], [UInt8]) = ([1, 2, 3], Array("client/a".utf8))
                _ = ForwardedRequest.encodeFrame(
                    .get, body: request.span.bytes, as: identity.span.bytes, correlation: CorrelationID(5),
                    timeout: .seconds(1), into: &$0)
            }
        ]) {
            _ = try ForwardedRequest(decoding: $0.span.bytes)
        },
        MessageKind(
            Membership(clusterID: cluster, members: [member], voters: [member.id]).map { [$0] } ?? []
        ) {
            $0.encoded()
        } decode: {
            try Membership(payload: $0.span.bytes)
        },
    ]
}
