import LeaseModel
import LeaseholdBase
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class ClientMessageTests: XCTestCase {
    static let header = ResponseHeader(
        correlation: CorrelationID(0x0102_0304_0506_0708), logTime: LogTime(99),
        kind: .outcome)

    static let status = NodeStatus(
        cluster: HandshakeTests.cluster, identity: NodeIdentity(node: NodeID(2), incarnation: Incarnation(9)),
        role: .leader, term: Term(4), leader: NodeID(2), last: LogIndex(30), commit: LogIndex(29),
        applied: LogIndex(28), process: 4711, clientAddress: "127.0.0.1:7402", peerAddress: "127.0.0.1:7502",
        digestHigh: 1, digestLow: 2, clock: .slow, levels: CommandLevels(supported: 4, active: 3),
        version: ProgramVersion(number: "1.2.3", commit: "0123456789ab"),
        protection: ProtectionStatus(
            kind: .migration, certificateRemaining: .seconds(9), plaintextConnections: 3),
        isDiskLow: true, readiness: .catchingUp,
        members: (1...3).map {
            MemberStatus(
                node: NodeID($0), isVoter: $0 < 3, peerAddress: "127.0.0.1:750\($0)",
                clientAddress: "127.0.0.1:740\($0)")
        })

    func testCommandRequestRoundTrips() throws {
        let command: [UInt8] = [5, 4, 3, 2, 1]
        let header = ClientRequestHeader(
            correlation: CorrelationID(.max), timeout: Nanoseconds(1_000_001), operation: .command)
        var frame: [UInt8] = []
        let fits = header.encodeFrame(body: command.span.bytes, into: &frame)
        let body = try body(of: frame, .request)
        let view = try ClientRequestView(decoding: body.span.bytes)
        let (correlation, remaining, operation) = (view.correlation, view.timeout, view.operation)
        let received = view.body.withUnsafeBytes { Array($0) }
        XCTAssertTrue(fits)
        XCTAssertEqual(received, command)
        XCTAssertEqual(correlation, header.correlation)
        XCTAssertEqual(remaining, .milliseconds(2))
        XCTAssertEqual(operation, .command)
    }

    func testRequestOfAnUnknownKindKeepsItsCorrelationID() throws {
        var frame: [UInt8] = []
        let header = ClientRequestHeader(correlation: CorrelationID(7), timeout: .seconds(1), operation: .status)
        let none: [UInt8] = []
        _ = header.encodeFrame(body: none.span.bytes, into: &frame)
        var body = try body(of: frame, .request)
        body[12] = 99
        let view = try ClientRequestView(decoding: body.span.bytes)
        let (correlation, operation) = (view.correlation, view.operation)
        XCTAssertEqual(correlation, CorrelationID(7))
        XCTAssertNil(operation)
    }

    func testReadRequestsRoundTrip() throws {
        var get: [UInt8] = []
        GetRequest.encode(name: "jobs/nächtlich", stale: true, into: &get)
        let request = try GetRequest(decoding: get.span.bytes)
        let (stale, name) = (request.stale, request.name.withUnsafeBytes { Array($0) })
        XCTAssertTrue(stale)
        XCTAssertEqual(name, Array("jobs/nächtlich".utf8))
        var list: [UInt8] = []
        ListRequest.encode(prefix: "jobs/", after: "jobs/a", limit: 10_000, stale: false, into: &list)
        let page = try ListRequest(decoding: list.span.bytes)
        let (prefix, after) = (page.prefix.withUnsafeBytes { Array($0) }, page.after.withUnsafeBytes { Array($0) })
        let (limit, listStale) = (page.limit, page.stale)
        XCTAssertEqual(prefix, Array("jobs/".utf8))
        XCTAssertEqual(after, Array("jobs/a".utf8))
        XCTAssertEqual(limit, 1_000)
        XCTAssertFalse(listStale)
    }

    func testResponsesRoundTrip() throws {
        let outcome: [UInt8] = [1, 2, 3]
        var frame: [UInt8] = []
        Self.header.encodeFrame(body: outcome.span.bytes, into: &frame)
        let body = try body(of: frame, .response)
        let view = try ClientResponseView(decoding: body.span.bytes)
        let (header, received) = (view.header, view.body.withUnsafeBytes { Array($0) })
        XCTAssertEqual(header, Self.header)
        XCTAssertEqual(received, outcome)
    }

    func testRefusalsRoundTrip() {
        forEachCase(Refusal.Scope.allCases) { scope in
            for code in ErrorCode.allCases {
                let refusal = Refusal(code, scope: scope, retryAfter: .milliseconds(250), message: "busy")
                var frame: [UInt8] = []
                refusal.encodeFrame(Self.header, into: &frame)
                let body = try body(of: frame, .response)
                let view = try ClientResponseView(decoding: body.span.bytes)
                let kind = view.header.kind
                let decoded = try Refusal(decoding: view.body)
                XCTAssertEqual(kind, .refused)
                XCTAssertEqual(decoded, refusal)
            }
        }
    }

    func testNotLeaderResponseNamesTheLeader() throws {
        for hint in [
            LeaderHint.none, LeaderHint(.noCluster), LeaderHint(.noQuorum(reached: 1, voters: 3)),
            LeaderHint(node: NodeID(3), clientAddress: "[::1]:7403", term: Term(9)),
        ] {
            var frame: [UInt8] = []
            hint.encodeFrame(Self.header, into: &frame)
            let body = try body(of: frame, .response)
            let view = try ClientResponseView(decoding: body.span.bytes)
            let kind = view.header.kind
            let decoded = try LeaderHint(decoding: view.body)
            XCTAssertEqual(kind, .notLeader)
            XCTAssertEqual(decoded, hint)
        }
    }

    func testPingsPongsAndLeaderNoticesRoundTrip() throws {
        let leader = LeaderHint(node: NodeID(2), clientAddress: "host:1")
        let pong = Pong(correlation: CorrelationID(5), logTime: LogTime(6), leader: leader)
        var frames: ([UInt8], [UInt8], [UInt8]) = ([], [], [])
        Ping(correlation: CorrelationID(5)).encodeFrame(into: &frames.0)
        pong.encodeFrame(into: &frames.1)
        LeaderNotice(leader: leader).encodeFrame(into: &frames.2)
        let bodies = (
            try body(of: frames.0, .ping), try body(of: frames.1, .pong), try body(of: frames.2, .leaderNotice)
        )
        let decoded = (
            try Ping(decoding: bodies.0.span.bytes), try Pong(decoding: bodies.1.span.bytes),
            try LeaderNotice(decoding: bodies.2.span.bytes)
        )
        XCTAssertEqual(decoded.0, Ping(correlation: CorrelationID(5)))
        XCTAssertEqual(decoded.1, pong)
        XCTAssertEqual(decoded.2, LeaderNotice(leader: leader))
    }

    func testStatusRoundTrips() throws {
        var bytes: [UInt8] = []
        Self.status.encode(into: &bytes)
        let decoded = try NodeStatus(decoding: bytes.span.bytes)
        XCTAssertEqual(decoded, Self.status)
        XCTAssertEqual(decoded.digest, "00000000000000010000000000000002")
        var withoutProtection = Self.status
        withoutProtection.protection = .unknown
        bytes.removeAll()
        withoutProtection.encode(into: &bytes)
        let other = try NodeStatus(decoding: bytes.span.bytes)
        XCTAssertEqual(other, withoutProtection)
        var rejecting = Self.status
        rejecting.protection.certificateExpiresSoon = true
        rejecting.protection.certificateRejection = "tls.crt is empty"
        bytes.removeAll()
        rejecting.encode(into: &bytes)
        let third = try NodeStatus(decoding: bytes.span.bytes)
        XCTAssertEqual(third, rejecting)
    }

    func testUnknownStatusOfTheClockIsDecoded() throws {
        var bytes: [UInt8] = []
        Self.status.encode(into: &bytes)
        // The status of the clock is followed by 59 bytes of known fields.
        bytes[bytes.count - 59 - 1] = 200
        let strange = try NodeStatus(decoding: bytes.span.bytes)
        XCTAssertEqual(strange.clock, .unknown)
    }

    func testConnectionErrorRoundTripsAndUnknownCodesAreNil() throws {
        let error = ConnectionErrorMessage(code: .wrongCluster, message: String(repeating: "ü", count: 600))
        var frame: [UInt8] = []
        error.encodeFrame(into: &frame)
        var body = try body(of: frame, .connectionError)
        let decoded = try ConnectionErrorMessage(decoding: body.span.bytes)
        XCTAssertEqual(decoded.code, .wrongCluster)
        XCTAssertEqual(decoded.message, String(repeating: "ü", count: 512))
        body[0] = 250
        let later = try ConnectionErrorMessage(decoding: body.span.bytes)
        XCTAssertNil(later.code)
    }

    static let view = LeaseView(
        name: "jobs/nightly", capacity: 1,
        holders: [
            LeaseView.Holder(
                claimID: ClaimID(7), token: FencingToken(7), label: "host:1", value: [1, 2, 3], ttl: .seconds(15),
                remaining: .seconds(9), details: holderDetails)
        ], waiterCount: 0)
    static let holderDetails = HolderDetails(
        grantedAt: WallTime(1), duration: .seconds(2), identity: "client/a", occurrence: "", revocation: nil)

    /// The details of a response without pauses, for two holders.
    static let details = {
        var bytes: [UInt8] = []
        [Pause]().encode(into: &bytes)
        for _ in 0..<2 { holderDetails.encode(into: &bytes) }
        return bytes
    }()

    func testReadResponsesRoundTrip() throws {
        let details = Self.details
        let metadata = ReadMetadata(index: LogIndex(40), staleness: .milliseconds(3))
        var lease: [UInt8] = []
        metadata.encode(into: &lease)
        Self.view.encode(into: &lease)
        let leaseAnswer = try LeaseResponse(decoding: lease.span.bytes, details: details.span.bytes)
        XCTAssertEqual(leaseAnswer, LeaseResponse(metadata: metadata, lease: Self.view))
        var page: [UInt8] = []
        metadata.encode(into: &page)
        let leases = LeaseViewPage(leases: [Self.view, Self.view], hasMore: true, index: LogIndex(40))
        leases.encode(into: &page)
        let pageAnswer = try LeasePageResponse(decoding: page.span.bytes, details: details.span.bytes)
        XCTAssertEqual(pageAnswer, LeasePageResponse(metadata: metadata, page: leases))
        XCTAssertThrowsError(try LeaseResponse(decoding: lease.span.bytes, details: RawSpan()))
    }

    func testSettingsRoundTripAndUnknownOnesAreSeparate() throws {
        var settings = Settings.initial
        settings.pulse = .milliseconds(250)
        var bytes: [UInt8] = []
        let quotas = [
            QuotaUsage(quota: Quota(prefix: "jobs/", maxClaims: 7), claimCount: 3),
            QuotaUsage(quota: Quota(prefix: "é", maxClaims: 0), claimCount: nil),
        ]
        SettingsResponse.encode(settings, quotas: quotas, into: &bytes)
        let decoded = try SettingsResponse(decoding: bytes.span.bytes)
        XCTAssertEqual(decoded.settings, settings)
        assertEmpty(decoded.unknownSettings)
        XCTAssertEqual(decoded.quotas, quotas)
        bytes[2] = 0xEE
        bytes[3] = 0xEE
        let later = try SettingsResponse(decoding: bytes.span.bytes)
        XCTAssertEqual(later.unknownSettings.map(\.key), [0xEEEE])
    }

    func testInvalidRequestResponseNamesTheError() throws {
        let error = LeaseError.ttlOutOfRange(minimum: .milliseconds(500), maximum: .seconds(86_400))
        var frame: [UInt8] = []
        Self.header.encodeFrame(invalidRequest: error, into: &frame)
        let body = try body(of: frame, .response)
        let view = try ClientResponseView(decoding: body.span.bytes)
        let kind = view.header.kind
        var reader = ByteReader(view.body)
        let decoded = try LeaseError(decoding: &reader)
        XCTAssertEqual(kind, .invalidRequest)
        XCTAssertEqual(decoded, error)
    }

    func testMutatedReadResponsesNeverTrap() {
        let details = Self.details
        var lease: [UInt8] = []
        ReadMetadata(index: LogIndex(40)).encode(into: &lease)
        var page = lease
        Self.view.encode(into: &lease)
        LeaseViewPage(leases: [Self.view, Self.view], hasMore: true, index: LogIndex(40)).encode(into: &page)
        var settings: [UInt8] = []
        let quota = QuotaUsage(quota: Quota(prefix: "jobs/", maxClaims: 7), claimCount: 3)
        SettingsResponse.encode(.initial, quotas: [quota], into: &settings)
        let tallies = [
            Mutation.run(seed: 14, corpus: [lease]) {
                _ = try LeaseResponse(decoding: $0, details: details.span.bytes)
            },
            Mutation.run(seed: 15, corpus: [page]) {
                _ = try LeasePageResponse(decoding: $0, details: details.span.bytes)
            },
            Mutation.run(seed: 16, corpus: [settings]) { _ = try SettingsResponse(decoding: $0) },
        ]
        for tally in tallies {
            XCTAssertGreaterThan(tally.refused, 0)
            XCTAssertGreaterThan(tally.accepted, 0)
        }
        XCTAssertTrue(
            Mutation.everyTruncationIsRefused([lease]) {
                _ = try LeaseResponse(decoding: $0, details: details.span.bytes)
            })
        XCTAssertTrue(
            Mutation.everyTruncationIsRefused([page]) {
                _ = try LeasePageResponse(decoding: $0, details: details.span.bytes)
            })
        XCTAssertTrue(Mutation.everyTruncationIsRefused([settings]) { _ = try SettingsResponse(decoding: $0) })
    }

    func testTransferRequestRoundTrips() {
        forEachCase([nil, NodeID(3)]) { (target: NodeID?) in
            var bytes: [UInt8] = []
            TransferRequest(target: target).encode(into: &bytes)
            XCTAssertEqual(try TransferRequest(decoding: bytes.span.bytes).target, target)
            XCTAssertTrue(Mutation.everyTruncationIsRefused([bytes]) { _ = try TransferRequest(decoding: $0) })
            let tally = Mutation.run(seed: 17, corpus: [bytes]) { _ = try TransferRequest(decoding: $0) }
            XCTAssertGreaterThan(tally.refused, 0)
            XCTAssertGreaterThan(tally.accepted, 0)
            var frame: [UInt8] = []
            let leader = LeaderHint(node: NodeID(3), clientAddress: "127.0.0.1:7403", term: Term(9))
            leader.encodeTransferredFrame(Self.header, into: &frame)
            let body = try body(of: frame, .response)
            let view = try ClientResponseView(decoding: body.span.bytes)
            let (kind, decoded) = (view.header.kind, try LeaderHint(decoding: view.body))
            XCTAssertEqual(kind, .transferred)
            XCTAssertEqual(decoded, leader)
        }
    }

    func testMutatedRequestsNeverTrap() {
        var get: [UInt8] = []
        GetRequest.encode(name: "jobs/nightly", stale: true, into: &get)
        var list: [UInt8] = []
        ListRequest.encode(prefix: "jobs/", after: "jobs/a", limit: 100, stale: false, into: &list)
        var request: [UInt8] = []
        request.append(uint64: 1)
        request.append(uint32: 1_000)
        request.append(1)
        request += get
        let tallies = [
            Mutation.run(seed: 5, corpus: [get]) { _ = try GetRequest(decoding: $0) },
            Mutation.run(seed: 6, corpus: [list]) { _ = try ListRequest(decoding: $0) },
            Mutation.run(seed: 7, corpus: [request]) { _ = try ClientRequestView(decoding: $0) },
        ]
        for tally in tallies {
            XCTAssertGreaterThan(tally.refused, 0)
            XCTAssertGreaterThan(tally.accepted, 0)
        }
        XCTAssertTrue(Mutation.everyTruncationIsRefused([get]) { _ = try GetRequest(decoding: $0) })
        XCTAssertTrue(Mutation.everyTruncationIsRefused([list]) { _ = try ListRequest(decoding: $0) })
    }

    func testMutatedResponsesNeverTrap() throws {
        var status: [UInt8] = []
        Self.status.encode(into: &status)
        var frames = [[UInt8]](repeating: [], count: 4)
        Refusal(.overloaded, retryAfter: .milliseconds(9), message: "busy").encodeFrame(Self.header, into: &frames[0])
        LeaderHint(node: NodeID(3), clientAddress: "[::1]:7403").encodeFrame(Self.header, into: &frames[1])
        Pong(correlation: CorrelationID(5), logTime: LogTime(6), leader: .none).encodeFrame(into: &frames[2])
        ConnectionErrorMessage(code: .slowReader, message: "too slow").encodeFrame(into: &frames[3])
        let refusal = Array(frames[0].dropFirst(FrameHeader.byteCount))
        let hint = Array(frames[1].dropFirst(FrameHeader.byteCount))
        let pong = Array(frames[2].dropFirst(FrameHeader.byteCount))
        let error = Array(frames[3].dropFirst(FrameHeader.byteCount))
        let notice = Array(pong.dropFirst(16))
        let tallies = [
            Mutation.run(seed: 8, corpus: [status]) { _ = try NodeStatus(decoding: $0) },
            Mutation.run(seed: 9, corpus: [refusal]) { input in
                let view = try ClientResponseView(decoding: input)
                _ = try Refusal(decoding: view.body)
            },
            Mutation.run(seed: 10, corpus: [hint]) { input in
                let view = try ClientResponseView(decoding: input)
                _ = try LeaderHint(decoding: view.body)
            },
            Mutation.run(seed: 11, corpus: [pong]) { _ = try Pong(decoding: $0) },
            Mutation.run(seed: 12, corpus: [notice]) { _ = try LeaderNotice(decoding: $0) },
            Mutation.run(seed: 13, corpus: [error]) { _ = try ConnectionErrorMessage(decoding: $0) },
        ]
        for tally in tallies {
            XCTAssertGreaterThan(tally.refused, 0)
            XCTAssertGreaterThan(tally.accepted, 0)
        }
        XCTAssertTrue(Mutation.everyTruncationIsRefused([status]) { _ = try NodeStatus(decoding: $0) })
        XCTAssertTrue(Mutation.everyTruncationIsRefused([error]) { _ = try ConnectionErrorMessage(decoding: $0) })
    }
}
