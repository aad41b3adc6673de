import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire
import Raft
import TestSupport
import XCTest

final class PeerMessageTests: XCTestCase {
    static let envelope = PeerEnvelope(
        sender: NodeIdentity(node: NodeID(1), incarnation: Incarnation(0xAAAA)),
        receiver: NodeIdentity(node: NodeID(2), incarnation: Incarnation(0xBBBB)))

    static let bodies: [RaftMessage.Body] = [
        .requestPreVote(lastIndex: LogIndex(7), lastTerm: Term(3)), .preVoteResponse(granted: true),
        .preVoteResponse(granted: false), .requestVote(lastIndex: LogIndex(.max), lastTerm: Term(3), transfer: true),
        .requestVote(lastIndex: LogIndex(0), lastTerm: Term(0), transfer: false), .voteResponse(granted: true),
        .appendEntries(
            previousIndex: LogIndex(9), previousTerm: Term(2), commit: LogIndex(8), round: 77, entryCount: 0),
        .appendEntriesResponse(.accepted(match: LogIndex(12)), round: 78),
        .appendEntriesResponse(
            .rejected(previousIndex: LogIndex(9), hintIndex: LogIndex(4), hintTerm: Term(1)), round: .max),
        .timeoutNow, .removalNotice(index: LogIndex(.max), indexTerm: Term(3)),
    ]

    static func header(_ index: UInt64, _ term: UInt64, _ payload: [UInt8]) -> EntryHeader {
        EntryHeader(
            index: LogIndex(index), term: Term(term), logTime: LogTime(index * 10), wallTime: WallTime(5),
            kind: payload.isEmpty ? .empty : .command, payloadCount: payload.count)
    }

    static func append(_ entries: [(UInt64, UInt64, [UInt8])], behind previous: (UInt64, UInt64)) -> [UInt8] {
        let message = RaftMessage(
            term: Term(4),
            body: .appendEntries(
                previousIndex: LogIndex(previous.0), previousTerm: Term(previous.1), commit: LogIndex(1), round: 2,
                entryCount: entries.count))
        var bytes: [UInt8] = []
        let start = RaftMessageCodec.begin(message, envelope, in: &bytes)
        for (index, term, payload) in entries {
            EntryCodec.encode(header(index, term, payload), payload: payload.span.bytes, into: &bytes)
        }
        FrameWriter.finish(at: start, in: &bytes)
        return Array(bytes.dropFirst(FrameHeader.byteCount))
    }

    func testMessagesWithoutEntriesRoundTrip() {
        forEachCase(Self.bodies.indices) { position in
            let message = RaftMessage(term: Term(.max - 1), body: Self.bodies[position])
            var frame: [UInt8] = []
            RaftMessageCodec.encodeFrame(message, Self.envelope, into: &frame)
            var kind = FrameKind.raftMessage
            if case .appendEntries = message.body { kind = .raftAppendEntries }
            let body = try body(of: frame, kind)
            var batch = EntryBatch()
            let decoded = try RaftMessageCodec.decode(body.span.bytes, into: &batch)
            XCTAssertEqual(decoded.message, message)
            XCTAssertEqual(decoded.envelope, Self.envelope)
            XCTAssertTrue(batch.isEmpty)
        }
    }

    func testAppendEntriesRoundTripsIntoAReusedBatch() throws {
        let entries: [(UInt64, UInt64, [UInt8])] = [(10, 2, [1, 2, 3]), (11, 2, []), (12, 4, [9])]
        let body = Self.append(entries, behind: (9, 1))
        var batch = EntryBatch()
        let left: [UInt8] = [7]
        batch.append(Self.header(1, 1, left), payload: left.span.bytes)
        let decoded = try RaftMessageCodec.decode(body.span.bytes, into: &batch)
        guard case .appendEntries(LogIndex(9), Term(1), LogIndex(1), 2, 3) = decoded.message.body else {
            XCTFail("another message: \(decoded.message)")
            return
        }
        XCTAssertEqual(batch.headers, entries.map { Self.header($0.0, $0.1, $0.2) })
        for position in entries.indices {
            let payload = batch.payload(at: position).withUnsafeBytes { Array($0) }
            XCTAssertEqual(payload, entries[position].2)
        }
    }

    func testNonConsecutiveEntriesAreRejected() {
        let cases: [(what: String, entries: [(UInt64, UInt64)], previous: (UInt64, UInt64))] = [
            ("a gap", [(11, 2)], (9, 1)), ("a repetition", [(10, 2), (10, 2)], (9, 1)),
            ("a falling term", [(10, 1)], (9, 2)),
            ("a term above the leader's", [(10, 5)], (9, 1)), ("an index past the end", [(0, 1)], (.max, 1)),
        ]
        forEachCase(cases) { what, entries, previous in
            let body = Self.append(entries.map { ($0.0, $0.1, []) }, behind: previous)
            var batch = EntryBatch()
            assertThrows(ByteDecodingError.invalid, "\(what)") {
                _ = try RaftMessageCodec.decode(body.span.bytes, into: &batch)
            }
        }
    }

    func testImpossibleEntryCountIsRejectedEarly() {
        var body = Self.append([(10, 2, [1])], behind: (9, 1))
        let offset = PeerEnvelope.byteCount + 9 + 32
        body.overwrite(uint32: .max, at: offset)
        var batch = EntryBatch()
        assertThrows(ByteDecodingError.truncated) { _ = try RaftMessageCodec.decode(body.span.bytes, into: &batch) }
    }

    func testAppendOverheadMatchesItsConstant() {
        let body = Self.append([], behind: (9, 1))
        XCTAssertEqual(body.count + FrameHeader.byteCount, RaftMessageCodec.appendOverheadBytes)
        XCTAssertLessThanOrEqual(WireLimits.appendBytes + RaftMessageCodec.appendOverheadBytes, WireLimits.frameBytes)
    }

    func testMutatedPeerMessagesNeverTrap() {
        var raft: [[UInt8]] = Self.bodies.map { body in
            var frame: [UInt8] = []
            RaftMessageCodec.encodeFrame(RaftMessage(term: Term(5), body: body), Self.envelope, into: &frame)
            return Array(frame.dropFirst(FrameHeader.byteCount))
        }
        raft.append(Self.append([(10, 2, [1, 2, 3]), (11, 2, []), (12, 4, [9])], behind: (9, 1)))
        var batch = EntryBatch()
        var unsound = 0
        let tally = Mutation.run(seed: 20, corpus: raft) { input in
            let decoded = try RaftMessageCodec.decode(input, into: &batch)
            if case .appendEntries(_, _, _, _, let count) = decoded.message.body, count != batch.count {
                unsound += 1
            }
        }
        XCTAssertGreaterThan(tally.refused, 0)
        XCTAssertGreaterThan(tally.accepted, 0)
        XCTAssertEqual(unsound, 0)
        XCTAssertTrue(Mutation.everyTruncationIsRefused(raft) { _ = try RaftMessageCodec.decode($0, into: &batch) })
    }

    func testPingsRoundTripWithAndWithoutAReport() throws {
        let reports = [0, 123_456_789, .max].map {
            PeerPing.Report(clock: MonotonicTime($0), applied: LogIndex($0 / 2))
        }
        for report in [nil] + reports {
            let ping = PeerPing(correlation: CorrelationID(7), report: report)
            var frame: [UInt8] = []
            ping.encodeFrame(into: &frame)
            let body = try body(of: frame, .ping)
            let decoded = try PeerPing(decoding: body.span.bytes)
            XCTAssertEqual(decoded, ping)
        }
    }

    func testPingReportsADiskThatIsLow() {
        forEachCase([true, false]) { isDiskLow in
            let report = PeerPing.Report(clock: MonotonicTime(5), applied: LogIndex(6), isDiskLow: isDiskLow)
            for ping in [
                PeerPing(correlation: CorrelationID(7), report: report),
                PeerPing(correlation: CorrelationID(7), requestsDiskSpace: isDiskLow),
            ] {
                var frame: [UInt8] = []
                ping.encodeFrame(into: &frame)
                let body = try body(of: frame, .ping)
                let decoded = try PeerPing(decoding: body.span.bytes)
                XCTAssertEqual(decoded, ping)
            }
        }
    }

    func testMutatedPingsNeverTrap() {
        let corpus: [[UInt8]] = [nil, PeerPing.Report(clock: MonotonicTime(99), applied: LogIndex(5))].map { report in
            var frame: [UInt8] = []
            PeerPing(correlation: CorrelationID(7), report: report).encodeFrame(into: &frame)
            return Array(frame.dropFirst(FrameHeader.byteCount))
        }
        let tally = Mutation.run(seed: 23, corpus: corpus) { _ = try PeerPing(decoding: $0) }
        XCTAssertGreaterThan(tally.refused, 0)
        XCTAssertGreaterThan(tally.accepted, 0)
    }

    func testMutatedEntriesNeverTrap() {
        let payload: [UInt8] = [1, 2, 3]
        var entry: [UInt8] = []
        EntryCodec.encode(Self.header(10, 2, payload), payload: payload.span.bytes, into: &entry)
        var batch = EntryBatch()
        let tally = Mutation.run(seed: 22, corpus: [entry]) { input in
            batch.removeAll()
            var reader = ByteReader(copy input)
            try EntryCodec.decode(&reader, into: &batch)
        }
        XCTAssertGreaterThan(tally.refused, 0)
        XCTAssertGreaterThan(tally.accepted, 0)
    }
}
